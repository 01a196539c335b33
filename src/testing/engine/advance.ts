import { noNode } from "../../core/tree/nodeRef.ts";
import type { EngineMember } from "./engineMember.ts";
import { endSessions, leaderOf } from "./sessionExpiry.ts";
import type { VirtualSessionClock } from "./stillClocks.ts";
import { setImmediate } from "../../node/realTime.ts";
import { until } from "./until.ts";
import type { Wires } from "./wires.ts";

/** What is due at one moment. */
interface Due {
  readonly atMs: number;
  readonly sessionIds: readonly bigint[];
  readonly paths: readonly string[];
}

/** Turns of the event loop in which a connection that has ended is noticed. */
const turnsOfInput = 4;

/** Lets virtual time pass: sessions without a client, TTL and container znodes end in the order of time. */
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

  /** Resolves when everything has happened that is due within this time. */
  by(ms: number): Promise<void> {
    const done = this.#last.then(async () => {
      // Whoever has just left must not count as connected, so what has arrived is read first.
      for (let turn = 0; turn < turnsOfInput; turn++) await new Promise((go) => setImmediate(go));
      await this.#to(this.#clock.now() + ms);
    });
    this.#last = done.catch(() => undefined);
    return done;
  }

  async #to(endMs: number): Promise<void> {
    /** Znodes that were to go at this moment. One that stays has got children meanwhile. */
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

  /** Sets the clock. Connected clients count as heard at that moment. */
  #set(nowMs: number): void {
    this.#clock.set(nowMs);
    for (const session of this.#wires.sessions.values()) if (session.isAttended) session.heardMs = nowMs;
    for (const member of this.#members) member.hearAll();
  }

  /** Returns what is due next, until `endMs`. Null if nothing is. */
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

  /** Returns sessions that no client on a wire has, such as one that was left inside this process. */
  #orphans({ core }: EngineMember): bigint[] {
    const isAttended = (id: bigint): boolean =>
      this.#members.some((member) => (member.core?.sessions.get(id)?.connection ?? null) !== null);
    return Array.from(core?.timeouts.keys() ?? []).filter(
      (id) => !this.#wires.sessions.has(id) && !isAttended(id),
    );
  }

  /** Returns when the next TTL or container znode is due, up to `endMs`; Infinity if none is. */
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
    // The tree removes what is older than its time, and here a znode ends as soon as it is as old.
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
