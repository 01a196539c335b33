import { setTimeout as sleep } from "node:timers/promises";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { poll, waitFor } from "../../../test/harness/poll.ts";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import type { Ensemble, Member } from "../../harness/ensemble.ts";
import type { Settings } from "../../harness/server.ts";
import type { WriterHistory } from "./writerHistory.ts";
import type { WriterPool } from "./writerPool.ts";

const pollOptions = { timeoutMs: 90_000, intervalMs: 20 };
const watchTimeoutMs = 10_000;
const watchKinds = ["children", "data", "exists"];

/** Returns the timing of ZooKeeper's sample configuration, and the given `name=value` settings. */
export function parseSettings(assignments: readonly string[] = []): Settings {
  const entries = assignments.map((assignment) => {
    const match = /^([^=]+)=(.*)$/.exec(assignment);
    if (match === null) throw new Error(`--set: expected name=value, but got ${assignment}`);
    return [match[1], match[2]];
  });
  return { tickTime: 2000, initLimit: 10, syncLimit: 5, ...Object.fromEntries(entries) };
}

export interface LeaderFault {
  /**
   * Whether the same process returns. Such a fault outlasts `syncLimit`, because an earlier return is a false
   * alarm, after which the next failover is as slow as in ZooKeeper.
   */
  readonly isSilent?: boolean;
  inject(leader: Member): Promise<void> | void;
  clear(leader: Member): Promise<void> | void;
}

export const processFaults = {
  stop: { inject: (leader) => leader.stop(), clear: (leader) => leader.launch() },
  kill: { inject: (leader) => leader.kill(), clear: (leader) => leader.launch() },
  freeze: {
    isSilent: true,
    inject: (leader) => leader.signal("SIGSTOP"),
    clear: (leader) => leader.signal("SIGCONT"),
  },
} as const satisfies Record<string, LeaderFault>;

/** What one client saw of one failover, up to the return of the old leader. */
export interface Observation {
  readonly library: string;
  readonly sid: number;
  /** The longest interval between two acknowledged writes. */
  readonly gapMs: number;
  readonly hasDisconnected: boolean;
  readonly hasLostLatch: boolean;
  readonly errors: readonly string[];
  readonly isDisturbed: boolean;
}

/**
 * Fails the leader of an ensemble repeatedly while clients write. A client keeps its session across failovers
 * until it is disturbed, or until its member should have no clients.
 */
export class FailoverDriver {
  /** Writes that were lost, repeated or reordered, and watches that did not fire exactly once. */
  readonly violations: string[] = [];
  verifiedWriteCount = 0;
  readonly #ensemble: Ensemble;
  readonly #pool: WriterPool;
  readonly #writersPerLibrary: number;
  readonly #hasLeaderClients: boolean;
  readonly #memberByWriter = new Map<WriterHistory, Member>();
  #failoverCount = 0;

  /** Each member gets `writersPerLibrary` clients of each library, but the leader only on request. */
  constructor(ensemble: Ensemble, pool: WriterPool, writersPerLibrary = 1, hasLeaderClients = false) {
    this.#hasLeaderClients = hasLeaderClients;
    this.#ensemble = ensemble;
    this.#pool = pool;
    this.#writersPerLibrary = writersPerLibrary;
  }

  get #writers(): WriterHistory[] {
    return [...this.#memberByWriter.keys()];
  }

  get #syncLimitMs(): number {
    const { tickTime, syncLimit }: Settings = { ...parseSettings(), ...this.#ensemble.options.settings };
    return Number(tickTime) * Number(syncLimit);
  }

  /** Gives the members their clients, and returns the leader. */
  async connectWriters(): Promise<Member> {
    const leader = await this.#waitUntilComplete();
    const excludedMember = this.#hasLeaderClients ? null : leader;
    await this.close(
      this.#writers.filter(
        (writer) => writer.isDisturbed || this.#memberByWriter.get(writer) === excludedMember,
      ),
    );
    await withSession(this.#ensemble, async (session) => {
      for (const member of this.#ensemble.members.filter((candidate) => candidate !== excludedMember))
        for (const library of this.#pool.libraries) {
          const { length } = this.#writers.filter(
            (writer) => writer.library === library && this.#memberByWriter.get(writer) === member,
          );
          for (let i = length; i < this.#writersPerLibrary; i++) await this.#open(session, library, member);
        }
    });
    await this.#waitForWrites();
    return leader;
  }

  async run(fault: LeaderFault): Promise<Observation[]> {
    const leader = await this.connectWriters();
    await this.#setWatches();
    // Vary the phase between the fault and the servers' heartbeats.
    await sleep(Math.random() * 1000);
    const startMs = performance.now();
    await fault.inject(leader);
    const syncLimitEndMs = performance.now() + this.#syncLimitMs;
    await this.#ensemble.waitUntilFormed(this.#ensemble.voters.filter((voter) => voter !== leader));
    // Some libraries wait indefinitely for a frozen server, so the fault also ends if a client is stuck.
    const listWaitingWriters = this.#trackProgress();
    const timeoutMs = this.#pool.options.sessionTimeoutMs;
    await poll(() => listWaitingWriters().length === 0, { ...pollOptions, timeoutMs });
    const gapByWriter = new Map(
      this.#writers
        .filter((writer) => !listWaitingWriters().includes(writer))
        .map((writer) => [writer, writer.getLongestGapMs(startMs)]),
    );
    if (fault.isSilent === true) await sleep(Math.max(0, syncLimitEndMs - performance.now()));
    await fault.clear(leader);
    await this.#waitUntilComplete();
    await this.#waitForWrites();
    return this.#collectObservations(startMs, gapByWriter);
  }

  /** Restarts the leader last. Each restart waits until all members serve and all clients write again. */
  async runRollingRestart(): Promise<Observation[]> {
    const leader = await this.connectWriters();
    await this.#setWatches();
    const startMs = performance.now();
    for (const member of [...this.#ensemble.getMembersExcept(leader), leader]) {
      await member.stop();
      await member.launch();
      await this.#waitUntilComplete();
      await this.#waitForWrites();
    }
    return this.#collectObservations(startMs, new Map());
  }

  async #collectObservations(
    startMs: number,
    gapByWriter: ReadonlyMap<WriterHistory, number>,
  ): Promise<Observation[]> {
    await this.#triggerWatches();
    return Array.from(this.#memberByWriter, ([writer, { sid }]) => {
      const { library, hasDisconnected, hasLostLatch, isDisturbed } = writer;
      const gapMs = gapByWriter.get(writer) ?? writer.getLongestGapMs(startMs);
      return { library, sid, gapMs, hasDisconnected, hasLostLatch, isDisturbed, errors: [...writer.errors] };
    });
  }

  /** Closes writers, and compares their results with the tree. */
  async close(writers = this.#writers): Promise<void> {
    for (const writer of writers) if (!writer.isClosed) this.#pool.send(writer, "close");
    await waitForWriters("close", () => writers.filter(({ isClosed }) => !isClosed));
    await withSession(this.#ensemble, async (session) => {
      for (const writer of writers) {
        const names = await listChildren(session, `${writer.path}/writes`);
        this.violations.push(...writer.findViolations(names));
        this.verifiedWriteCount += names.length;
        this.#memberByWriter.delete(writer);
      }
    });
  }

  async #open(session: RawClient, library: string, member: Member): Promise<void> {
    const writer = this.#pool.add(library);
    for (const suffix of ["", "/writes", "/watched"]) await session.create(writer.path + suffix);
    const otherMembers = this.#ensemble
      .getMembersExcept(member)
      .map((otherMember) => ({ otherMember, key: Math.random() }))
      .sort((a, b) => a.key - b.key)
      .map(({ otherMember }) => otherMember);
    const servers = [member, ...otherMembers].map(({ host, port }) => `${host}:${port}`).join();
    this.#memberByWriter.set(writer, member);
    this.#pool.send(writer, "open", String(this.#pool.options.sessionTimeoutMs), servers);
  }

  async #setWatches(): Promise<void> {
    this.#failoverCount++;
    for (const writer of this.#writers) {
      writer.isWatching = false;
      writer.firedWatches = [];
      this.#pool.send(writer, "watch", String(this.#failoverCount));
    }
    await waitForWriters("set watches", () => this.#writers.filter(({ isWatching }) => !isWatching));
    for (const [{ path }, { port, sid }] of this.#memberByWriter)
      if (!(await sendFourLetterCommand(port, "wchp")).includes(`${path}/watched\n`))
        throw new Error(`${path} is not connected to server ${sid}`);
  }

  async #triggerWatches(): Promise<void> {
    for (const { path, firedWatches } of this.#writers)
      if (firedWatches.length > 0) this.violations.push(`${path}: a watch fired without a change`);
    await withSession(this.#ensemble, async (session) => {
      for (const { path } of this.#writers) {
        await session.setData(`${path}/watched`, "changed");
        await session.create(`${path}/watched/${this.#failoverCount}`);
      }
    });
    // After a disconnect, it is up to the library whether it restores its watches.
    const listIncomplete = (): WriterHistory[] =>
      this.#writers.filter(
        ({ hasDisconnected, firedWatches }) =>
          !hasDisconnected && firedWatches.toSorted().join() !== watchKinds.join(),
      );
    await poll(() => listIncomplete().length === 0, { ...pollOptions, timeoutMs: watchTimeoutMs });
    for (const { path, firedWatches } of listIncomplete())
      this.violations.push(`${path}: expected 3 watch events, but got [${firedWatches.join(", ")}]`);
  }

  /** Returns a function that lists the writers that have not completed a write that they sent after now. */
  #trackProgress(): () => WriterHistory[] {
    const targets = this.#writers.map((writer) => ({
      writer,
      ackCount: writer.ackCount + this.#pool.options.batchSize + 1,
    }));
    return () =>
      targets.flatMap(({ writer, ackCount }) =>
        writer.ackCount >= ackCount || writer.isClosed ? [] : writer,
      );
  }

  #waitForWrites(): Promise<void> {
    return waitForWriters("complete a write", this.#trackProgress());
  }

  async #waitUntilComplete(): Promise<Member> {
    const leader = await this.#ensemble.waitUntilFormed();
    await this.#ensemble.waitUntilServing();
    return leader;
  }
}

/** Runs `use` with a temporary session on the leader. */
export async function withSession(
  ensemble: Ensemble,
  use: (session: RawClient) => Promise<void>,
): Promise<void> {
  const session = await RawClient.openSession((await ensemble.getLeader()).port, 30_000);
  try {
    await use(session);
    await session.closeSession();
  } finally {
    session.close();
  }
}

export async function waitForWriters(
  action: string,
  listWaiting: () => readonly WriterHistory[],
): Promise<void> {
  const describe = (): string =>
    `these clients ${action}: ${listWaiting()
      .map(({ path }) => path)
      .join(", ")}`;
  await waitFor(describe, () => listWaiting().length === 0, pollOptions);
}

export async function listChildren(session: RawClient, path: string): Promise<string[]> {
  const { body } = await session.execute(requests.getChildren(path));
  let offset = 4;
  return Array.from({ length: body.readInt32BE(0) }, () => {
    const start = offset + 4;
    offset = start + body.readInt32BE(offset);
    return body.toString("utf8", start, offset);
  });
}
