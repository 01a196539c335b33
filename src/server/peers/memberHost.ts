import type { Clock } from "../../core/clock.ts";
import type { RoleDoor } from "../../core/peer/peerPorts.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ClientAddresses, ServerAddress } from "../../core/quorum/quorumServer.ts";
import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { FileReserve } from "../limits/fileReserve.ts";
import type { Log } from "../log/log.ts";
import type { WantedPort } from "../net/listenRefusal.ts";
import type { Guest } from "./guest.ts";
import type { MemberLog } from "./memberLog.ts";
import type { PeerTransport } from "./peerTransport.ts";
import type { TakeRestore } from "./restoreReceiver.ts";

/** The server that hosts a member. */
export interface MemberHost extends RoleDoor {
  readonly log: Log;
  readonly memberLog: MemberLog;
  readonly clock: Clock;
  /** Updates the clock. Must be called before each input. */
  enter(): void;
  /** Schedules the end-of-iteration work, which calls `flush`. */
  requestTurn(): void;
  /** Runs a function. If it throws, this server shuts down, but the process does not exit. */
  guarded(run: () => void): void;
  /** Called when a reconfiguration may have changed the client addresses. */
  clientAddressIs(addresses: ClientAddresses): void;
  /** Called when the disk fails or its data is unusable. */
  diskFailed(error: unknown): void;
  /** Restores a snapshot forwarded by a learner. */
  readonly restore: TakeRestore;
}

export interface MemberOptions {
  readonly ensemble: EnsembleConfig;
  /** The election address and port, and the setting that specifies them. */
  readonly electionPort: WantedPort;
  /** Closed together with the member. */
  readonly transport: PeerTransport;
  /** Reserves file descriptors for the log and snapshots. */
  readonly files: FileReserve;
  readonly tickTimeMs: number;
  /** Sum of jute.maxbuffer and its extrasize. */
  readonly juteLengthMax: number;
  readonly outboundBytesMax: number;
  readonly metrics: ServerMetrics;
  /** Directory that contains the snapshots and epoch files. */
  readonly folder: string;
  readonly snapshotSizeFactor: number;
  /** Present only for an unlisted observer. */
  readonly guest?: Guest | undefined;
}

/** The interface through which a member's connections deliver input to its `QuorumPeer`. */
export interface MemberInputs {
  readonly peer: QuorumPeer;
  /** Addresses on which this server listens for other servers. */
  readonly addresses: readonly ServerAddress[];
  /** Updates the clock and runs a function as one input. Does nothing after the member has stopped. */
  input(run: () => void): void;
  /** Like `input`, but assumes that the clock has already been updated. */
  take(run: () => void): void;
}
