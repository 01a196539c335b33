import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import type { CommittedProposal } from "../../../src/core/storage/committedLog.ts";
import type { LearnerPort } from "../../../src/core/zab/learner/learner.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { BoundsCheck } from "./oracles/bounds.ts";
import type { WriteRequest } from "./oracles/writeRules.ts";
import type { Settings } from "./settings.ts";
import type { Endpoint, SimulatedNetwork, StreamEnd } from "./simulatedNetwork.ts";
import type { StoredConfigs } from "./storedConfigs.ts";

/** The interface between simulated processes, which may run different releases. */
export interface OtherProcess extends Endpoint {
  readonly listening: LearnerPort | null;
  accept(end: StreamEnd): void;
  /** Delivers an election notification. */
  hear(sid: bigint, bytes: Uint8Array): void;
}

/** Short-lived server states that fault injection targets. */
export type RareState =
  | "elected"
  | "learnerSyncing"
  | "reconfigPending"
  | "sessionClosing"
  | "sessionResuming"
  | "snapshotting"
  | "repairing"
  | "digestMismatch";

/** Events that a process reports to the run's oracles and fault injectors. */
export interface ProcessObserver {
  /**
   * Called when the server starts serving as leader, follower or observer. `epoch` is null unless it is the
   * leader.
   */
  onServing(sid: bigint, epoch: number | null, lastZxid: bigint): void;
  /** Called when the server starts serving reads without a quorum. */
  onReadOnly(sid: bigint, lastZxid: bigint): void;
  onProposed(sid: bigint, zxid: bigint, data: Uint8Array, request: WriteRequest): void;
  /**
   * Called when the server applies a transaction to its tree, following `previousZxid` or, if that is null, a
   * snapshot. `isCommitted` is true if the server was serving as part of a quorum at the time.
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

/** A no-op observer for tests that do their own checks. */
export const ignoringObserver: ProcessObserver = {
  onServing: () => undefined,
  onReadOnly: () => undefined,
  onProposed: () => undefined,
  onApplied: () => undefined,
  onDigestMismatch: () => undefined,
  onRareState: () => undefined,
};

/** The services that the simulation provides to a process. */
export interface ProcessHost {
  readonly boundsCheck: BoundsCheck;
  readonly network: SimulatedNetwork;
  readonly observer: ProcessObserver;
  /** Returns the process currently running as server `sid`, or null while that server is down. */
  process(sid: bigint): OtherProcess | null;
  trace(sid: bigint, text: string): void;
  /** Reports an invariant violation. */
  violated(text: string): void;
  /**
   * Reports that the server exited with this error. An exit is only acceptable after an injected disk
   * failure.
   */
  ended(sid: bigint, error: unknown): void;
  /** Delivers bytes to a client. `clientClosed` signals the end of its connection. */
  toClient(connection: ClientConnection, bytes: Uint8Array): void;
  clientClosed(connection: ClientConnection): void;
}

export interface ProcessOptions {
  readonly sid: bigint;
  readonly configs: StoredConfigs;
  readonly settings: Settings;
  /** Speed of the process's clocks relative to simulation time; 1 means no drift. */
  readonly clockRate: number;
  /** A bug injected into the server, or null for none. */
  readonly mutant: Mutant | null;
}
