import type { MoveCount, MoveReport, MoveSummary } from "../../../../protocol/records/extensions.ts";
import type { Clock } from "../../clock.ts";
import { dropConnection, SuspendedClients, type QuorumContact } from "../../requests/suspendedClients.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import type { ConnectionRetention } from "../roleInterfaces.ts";
import type { PeerData } from "./peerData.ts";

/**
 * Decides whether a member's client connections survive an election (zabra.keepConnections). See
 * docs/design/failover.md.
 *
 *     role ends -> suspended -> prepareRole -> resumeClients, or dropped at any point before that
 */
export class ConnectionKeeper implements ConnectionRetention {
  readonly #data: PeerData;
  readonly #clock: Clock;
  readonly #canLeaderServe: boolean;
  readonly #report: (message: string) => void;
  /** The moves of the last role that served clients. Null if its leader announced none. */
  #moves: MoveCount | null = null;
  #wasLeader = false;

  constructor(data: PeerData, clock: Clock, canLeaderServe: boolean, report: (message: string) => void) {
    this.#report = report;
    this.#clock = clock;
    this.#data = data;
    this.#canLeaderServe = canLeaderServe;
  }

  get nextDueMs(): number {
    return this.#data.suspendedClients?.nextDueMs ?? Infinity;
  }

  tick(): void {
    this.#data.suspendedClients?.tick();
  }

  /** Suspends the clients of a role that has ended, or disconnects them. */
  onRoleEnd(server: ZooKeeperServer, isDirty: boolean, contact: QuorumContact): void {
    // Such a leader has discarded writes, or may have replaced its tree for a restore.
    const isRetiredLeader =
      server.role.kind === "leader" && (server.writePath.isClosed || server.isSuperseded);
    if (!isRetiredLeader && !isDirty && this.#moves !== null) {
      // A leader that wakes from a pause announces moves that nobody receives. If it reported them, no other
      // member could prove that it has seen every move.
      if (server.role.kind === "leader")
        this.#moves.count = server.asLeader.sessionValidator.confirmedMoveCount;
      this.#data.suspendedClients = new SuspendedClients(server, this.#clock, contact);
      const { size } = server.clients.connections;
      if (size > 0)
        this.#report(
          `suspending client connections (${size}) until there is a leader, for at most 4 s ` +
            "(zabra.keepConnections)",
        );
      return;
    }
    server.stopped = true;
    const reason = isDirty ? "history_replaced" : "no_proof";
    for (const connection of Array.from(server.connections))
      dropConnection(server, connection, isRetiredLeader ? "leader_role" : reason);
  }

  reportMoves(leaderEpoch: number | null): MoveReport {
    if (this.#moves?.epoch === leaderEpoch) {
      // The leader may still hold the forwarded writes, and this member is about to acknowledge proposals
      // without receiving the moves that precede them.
      this.#moves = null;
      this.#data.dropSuspendedClients("no_proof");
    }
    // After a later NEWLEADER, that epoch may have been established without this member serving in it.
    const moves = this.#moves?.epoch === this.#data.epochs.current ? this.#moves : { epoch: 0, count: 0 };
    return {
      ...moves,
      hasSuspendedClients: (this.#data.suspendedClients?.clients.connections.size ?? 0) > 0,
      wasLeader: this.#wasLeader,
    };
  }

  prepareRole(moves: MoveCount | null, summary: MoveSummary | null, isLeader: boolean): void {
    this.#moves = moves;
    this.#wasLeader = isLeader;
    const movedSessionIds = summary?.movedSessionIds ?? null;
    if (movedSessionIds === null) return this.#data.dropSuspendedClients("no_proof");
    if (isLeader && !this.#canLeaderServe) return this.#data.dropSuspendedClients("leader_role");
    const clients = this.#data.suspendedClients;
    for (const sessionId of movedSessionIds) clients?.onSessionMoved(sessionId);
    clients?.prepareResume();
  }

  resumeClients(server: ZooKeeperServer): void {
    const clients = this.#data.suspendedClients;
    this.#data.suspendedClients = null;
    clients?.resume(server);
  }

  onMove(): void {
    if (this.#moves !== null) this.#moves.count++;
  }
}
