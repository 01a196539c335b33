import type { Socket } from "node:net";
import type { Notification } from "../../../protocol/records/election.ts";
import type { ObserverVerification } from "../../console/messages/feed.ts";
import type { AuthSettings } from "../../core/auth/settings.ts";
import type { Clock } from "../../core/clock.ts";
import type { ServerMetrics } from "../../core/metrics/serverMetrics.ts";
import type { ServerOptions } from "../../core/requests/serverOptions.ts";
import type { PeerData, UnlistedObserverHooks } from "../../core/zab/peer/peerData.ts";
import type { ClientListenerControl, MasterConnection } from "../../core/zab/peer/peerIo.ts";
import type { QuorumPeer } from "../../core/zab/peer/quorumPeer.ts";
import type { ClientAddresses, ServerAddress } from "../../core/zab/quorum/quorumServer.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { Log } from "../log/logger.ts";
import type { PortSpec } from "../net/listenErrors.ts";
import type { ServerContext } from "../runtime/context.ts";
import type { DescriptorReserve } from "../runtime/limits/fileDescriptors.ts";
import type { ElectionFailure } from "./electionDialer.ts";
import type { ElectionHistory } from "./electionHistory.ts";
import type { PacketStream } from "./packetSocket.ts";
import type { RestoreHandler } from "./restoreForwarder.ts";
import type { PeerTransport } from "./transport.ts";

/** The services that a member needs from the server that hosts it. */
export interface MemberDeps extends ClientListenerControl {
  readonly log: Log;
  readonly electionHistory: ElectionHistory;
  readonly clock: Clock;
  /** Updates the cached clock. Must be called before each input is handled. */
  updateClock(): void;
  /** Schedules a call to `EnsembleMember.flush` at the end of the event-loop iteration. */
  requestFlush(): void;
  /** Runs a function. If it throws, this server shuts down, but the process does not exit. */
  runGuarded(callback: () => void): void;
  /** Called when a reconfiguration may have changed the client addresses. */
  setClientAddresses(addresses: ClientAddresses): void;
  /** Called when the disk fails or its data is unusable. */
  onDiskError(error: unknown): void;
  /** Restores a snapshot forwarded by a learner. */
  readonly restore: RestoreHandler;
}

export interface MemberOptions {
  readonly ensemble: EnsembleConfig;
  /** The election address and port, and the setting that specifies them. */
  readonly electionPort: PortSpec;
  /** The transport to the other servers. The member closes it on shutdown. */
  readonly transport: PeerTransport;
  /** Reserves file descriptors for the log and snapshots. */
  readonly descriptors: DescriptorReserve;
  readonly tickTimeMs: number;
  /** The sum of jute.maxbuffer and jute.maxbuffer.extrasize. */
  readonly maxJuteLength: number;
  readonly maxOutboundBytes: number;
  readonly metrics: ServerMetrics;
  /** Directory that contains the snapshots and epoch files. */
  readonly dir: string;
  readonly snapshotSizeFactor: number;
  /** The hooks installed by `zabra observe`. Absent on a regular ensemble member. */
  readonly unlistedObserver?: UnlistedObserver | undefined;
}

/** The interface through which a member's connections deliver input to its `QuorumPeer`. */
export interface MemberInput {
  readonly peer: QuorumPeer;
  /** Addresses on which this server listens for other servers. */
  readonly addresses: readonly ServerAddress[];
  /** Updates the clock, runs `callback` and requests a flush. Does nothing after the member has stopped. */
  handleInput(callback: () => void): void;
  /** Like `handleInput`, but assumes that the clock has already been updated. */
  dispatch(callback: () => void): void;
}

/** The internals of an unlisted observer's server, available once its data is loaded. */
export interface ObserverServer {
  readonly context: ServerContext;
  readonly data: PeerData;
  /** The subset of `MemberInput` that the observer uses. */
  readonly member: { readonly peer: QuorumPeer; handleInput(callback: () => void): void };
}

/**
 * The hooks that `zabra observe` (src/cli/observe) installs between a server and its ensemble. The
 * resulting unlisted observer opens no server-to-server ports and rejects client writes. It cannot be enabled
 * in zoo.cfg.
 */
export interface UnlistedObserver extends UnlistedObserverHooks {
  readonly verification: ObserverVerification;
  /** Why the observer is deliberately delaying synchronization, or null if it is not waiting. */
  readonly waitingReason: string | null;
  /**
   * The reason the observer's tree cannot be trusted, for display in the console. Null if there is no known
   * problem.
   */
  readonly verificationProblem: string | null;
  /** The error message for an AdminServer request without superuser credentials. */
  readonly authErrorMessage: string;
  /** Returns whether the named AdminServer command may run without credentials. */
  isPublicCommand(name: string): boolean;
  /** Returns the client access control, which is stricter than on a regular ensemble member. */
  createAuth(settings: AuthSettings): Pick<ServerOptions, "access" | "authEnforcement">;
  /** Transforms the server's metrics into the `/metrics` output. */
  exportMetrics(chunks: Iterable<string>): Iterable<string>;
  /** Called before the first connection to the ensemble. Throwing an error aborts startup. */
  onOpen(server: ObserverServer): void;
  /** Wraps the observer's connection to the leader. */
  wrapLink(link: MasterConnection): MasterConnection;
  /** Wraps the leader's socket, returning the stream from which packets are read. */
  wrapSocket(socket: Socket): PacketStream;
  /** Called with each voter's notification, before leader election processes it. */
  onNotification(sid: bigint, notification: Notification): void;
  onElectionFailure(failure: ElectionFailure): void;
}
