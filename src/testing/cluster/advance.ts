import { noNode } from "../../core/tree/nodeRef.ts";
import type { EngineMember } from "./engineMember.ts";
import { endSessions, leaderOf } from "./sessionExpiry.ts";
import type { VirtualSessionClock } from "./stillClocks.ts";
import { setImmediate } from "../../node/realTime.ts";
import { until } from "./until.ts";
import type { Wires } from "./wires.ts";

/** The sessions and znodes that expire at a given time. */
interface Due {
  readonly atMs: number;
  readonly sessionIds: readonly bigint[];
  readonly paths: readonly string[];
}

/** Number of event-loop iterations needed to detect a closed connection. */
const turnsOfInput = 4;

/**
 * Advances virtual time. Sessions without a client, TTL znodes and container znodes expire in chronological
 * order.
 */
export class Advance {
  readonly #members: readonly EngineMember[];
  readonly #wires: Wires;
  readonly #clock: VirtualSessionClock;
  #last: Promise<void> = Promise.resolve();

  constructor(members: readonly EngineMember[], wires: Wires, clock: VirtualSessionClock) {
    this.#members = members;
    this.#wires = wires;
    this.#clock = clock;
  }

  /** Advances the clock by `ms`. Resolves when all expirations due in that period have been processed. */
  by(ms: number): Promise<void> {
    const done = this.#last.then(async () => {
      // Process pending input first, so that a client that has just disconnected does not count as connected.
      for (let turn = 0; turn < turnsOfInput; turn++) await new Promise((go) => setImmediate(go));
      await this.#to(this.#clock.now() + ms);
    });
    this.#last = done.catch(() => undefined);
    return done;
  }

  async #to(endMs: number): Promise<void> {
    /**
     * Znodes already submitted for deletion at the current time. Any that still exist have gained children in
     * the meantime.
     */
    let tried = new Set<string>();
    for (;;) {
      const leader = await leaderOf(this.#members);
      const due = this.#next(leader, endMs, tried);
      if (due === null) return this.#set(endMs);
      if (due.atMs > this.#clock.now()) tried = new Set();
      this.#set(due.atMs);
      await endSessions(this.#members, due.sessionIds);
      for (const id of due.sessionIds) this.#wires.expired(id);
      for (const path of due.paths) tried.add(path);
      await this.#remove(leader, due.paths);
    }
  }

  /** Sets the clock, and marks all connected clients as active at the new time. */
  #set(nowMs: number): void {
    this.#clock.set(nowMs);
    for (const session of this.#wires.sessions.values()) if (session.isAttended) session.heardMs = nowMs;
    for (const member of this.#members) member.hearAll();
  }

  /** Returns the next expirations that are due by `endMs`, or null if there are none. */
  #next(leader: EngineMember, endMs: number, tried: ReadonlySet<string>): Due | null {
    const nowMs = this.#clock.now();
    const lonely = Array.from(this.#wires.sessions.values()).filter(({ isAttended }) => !isAttended);
    const dueMs = ({ heardMs, timeoutMs }: { heardMs: number; timeoutMs: number }): number =>
      Math.max(nowMs, heardMs + timeoutMs);
    const orphans = this.#orphans(leader);
    const sessionMs = orphans.length > 0 ? nowMs : Math.min(...lonely.map(dueMs));
    const nodesMs = this.#nodesDueMs(leader, nowMs, Math.min(endMs, sessionMs), tried);
    const atMs = Math.min(sessionMs, nodesMs);
    if (atMs > endMs) return null;
    return {
      atMs,
      sessionIds: [...orphans, ...lonely.filter((session) => dueMs(session) === atMs).map(({ id }) => id)],
      paths: nodesMs === atMs ? this.#nodesDue(leader, atMs, tried) : [],
    };
  }

  /**
   * Returns the sessions that have no client and are not tracked by `Wires`, such as an abandoned in-process
   * session.
   */
  #orphans({ core }: EngineMember): bigint[] {
    const isAttended = (id: bigint): boolean =>
      this.#members.some((member) => (member.core?.sessions.get(id)?.connection ?? null) !== null);
    return Array.from(core?.timeouts.keys() ?? []).filter(
      (id) => !this.#wires.sessions.has(id) && !isAttended(id),
    );
  }

  /** Returns when the next TTL or container znode expires, or Infinity if none expires by `endMs`. */
  #nodesDueMs(leader: EngineMember, nowMs: number, endMs: number, tried: ReadonlySet<string>): number {
    const isDue = (atMs: number): boolean => this.#nodesDue(leader, atMs, tried).length > 0;
    if (!isDue(endMs)) return Infinity;
    let low = nowMs;
    let high = endMs;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (isDue(middle)) high = middle;
      else low = middle + 1;
    }
    return high;
  }

  #nodesDue({ core }: EngineMember, atMs: number, tried: ReadonlySet<string>): string[] {
    if (core === null) return [];
    // Add 1 ms: the tree expires a znode only when its age exceeds the limit, but here it must expire on
    // reaching the limit.
    const wallMs = this.#clock.wallMs - this.#clock.now() + atMs + 1;
    const { containerMaxNeverUsedMs } = core.options;
    return core.tree.expiredContainers(wallMs, containerMaxNeverUsedMs).filter((path) => !tried.has(path));
  }

  async #remove(leader: EngineMember, paths: readonly string[]): Promise<void> {
    if (paths.length === 0) return;
    let zxid = 0n;
    leader.input(({ leaderWrites, writePath, tree }) => {
      for (const path of paths) {
        const node = tree.find(path);
        if (node !== noNode) leaderWrites?.deleteContainer(path, tree.mzxid(node));
      }
      zxid = writePath.prep.lastZxid;
    });
    await until(
      () =>
        !leader.isLeader ||
        this.#members.every(({ core }) => core === null || core.lastProcessedZxid >= zxid),
    );
  }
}
