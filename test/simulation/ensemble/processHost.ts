import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import type { CommittedProposal } from "../../../src/core/storage/committedLog.ts";
import type { LearnerPort } from "../../../src/core/zab/learner/learner.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { BoundsCheck } from "./oracles/bounds.ts";
import type { WriteRequest } from "./oracles/writeRules.ts";
import type { Settings } from "./settings.ts";
import type { Endpoint, SimulatedNetwork, StreamEnd } from "./simulatedNetwork.ts";
import type { StoredConfigs } from "./storedConfigs.ts";

/** All that one process can do with another, which may run another release. */
export interface OtherProcess extends Endpoint {
  readonly listening: LearnerPort | null;
  accept(end: StreamEnd): void;
  /** A notification of an election. */
  hear(sid: bigint, bytes: Uint8Array): void;
}

/** Short-lived states of a server, at which faults are aimed. */
export type RareState =
  | "elected"
  | "learnerSyncing"
  | "reconfigPending"
  | "sessionClosing"
  | "sessionResuming"
  | "snapshotting"
  | "repairing"
  | "digestMismatch";

/** What a process reports to the oracles and the faults of a run. */
export interface ProcessObserver {
  /** The server leads, follows or observes from now on. `epoch` is null unless it leads. */
  onServing(sid: bigint, epoch: number | null, lastZxid: bigint): void;
  /** The server answers reads without a quorum from now on. */
  onReadOnly(sid: bigint, lastZxid: bigint): void;
  onProposed(sid: bigint, zxid: bigint, data: Uint8Array, request: WriteRequest): void;
  /**
   * A transaction has taken effect in its tree, after `previousZxid` or, if that is null, after a snapshot. `isCommitted`:
   * the server was serving in a quorum then.
   */
  onApplied(
    sid: bigint,
    proposal: CommittedProposal,
    previousZxid: bigint | null,
    isCommitted: boolean,
  ): void;
  onDigestMismatch(sid: bigint, message: string): void;
  onRareState(sid: bigint, state: RareState): void;
}

/** For tests that have checks of their own. */
export const ignoringObserver: ProcessObserver = {
  onServing: () => undefined,
  onReadOnly: () => undefined,
  onProposed: () => undefined,
  onApplied: () => undefined,
  onDigestMismatch: () => undefined,
  onRareState: () => undefined,
};

/** What a process needs from the simulation around it. */
export interface ProcessHost {
  readonly boundsCheck: BoundsCheck;
  readonly network: SimulatedNetwork;
  readonly observer: ProcessObserver;
  /** The process that runs as server `sid` now; null while it is down. */
  process(sid: bigint): OtherProcess | null;
  trace(sid: bigint, text: string): void;
  /** Something that must never happen. */
  violated(text: string): void;
  /** The server has exited with this error. That is right only if a fault has made its disk fail. */
  ended(sid: bigint, error: unknown): void;
  /** A client's bytes, or the end of its connection. */
  toClient(connection: ClientConnection, bytes: Uint8Array): void;
  clientClosed(connection: ClientConnection): void;
}

export interface ProcessOptions {
  readonly sid: bigint;
  readonly configs: StoredConfigs;
  readonly settings: Settings;
  /** How fast its clocks run; 1 is true time. */
  readonly clockRate: number;
  /** A bug in the server itself; null for none. */
  readonly mutant: Mutant | null;
}
