import { setTimeout as sleep } from "node:timers/promises";
import { sendFourLetterCommand } from "../../test/harness/fourLetterClient.ts";
import { poll } from "../../test/harness/poll.ts";
import { RawClient } from "../../test/harness/rawClient.ts";
import { compareNodes, sharedHistoryOptions } from "./compareTrees.ts";
import { getMismatchCount, verifyDigests } from "./digests.ts";
import { dumpTree } from "./dumpTree.ts";
import type { Member } from "./ensemble.ts";
import { DataLossError, verifyWriter, Writer } from "./writer.ts";

/** Number of additional writes used to confirm that a digest mismatch with a known cause does not recur. */
const extraWriteCount = 200;

/** Clients that write through any serving member and track acknowledged writes. */
export class VerifiedLoad {
  /** The running members. Clients connect only to these. */
  members: readonly Member[];
  /** Includes the members that have left, because their logs show which snapshots they sent. */
  readonly #seenMembers = new Set<Member>();
  /** Whether the JVMs default to US-ASCII, so that ZooKeeper logs a mismatch for every UTF-8 digest. */
  hasAsciiJvms = false;
  readonly writers: readonly Writer[];
  /** Number of in-flight requests per writer. */
  readonly #maxInFlightRequests: number;
  readonly #random: () => number;
  readonly #log: (message: string) => void;
  #isWriting = false;
  #hasQuota = false;

  constructor(
    members: readonly Member[],
    random: () => number,
    log: (message: string) => void,
    maxInFlightRequests = 8,
  ) {
    this.#maxInFlightRequests = maxInFlightRequests;
    this.members = members;
    this.writers = ["a", "b", "c", "d"].map((name) => new Writer(name, random));
    this.#random = random;
    this.#log = log;
  }

  get ackedCount(): number {
    return this.writers.reduce((sum, writer) => sum + writer.ackedCount, 0);
  }

  /**
   * Calls `action` while all writers are active. Afterward, all members must have the same tree with every
   * acknowledged write.
   */
  async runWhileWriting(action: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    const writes = Promise.all(this.writers.map((writer) => this.#runWriter(writer)));
    writes.catch(() => (this.#isWriting = false));
    try {
      await sleep(500 + this.#random() * 1500);
      if (!this.#hasQuota) await this.#setQuota();
      await action();
      await sleep(500 + this.#random() * 1500);
      await Promise.all(this.members.map((member) => member.waitUntilServing()));
      await sleep(500);
    } finally {
      this.#isWriting = false;
      for (const writer of this.writers) writer.disconnect();
    }
    await writes;
    await this.#waitForQuiescence();
    await this.#verifyMembers();
  }

  /**
   * Sets a quota, so that the tree comparison also covers the quota stats that each member computes locally.
   * The limit is too high to be reached.
   */
  async #setQuota(): Promise<void> {
    const quotaPath = `/zookeeper/quota/${this.writers[0].name}`;
    await this.members[0].waitUntilServing();
    const client = await RawClient.openSession(this.members[0].port, 60_000);
    try {
      await client.create(quotaPath);
      await client.create(`${quotaPath}/zookeeper_limits`, "count=1000000000,bytes=-1");
      await client.create(`${quotaPath}/zookeeper_stats`, "count=0,bytes=0");
      await client.closeSession();
    } finally {
      client.close();
    }
    this.#hasQuota = true;
  }

  /** Writes through any serving member, and fails over when that member goes down. */
  async #runWriter(writer: Writer): Promise<void> {
    while (this.#isWriting) {
      const member = this.members[Math.floor(this.#random() * this.members.length)];
      if (!(await member.isServing())) {
        await sleep(20);
        continue;
      }
      try {
        await withTimeout(this.#reconnectAndVerify(writer, member));
      } catch (error) {
        if (error instanceof DataLossError) throw error;
        // The server went down after the mode check, so retry. A lost session is detected later, once the
        // ensemble is idle.
        this.#log(`writer ${writer.name} on server ${member.sid}: ${String(error)}`);
        writer.disconnect();
        await sleep(50);
        continue;
      }
      if (this.#isWriting) await writer.write(this.#maxInFlightRequests);
      else writer.disconnect();
    }
  }

  async #reconnectAndVerify(writer: Writer, member: Member): Promise<void> {
    await writer.connect(member.port);
    await this.#sync(member);
    const { nodes, zxid } = await dumpTree(member.port, `/${writer.name}`);
    verifyWriter(writer, nodes, zxid);
  }

  async #sync(member: Member): Promise<void> {
    const client = await RawClient.openSession(member.port, 60_000);
    try {
      await client.sync();
      await client.closeSession();
    } finally {
      client.close();
    }
  }

  /** Waits until all members have converged on the same zxid and it stops changing. */
  async #waitForQuiescence(): Promise<void> {
    let previousZxids = "";
    // Unlike `poll`, this loop limits attempts rather than time, so slow responses do not cause a timeout.
    for (let i = 0; i < 100; i++) {
      const zxids = await Promise.all(
        this.members.map(
          async (member) =>
            /^Zxid: (\S+)$/m.exec(await sendFourLetterCommand(member.port, "srvr"))?.[1] ?? "",
        ),
      );
      const currentZxids = zxids.join();
      if (new Set(zxids).size === 1 && currentZxids === previousZxids) return;
      // Accept zxids that are stable but unequal: a follower with no transaction in the current epoch still
      // reports a zxid from the previous epoch.
      if (i > 20 && currentZxids === previousZxids) return;
      previousZxids = currentZxids;
      await sleep(300);
    }
    throw new Error("the members did not converge on a zxid");
  }

  async #verifyMembers(): Promise<void> {
    for (const member of this.members) await this.#sync(member);
    await sleep(200);
    const dumps = [];
    for (const member of this.members) dumps.push(await dumpTree(member.port));
    for (const [i, dump] of dumps.entries()) {
      for (const writer of this.writers) verifyWriter(writer, dump.nodes, dump.zxid);
      const names = ["server 1", `server ${i + 1}`] as const;
      const differences = compareNodes([dumps[0].nodes, dump.nodes], {
        ...sharedHistoryOptions,
        names,
      });
      if (differences.length > 0) throw new Error(differences.slice(0, 20).join("\n"));
    }
    for (const member of this.members) this.#seenMembers.add(member);
    const membersWithKnownMismatch: Member[] = [];
    for (const member of this.members) {
      if (this.hasAsciiJvms && member.implementation === "apache") continue;
      if (!(await verifyDigests(member, [...this.#seenMembers]))) membersWithKnownMismatch.push(member);
    }
    // Verify that every session is still alive by reconnecting it.
    for (const writer of this.writers) {
      await writer.connect(this.members[Math.floor(this.#random() * this.members.length)].port);
      const writePromise = writer.write(0);
      writer.disconnect();
      await writePromise;
    }
    if (membersWithKnownMismatch.length > 0) await this.#assertNoNewMismatches(membersWithKnownMismatch);
  }

  /**
   * Asserts that further writes cause no new digest mismatches. Only the mismatches already reported are
   * attributed to a known cause.
   */
  async #assertNoNewMismatches(membersWithKnownMismatch: readonly Member[]): Promise<void> {
    this.#log(
      `digest mismatches with a known cause on servers ${membersWithKnownMismatch.map(({ sid }) => sid).join(" ")}`,
    );
    const countsBefore = await Promise.all(membersWithKnownMismatch.map(getMismatchCount));
    const [writer] = this.writers;
    await writer.connect(this.members[0].port);
    const targetCount = writer.ackedCount + extraWriteCount;
    let isDone = false;
    const writePromise = writer.write(this.#maxInFlightRequests).finally(() => (isDone = true));
    await poll(() => isDone || writer.ackedCount >= targetCount, { timeoutMs: Infinity, intervalMs: 20 });
    writer.disconnect();
    await writePromise;
    if (writer.ackedCount < targetCount)
      throw new Error("a connection was lost although no fault was injected");
    await this.#waitForQuiescence();
    for (const [i, member] of membersWithKnownMismatch.entries()) {
      const count = await getMismatchCount(member);
      if (count !== countsBefore[i])
        throw new Error(
          `the digest mismatch count of server ${member.sid} changed from ${countsBefore[i]} to ${count}`,
        );
    }
  }
}

/** Returns the result of `promise`, or rejects after 10 s. Needed because a paused server never responds. */
export async function withTimeout<T>(
  promise: Promise<T>,
  message = "timed out waiting for a response",
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(message)), 10_000);
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
    promise.catch(() => undefined);
  }
}

/** Returns a seeded pseudorandom generator of numbers in [0, 1). */
export function createSeededRandom(seed: number): () => number {
  let state = seed | 1;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) | 0;
    return (state >>> 0) / 2 ** 32;
  };
}
