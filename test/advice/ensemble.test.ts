import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { expect } from "chai";
import { createDefaultConnectionArgs } from "../../src/cli/connection/options.ts";
import { assertCanJoin, checkLastMemberLog } from "../../src/cli/container/separateServers.ts";
import { diagnoseConfig } from "../../src/cli/doctor/configChecks.ts";
import { diagnoseServers } from "../../src/cli/doctor/remoteServerChecks.ts";
import { assertLogsPresent } from "../../src/cli/scaling/bootstrapEnsemble.ts";
import { withProgress } from "../../src/cli/terminal/progress.ts";
import { logHeaderBytes } from "../../src/core/storage/logFormat.ts";
import { TestEnsemble, TestMember, waitForServing } from "../ensemble/testEnsemble.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { skipUnless } from "../harness/platform.ts";
import { waitFor } from "../harness/poll.ts";
import { writeConfig } from "../harness/spawnedServer.ts";
import {
  createZnodes,
  expectZnodes,
  formatFindings,
  moveFiles,
  readAdvice,
  runCommand,
  runDoctor,
  write,
  type Dirs,
  type Settings,
} from "./helpers.ts";

describe("advice for an ensemble member", function () {
  this.timeout(90_000);
  const paths = ["/a", "/b"];
  let ensemble: TestEnsemble;
  let clientPort = 0;
  let [first, second, third]: TestMember[] = [];
  let duplicate: TestMember | undefined;

  const getHost = (sid: number): string => `127.0.0.${sid}`;
  const getAddress = ({ sid }: TestMember): string => `${getHost(sid)}:${clientPort}`;
  const getDirs = ({ dir }: TestMember): Dirs => ({ dataDir: dir, dataLogDir: `${dir}-logs` });
  const getSnapshotDir = ({ dir }: TestMember): string => join(dir, "version-2");
  const getLogDir = ({ dir }: TestMember): string => join(`${dir}-logs`, "version-2");
  const getSettings = (member: TestMember): Settings => ({
    dataLogDir: getDirs(member).dataLogDir,
    "admin.enableServer": false,
    clientPort,
    clientPortAddress: getHost(member.sid),
  });
  const launch = (member: TestMember, settings: Settings = {}): Promise<void> =>
    member.start({ ...getSettings(member), ...settings });
  const start = (...members: TestMember[]): Promise<unknown> =>
    Promise.all([...members.map(waitForServing), ...members.map((member) => launch(member))]);
  const stopAll = (): Promise<unknown> => Promise.all(ensemble.members.map((member) => member.stop()));
  const getStartError = (member: TestMember, settings: Settings = {}): Promise<string> =>
    launch(member, settings).then(
      () => expect.fail("the member started"),
      (error: Error) => error.message,
    );

  /** Starts a member, and returns its first message that matches. */
  async function launchUntil(member: TestMember, pattern: RegExp): Promise<string> {
    return (await Promise.all([member.waitForLog(pattern), launch(member)]))[0];
  }

  async function runDoctorOnHost(member: TestMember): Promise<string> {
    const file = `${member.dir}.cfg`;
    writeConfig(file, { ...member.config, ...getSettings(member), dataDir: member.dir });
    return formatFindings(await withProgress("", () => diagnoseConfig(file, [])));
  }

  /** Leaves what a crash would leave. */
  function forgetShutdown(member: TestMember): void {
    for (const name of readdirSync(getSnapshotDir(member)))
      if (/^finalSnapshot\.|\.tmp$/.test(name)) rmSync(join(getSnapshotDir(member), name));
  }

  function wipe(member: TestMember): void {
    for (const dir of [getSnapshotDir(member), getLogDir(member)]) rmSync(dir, { recursive: true });
  }

  /** Starts the stopped members, and then restarts all twice. Each must serve the data every time. */
  async function expectRecovered(): Promise<void> {
    for (let round = 0; round < 3; round++) {
      if (round > 0) await stopAll();
      await start(...ensemble.members.filter(({ server }) => server === null));
      for (const member of ensemble.members) await expectZnodes(getAddress(member), paths);
    }
  }

  before(function () {
    skipUnless(this, "linux", "loopbackRange");
  });
  beforeEach(async () => {
    ensemble = await TestEnsemble.create(3, [], { preAllocSize: 16 }, getHost);
    [clientPort] = await findFreePorts(1);
    [first, second, third] = ensemble.members;
    await start(first, second);
    await start(third);
    await createZnodes(getAddress(third), paths);
    await third.stop();
  });
  afterEach(async () => {
    await duplicate?.stop();
    await ensemble.close();
  });

  for (const sid of [1, 2])
    it(`names a duplicate of myid ${sid}, and does not advise accepting a loss`, async () => {
      wipe(third);
      duplicate = new TestMember(sid, third.dir, third.config);
      // This stands in for quorumListenOnAllIPs, which members on one machine cannot use.
      await duplicate.start({
        ...getSettings(third),
        [`server.${sid}`]: third.serverAddress,
        "server.3": `${getHost(4)}:${third.serverAddress.split(":").slice(1).join(":")}`,
      });
      const readHealth = (): Promise<string> => readAll(connect(clientPort, getHost(3)).end("hlth"));
      if (sid === 2)
        await waitFor(
          "the duplicate learns of the leader",
          async () => (await readHealth()).includes("server 2 is the leader"),
          { timeoutMs: 30_000, intervalMs: 20 },
        );
      const args = {
        ...createDefaultConnectionArgs(),
        server: ensemble.members.map(getAddress).join(),
        timeoutMs: 500,
      };
      const texts = [
        formatFindings(await withProgress("", () => diagnoseServers(args))),
        await runDoctorOnHost(third),
      ];
      for (const text of texts)
        expect(text)
          .to.include("two servers have the same myid")
          .and.include(`${getHost(sid)}:${clientPort} is also server ${sid}`);
      expect([...texts, await readHealth(), ...duplicate.logMessages].join()).not.to.match(
        /initialize|repair/,
      );
      await duplicate.stop();
      // This writes the N of the host's own line to myid.
      await expectRecovered();
    });

  for (const [problem, damage] of [
    ["inconsistent epochs", (): void => writeFileSync(join(getSnapshotDir(third), "acceptedEpoch"), "0")],
    ["no snapshot", (): void => moveFiles(getSnapshotDir(third), `${third.dir}-lost`, "snapshot.")],
  ] as const)
    it(`syncs a member with ${problem} from the leader instead of repairing it`, async () => {
      forgetShutdown(third);
      damage();
      expect(await runDoctor(getDirs(third))).to.match(
        /^if the other voters .* without this server, stop this/m,
      );
      const text = await runDoctorOnHost(third);
      expect(text).not.to.match(/--repair|trust\.empty|initialize/);
      const dirs = readAdvice(
        text,
        /without this server, so stop this server, move the files in (\S+) and (\S+) to/,
      );
      for (const dir of dirs) moveFiles(dir, `${third.dir}-backup`);
      await expectRecovered();
    });

  function corruptLog(member: TestMember): void {
    const names = readdirSync(getLogDir(member)).filter((name) => name.startsWith("log."));
    const log = join(getLogDir(member), names[0]);
    const bytes = readFileSync(log);
    const offset = bytes.indexOf("/b");
    writeFileSync(log, bytes.fill(7, offset, offset + 2));
  }

  it("advises a resync only if no quorum needs the server, and a backup before it", async () => {
    await start(third);
    corruptLog(first);
    expect(await runDoctorOnHost(first)).to.match(/back up the data first.* move the files in/);
    await third.stop();
    await expectZnodes(getAddress(first), paths);
    expect(await runDoctorOnHost(first))
      .to.include("back up the data first")
      .and.not.include("move the files");
  });

  it("repairs a member that can resync only with --yes, and after a warning", async () => {
    forgetShutdown(third);
    corruptLog(third);
    await runDoctorOnHost(third);
    const repair = (option: string): Promise<string> =>
      runCommand(`zabra doctor ${third.dir}.cfg --repair ${option} </dev/null 2>&1 || true`);
    expect(await repair(""))
      .to.include("loses nothing")
      .and.not.include("Repair plan");
    expect(await repair("--yes")).to.match(/loses nothing.*Repair plan.*repair complete/s);
  });

  it("advises the repair of a corrupt member before the initialize file", async () => {
    await stopAll();
    for (const member of ensemble.members) forgetShutdown(member);
    corruptLog(first);
    for (const member of [second, third]) rmSync(getLogDir(member), { recursive: true });
    const [message] = await Promise.all([
      launchUntil(second, /file named initialize/),
      launch(first),
      launch(third),
    ]);
    const args = {
      ...createDefaultConnectionArgs(),
      server: ensemble.members.map(getAddress).join(),
      timeoutMs: 500,
    };
    const diagnoseRemotely = async (): Promise<string> =>
      formatFindings(await withProgress("", () => diagnoseServers(args)));
    const advice =
      /first start every member.* repair each corrupt member.* initialize .* Never give that file to a quorum/;
    expect(message).to.match(advice);
    expect(await diagnoseRemotely())
      .to.match(/^too few members have their data/m)
      .and.match(advice);

    // With the override, this member keeps trying to follow a member that does not lead.
    await second.stop();
    writeFileSync(join(second.dir, "initialize"), "");
    await launchUntil(second, /FOLLOWING|LEADING/);
    expect(await diagnoseRemotely()).not.to.match(/same myid|although \S+ (has one|is the leader)/);
    expect(await readAll(connect(clientPort, getHost(3)).end("hlth"))).to.match(advice);

    await first.stop();
    await runDoctorOnHost(first);
    await runCommand(`zabra doctor ${first.dir}.cfg --repair --yes`);
    await Promise.all([waitForServing(third), start(first)]);
    await expectZnodes(getAddress(third), ["/a"]);
  });

  const rescueStates = ["corrupt", ...(process.env["WHOLE"] === "1" ? ["stopped", "running"] : [])];
  for (const state of rescueStates)
    it(`recovers the znodes of a ${state} member if the serving members have lost theirs`, async () => {
      // This member then has a higher epoch than the emptied members will have.
      await stopAll();
      await start(first, second);
      await createZnodes(getAddress(first), []);
      await stopAll();
      for (const member of [second, third]) wipe(member);
      // With its identity, a running member reports another history instead. See history.test.ts.
      if (state === "running") rmSync(join(getSnapshotDir(first), "historyId"));
      if (state === "corrupt") {
        corruptLog(first);
        forgetShutdown(first);
        for (const name of readdirSync(getSnapshotDir(first)))
          if (/^snapshot\.(?!0$)/.test(name)) rmSync(join(getSnapshotDir(first), name));
        expect(await runDoctorOnHost(first)).to.include("Start all other members first");
      }
      await start(second, third);
      // The serving members pass the intact data with this write, which must survive the rescue.
      await createZnodes(getAddress(second), ["/b"]);
      if (state === "running") await launchUntil(first, /is older than the accepted epoch/);
      const backup = `${first.dir}-backup`;
      const advice = (await runDoctorOnHost(first)).replaceAll("<backup>", backup);
      expect(advice).not.to.match(/repairs itself|cause is unknown|wait; if/);
      const [snapshots, logs, target] = readAdvice(advice, /move the files in (\S+) and (\S+) to (\S+), and/);
      const [repair, exportFile, importFile] = readAdvice(
        advice,
        /rename it to snapshot\.X.*?run: (.*?)\. .*?run: (.*?)\. .*run: (.*) <a serving/,
      );
      await first.stop();
      for (const dir of [snapshots, logs]) moveFiles(dir, target);
      await start(first);
      for (const name of readdirSync(target).filter((file) => file.startsWith("finalSnapshot.")))
        renameSync(join(target, name), join(target, `snapshot.${name.split(".")[1]}`));
      if (state === "corrupt") await runCommand(`${repair} --yes`);
      await runCommand(`cd ${backup}; ${exportFile}; ${importFile} ${getAddress(second)} --yes`);
      await expectRecovered();
    });

  // Each test takes five elections, so only the nightly run has the rest.
  if (process.env["WHOLE"] !== "1") return;

  it("keeps the memory of a corrupt member that is ahead of the serving members", async () => {
    await stopAll();
    await start(first, second);
    await createZnodes(getAddress(first), []);
    await stopAll();
    for (const member of [second, third]) wipe(member);
    await start(second, third);
    await createZnodes(getAddress(second), ["/newer"]);
    forgetShutdown(first);
    for (const name of readdirSync(getSnapshotDir(first)))
      if (/^snapshot\.(?!0$)/.test(name)) rmSync(join(getSnapshotDir(first), name));
    await launchUntil(first, /belongs to another history/);
    corruptLog(first);
    const advice = await runDoctorOnHost(first);
    expect(advice).not.to.include("stop this server");
    const [command, output] = readAdvice(
      advice,
      /keep this server running.*run: (.*) <a serving member> (.*?)\. /,
    );
    await runCommand(`cd ${first.dir}; ${command} ${getAddress(second)} ${output}`);
    expect(advice).to.include("move version-2 out of their dataDir and dataLogDir");
    await Promise.all([second.stop(), third.stop()]);
    for (const member of [second, third]) wipe(member);
    await start(second, third);
    expect(await readAll(connect(clientPort, getHost(first.sid)).end("srvr"))).to.include("Mode: leader");
    await expectRecovered();
    await runCommand(`zabra import ${first.dir}/newer.jsonl --server ${getAddress(first)} --yes`);
    await expectZnodes(getAddress(first), [...paths, "/newer"]);
  });

  for (const choice of ["the record is deleted", "the disk is replaced"])
    it(`recovers from too many repairs after ${choice}`, async () => {
      forgetShutdown(third);
      const log = join(
        getLogDir(third),
        readdirSync(getLogDir(third)).find((name) => name.startsWith("log.")) ?? "",
      );
      writeFileSync(log, readFileSync(log).fill(7, 40, 44));
      expect(await runDoctorOnHost(third))
        .to.include("which then repairs itself")
        .and.not.include("--repair");
      writeFileSync(join(getSnapshotDir(third), "repairs"), "2020-01-01T00:00:00Z\n".repeat(3));
      const [file] = readAdvice(await getStartError(third), /Replace the disk, or delete (\S+) to allow/);
      if (choice === "the record is deleted") rmSync(file);
      else wipe(third);
      await expectRecovered();
    });

  it("recovers if a directory in place of an epoch file is moved with the doctor's command", async () => {
    const path = join(getSnapshotDir(third), "acceptedEpoch");
    rmSync(path);
    mkdirSync(path);
    await runCommand(readAdvice(await runDoctor(getDirs(third)), /^(mv -n .*)$/m)[0]);
    await expectRecovered();
  });

  it("keeps the remaining data if one of two empty members gets the initialize file", async () => {
    await stopAll();
    wipe(second);
    wipe(third);
    await launch(first);
    // The last voter is gone for good, so the other empty member waits for it.
    const message = await launchUntil(second, /so it does not vote/);
    expect(message).to.match(/file named initialize .* on one server at a time/);
    await second.stop();
    writeFileSync(join(second.dir, "initialize"), "");
    await Promise.all([waitForServing(first), start(second)]);
    await expectRecovered();
  });

  it("does not take the file of zkServer-initialize.sh for an override", async () => {
    await stopAll();
    wipe(second);
    const file = `${second.dir}.cfg`;
    writeConfig(file, { ...getDirs(second) });
    await runCommand(`sh src/bin/zkServer-initialize.sh --configfile=${file} --myid=2`);
    await launch(first);
    await launchUntil(second, /so it does not vote/);
    await start(third);
    await expectRecovered();
  });

  it("keeps all writes if the doctor's advice for a majority without logs is followed", async () => {
    await stopAll();
    for (const member of [second, third]) {
      forgetShutdown(member);
      rmSync(getLogDir(member), { recursive: true });
    }
    await Promise.all([
      launch(first),
      ...[second, third].map((member) => launchUntil(member, /has lost its logs/)),
    ]);
    expect(await runDoctorOnHost(second)).to.include("initialize in the dataDir of one member");
    await second.stop();
    writeFileSync(join(second.dir, "initialize"), "");
    await Promise.all([waitForServing(first), waitForServing(third), start(second)]);
    await expectRecovered();
  });

  it("keeps all writes if the log volumes of a majority are mounted late", async () => {
    await stopAll();
    const members = ensemble.members;
    for (const member of members) {
      forgetShutdown(member);
      renameSync(getLogDir(member), `${member.dir}-volume`);
    }
    await Promise.all(members.map((member) => launch(member)));
    // A member logs only its first reason, which names the absent voters if one of them starts late.
    const hasAdvice = async (): Promise<boolean> =>
      /has lost its logs.*mount the dataLogDir volume and restart/.test(
        await readAll(connect(clientPort, getHost(1)).end("hlth")),
      );
    await waitFor("the member reports its lost logs", hasAdvice, { timeoutMs: 60_000, intervalMs: 50 });
    expect(await runDoctorOnHost(first)).to.include("mount any missing volume");
    await stopAll();
    for (const member of members) {
      rmSync(getLogDir(member), { recursive: true });
      renameSync(`${member.dir}-volume`, getLogDir(member));
    }
    await expectRecovered();
  });

  it("keeps all writes if a volume that hides the logs is unmounted", async () => {
    await stopAll();
    forgetShutdown(third);
    renameSync(getLogDir(third), `${third.dir}-hidden`);
    mkdirSync(getLogDir(third));
    const message = await launchUntil(third, /lacks the logs/);
    expect(message).to.include("so unmount the volume").and.not.include("initialize");
    await third.stop();
    rmSync(getLogDir(third), { recursive: true });
    renameSync(`${third.dir}-hidden`, getLogDir(third));
    await start(first, third);
    await expectRecovered();
  });

  it("keeps all writes if the log volume is mounted again after a start from the last shutdown", async () => {
    await stopAll();
    renameSync(getLogDir(third), `${third.dir}-volume`);
    mkdirSync(getLogDir(third));
    const backUp = (): Promise<string> =>
      runCommand(`zabra backup ${third.dir}-backups --from ${third.dir} --logs ${third.dir}-logs`);
    expect(await backUp().catch(String)).to.include("mount the server's dataLogDir volume");
    expect(await launchUntil(third, /were removed or replaced/)).to.include("stop the server and mount it");
    await third.stop();
    rmSync(getLogDir(third), { recursive: true });
    renameSync(`${third.dir}-volume`, getLogDir(third));
    await backUp();
    await expectRecovered();
  });

  it("keeps all writes if a log volume that disappears at runtime is mounted again", async () => {
    await start(third);
    renameSync(getLogDir(third), `${third.dir}-volume`);
    const message = third.waitForLog(/existed at startup but is now missing/);
    // The member checks its log directory when it synchronizes with a leader.
    await Promise.all([first.stop(), second.stop()]);
    await launch(first);
    expect(await message).to.include("mount its volume again");
    await stopAll();
    rmSync(getLogDir(third), { recursive: true, force: true });
    renameSync(`${third.dir}-volume`, getLogDir(third));
    await expectRecovered();
  });

  it("rejoins after the record of its last log is deleted", async () => {
    const location = { image: "Confluent", ...getDirs(third) } as const;
    const check = async (): Promise<unknown> =>
      checkLastMemberLog(location, { image: "official", variable: "ZOO_SERVERS", lines: [] });
    writeFileSync(join(third.dir, "lastMemberLog"), "log.1");
    rmSync(readAdvice(await check().then(String, String), /from a backup, delete (\S+)\. /)[0]);
    await check();
    await expectRecovered();
  });

  it("trusts moved logs after the expected directory ID is deleted", async () => {
    await stopAll();
    forgetShutdown(third);
    writeFileSync(join(getLogDir(third), "directoryId"), "1");
    const [file] = readAdvice(
      await launchUntil(third, /lacks the logs/),
      /stop the server and delete (\S+)\. /,
    );
    await third.stop();
    rmSync(file);
    await start(first, third);
    await expectRecovered();
  });

  it("recovers the last writes from the renamed snapshot of its shutdown", async () => {
    await stopAll();
    rmSync(join(getLogDir(third), "directoryId"));
    for (const name of readdirSync(getLogDir(third)))
      truncateSync(join(getLogDir(third), name), logHeaderBytes);
    const [from, to] = readAdvice(
      await launchUntil(third, /To recover them/),
      /renames to (\S+)\. To recover them, rename it to (\S+) while/,
    );
    await third.stop();
    renameSync(join(getSnapshotDir(third), from), join(getSnapshotDir(third), to));
    expect(await runCommand(`zabra export ${third.dir} --logs ${third.dir}-logs`)).to.include("/b");
    await expectRecovered();
  });

  for (const hasId of [true, false])
    it(`syncs after its lost log directory is created, ${hasId ? "with" : "without"} a recorded ID`, async () => {
      forgetShutdown(third);
      rmSync(getLogDir(third), { recursive: true });
      for (const name of hasId ? [] : ["expectedDirectoryId", "newestLog"])
        rmSync(join(getSnapshotDir(third), name));
      const error = await getStartError(third, { "datadir.autocreate": false });
      if (!hasId)
        moveFiles(readAdvice(error, /move the files out of (\S+) before/)[0], `${third.dir}-backup`);
      mkdirSync(readAdvice(error, /(\S+) is missing and .* create the directory/)[0]);
      await expectRecovered();
    });

  it("syncs after the dataDir of a scaled member without logs is cleared", async () => {
    rmSync(getLogDir(third), { recursive: true });
    const error = await Promise.resolve(getDirs(third)).then(assertLogsPresent).then(String, String);
    rmSync(readAdvice(error, /or clear (\S+) as well/)[0], { recursive: true });
    await expectRecovered();
  });

  it("elects a leader after an exhausted acceptedEpoch is reset", async () => {
    await stopAll();
    for (const member of ensemble.members)
      writeFileSync(join(getSnapshotDir(member), "acceptedEpoch"), String(2 ** 31 - 1));
    const messages = ensemble.members.map((member) => member.waitForLog(/epoch range is exhausted/));
    await Promise.all(ensemble.members.map((member) => launch(member)));
    const [from, to] = readAdvice(await Promise.race(messages), /copy the value in (\w+) to (\w+)/);
    await stopAll();
    for (const dir of ensemble.members.map(getSnapshotDir)) cpSync(join(dir, from), join(dir, to));
    await expectRecovered();
  });

  it("forms an ensemble from separate servers with the chosen data", async () => {
    await stopAll();
    for (const member of ensemble.members) {
      wipe(member);
      await write(getDirs(member), member === first ? paths : ["/x", "/y", "/z"]);
    }
    const check = async (member: TestMember): Promise<void> =>
      assertCanJoin({ image: "Confluent", ...getDirs(member) }, null, null);
    for (const member of ensemble.members) {
      const [marker] = readAdvice(
        await check(member).then(String, String),
        /Replace the version-2 directories of every other member .* create the empty file (\S+)\. /,
      );
      if (member !== first) {
        wipe(member);
        for (const getDir of [getSnapshotDir, getLogDir])
          cpSync(getDir(first), getDir(member), { recursive: true });
      }
      writeFileSync(marker, "");
      await check(member);
    }
    await expectRecovered();
  });
});
