import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { createBody, int, long, text, type RawClient } from "../../test/support/rawClient.ts";
import { change } from "../ensemble/configs.ts";
import { pause } from "../ensemble/members.ts";
import { seeded } from "../folders/roundSettings.ts";
import { ask, dataAt, flood, Load, multiBody, newPath, session, setBody, writeOften } from "./clients.ts";
import { Observer, signal } from "./observer.ts";
import { Production, type Member } from "./production.ts";
import { requireEqual, tell, until, type Check } from "./scene.ts";
import { dynamic } from "./settings.ts";

/*
 * Compresses a day of routine operations into a few minutes, in a seeded random order. The observer must not
 * report any difference.
 */

interface Day {
  readonly production: Production;
  readonly random: () => number;
  readonly start: (dataDir?: string) => Promise<Observer>;
  observer: Observer;
}

function anyMember({ production, random }: Day): Member {
  return production.members[Math.floor(random() * production.members.length)];
}

async function vanishes(client: RawClient, path: string): Promise<void> {
  await until(`${path} goes by itself`, async () => (await dataAt(client, path)) === null);
}

async function killAndStart(member: Member): Promise<void> {
  await member.server?.kill();
  await member.launch();
  await member.serving();
}

async function sessionExpires(day: Day): Promise<void> {
  const path = newPath("ephemeral");
  const silent = await session(anyMember(day).port, 4000);
  await ask(silent, OpCode.create, createBody(path, undefined, CreateMode.EPHEMERAL));
  await ask(silent, OpCode.create, createBody(`${path}-`, undefined, CreateMode.EPHEMERAL_SEQUENTIAL));
  silent.close();
  const witness = await session(anyMember(day).port);
  await ask(witness, OpCode.sync, text("/"));
  await vanishes(witness, path);
}

async function multisFail(day: Day): Promise<void> {
  const client = await session(anyMember(day).port);
  const path = newPath("multi");
  const create = [OpCode.create, createBody(path)] as const;
  const set = [OpCode.setData, setBody(path, "set")] as const;
  const remove = [OpCode.delete, Buffer.concat([text(path), int(-1)])] as const;
  const wrong = [OpCode.check, Buffer.concat([text(path), int(77)])] as const;
  for (const operations of [
    [create, set, wrong],
    [create, create],
    [create, set, remove, create],
    [set, remove, set],
  ])
    await client.ask(1, OpCode.multi, multiBody(operations));
}

/**
 * The ZooKeeper leader fails on the second operation, after it has already added the first operation to its
 * digest.
 */
async function multiBreaksOff(day: Day): Promise<void> {
  const client = await session(anyMember(day).port);
  const noId = [text(newPath("never")), int(0), int(1), int(31), text("digest"), int(-1), int(0)];
  const creates = [createBody(newPath("never")), Buffer.concat(noId)];
  await client.ask(1, OpCode.multi, multiBody(creates.map((body) => [OpCode.create, body])));
}

async function oddFlags(day: Day): Promise<void> {
  const client = await session(anyMember(day).port);
  for (const type of [OpCode.create, OpCode.create2, OpCode.createContainer])
    for (const flags of [CreateMode.PERSISTENT, CreateMode.EPHEMERAL, CreateMode.CONTAINER, 17])
      if (day.random() < 0.6) await client.ask(1, type, createBody(newPath("odd"), undefined, flags));
  await ask(client, OpCode.closeSession);
}

async function goByThemselves(day: Day): Promise<void> {
  const client = await session(anyMember(day).port);
  const [brief, container] = ["ttl", "container"].map(newPath);
  await ask(
    client,
    OpCode.createTTL,
    createBody(brief, undefined, CreateMode.PERSISTENT_WITH_TTL),
    long(200n),
  );
  await ask(client, OpCode.createContainer, createBody(container, undefined, CreateMode.CONTAINER));
  await ask(client, OpCode.create, createBody(`${container}/child`));
  await ask(client, OpCode.delete, text(`${container}/child`), int(-1));
  for (const path of [brief, container]) await vanishes(client, path);
}

/** Sets a quota. Each server writes the quota statistics locally. */
async function setsQuota(day: Day): Promise<void> {
  const client = await session(anyMember(day).port);
  const path = newPath("limited");
  for (const [name, data] of [
    [path, ""],
    [`/zookeeper/quota${path}`, ""],
    [`/zookeeper/quota${path}/zookeeper_limits`, "count=1000,bytes=-1"],
    [`/zookeeper/quota${path}/zookeeper_stats`, "count=0,bytes=0"],
    [`${path}/child`, "counted"],
  ])
    await ask(client, OpCode.create, createBody(name, Buffer.from(data)));
}

async function changesRole(day: Day): Promise<void> {
  const member = anyMember(day);
  for (const role of ["observer", "participant"]) {
    await change(
      () => anyMember({ ...day, random: Math.random }),
      { joining: member.joining(role) },
      () => undefined,
    );
    await until(
      `it is ${role}`,
      async () => ((await member.mode()) === "observer") === (role === "observer"),
    );
    await day.production.serving();
  }
}

async function observerDies(day: Day): Promise<void> {
  requireNothingTold(day.observer);
  for (const pid of day.observer.processes()) signal(pid, "SIGKILL");
  await day.observer.ended();
  day.observer = await day.start(day.observer.dataDir);
}

function requireNothingTold({ lines }: Observer): void {
  const told = lines.filter((line) => /differ/.test(String(line["event"])) || Number(line["differ"]) > 0);
  requireEqual(told, [], "differences that it has told");
}

const ofAll: Record<string, (day: Day) => Promise<void>> = {
  "the leader is killed": async ({ production }) => killAndStart(await production.leader()),
  "a follower is killed": async ({ production }) => killAndStart(await production.follower()),
  "a follower stands still": async ({ production }) => (await production.follower()).server?.pause(3000),
  "the observer is killed": observerDies,
  "a session expires": sessionExpires,
  "multis fail": multisFail,
  "a quota is set": setsQuota,
};
const ofNewer = {
  ...ofAll,
  "a multi breaks off": multiBreaksOff,
  "creates with odd flags": oddFlags,
  "a TTL and a container end": goByThemselves,
  "a member changes its role": changesRole,
};

async function work(kind: string, seed: number, passes: number): Promise<void> {
  const isOld = kind.startsWith("apache-3.4");
  const keys = dynamic;
  const props = ["-Dznode.container.checkIntervalMs=500"];
  const production = await Production.own(isOld ? { kind } : { kind, keys, props, adminServers: "own" });
  const words = isOld ? [] : ["--admin-servers", production.adminServers];
  const start = (dataDir?: string): Promise<Observer> =>
    Observer.start(production.addresses(), dataDir === undefined ? { words } : { words, dataDir });
  const load = await Load.start(production.members, 40);
  const day: Day = {
    production,
    random: seeded(Math.imul(seed, 2654435761)),
    start,
    observer: await start(),
  };
  tell(`seed ${seed}`);
  for (let pass = 0; pass < passes; pass++) {
    const events = Object.entries(isOld ? ofAll : ofNewer).map((event) => ({ event, place: day.random() }));
    for (const [name, happen] of events.sort((a, b) => a.place - b.place).map(({ event }) => event)) {
      try {
        await happen(day);
        await pause(day.random() * 2000);
        await production.serving();
        await day.observer.catchesUp(production);
      } catch (error) {
        throw new Error(`${name}: ${String(error)}`);
      }
    }
  }
  await day.observer.progress();
  await day.observer.comparesMore();
  await load.stop();
  await day.observer.hasTreeOf(production);
  requireNothingTold(day.observer);
  tell(`${load.ackedCount} writes beside; ${JSON.stringify(await day.observer.stop())}`);
}

/**
 * While the leader is never idle, one mispredicted digest makes all later digests wrong, even across an
 * observer restart.
 */
async function flooded(kind: string): Promise<void> {
  const production = await Production.own({ kind });
  const start = (dataDir?: string): Promise<Observer> =>
    Observer.start(production.addresses(), dataDir === undefined ? {} : { dataDir });
  const day: Day = { production, random: seeded(1), start, observer: await start() };
  const stop = await flood((await production.leader()).port);
  for (const happen of [oddFlags, multiBreaksOff, observerDies, oddFlags]) {
    await happen(day);
    await day.observer.progress();
  }
  stop();
  await pause(1000);
  const load = await Load.start(production.members, 20);
  await day.observer.progress();
  await day.observer.comparesMore();
  await load.stop();
  await day.observer.hasTreeOf(production);
  await day.observer.stop();
}

/**
 * Checks the digests of the root znode and of non-ASCII paths. The latter depend on the charset of the
 * leader's JVM.
 */
async function oddPaths(kind: string, charset: string): Promise<void> {
  const production = await Production.own({ kind, props: [`-Dfile.encoding=${charset}`] });
  const client = await session((await production.leader()).port);
  await ask(client, OpCode.create, createBody("/früh"));
  let observer = await Observer.start(production.addresses());
  const isBelieved = async (): Promise<void> => {
    // Wait longer than it takes to report a difference, first with no traffic and then after some writes.
    await pause(4000);
    await writeOften((await production.follower()).port, newPath("plain"), 10);
    await pause(4000);
    await observer.hasTreeOf(production);
    tell(JSON.stringify(await observer.progress()));
    requireNothingTold(observer);
  };
  const operations = [
    [OpCode.setData, setBody("/", "root")],
    [OpCode.create, createBody("/x")],
  ] as const;
  client.socket.cork();
  client.send(1, OpCode.multi, multiBody(operations));
  client.send(2, OpCode.setData, setBody("/x", "behind"));
  client.socket.uncork();
  requireEqual([(await client.next())?.err, (await client.next())?.err], [0, 0], "the answers");
  await isBelieved();
  for (const path of ["/größe", "/größe/子"]) await ask(client, OpCode.create, createBody(path));
  await ask(client, OpCode.setData, setBody("/früh", "spät"));
  await isBelieved();
  await observer.stop();
  observer = await Observer.start(production.addresses(), { dataDir: observer.dataDir });
  await isBelieved();
  await observer.stop();
}

/** @param passes Number of times that each type of event occurs. */
export function ordinaryChecks(seed: number, passes: number): Check[] {
  const days = ["apache-3.9.6", "apache-3.6.4", "apache-3.4.14", "zabra"].map((kind) => ({
    name: `ordinary work ${kind}: nothing is told`,
    run: () => work(kind, seed, passes),
  }));
  const name = "ordinary work apache-3.9.6: false digests while the leader never rests";
  const paths = ["UTF-8", "US-ASCII"].map((charset) => ({
    name: `ordinary work apache-3.9.6: odd paths with ${charset}`,
    run: () => oddPaths("apache-3.9.6", charset),
  }));
  return [...days, ...paths, { name, run: () => flooded("apache-3.9.6") }];
}
