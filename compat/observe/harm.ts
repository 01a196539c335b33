import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { requireRefusal } from "./badInput.ts";
import { newPath, writeOften } from "./clients.ts";
import { LeaderWatch } from "./leaderWatch.ts";
import { Observer, signal } from "./observer.ts";
import { Production } from "./production.ts";
import { Relay, relayHost } from "./relay.ts";
import { afterwards, newFolder, require, requireEqual, tell, until, type Check } from "./scene.ts";

/* Injects faults into the observer while clients write, and measures the impact on the leader. */

/** About 55 MB, which is more than all the buffers between the leader and the observer can hold. */
const znodes = 50_000;
/** The initial snapshot plus the one additional snapshot that is allowed per hour. */
const snapshotsMax = 2;

/** The context passed to a fault. */
interface Scene {
  readonly production: Production;
  readonly watch: LeaderWatch;
  /** Name of the row in the results table. */
  readonly name: string;
}

type Moment = "within the snapshot" | "in step";
type Fault = (observer: Observer, relay: Relay) => void;

/** Starts the observer behind a relay, and resolves once the fault has been injected. */
async function struck(
  { production, watch }: Scene,
  moment: Moment,
  fault: Fault,
): Promise<[Observer, Relay]> {
  const relay = await Relay.open(production);
  const observer = await Observer.spawn(production.addresses(relayHost));
  if (moment === "in step") {
    await observer.line("the first line", (line) => "connectString" in line);
    await observer.catchesUp(production);
  } else {
    let hasBegun = false;
    const begun = new Promise<void>((resolve) => relay.at(2e6, resolve)).then(() => (hasBegun = true));
    await Promise.race([begun, observer.ended().catch(() => undefined)]);
    require(hasBegun, `no snapshot has begun\n     ${observer.story}`);
  }
  // Record the watchdog process's PID while its parent is still alive.
  observer.processes();
  fault(observer, relay);
  watch.faultBegins();
  return [observer, relay];
}

/**
 * Gives the observer time to recover or exit, and returns a description of the outcome. If it exits, it must
 * print a reason.
 */
async function outcome(observer: Observer): Promise<string> {
  await observer.ended(8).catch(() => undefined);
  if (observer.exit === undefined) {
    const before = observer.lines.length;
    await observer.stop();
    return observer.lines.slice(0, before).some((line) => "connectString" in line) ? "goes on" : "waits";
  }
  await observer.gone();
  if (observer.exit === "SIGKILL") return "is killed";
  tell(observer.stderr.trim().slice(-400));
  require(observer.exit !== 0 && observer.exit !== 22, `a wrong exit code\n     ${observer.story}`);
  require(observer.stderr !== "", `it ends with ${observer.exit}, and says nothing`);
  return `ends with ${observer.exit}`;
}

function suffers(moment: Moment, fault: Fault): (scene: Scene) => Promise<void> {
  return async (scene) => {
    const [observer] = await struck(scene, moment, fault);
    await scene.watch.isFree();
    if (fault === paused) requireEqual(await observer.ended(), "SIGKILL", "the end of one that stands still");
    await scene.watch.end(scene.name, await outcome(observer), snapshotsMax);
  };
}

/**
 * Checks that the observer replaces a lost watchdog process, and that the new watchdog kills the observer if
 * it hangs.
 */
async function losesWatcher(scene: Scene, name: NodeJS.Signals): Promise<void> {
  let lost = 0;
  const [observer] = await struck(scene, "within the snapshot", ({ watcherPid }) => {
    lost = watcherPid;
    signal(lost, name);
  });
  await observer.line("the first line", (line) => "connectString" in line);
  await until("another watcher", () =>
    observer.processes().some((pid) => ![observer.pid, lost].includes(pid)),
  );
  await observer.comparesMore();
  signal(observer.pid, "SIGSTOP");
  scene.watch.faultBegins();
  await scene.watch.isFree();
  requireEqual(await observer.ended(), "SIGKILL", "the end of one that stands still");
  await scene.watch.end(scene.name, `goes on; paused later, it ${await outcome(observer)}`, 1);
}

/** Prevents the process from allocating any more memory. */
function starve({ pid }: Observer): void {
  const kilobytes = /^VmData:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  execFileSync("prlimit", ["--pid", String(pid), "--core=0", `--data=${Number(kilobytes) * 1024}`]);
}

async function smallDisk({ production, watch, name }: Scene, moment: Moment): Promise<void> {
  const disk = newFolder("disk");
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${moment === "in step" ? 250 : 10}m`, "none", disk]);
  afterwards(() => execFileSync("umount", ["--lazy", disk]));
  const start = { dataDir: join(disk, "data") };
  const observer = await Observer[moment === "in step" ? "start" : "spawn"](production.addresses(), start);
  // This write fails once the disk is full.
  if (moment === "in step")
    await writeFile(join(disk, "ballast"), Buffer.alloc(2 ** 28)).catch(() => undefined);
  await observer.ended();
  await watch.isFree();
  await watch.end(name, await outcome(observer), 1);
  require(/space|full|ENOSPC/.test(observer.stderr), "it does not say that the disk is full");
}

/**
 * Partitions the observer from the leader. During a snapshot, only the leader's kernel can close the
 * connection, and the leader's queue grows with every write until then. The check therefore lowers the TCP
 * retry limit to 6 (about 25 s) from the default of 15 (15 minutes).
 */
async function cutOff(scene: Scene, moment: Moment): Promise<void> {
  const retries = "/proc/sys/net/ipv4/tcp_retries2";
  const usual = readFileSync(retries);
  if (moment !== "in step") writeFileSync(retries, "6");
  afterwards(() => writeFileSync(retries, usual));
  const [observer, relay] = await struck(scene, moment, (_, network) => network.cut());
  await scene.watch.isFree(120);
  relay.heal();
  if (moment === "in step") await observer.catchesUp(scene.production);
  await scene.watch.end(scene.name, await outcome(observer), snapshotsMax);
}

async function tooLarge({ production, watch, name }: Scene): Promise<void> {
  const relay = await Relay.open(production);
  const observer = await Observer.spawn(production.addresses(relayHost), { words: ["--max-snapshot", "5m"] });
  await requireRefusal(observer, [/--max-snapshot/]);
  // The observer must record the snapshot attempt, or a restart loop would keep requesting snapshots.
  requireEqual(readdirSync(observer.dataDir), ["observe.json"], "what is left in its folder");
  await watch.isFree();
  await watch.end(name, `ends with 1 after ${Math.round(relay.leaderBytes / 1e6)} MB`, 1);
  require(relay.leaderBytes < 40e6, `the leader has sent ${relay.leaderBytes} bytes`);
}

async function twice({ production, watch, name }: Scene, isOnOneFolder: boolean): Promise<void> {
  const first = await Observer.start(production.addresses());
  if (isOnOneFolder) {
    const second = await Observer.spawn(production.addresses(), { dataDir: first.dataDir });
    await requireRefusal(second, [/zabra-observe/]);
  } else {
    const second = await Observer.start(production.addresses());
    await second.comparesMore();
    await second.stop();
  }
  await first.catchesUp(production);
  await first.comparesMore();
  await first.stop();
  await watch.end(name, isOnOneFolder ? "the second ends with 1" : "both go on", isOnOneFolder ? 1 : 2);
}

function contentOf(dataDir: string): string[] {
  const folder = join(dataDir, "version-2");
  const sumOf = (name: string): string => createHash("sha1").update(readFileSync(name)).digest("hex");
  return readdirSync(folder).map((name) => `${name} ${sumOf(join(folder, name))}`);
}

/**
 * Runs the given number of elections, lets an observer replicate some writes, and returns the observer's data
 * directory.
 */
async function folderAfter(production: Production, elections: number): Promise<string> {
  for (let i = 0; i < elections; i++) await production.elect();
  const observer = await Observer.start(production.addresses());
  await writeOften((await production.leader()).port, newPath("elsewhere"), 50);
  await observer.catchesUp(production);
  await observer.stop();
  return observer.dataDir;
}

async function refusesFolder(production: Production, dataDir: string, name: string): Promise<void> {
  const content = contentOf(dataDir);
  const watch = await LeaderWatch.begin(production);
  const observer = await Observer.spawn(production.addresses(), { dataDir });
  await requireRefusal(observer, [/zabra-observe/, /ensemble/]);
  await watch.end(name, "ends with 1", 0);
  requireEqual(contentOf(dataDir), content, "the files of the folder");
}

/** Uses a data directory from another ensemble, whose epochs are higher than the leader's. */
async function wrongEnsemble(kind: string, name: string): Promise<void> {
  const production = await Production.shared({ kind, znodes });
  const other = await Production.beside({ kind: "zabra" });
  const dataDir = await folderAfter(other, 3);
  await other.kill();
  await refusesFolder(production, dataDir, name);
}

/**
 * Uses a data directory from before the ensemble was rebuilt, so only the history distinguishes the two
 * ensembles. With no elections, the directory appears to be only slightly behind.
 */
async function rebuilt(kind: string, name: string, elections: number): Promise<void> {
  const production = await Production.own({ kind });
  const dataDir = await folderAfter(production, elections);
  await production.rebuild();
  await refusesFolder(production, dataDir, name);
}

/** A 3.4 leader can only send a snapshot to a learner that is more than 500 transactions behind. */
async function startsAgainAndAgain({ production, watch, name }: Scene): Promise<void> {
  let observer = await Observer.start(production.addresses());
  const start = { dataDir: observer.dataDir };
  await observer.stop();
  await watch.load.goesOn(600);
  observer = await Observer.start(production.addresses(), start);
  for (let i = 0; i < 2; i++) {
    await observer.stop();
    await watch.load.goesOn(600);
    observer = await Observer.spawn(production.addresses(), start);
    await until("it says that it waits", () => observer.stderr !== "" || observer.lines.length > 0);
    await watch.load.goesOn(600);
    requireEqual(observer.lines, [], "what a third snapshot within the hour would print");
  }
  tell(observer.stderr.trim());
  await observer.stop();
  // The leader starts sending a snapshot on every start, even when the observer then disconnects.
  await watch.end(name, "takes two snapshots, then waits", 4);
}

async function healthy({ production, watch, name }: Scene): Promise<void> {
  const sinceMs = Date.now();
  const observer = await Observer.start(production.addresses());
  const seconds = ((Date.now() - sinceMs) / 1000).toFixed(1);
  await observer.comparesMore();
  await observer.stop();
  await watch.end(name, `has the tree after ${seconds} s`, 1);
}

async function absent({ watch, name }: Scene): Promise<void> {
  await watch.load.goesOn(1500);
  await watch.end(name, "", 0);
}

const paused: Fault = ({ pid }) => signal(pid, "SIGSTOP");
const killed: Fault = ({ pid }) => signal(pid, "SIGKILL");
const inSlice = "paused within the snapshot";

const faults: Record<string, (scene: Scene) => Promise<void>> = {
  "not there": absent,
  healthy,
  [inSlice]: suffers("within the snapshot", paused),
  "paused in step": suffers("in step", paused),
  "watcher paused within the snapshot": (scene) => losesWatcher(scene, "SIGSTOP"),
  "killed within the snapshot": suffers("within the snapshot", killed),
  "killed in step": suffers("in step", killed),
  "watcher killed within the snapshot": (scene) => losesWatcher(scene, "SIGKILL"),
  "out of memory within the snapshot": suffers("within the snapshot", starve),
  "disk full within the snapshot": (scene) => smallDisk(scene, "within the snapshot"),
  "disk full in step": (scene) => smallDisk(scene, "in step"),
  "cut off within the snapshot": (scene) => cutOff(scene, "within the snapshot"),
  "cut off in step": (scene) => cutOff(scene, "in step"),
  "tree above --max-snapshot": tooLarge,
  "started twice on one folder": (scene) => twice(scene, true),
  "started twice on two folders": (scene) => twice(scene, false),
};
const withOld = ["not there", "healthy", inSlice, "paused in step", "tree above --max-snapshot"];

function checkOf(kind: string, name: string, run = faults[name]): Check {
  const needs = name.startsWith("cut off") ? "nft" : name.includes("memory") ? "prlimit" : undefined;
  return {
    name: `harm ${kind}: ${name}`,
    isInSlice: kind === "apache-3.9.6" && name === inSlice,
    ...(needs === undefined ? {} : { needs }),
    async run() {
      const production = await Production.shared({ kind, znodes });
      await run({ production, watch: await LeaderWatch.begin(production), name });
    },
  };
}

function folderChecks(kind: string): Check[] {
  return Object.entries({
    "folder of another ensemble": (name: string) => wrongEnsemble(kind, name),
    "folder ahead of a rebuilt ensemble": (name: string) => rebuilt(kind, name, 2),
    "folder behind a rebuilt ensemble": (name: string) => rebuilt(kind, name, 0),
  }).map(([name, run]) => ({ name: `harm ${kind}: ${name}`, run: () => run(name) }));
}

export const harmChecks: Check[] = [
  ...Object.keys(faults).map((name) => checkOf("apache-3.9.6", name)),
  ...folderChecks("apache-3.9.6"),
  ...withOld.map((name) => checkOf("apache-3.4.14", name)),
  checkOf("apache-3.4.14", "started again and again", startsAgainAndAgain),
  ...folderChecks("apache-3.4.14"),
];
