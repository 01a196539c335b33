import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../test/support/freePorts.ts";
import { compareNodes, oneHistory } from "../diff/endState.ts";
import { mismatchesCount, requireNoMismatch } from "../folders/digestCheck.ts";
import { dumpTree } from "../folders/dumpTree.ts";
import { Launched } from "../folders/launched.ts";
import { verifyWriter } from "../folders/verify.ts";
import { Writer } from "../folders/writer.ts";
import { askWord } from "../fourletter/rawClient.ts";
import { createBody, RawClient, text } from "../../test/support/rawClient.ts";

const inService = /^Mode: (leader|follower|observer)$/m;
const createType = 1;
const syncType = 9;
/** Behind a digest that did not fit for a known reason. */
const furtherWrites = 200;

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** A member: its place stays, its server comes and goes. */
export class Place {
  readonly folder: string;
  readonly sid: number;
  /** `zabra`, `apache`, or an older one as `apache-3.8.4`. */
  kind: string;
  port = 0;
  server: Launched | null = null;
  /** -D words of its next launch. */
  props: readonly string[] = [];
  /** Words before the command of its next launch. */
  prefix: readonly string[] = [];
  /** Whether ZooKeeper runs here without a locale. It then logs a mismatch for each digest in UTF-8. */
  hasAsciiJvm = false;
  #keys: Record<string, string> = {};
  /** What ran here from when on. */
  readonly #launches: { readonly time: string; readonly kind: string }[] = [];

  constructor(parent: string, sid: number, kind: string) {
    this.folder = join(parent, String(sid));
    this.sid = sid;
    this.kind = kind;
  }

  /** @param keys The members, and what else is not as usual. */
  async prepare(keys: Readonly<Record<string, string>>): Promise<void> {
    if (this.port === 0) this.port = await freePort();
    this.#keys = { tickTime: "500", initLimit: "20", syncLimit: "8", ...keys };
    mkdirSync(join(this.folder, "data"), { recursive: true });
    writeFileSync(join(this.folder, "data", "myid"), String(this.sid));
  }

  async launch(): Promise<void> {
    const options = {
      keys: { clientPort: String(this.port), ...this.#keys },
      port: this.port,
      keepsLog: true,
      props: this.props,
      prefix: this.prefix,
      // What a server has changed of it stays, whichever kind comes back.
      config: join(this.folder, "zoo.cfg"),
    };
    this.#launches.push({ time: new Date().toISOString().slice(11, 19), kind: this.kind });
    const [name, version] = this.kind.split("-");
    const environment: Record<string, string> = version === undefined ? {} : { APACHE_VERSION: version };
    this.server = await Launched.spawn(name, this.folder, { ...options, environment });
  }

  /** What ran here at a time of the day, as logs have it, hh:mm:ss; a loop may run past midnight. */
  kindAt(time: string): string {
    const age = (launched: string): number => (seconds(time) - seconds(launched) + 86_400) % 86_400;
    const launches = this.#launches.map((launch) => ({ ...launch, ageSeconds: age(launch.time) }));
    return (
      launches
        .reverse()
        .sort((one, other) => one.ageSeconds - other.ageSeconds)
        .at(0)?.kind ?? this.kind
    );
  }

  async serving(): Promise<void> {
    await this.server?.serving(inService);
  }

  async mode(): Promise<string> {
    const answer = await askWord(this.port, "srvr").catch(() => "");
    return inService.exec(answer)?.[1] ?? "none";
  }
}

/** Members that run, and clients that write through them, wherever they are served, and know what was acknowledged. */
export class LoadedEnsemble {
  /** Those that run; clients are served by these alone. */
  places: readonly Place[];
  readonly writers: readonly Writer[];
  /** Requests that each of them has under way. */
  readonly #outstanding: number;
  readonly #random: () => number;
  readonly #log: (message: string) => void;
  #isWriting = false;
  #hasQuota = false;

  constructor(
    places: readonly Place[],
    random: () => number,
    log: (message: string) => void,
    outstanding = 8,
  ) {
    this.#outstanding = outstanding;
    this.places = places;
    this.writers = ["a", "b", "c", "d"].map((name) => new Writer(name, random));
    this.#random = random;
    this.#log = log;
  }

  get ackedCount(): number {
    return this.writers.reduce((sum, writer) => sum + writer.ackedCount, 0);
  }

  /** Runs something while all write; afterwards all members must show one tree, with everything that was acknowledged. */
  async whileWriting(run: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    const writes = Promise.all(this.writers.map((writer) => this.#keepWriting(writer)));
    writes.catch(() => (this.#isWriting = false));
    try {
      await pause(500 + this.#random() * 1500);
      if (!this.#hasQuota) await this.#setQuota();
      await run();
      await pause(500 + this.#random() * 1500);
      await Promise.all(this.places.map((place) => place.serving()));
      await pause(500);
    } finally {
      this.#isWriting = false;
      for (const writer of this.writers) writer.hangUp();
    }
    await writes;
    await this.#calm();
    await this.#compare();
  }

  /** What each member counts for itself must be the same, too: a quota, with limits that nobody reaches. */
  async #setQuota(): Promise<void> {
    const quota = `/zookeeper/quota/${this.writers[0].name}`;
    const client = await RawClient.open(this.places[0].port);
    try {
      if (!(await client.connect(60_000))) throw new Error("no session for a quota");
      for (const [path, data] of [
        [quota, ""],
        [`${quota}/zookeeper_limits`, "count=1000000000,bytes=-1"],
        [`${quota}/zookeeper_stats`, "count=0,bytes=0"],
      ]) {
        const { err } = await client.ask(1, createType, createBody(path, Buffer.from(data)));
        if (err !== 0) throw new Error(`${path} was refused with ${err}`);
      }
      await client.ask(2, -11);
    } finally {
      client.close();
    }
    this.#hasQuota = true;
  }

  async leaderAndFollowers(): Promise<{ leader: Place | undefined; followers: Place[] }> {
    const modes = await Promise.all(this.places.map(async (place) => [place, await place.mode()] as const));
    return {
      leader: modes.find(([, mode]) => mode === "leader")?.[0],
      followers: modes.filter(([, mode]) => mode === "follower").map(([place]) => place),
    };
  }

  /** Writes through whoever serves, and moves on with its session when that one is gone. */
  async #keepWriting(writer: Writer): Promise<void> {
    while (this.#isWriting) {
      const place = this.places[Math.floor(this.#random() * this.places.length)];
      if ((await place.mode()) === "none") {
        await pause(20);
        continue;
      }
      try {
        await within(this.#connectAndAdopt(writer, place));
      } catch (error) {
        if (
          error instanceof Error &&
          /was acknowledged|was deleted|has lost|belongs to|timeout was|does not know session/.test(
            error.message,
          )
        )
          throw error;
        // The server went away in between. That a session is lost shows when all is calm.
        this.#log(`${writer.name} at ${place.sid}: ${String(error)}`);
        writer.hangUp();
        await pause(50);
        continue;
      }
      if (this.#isWriting) await writer.write(this.#outstanding);
      else writer.hangUp();
    }
  }

  async #connectAndAdopt(writer: Writer, place: Place): Promise<void> {
    await writer.connect(place.port);
    await this.#synced(place);
    const { nodes, zxid } = await dumpTree(place.port, `/${writer.name}`);
    verifyWriter(writer, nodes, zxid);
  }

  async #synced(place: Place): Promise<void> {
    const client = await RawClient.open(place.port);
    try {
      if (!(await client.connect(60_000))) throw new Error("no session for a sync");
      const { err } = await client.ask(1, syncType, text("/"));
      if (err !== 0) throw new Error(`sync was refused with ${err}`);
      await client.ask(2, -11);
    } finally {
      client.close();
    }
  }

  /** Until all members have come to one zxid and stay there. */
  async #calm(): Promise<void> {
    let before = "";
    for (let i = 0; i < 100; i++) {
      const zxids = await Promise.all(
        this.places.map(async (place) => /^Zxid: (\S+)$/m.exec(await askWord(place.port, "srvr"))?.[1] ?? ""),
      );
      const now = zxids.join();
      if (new Set(zxids).size === 1 && now === before) return;
      // A follower without a transaction in the epoch has the zxid before it.
      if (i > 20 && now === before) return;
      before = now;
      await pause(300);
    }
    throw new Error("the members do not come to rest");
  }

  async #compare(): Promise<void> {
    for (const place of this.places) await this.#synced(place);
    await pause(200);
    const dumps = [];
    for (const place of this.places) dumps.push(await dumpTree(place.port));
    for (const [i, dump] of dumps.entries()) {
      for (const writer of this.writers) verifyWriter(writer, dump.nodes, dump.zxid);
      const names = ["server 1", `server ${i + 1}`] as const;
      const differences = compareNodes([withoutLocal(dumps[0].nodes), withoutLocal(dump.nodes)], {
        ...oneHistory,
        names,
      });
      if (differences.length > 0) throw new Error(differences.slice(0, 20).join("\n"));
    }
    const excused: Place[] = [];
    for (const place of this.places) if (!(await hasNoMismatch(place, this.places))) excused.push(place);
    // Every session is alive: the server takes it back.
    for (const writer of this.writers) {
      await writer.connect(this.places[Math.floor(this.#random() * this.places.length)].port);
      const done = writer.write(0);
      writer.hangUp();
      await done;
    }
    if (excused.length > 0) await this.#requireNoMore(excused);
  }

  /** An excuse is for what was found once: the same tree fits again, and over further writes nobody may find more. */
  async #requireNoMore(excused: readonly Place[]): Promise<void> {
    this.#log(`digests did not fit for a known reason at ${excused.map(({ sid }) => sid).join(" ")}`);
    const before = await Promise.all(excused.map(({ port }) => mismatchesCount(port)));
    const [writer] = this.writers;
    await writer.connect(this.places[0].port);
    const enough = writer.ackedCount + furtherWrites;
    let isOver = false;
    const done = writer.write(this.#outstanding).finally(() => (isOver = true));
    while (!isOver && writer.ackedCount < enough) await pause(20);
    writer.hangUp();
    await done;
    if (writer.ackedCount < enough) throw new Error("a connection broke while nothing happened");
    await this.#calm();
    for (const [i, place] of excused.entries()) {
      const count = await mismatchesCount(place.port);
      if (count !== before[i])
        throw new Error(`server ${place.sid} counts ${before[i]} digest mismatches, and then ${count}`);
    }
  }
}

/** Rejects after 10 s, since a server that is paused answers nothing. */
export async function within<T>(work: Promise<T>, late = "no answer in time"): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const end = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(late)), 10_000);
  });
  try {
    return await Promise.race([work, end]);
  } finally {
    clearTimeout(timer);
    work.catch(() => undefined);
  }
}

/**
 * An Apache leader sends fuzzy snapshots, and an Apache follower that gets one compares digests while it cannot fit. Such
 * complaints are told apart by our logs: nobody of ours sent it one. False: there are such.
 */
async function hasNoMismatch(place: Place, places: readonly Place[]): Promise<boolean> {
  if (place.server === null || (place.hasAsciiJvm && place.kind.startsWith("apache"))) return true;
  try {
    await requireNoMismatch(place.server);
    return true;
  } catch (error) {
    const isExcused = place.kind.startsWith("apache")
      ? isOfApachesSnapshot(place, places) || isOfItsOwnFile(place)
      : isOfApachesFile(place);
    if (!isExcused) throw error;
    return false;
  }
}

/**
 * A snapshot that Apache wrote while a transaction was applied may hold the digest of the one before. Where nothing stands
 * behind it in the log, we complain of the zxid in its name, as Apache does (docs/differences.md, Disk).
 */
function isOfApachesFile(place: Place): boolean {
  const written = join(place.folder, "apache.log");
  if (!existsSync(written)) return false;
  const names = new Set(
    [...readFileSync(written, "utf8").matchAll(/Snapshotting: (0x[0-9a-f]+) to/g)].map(([, zxid]) => zxid),
  );
  const lines = readFileSync(join(place.folder, "zabra.log"), "utf8").split("\n");
  const complaints = lines.filter((line) => /tree digest differs/.test(line));
  return complaints.every((line) => {
    const zxid = /"zxid":"(0x[0-9a-f]+)".*from the one on disk/.exec(line)?.[1];
    return zxid !== undefined && names.has(zxid);
  });
}

/**
 * The same, of an Apache server that complains of a snapshot that it wrote itself. The digest in it may be of a later zxid
 * than the one in its name, which Apache says when it loads it.
 */
function isOfItsOwnFile({ folder }: Place): boolean {
  const text = readFileSync(join(folder, "apache.log"), "utf8");
  const written =
    /(?:Snapshotting: |digest in the snapshot has digest version of \d+, with zxid as )(0x[0-9a-f]+)/g;
  const digests = new Set([...text.matchAll(written)].map(([, zxid]) => BigInt(zxid)));
  const complaints = [...text.matchAll(/Digests are not matching\. Value is Zxid\. Value:(\d+)/g)];
  return complaints.length > 0 && complaints.every(([, zxid]) => digests.has(BigInt(zxid)));
}

function isOfApachesSnapshot(place: Place, places: readonly Place[]): boolean {
  const ours = places.flatMap((other) => {
    const log = join(other.folder, "zabra.log");
    const sent = new RegExp(
      `"time":"[^T]+T([0-9:]+)[^"]*","msg":"server ${place.sid} is at \\S+ and gets SNAP`,
      "g",
    );
    return existsSync(log)
      ? [...readFileSync(log, "utf8").matchAll(sent)].map(([, time]) => seconds(time))
      : [];
  });
  let snapshotAt: number | null = null;
  for (const line of readFileSync(join(place.folder, "apache.log"), "utf8").split("\n")) {
    const time = /^(\d\d:\d\d:\d\d)/.exec(line)?.[1];
    if (time !== undefined && line.includes("Getting a snapshot from leader")) snapshotAt = seconds(time);
    if (line.includes("Learner received NEWLEADER")) snapshotAt = null;
    if (!/digests are not matching/i.test(line)) continue;
    const at = snapshotAt;
    if (at === null || ours.some((sent) => Math.abs(sent - at) <= 2)) return false;
  }
  return true;
}

function seconds(time: string): number {
  const [hours, minutes, rest] = time.split(":").map(Number);
  return hours * 3600 + minutes * 60 + rest;
}

/** When it wrote the configuration is each server's own. */
function withoutLocal<T>(nodes: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...nodes].filter(([path]) => path !== "/zookeeper/config"));
}
