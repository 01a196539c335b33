import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { poll } from "../../../test/harness/poll.ts";
import { encodeCreateBody, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { assertNoDigestMismatch, getMismatchCount } from "../data-directories/digestCheck.ts";
import { dumpTree } from "../data-directories/dumpTree.ts";
import { ManagedServer } from "../data-directories/managedServer.ts";
import { verifyWriter } from "../data-directories/verify.ts";
import { Writer } from "../data-directories/writer.ts";
import { compareNodes, sharedHistoryOptions } from "../../comparisons/diff/endState.ts";

const servingPattern = /^Mode: (leader|follower|observer)$/m;
const createOpCode = 1;
const syncOpCode = 9;
/** Number of additional writes used to confirm that a digest mismatch with a known cause does not recur. */
const extraWriteCount = 200;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** An ensemble member. Its ID, port and directory persist across server restarts. */
export class EnsembleMember {
  readonly dir: string;
  readonly sid: number;
  /** `zabra`, `apache`, or a specific version such as `apache-3.8.4`. */
  kind: string;
  port = 0;
  server: ManagedServer | null = null;
  /** System properties (-D arguments) for the next launch. */
  props: readonly string[] = [];
  /** Command prefix for the next launch. */
  prefix: readonly string[] = [];
  /**
   * Whether the JVM runs without a locale and therefore defaults to US-ASCII. If so, ZooKeeper logs a
   * mismatch for every digest that was computed with UTF-8.
   */
  hasAsciiJvm = false;
  #settings: Record<string, string> = {};
  /** The start time and implementation of each launch. */
  readonly #launches: { readonly time: string; readonly kind: string }[] = [];

  constructor(parentDir: string, sid: number, kind: string) {
    this.dir = join(parentDir, String(sid));
    this.sid = sid;
    this.kind = kind;
  }

  /** @param settings The `server.N` lines and any other non-default settings. */
  async prepare(settings: Readonly<Record<string, string>>): Promise<void> {
    if (this.port === 0) this.port = await findFreePort();
    this.#settings = { tickTime: "500", initLimit: "20", syncLimit: "8", ...settings };
    mkdirSync(join(this.dir, "data"), { recursive: true });
    writeFileSync(join(this.dir, "data", "myid"), String(this.sid));
  }

  async launch(): Promise<void> {
    const options = {
      settings: { clientPort: String(this.port), ...this.#settings },
      port: this.port,
      shouldAppendLog: true,
      props: this.props,
      prefix: this.prefix,
      // Use the same zoo.cfg for both implementations, so that the server's changes to it survive a restart.
      config: join(this.dir, "zoo.cfg"),
    };
    this.#launches.push({ time: new Date().toISOString().slice(11, 19), kind: this.kind });
    const [name, version] = this.kind.split("-");
    const environment: Record<string, string> = version === undefined ? {} : { APACHE_VERSION: version };
    this.server = await ManagedServer.spawn(name, this.dir, { ...options, environment });
  }

  /**
   * Returns the implementation that was running at `time`, an hh:mm:ss timestamp from a log. Handles runs
   * that cross midnight.
   */
  getKindAt(time: string): string {
    const getAgeSeconds = (launchTime: string): number =>
      (toSecondsOfDay(time) - toSecondsOfDay(launchTime) + 86_400) % 86_400;
    const launches = this.#launches.map((launch) => ({ ...launch, ageSeconds: getAgeSeconds(launch.time) }));
    return (
      launches
        .reverse()
        .sort((a, b) => a.ageSeconds - b.ageSeconds)
        .at(0)?.kind ?? this.kind
    );
  }

  async waitUntilServing(): Promise<void> {
    await this.server?.waitUntilServing(servingPattern);
  }

  async getMode(): Promise<string> {
    const response = await sendFourLetterCommand(this.port, "srvr").catch(() => "");
    return servingPattern.exec(response)?.[1] ?? "none";
  }
}

/** A running ensemble with clients that write through any serving member and track acknowledged writes. */
export class LoadedEnsemble {
  /** The running members. Clients connect only to these. */
  members: readonly EnsembleMember[];
  readonly writers: readonly Writer[];
  /** Number of in-flight requests per writer. */
  readonly #maxInFlightRequests: number;
  readonly #random: () => number;
  readonly #log: (message: string) => void;
  #isWriting = false;
  #hasQuota = false;

  constructor(
    members: readonly EnsembleMember[],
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
    const client = await RawClient.open(this.members[0].port);
    try {
      if (!(await client.connect(60_000))) throw new Error("failed to establish a session to set the quota");
      for (const [path, data] of [
        [quotaPath, ""],
        [`${quotaPath}/zookeeper_limits`, "count=1000000000,bytes=-1"],
        [`${quotaPath}/zookeeper_stats`, "count=0,bytes=0"],
      ]) {
        const { err } = await client.request(1, createOpCode, encodeCreateBody(path, Buffer.from(data)));
        if (err !== 0) throw new Error(`creating ${path} failed with error ${err}`);
      }
      await client.request(2, -11);
    } finally {
      client.close();
    }
    this.#hasQuota = true;
  }

  async getRoles(): Promise<{ leader: EnsembleMember | undefined; followers: EnsembleMember[] }> {
    const modes = await Promise.all(
      this.members.map(async (member) => [member, await member.getMode()] as const),
    );
    return {
      leader: modes.find(([, mode]) => mode === "leader")?.[0],
      followers: modes.filter(([, mode]) => mode === "follower").map(([member]) => member),
    };
  }

  /** Writes through any serving member, and fails over when that member goes down. */
  async #runWriter(writer: Writer): Promise<void> {
    while (this.#isWriting) {
      const member = this.members[Math.floor(this.#random() * this.members.length)];
      if ((await member.getMode()) === "none") {
        await sleep(20);
        continue;
      }
      try {
        await withTimeout(this.#reconnectAndVerify(writer, member));
      } catch (error) {
        if (
          error instanceof Error &&
          /was acknowledged|was deleted|has lost|belongs to|timeout was|does not know session/.test(
            error.message,
          )
        )
          throw error;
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

  async #reconnectAndVerify(writer: Writer, member: EnsembleMember): Promise<void> {
    await writer.connect(member.port);
    await this.#sync(member);
    const { nodes, zxid } = await dumpTree(member.port, `/${writer.name}`);
    verifyWriter(writer, nodes, zxid);
  }

  async #sync(member: EnsembleMember): Promise<void> {
    const client = await RawClient.open(member.port);
    try {
      if (!(await client.connect(60_000))) throw new Error("failed to establish a session for the sync");
      const { err } = await client.request(1, syncOpCode, encodeString("/"));
      if (err !== 0) throw new Error(`sync failed with error ${err}`);
      await client.request(2, -11);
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
      const differences = compareNodes([omitConfigNode(dumps[0].nodes), omitConfigNode(dump.nodes)], {
        ...sharedHistoryOptions,
        names,
      });
      if (differences.length > 0) throw new Error(differences.slice(0, 20).join("\n"));
    }
    const membersWithKnownMismatch: EnsembleMember[] = [];
    for (const member of this.members)
      if (!(await verifyDigests(member, this.members))) membersWithKnownMismatch.push(member);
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
  async #assertNoNewMismatches(membersWithKnownMismatch: readonly EnsembleMember[]): Promise<void> {
    this.#log(
      `digest mismatches with a known cause on servers ${membersWithKnownMismatch.map(({ sid }) => sid).join(" ")}`,
    );
    const countsBefore = await Promise.all(
      membersWithKnownMismatch.map(({ port }) => getMismatchCount(port)),
    );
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
      const count = await getMismatchCount(member.port);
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

/**
 * Returns true if the member reported no digest mismatch, and false if its mismatches have a known cause.
 * Throws otherwise.
 *
 * One known cause: a ZooKeeper leader sends fuzzy snapshots, and the ZooKeeper follower compares digests
 * before its tree is consistent. This cause is accepted only if Zabra's logs show that no Zabra server sent
 * the snapshot.
 */
async function verifyDigests(member: EnsembleMember, members: readonly EnsembleMember[]): Promise<boolean> {
  if (member.server === null || (member.hasAsciiJvm && member.kind.startsWith("apache"))) return true;
  try {
    await assertNoDigestMismatch(member.server);
    return true;
  } catch (error) {
    const hasKnownCause = member.kind.startsWith("apache")
      ? isCausedByApacheSnapshotSync(member, members) || isCausedByOwnSnapshotFile(member)
      : isCausedByApacheSnapshotFile(member);
    if (!hasKnownCause) throw error;
    return false;
  }
}

/**
 * Checks whether all of Zabra's digest mismatches come from snapshots written by ZooKeeper. A snapshot that
 * ZooKeeper wrote while applying a transaction may contain the previous transaction's digest. If the log has
 * no later transaction, both Zabra and ZooKeeper report a mismatch at the zxid in the snapshot's name
 * (docs/differences.md, Disk).
 */
function isCausedByApacheSnapshotFile(member: EnsembleMember): boolean {
  const apacheLog = join(member.dir, "apache.log");
  if (!existsSync(apacheLog)) return false;
  const snapshotZxids = new Set(
    [...readFileSync(apacheLog, "utf8").matchAll(/Snapshotting: (0x[0-9a-f]+) to/g)].map(([, zxid]) => zxid),
  );
  const lines = readFileSync(join(member.dir, "zabra.log"), "utf8").split("\n");
  const mismatches = lines.filter((line) => /tree digest differs/.test(line));
  return mismatches.every((line) => {
    const zxid = /"zxid":"(0x[0-9a-f]+)".*from the one on disk/.exec(line)?.[1];
    return zxid !== undefined && snapshotZxids.has(zxid);
  });
}

/**
 * Like `isCausedByApacheSnapshotFile`, but for a ZooKeeper server that reports a mismatch for its own
 * snapshot. The snapshot's digest may belong to a later zxid than the one in the file name. ZooKeeper logs
 * that later zxid when it loads the snapshot.
 */
function isCausedByOwnSnapshotFile({ dir }: EnsembleMember): boolean {
  const text = readFileSync(join(dir, "apache.log"), "utf8");
  const snapshotPattern =
    /(?:Snapshotting: |digest in the snapshot has digest version of \d+, with zxid as )(0x[0-9a-f]+)/g;
  const snapshotZxids = new Set([...text.matchAll(snapshotPattern)].map(([, zxid]) => BigInt(zxid)));
  const mismatches = [...text.matchAll(/Digests are not matching\. Value is Zxid\. Value:(\d+)/g)];
  return mismatches.length > 0 && mismatches.every(([, zxid]) => snapshotZxids.has(BigInt(zxid)));
}

function isCausedByApacheSnapshotSync(member: EnsembleMember, members: readonly EnsembleMember[]): boolean {
  const zabraSnapshotTimes = members.flatMap((peer) => {
    const logFile = join(peer.dir, "zabra.log");
    const snapPattern = new RegExp(
      `"time":"[^T]+T([0-9:]+)[^"]*","msg":"server ${member.sid} is at \\S+ sending SNAP`,
      "g",
    );
    return existsSync(logFile)
      ? [...readFileSync(logFile, "utf8").matchAll(snapPattern)].map(([, time]) => toSecondsOfDay(time))
      : [];
  });
  let snapshotTimeSeconds: number | null = null;
  for (const line of readFileSync(join(member.dir, "apache.log"), "utf8").split("\n")) {
    const time = /^(\d\d:\d\d:\d\d)/.exec(line)?.[1];
    if (time !== undefined && line.includes("Getting a snapshot from leader"))
      snapshotTimeSeconds = toSecondsOfDay(time);
    if (line.includes("Learner received NEWLEADER")) snapshotTimeSeconds = null;
    if (!/digests are not matching/i.test(line)) continue;
    const receivedAtSeconds = snapshotTimeSeconds;
    if (
      receivedAtSeconds === null ||
      zabraSnapshotTimes.some((sentAtSeconds) => Math.abs(sentAtSeconds - receivedAtSeconds) <= 2)
    )
      return false;
  }
  return true;
}

function toSecondsOfDay(time: string): number {
  const [hours, minutes, seconds] = time.split(":").map(Number);
  return hours * 3600 + minutes * 60 + seconds;
}

/** Omits /zookeeper/config, because each server writes it at a different time. */
function omitConfigNode<T>(nodes: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...nodes].filter(([path]) => path !== "/zookeeper/config"));
}
