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

/** The server around a member. */
export interface MemberHost extends RoleDoor {
  readonly log: Log;
  readonly memberLog: MemberLog;
  readonly clock: Clock;
  /** Sets the clock. Must be called before each input. */
  enter(): void;
  /** Schedules the end of the turn, at which `flush` is called. */
  requestTurn(): void;
  /** Runs a function. A bug in it ends this server, but not the process. */
  guarded(run: () => void): void;
  /** Called when a reconfiguration may change the addresses for clients. */
  clientAddressIs(addresses: ClientAddresses): void;
  /** Called when the disk has failed, or its data is unusable. */
  diskFailed(error: unknown): void;
  /** Restores a snapshot that a learner passes on. */
  readonly restore: TakeRestore;
}

export interface MemberOptions {
  readonly ensemble: EnsembleConfig;
  /** Port and address, with the setting that contains them. */
  readonly electionPort: WantedPort;
  /** Closed together with the member. */
  readonly transport: PeerTransport;
  /** Reserves open files for the log and the snapshots. */
  readonly files: FileReserve;
  readonly tickTimeMs: number;
  /** Sum of jute.maxbuffer and its extrasize. */
  readonly juteLengthMax: number;
  readonly outboundBytesMax: number;
  readonly metrics: ServerMetrics;
  /** Folder of the snapshots and the epoch files. */
  readonly folder: string;
  readonly snapshotSizeFactor: number;
  /** Missing for a member. */
  readonly guest?: Guest | undefined;
}

/** A member as its connections see it: they deliver their inputs to its `QuorumPeer`. */
export interface MemberInputs {
  readonly peer: QuorumPeer;
  /** Addresses on which this server listens for other servers. */
  readonly addresses: readonly ServerAddress[];
  /** Sets the clock and runs a function as one input. Does nothing after the member has stopped. */
  input(run: () => void): void;
  /** Like `input`, but the clock is already set. */
  take(run: () => void): void;
}
