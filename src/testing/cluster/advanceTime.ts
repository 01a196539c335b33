import { noNode } from "../../core/tree/nodeRef.ts";
import { setImmediate } from "../../node/realTime.ts";
import type { ClusterMember } from "./clusterMember.ts";
import type { ConnectionTracker } from "./connectionTracker.ts";
import { expireSessions } from "./expireSessions.ts";
import { pollUntil, requireLeader } from "./polling.ts";
import type { VirtualSessionClock } from "./virtualClocks.ts";

/** The sessions and znodes that expire at a given time. */
interface Expirations {
  readonly atMs: number;
  readonly sessionIds: readonly bigint[];
  readonly paths: readonly string[];
}

/** Number of event-loop iterations needed to detect a closed connection. */
const inputDrainIterationCount = 4;

/**
 * Advances virtual time. Sessions without a client, TTL znodes and container znodes expire in chronological
 * order.
 */
export class ClockAdvancer {
  readonly #members: readonly ClusterMember[];
  readonly #connectionTracker: ConnectionTracker;
  readonly #clock: VirtualSessionClock;
  #lastAdvancePromise: Promise<void> = Promise.resolve();

  constructor(
    members: readonly ClusterMember[],
    connectionTracker: ConnectionTracker,
    clock: VirtualSessionClock,
  ) {
    this.#members = members;
    this.#connectionTracker = connectionTracker;
    this.#clock = clock;
  }

  /** Advances the clock by `ms`. Resolves when all expirations due in that period have been processed. */
  advance(ms: number): Promise<void> {
    const result = this.#lastAdvancePromise.then(async () => {
      // Process pending input first, so that a client that has just disconnected does not count as connected.
      for (let i = 0; i < inputDrainIterationCount; i++)
        await new Promise((resolve) => setImmediate(resolve));
      await this.#advanceTo(this.#clock.now() + ms);
    });
    this.#lastAdvancePromise = result.catch(() => undefined);
    return result;
  }

  async #advanceTo(endMs: number): Promise<void> {
    /**
     * Znodes already submitted for deletion at the current virtual time. If any of them still exists, it has
     * since gained children, so its deletion must not be retried.
     */
    let attemptedPaths = new Set<string>();
    for (;;) {
      const leader = await requireLeader(this.#members);
      const expirations = this.#findNextExpirations(leader, endMs, attemptedPaths);
      if (expirations === null) return this.#setTime(endMs);
      if (expirations.atMs > this.#clock.now()) attemptedPaths = new Set();
      this.#setTime(expirations.atMs);
      await expireSessions(this.#members, expirations.sessionIds);
      for (const id of expirations.sessionIds) this.#connectionTracker.onSessionExpired(id);
      for (const path of expirations.paths) attemptedPaths.add(path);
      await this.#deleteZnodes(leader, expirations.paths);
    }
  }

  /** Sets the clock, and marks all connected clients as active at the new time. */
  #setTime(nowMs: number): void {
    this.#clock.set(nowMs);
    for (const session of this.#connectionTracker.sessions.values())
      if (session.hasClient) session.lastActivityMs = nowMs;
    for (const member of this.#members) member.touchConnections();
  }

  /** Returns the next expirations that are due by `endMs`, or null if there are none. */
  #findNextExpirations(
    leader: ClusterMember,
    endMs: number,
    attemptedPaths: ReadonlySet<string>,
  ): Expirations | null {
    const nowMs = this.#clock.now();
    const detachedSessions = Array.from(this.#connectionTracker.sessions.values()).filter(
      ({ hasClient }) => !hasClient,
    );
    const getExpiryMs = ({
      lastActivityMs,
      timeoutMs,
    }: {
      lastActivityMs: number;
      timeoutMs: number;
    }): number => Math.max(nowMs, lastActivityMs + timeoutMs);
    const orphanedSessionIds = this.#findOrphanedSessions(leader);
    const sessionExpiryMs =
      orphanedSessionIds.length > 0 ? nowMs : Math.min(...detachedSessions.map(getExpiryMs));
    const znodeExpiryMs = this.#findZnodeExpiryMs(
      leader,
      nowMs,
      Math.min(endMs, sessionExpiryMs),
      attemptedPaths,
    );
    const atMs = Math.min(sessionExpiryMs, znodeExpiryMs);
    if (atMs > endMs) return null;
    return {
      atMs,
      sessionIds: [
        ...orphanedSessionIds,
        ...detachedSessions.filter((session) => getExpiryMs(session) === atMs).map(({ id }) => id),
      ],
      paths: znodeExpiryMs === atMs ? this.#findExpiredZnodes(leader, atMs, attemptedPaths) : [],
    };
  }

  /**
   * Returns the sessions that have no client and are not tracked by `ConnectionTracker`, such as an abandoned
   * in-process session.
   */
  #findOrphanedSessions({ core }: ClusterMember): bigint[] {
    const hasClient = (id: bigint): boolean =>
      this.#members.some((member) => (member.core?.sessions.get(id)?.connection ?? null) !== null);
    return Array.from(core?.timeouts.keys() ?? []).filter(
      (id) => !this.#connectionTracker.sessions.has(id) && !hasClient(id),
    );
  }

  /** Returns when the next TTL or container znode expires, or Infinity if none expires by `endMs`. */
  #findZnodeExpiryMs(
    leader: ClusterMember,
    nowMs: number,
    endMs: number,
    attemptedPaths: ReadonlySet<string>,
  ): number {
    const isDue = (atMs: number): boolean => this.#findExpiredZnodes(leader, atMs, attemptedPaths).length > 0;
    if (!isDue(endMs)) return Infinity;
    let lowMs = nowMs;
    let highMs = endMs;
    while (lowMs < highMs) {
      const midMs = Math.floor((lowMs + highMs) / 2);
      if (isDue(midMs)) highMs = midMs;
      else lowMs = midMs + 1;
    }
    return highMs;
  }

  #findExpiredZnodes({ core }: ClusterMember, atMs: number, attemptedPaths: ReadonlySet<string>): string[] {
    if (core === null) return [];
    // `findExpiredContainers` requires the age limit to be exceeded. Add 1 ms so that a znode expires exactly
    // at its limit.
    const wallMs = this.#clock.wallMs - this.#clock.now() + atMs + 1;
    const { containerMaxNeverUsedMs } = core.options;
    return core.tree
      .findExpiredContainers(wallMs, containerMaxNeverUsedMs)
      .filter((path) => !attemptedPaths.has(path));
  }

  async #deleteZnodes(leader: ClusterMember, paths: readonly string[]): Promise<void> {
    if (paths.length === 0) return;
    let zxid = 0n;
    leader.runInCore(({ leaderWrites, writePath, tree }) => {
      for (const path of paths) {
        const node = tree.find(path);
        if (node !== noNode) leaderWrites?.deleteContainer(path, tree.getMzxid(node));
      }
      zxid = writePath.prep.lastZxid;
    });
    await pollUntil(
      () =>
        !leader.isLeader ||
        this.#members.every(({ core }) => core === null || core.lastProcessedZxid >= zxid),
    );
  }
}
