import { assert } from "../assert.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";

/** Minimum time, in ms, that a server spends in the LOOKING state before it enters read-only mode. */
const graceMsMin = 2000;

/**
 * Serves reads after a peer has failed to find a leader for a grace period (readonlymode.enabled).
 * Corresponds to the LOOKING branch of QuorumPeer.run and to ReadOnlyZooKeeperServer in ZooKeeper 3.9.6.
 * Nothing is written, so the next role starts with the tree exactly as the previous role left it.
 */
export class ReadOnlyService {
  readonly #graceMs: number;
  readonly #ports: Pick<PeerPorts, "door" | "report">;
  #beginMs = Number.POSITIVE_INFINITY;
  #server: ZooKeeperServer | null = null;
  #hasWarned = false;
  /** IDs of the local sessions from the last established role and from any read-only servers since then. */
  readonly #endedSessionIds = new Set<bigint>();

  /** @param isEnabled If false, the service never starts. */
  constructor(isEnabled: boolean, tickTimeMs: number, ports: Pick<PeerPorts, "door" | "report">) {
    this.#graceMs = isEnabled ? Math.max(graceMsMin, tickTimeMs) : Number.POSITIVE_INFINITY;
    this.#ports = ports;
  }

  /** Monotonic time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#beginMs;
  }

  /** Called when an established role ends, which also ends its local sessions. */
  onRoleOver(server: ZooKeeperServer): void {
    if (this.#graceMs === Number.POSITIVE_INFINITY) return;
    this.#endedSessionIds.clear();
    this.#recordLocalSessions(server);
  }

  /** Called when an election starts, possibly replacing an election in progress. */
  looking(nowMs: number): void {
    this.end();
    this.#hasWarned = false;
    this.#beginMs = nowMs + this.#graceMs;
  }

  /** @param isTreeCommitted See `CommitPoint`. The service does not start while this is false. */
  tick(nowMs: number, isTreeCommitted = true): void {
    if (nowMs < this.#beginMs) return;
    if (!isTreeCommitted) {
      if (!this.#hasWarned)
        this.#ports.report(
          "warn",
          "read-only mode is unavailable until this server has rejoined a quorum: its last transactions may " +
            "not be committed",
        );
      this.#hasWarned = true;
      // The stored zxid may not have been read yet.
      this.#beginMs = nowMs + this.#graceMs;
      return;
    }
    this.#beginMs = Number.POSITIVE_INFINITY;
    assert(this.#server === null, "the read-only service began twice");
    this.#ports.report(
      "warn",
      "no leader is to be found: only reads are served, to clients that agree to that",
    );
    const role = { kind: "readOnly", endedSessionIds: this.#endedSessionIds } as const;
    this.#server = this.#ports.door.openDoor(role, "read-only");
  }

  /** Leaves read-only mode when the election ends or the server stops. Clients must reconnect. */
  end(): void {
    this.#beginMs = Number.POSITIVE_INFINITY;
    if (this.#server === null) return;
    this.#server.endRole();
    this.#recordLocalSessions(this.#server);
    this.#server = null;
    this.#ports.door.closeDoor();
  }

  #recordLocalSessions({ localSessions }: ZooKeeperServer): void {
    for (const { elements } of localSessions?.localBuckets() ?? [])
      for (const { id } of elements) this.#endedSessionIds.add(id);
  }
}
