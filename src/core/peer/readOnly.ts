import { assert } from "../assert.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";

/** Minimum time, in ms, that a server looks for a leader before it serves reads. */
const graceMsMin = 2000;

/**
 * Serves reads after a member has looked for a leader in vain for a while (readonlymode.enabled). It matches
 * the LOOKING branch of QuorumPeer.run and ReadOnlyZooKeeperServer of Apache 3.9.6. Nothing is written, so
 * the next role finds the tree as the last one has left it.
 */
export class ReadOnlyService {
  readonly #graceMs: number;
  readonly #ports: Pick<PeerPorts, "door" | "report">;
  #beginMs = Number.POSITIVE_INFINITY;
  #server: ZooKeeperServer | null = null;
  #hasWarned = false;
  /** The local sessions of the last established role, and of the read-only servers since then. */
  readonly #endedSessionIds = new Set<bigint>();

  /** @param isEnabled If false, the service never begins. */
  constructor(isEnabled: boolean, tickTimeMs: number, ports: Pick<PeerPorts, "door" | "report">) {
    this.#graceMs = isEnabled ? Math.max(graceMsMin, tickTimeMs) : Number.POSITIVE_INFINITY;
    this.#ports = ports;
  }

  /** When `tick` has something to do, on the monotonic clock. */
  get nextDueMs(): number {
    return this.#beginMs;
  }

  /** An established role has ended, and its local sessions with it. */
  onRoleOver(server: ZooKeeperServer): void {
    if (this.#graceMs === Number.POSITIVE_INFINITY) return;
    this.#endedSessionIds.clear();
    this.#recordLocalSessions(server);
  }

  /** A search for a leader begins. It may replace one in progress. */
  looking(nowMs: number): void {
    this.end();
    this.#hasWarned = false;
    this.#beginMs = nowMs + this.#graceMs;
  }

  /** @param isTreeCommitted See `CommitPoint`. The service does not begin while this is false. */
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

  /** The search is over, or the server stops. Clients have to look for a server again. */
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
