import type { Notification } from "../../../protocol/records/election.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { Role } from "../server/role.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { LearnerNetwork, LearnerPort } from "../zab/learner/learner.ts";
import type { LeaderNetwork } from "../zab/leader/leader.ts";
import type { ConnectedLearner } from "../zab/leader/connectedLearner.ts";
import type { ConfigFiles } from "./storedConfigs.ts";
import type { LearnerStream, PeerDisk, SnapshotStream } from "./peerDisk.ts";

/**
 * A peer's interface to the outside world. Implementations must not call back synchronously: results are
 * delivered as a later input, through a `QuorumPeer` method or a `done` callback.
 */
export interface PeerPorts {
  /** Disk operations run in call order. */
  readonly disk: PeerDisk;
  readonly network: ElectionNetwork;
  readonly master: MasterLink;
  readonly learners: LearnerLinks;
  readonly door: RoleDoor;
  readonly configFiles: ConfigFiles;
  report(level: "debug" | "info" | "warn" | "error", message: string): void;
}

/** The connections used for leader election. */
export interface ElectionNetwork {
  /**
   * Sends a vote to another server, connecting first if necessary. Replaces any unsent vote for that server.
   */
  notify(sid: bigint, notification: Notification): void;
  /**
   * Called when a new configuration with different addresses takes effect. Reopens all election connections.
   */
  reconfigured(config: QuorumConfig): void;
}

/** The connection to the leader or to an observer master. Used directly by the learner. */
export interface MasterLink extends LearnerNetwork {
  /** Closes the connection or aborts the connection attempt. No further data is delivered afterward. */
  hangUp(): void;
  /** Starts reading the incoming bytes as a snapshot. Returns null if the connection is closed. */
  beginSnapshot(): SnapshotStream | null;
}

/** The listener for learners and the connections it has accepted. Used directly by the leader. */
export interface LearnerLinks extends LeaderNetwork {
  /**
   * Starts listening on the given port. Calls `QuorumPeer.accept` for each learner, or `portFailed` if the
   * port cannot be opened.
   */
  listen(port: LearnerPort): void;
  /**
   * Starts a raw byte stream after the data already in `handler.out`. Packets are queued until the stream
   * ends. Returns null if the connection is closed.
   */
  beginStream(handler: ConnectedLearner): LearnerStream | null;
}

/** Controls the client listener and the server behind it. */
export interface RoleDoor {
  /** Creates a server for the role, backed by the current tree, and starts accepting clients. */
  openDoor(role: Role, mode: "leader" | "follower" | "observer" | "read-only"): ZooKeeperServer;
  /** Stops accepting clients when the role ends. The role's client connections are already closed. */
  closeDoor(): void;
}
