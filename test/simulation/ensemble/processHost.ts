import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import type { CommittedProposal } from "../../../src/core/storage/committedLog.ts";
import type { LearnerPort } from "../../../src/core/zab/learner/learner.ts";
import type { Bounds, BoundsCheck } from "./bounds.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { Endpoint, SimulatedNetwork, StreamEnd } from "./simulatedNetwork.ts";
import type { StoredConfigs } from "./storedConfigs.ts";

/** All that one process can do with another, which may run another release. */
export interface OtherProcess extends Endpoint {
  readonly listening: LearnerPort | null;
  accept(end: StreamEnd): void;
  /** A notification of an election. */
  hear(sid: bigint, bytes: Uint8Array): void;
}

/** What a process tells the simulation around it. */
export interface ProcessHost {
  readonly boundsCheck: BoundsCheck;
  readonly network: SimulatedNetwork;
  /** The process that runs as server `sid` now; null while it is down. */
  process(sid: bigint): OtherProcess | null;
  /** A transaction has taken effect, or is taken for the ensemble's. */
  applied(sid: bigint, proposal: CommittedProposal): void;
  leads(sid: bigint, epoch: number): void;
  /** A leader ends a session; `silentMs` by its own clock is how long it can have heard nothing of it. */
  ends(sid: bigint, sessionId: bigint, silentMs: number): void;
  trace(sid: bigint, text: string): void;
  /** Something that must never happen. */
  violated(text: string): void;
  /** The server has ended itself, since its disk has failed or is damaged, as it should where a fault did that. */
  ended(sid: bigint, error: unknown): void;
  /** A client's bytes, or the end of its connection. */
  toClient(connection: ClientConnection, bytes: Uint8Array): void;
  clientClosed(connection: ClientConnection): void;
}

export interface ProcessOptions {
  readonly sid: bigint;
  readonly configs: StoredConfigs;
  readonly tickTimeMs: number;
  /** How fast its clocks go, 1 as time does. */
  readonly clockRate: number;
  /** Followers take observers in the place of the leader. */
  readonly hasObserverMasters: boolean;
  readonly hasLinearizableReads: boolean;
  readonly bounds: Bounds;
  /** A fault in the server itself; null for ours. */
  readonly mutant: Mutant | null;
}
