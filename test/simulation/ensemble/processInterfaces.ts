import type { ClientConnection } from "../../../src/core/requests/clients/clientConnection.ts";
import type { CommittedProposal } from "../../../src/core/storage/committedLog.ts";
import type { DiskStorage } from "../../../src/core/storage/diskStorage.ts";
import type { LearnerPort } from "../../../src/core/zab/learner/learner.ts";
import type { SimulatedConfigFiles } from "./configFiles.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { BoundsChecker } from "./oracles/bounds.ts";
import type { WriteRequest } from "./oracles/writeOracle.ts";
import type { Settings } from "./settings.ts";
import type { Endpoint, SimulatedNetwork, SimulatedSocket } from "./simulatedNetwork.ts";

/** The interface between simulated processes, which may run different releases. */
export interface RemoteProcess extends Endpoint {
  readonly listeningPort: LearnerPort | null;
  accept(socket: SimulatedSocket): void;
  /** Delivers an election notification. */
  receiveNotification(sid: bigint, bytes: Uint8Array): void;
  onElectionConnectionLost(sid: bigint): void;
}

/** Short-lived server states that fault injection targets. */
export type TransientState =
  | "elected"
  | "learnerSyncing"
  | "reconfigPending"
  | "sessionClosing"
  | "sessionResuming"
  | "snapshotting"
  | "repairing"
  | "digestMismatch";

/** Events that a process reports to the run's oracles and fault injectors. */
export interface ProcessListener {
  /** Called before the server reads its data. */
  onStorageCreated(sid: bigint, storage: DiskStorage): void;
  /**
   * Called when the server starts serving as leader, follower or observer. `epoch` is set only for the
   * leader.
   */
  onServing(sid: bigint, epoch: number | null, lastZxid: bigint): void;
  /** Called when the server starts serving reads without a quorum. */
  onReadOnly(sid: bigint, lastZxid: bigint): void;
  onProposed(sid: bigint, zxid: bigint, data: Uint8Array, request: WriteRequest): void;
  /**
   * Called when the server applies a transaction to its tree. `previousZxid` is the zxid of the preceding
   * transaction, or null after a snapshot. `isCommitted` is true if the server was serving as part of a
   * quorum.
   */
  onApplied(
    sid: bigint,
    proposal: CommittedProposal,
    previousZxid: bigint | null,
    isCommitted: boolean,
  ): void;
  onDigestMismatch(sid: bigint, message: string): void;
  /** Called when a learner is disconnected because too many bytes are queued for it. */
  onSlowLearner(): void;
  onTransientState(sid: bigint, state: TransientState): void;
}

/** A no-op listener for tests that do their own checks. */
export const noopProcessListener: ProcessListener = {
  onStorageCreated: () => undefined,
  onServing: () => undefined,
  onReadOnly: () => undefined,
  onProposed: () => undefined,
  onApplied: () => undefined,
  onDigestMismatch: () => undefined,
  onSlowLearner: () => undefined,
  onTransientState: () => undefined,
};

/** The services that the simulation provides to a process. */
export interface ProcessDeps {
  readonly boundsChecker: BoundsChecker;
  readonly network: SimulatedNetwork;
  readonly processListener: ProcessListener;
  /** Returns the process currently running as server `sid`, or null while that server is down. */
  getProcess(sid: bigint): RemoteProcess | null;
  trace(sid: bigint, message: string): void;
  /** Reports an invariant violation. */
  reportViolation(message: string): void;
  /**
   * Reports that the server exited with this error. An exit is only acceptable after an injected disk
   * failure.
   */
  onProcessExit(sid: bigint, error: unknown): void;
  /** Delivers bytes from the server to a client. */
  sendToClient(connection: ClientConnection, bytes: Uint8Array): void;
  onClientClose(connection: ClientConnection): void;
  /** Called when a connection is passed to the next role with unanswered requests. */
  onUnread(connection: ClientConnection, frames: readonly Uint8Array[]): void;
}

export interface ProcessOptions {
  readonly sid: bigint;
  readonly configs: SimulatedConfigFiles;
  readonly settings: Settings;
  /** Speed of the process's clocks relative to simulation time; 1 means no drift. */
  readonly clockRate: number;
  /** A bug injected into the server, or null for none. */
  readonly mutant: Mutant | null;
  /** `zabra.protectSessions`. Defaults to true. */
  readonly allowsSecretPasswords?: boolean;
}
