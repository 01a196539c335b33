import { execFile } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { adler32 } from "../../../protocol/checksums.ts";
import { CreateMode } from "../../../protocol/flags.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { planStart } from "../../../src/cli/container/startPlan.ts";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { RawClient, requests } from "../../../test/harness/rawClient.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import type { Server } from "../../harness/server.ts";
import {
  configureStandalone,
  deleteLogs,
  describeOutcome,
  hasZnode,
  launch,
  launchAndDescribe,
  path,
  write,
  type Case,
  type Stage,
} from "./stage.ts";
import { copyRunningServerDir } from "../../../test/harness/runningServerFiles.ts";

const run = promisify(execFile);
const slowRestartMs = 10_000;

/** Runs a shell command in which `zabra` works. Resolves to whether it succeeded. */
function runShell(command: string): Promise<boolean> {
  return run("bash", ["-c", `zabra() { node ${zabraBin} "$@"; }; ${command}`]).then(
    () => true,
    () => false,
  );
}

/** Returns the directories of a container whose only named volume is /data. */
function getContainerDirs({ kind, dir }: Stage): { dataDir: string; dataLogDir: string } {
  const [dataDir, dataLogDir] = [join(dir, "data"), join(dir, "datalog")];
  for (const volume of [dataDir, dataLogDir]) mkdirSync(volume, { recursive: true });
  if (kind !== "zabra") return { dataDir, dataLogDir };
  const plan = planStart({}, { root: dir, mountPoints: [dataDir], anonymousVolumes: [dataLogDir] });
  for (const file of plan.files) {
    mkdirSync(dirname(file.path), { recursive: true });
    writeFileSync(file.path, file.contents);
  }
  const { disk } = loadConfig({ file: join(dir, "conf/zoo.cfg"), env: plan.exports }).config;
  return { dataDir: disk.dataDir, dataLogDir: disk.dataLogDir };
}

/** Returns a snapshot in which the next sequence number under /lock is the last but one. */
function encodeExhaustedSnapshot(): Uint8Array {
  const writer = new JuteWriter();
  writer.writeText("ZKSN");
  writer.writeInt(2);
  writer.writeLong(-1n);
  writer.writeBytes(new Uint8Array(8));
  for (const znodePath of ["", "/zookeeper", "/zookeeper/quota", "/zookeeper/config", "/lock"]) {
    writer.writeString(znodePath);
    writer.writeInt(0);
    writer.writeLong(-1n);
    writer.writeBytes(new Uint8Array(36));
    writer.writeInt(znodePath === "/lock" ? 2 ** 31 - 2 : 0);
    writer.writeBytes(new Uint8Array(20));
  }
  writer.writeString("/");
  writer.writeLong(BigInt(adler32(writer.view(), 0, writer.length)));
  writer.writeString("/");
  return writer.copy();
}

async function startWithWrite(server: Server): Promise<Server> {
  await write(await server.start());
  return server;
}

async function loseMajority(stage: Stage, firstKind: string): Promise<string> {
  const ensemble = await stage.createEnsemble();
  for (const member of ensemble.members) member.kind = firstKind;
  await ensemble.start();
  const [intact, ...emptied] = ensemble.members;
  await write(intact);
  await ensemble.stop();
  for (const member of ensemble.members) member.kind = stage.kind;
  for (const member of emptied) member.wipe();
  await ensemble.start(emptied);
  return launchAndDescribe(intact);
}

export const accidents: readonly Case[] = [
  {
    title: "A container that mounts only `/data` is created again",
    async run(stage) {
      await (await startWithWrite(await stage.createStandalone(getContainerDirs(stage)))).stop();
      rmSync(join(stage.dir, "datalog"), { recursive: true });
      return launchAndDescribe(await stage.createStandalone(getContainerDirs(stage)));
    },
  },
  {
    title: "A standalone server's log volume is not mounted",
    async run(stage) {
      const dataLogDir = join(stage.dir, "logs");
      const server = await startWithWrite(await stage.createStandalone({ dataLogDir }));
      await server.stop();
      renameSync(dataLogDir, `${dataLogDir}-unmounted`);
      return launchAndDescribe(server);
    },
  },
  {
    title: "A standalone server's `dataLogDir` line is lost",
    async run(stage) {
      const server = await stage.createStandalone({ dataLogDir: join(stage.dir, "logs") });
      await (await startWithWrite(server)).stop();
      server.configure({ dataLogDir: undefined });
      return launchAndDescribe(server);
    },
  },
  {
    title: "A cleanup job deletes the logs of a running server, which is then restarted",
    async run(stage) {
      const server = await startWithWrite(await stage.createStandalone());
      deleteLogs(server);
      await server.stop();
      return launchAndDescribe(server);
    },
  },
  {
    title: "A cleanup job deletes the logs of a stopped server",
    async run(stage) {
      const server = await startWithWrite(await stage.createStandalone());
      await server.stop();
      deleteLogs(server);
      return launchAndDescribe(server);
    },
  },
  {
    title: "A snapshot is put back under a wrong name",
    async run(stage) {
      const server = await startWithWrite(await stage.createStandalone());
      await server.stop();
      const backupDir = join(stage.dir, "backup");
      cpSync(server.dataDir, backupDir, { recursive: true });
      // ZooKeeper writes a snapshot at each start.
      const snapshotter = await stage.createStandalone({ dataDir: backupDir });
      snapshotter.kind = "apache";
      await (await snapshotter.start()).stop();
      const names = readdirSync(join(backupDir, "version-2")).filter((name) => name.startsWith("snapshot."));
      server.wipe();
      cpSync(join(backupDir, "version-2", names.toSorted()[1]), join(server.dataDir, "version-2/backup"));
      return launchAndDescribe(server);
    },
  },
  {
    title: "A second server is started on a server's directory",
    async run(stage) {
      const first = await startWithWrite(await stage.createStandalone());
      const second = await stage.createStandalone({ dataDir: first.dataDir });
      await launch(second);
      return second.process.isRunning ? "**Both servers write there**" : "Does not start";
    },
  },
  {
    title: "Two members return with empty disks, and the intact one starts later",
    run: (stage) => loseMajority(stage, stage.kind),
  },
  {
    title: "The same, if ZooKeeper wrote the intact member's data",
    run: (stage) => loseMajority(stage, "apache"),
  },
  {
    title: "After a crash, two members are rolled back to old disk snapshots, and start first",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [intact, ...others] = ensemble.members;
      await ensemble.start();
      await write(intact, "/earlier");
      for (const { dataDir } of others) copyRunningServerDir(dataDir, `${dataDir}-old`);
      await write(intact);
      await sleep(2000);
      await ensemble.kill();
      for (const { dataDir } of others) {
        rmSync(dataDir, { recursive: true });
        renameSync(`${dataDir}-old`, dataDir);
      }
      await ensemble.start(others);
      return launchAndDescribe(intact);
    },
  },
  {
    title: "One server grows to three, and the two new ones start first",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [old, ...added] = ensemble.members;
      configureStandalone(old);
      await launch(old);
      await write(old);
      await old.stop();
      old.configure();
      await ensemble.start(added);
      return launchAndDescribe(old);
    },
  },
  {
    title: "A member gets the volume of another ensemble",
    async run(stage) {
      const [source, target] = [await stage.startEnsemble(), await stage.createEnsemble()];
      await source.stop();
      const [member, ...others] = target.members;
      await target.start(others);
      await write(others[0], "/other");
      cpSync(source.members[0].dataDir, member.dataDir, { recursive: true });
      const outcome = await launchAndDescribe(member);
      const hasDiverged = (await member.isServing()) && !(await hasZnode(member, "/other"));
      return hasDiverged ? "**Serves other data than its leader**" : outcome;
    },
  },
  {
    title: "A template drops one member's `server.N` lines",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [member] = ensemble.members;
      await ensemble.start();
      await member.stop();
      configureStandalone(member);
      await launch(member);
      if (!member.process.isRunning) return describeOutcome(member);
      await write(member);
      await member.stop();
      member.configure();
      return launchAndDescribe(member);
    },
  },
  {
    title: "Five voters shrink to three in one rolling restart, while server 5 leads",
    async run(stage) {
      const ensemble = await stage.createEnsemble(5);
      const [first, second, third, fourth, fifth] = ensemble.members;
      await ensemble.start([third, fourth, fifth]);
      await ensemble.start([first, second]);
      for (const member of [first, second]) {
        await member.stop();
        member.configure({}, [first, second, third]);
      }
      await write(third);
      // The two members hear from the old ensemble, but cannot join its leader.
      await ensemble.launch([first, second]);
      for (const member of [first, second]) await member.waitForMode("looking", "follower", "leader");
      await sleep(2000);
      await third.stop();
      third.configure({}, [first, second, third]);
      await sleep(slowRestartMs);
      await ensemble.stop([fourth, fifth]);
      await third.start();
      return describeOutcome(third);
    },
  },
  {
    title: "`zkServer-initialize.sh` prepares a replaced disk, while the only other copy is down",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [intact, replaced, lagging] = ensemble.members;
      await ensemble.start([intact, replaced]);
      await lagging.start();
      await lagging.stop();
      await write(intact);
      await ensemble.stop();
      rmSync(replaced.dataDir, { recursive: true });
      // The script of ZooKeeper creates an empty file.
      if (stage.kind === "zabra") {
        const script = join(repoRoot, "dist/bin/zkServer-initialize.sh");
        await run(script, [`--configfile=${replaced.configFile}`, "--myid=2"]);
      } else {
        mkdirSync(replaced.dataDir);
        writeFileSync(join(replaced.dataDir, "initialize"), "");
      }
      replaced.configure();
      await lagging.launch();
      await launch(replaced);
      await intact.start();
      return describeOutcome(intact);
    },
  },
  {
    title: "A sequence counter reaches its limit",
    async run(stage) {
      const server = await stage.createStandalone();
      mkdirSync(join(server.dataDir, "version-2"));
      writeFileSync(join(server.dataDir, "version-2/snapshot.0"), encodeExhaustedSnapshot());
      const client = await RawClient.openSession((await server.start()).port);
      const errors = [];
      for (const prefix of ["a", "b", "c"])
        errors.push(
          (await client.call(requests.create(`/lock/${prefix}`, "", CreateMode.PERSISTENT_SEQUENTIAL))).err,
        );
      await client.closeSession();
      if (errors[0] !== 0) throw new Error(`the first create has failed with ${errors[0]}`);
      return errors[2] === 0 ? "**Repeats the number**" : "Rejects the create";
    },
  },
  {
    title: "`zabra import` meets a znode that exceeds the server's limit",
    isZabraOnly: true,
    async run(stage) {
      const server = await (await stage.createStandalone()).start();
      const file = join(stage.dir, "znodes.jsonl");
      const znodes = [
        { path, data: "" },
        { path: "/large", data: "x".repeat(1_500_000) },
      ];
      writeFileSync(file, znodes.map((znode) => `${JSON.stringify(znode)}\n`).join(""));
      const command = `zabra import ${file} --yes --server ${server.connectString} 2>&1 | grep jute.maxbuffer`;
      const isRejected = (await runShell(command)) && !(await hasZnode(server));
      return isRejected ? "Writes nothing" : "**Imports a part**";
    },
  },
  {
    title: "`zabra set` gets an empty variable in a `read` loop",
    isZabraOnly: true,
    async run(stage) {
      const server = await startWithWrite(await stage.createStandalone());
      const loop = `while read p v; do zabra set --server ${server.connectString} $p $v || exit; done`;
      const isAccepted = await runShell(`printf '${path}\\n/password secret\\n' | ${loop}`);
      const client = await RawClient.openSession(server.port);
      const data = (await client.getData(path)) ?? "";
      await client.closeSession();
      return isAccepted || data.includes("secret") ? "**Stores the input**" : "Writes nothing";
    },
  },
  {
    title: "The server runs on Deno, and is killed",
    isZabraOnly: true,
    tool: "deno",
    async run(stage) {
      const server = await (await stage.createStandalone({}, ["deno", "run", "-A", zabraBin])).start();
      // The server switches to synced writes after it has timed the disk.
      const client = await RawClient.openSession(server.port);
      for (let i = 0; i < 300; i++) await client.create(`/earlier-${i}`);
      await client.create(path);
      client.close();
      await server.kill();
      return launchAndDescribe(server);
    },
  },
];
