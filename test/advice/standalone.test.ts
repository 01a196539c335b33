import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { runPreflightChecks } from "../../src/cli/config/preflightChecks.ts";
import { diagnoseConfig } from "../../src/cli/doctor/configChecks.ts";
import { withProgress } from "../../src/cli/terminal/progress.ts";
import { parseLogName, parseSnapshotName } from "../../src/core/storage/fileNames.ts";
import { startServer } from "../../src/index.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../src/server/config/serverConfig.ts";
import { checkDataDirPersistence } from "../../src/server/disk/dataDirMountCheck.ts";
import { formatPurgeCommand } from "../../src/server/disk/diskFullHints.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { skipUnless } from "../harness/platform.ts";
import { writeConfig } from "../harness/spawnedServer.ts";
import {
  expectRecovered,
  forgetMarkerFiles,
  formatFindings,
  getStartError,
  moveFiles,
  readAdvice,
  runCommand,
  runDoctor,
  serve,
  write,
  type Dirs,
} from "./helpers.ts";

describe("advice for a standalone server", function () {
  this.timeout(60_000);
  const paths = ["/a", "/b", "/c"];
  let root = "";
  let dirs: Dirs;
  let snapshotDir = "";
  let logDir = "";

  const getDirs = (name: string): Dirs => ({
    dataDir: join(root, name, "data"),
    dataLogDir: join(root, name, "datalog"),
  });
  const listLogs = (): string[] =>
    readdirSync(logDir)
      .filter((name) => parseLogName(name) !== null)
      .toSorted((a, b) => Number((parseLogName(a) ?? 0n) - (parseLogName(b) ?? 0n)))
      .map((name) => join(logDir, name));
  const listSnapshots = (): string[] =>
    readdirSync(snapshotDir).flatMap((name) =>
      parseSnapshotName(name) === null ? [] : join(snapshotDir, name),
    );

  function flipByte(path: string, offset: number): void {
    const bytes = readFileSync(path);
    bytes[offset] ^= 0xff;
    writeFileSync(path, bytes);
  }

  /** Returns the warnings for a server in /conf with these mount tables. */
  function getMountWarnings(mountinfo: string, fstab = ""): string[] {
    const effective = new Map(Object.keys(dirs).map((key) => [key, { origin: "/conf/zoo.cfg line 1" }]));
    const config = { disk: dirs, source: { file: "/conf/zoo.cfg", effective } } as unknown as ServerConfig;
    return checkDataDirPersistence(config, { mountinfo, fstab }).flatMap(({ level, text }) =>
      level === "warn" ? text : [],
    );
  }

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(async () => {
    root = realpathSync(mkdtempSync(join(tmpdir(), "zabra-advice-")));
    dirs = getDirs("zk");
    [snapshotDir, logDir] = [join(dirs.dataDir, "version-2"), join(dirs.dataLogDir, "version-2")];
    // Each start opens a new log.
    for (const path of paths) await write(dirs, [path]);
    // Leave the state of a server that has not taken a snapshot since its first start.
    for (const path of listSnapshots()) if (!path.endsWith(".0")) rmSync(path);
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  it("restarts if dataDir and dataLogDir are two paths of one directory", async () => {
    const shared = getDirs("shared");
    mkdirSync(shared.dataDir, { recursive: true });
    symlinkSync(shared.dataDir, shared.dataLogDir);
    const [dataLogDir] = readAdvice(await write(shared, paths), /before a rollback, set dataLogDir=(\S+)/);
    await expectRecovered(shared, paths);
    expect(await runCommand(`zabra export ${shared.dataDir} --logs ${shared.dataLogDir}`)).to.include("/c");
    await runCommand(`zabra backup ${root}/backups --from ${shared.dataDir} --logs ${shared.dataLogDir}`);
    await expectRecovered({ ...shared, dataLogDir }, paths);
  });

  it("rejects the data volume in place of the log volume, and serves all writes after the fix", async () => {
    renameSync(dirs.dataLogDir, join(root, "volume"));
    symlinkSync(dirs.dataDir, dirs.dataLogDir);
    const source = `${dirs.dataDir} --logs ${dirs.dataLogDir}`;
    for (const text of [
      await getStartError(dirs),
      await runDoctor(dirs),
      await runCommand(`zabra export ${source}`).catch(String),
      await runCommand(`zabra backup ${root}/backups --from ${source}`).catch(String),
    ])
      expect(text).to.match(/or this server never wrote a log.* mount that volume at dataLogDir/);
    rmSync(dirs.dataLogDir);
    renameSync(join(root, "volume"), dirs.dataLogDir);
    await expectRecovered(dirs, paths);
  });

  it("starts with one path after it never wrote a log to a directory with two paths", async () => {
    const shared = getDirs("unused");
    mkdirSync(shared.dataDir, { recursive: true });
    symlinkSync(shared.dataDir, shared.dataLogDir);
    expect(await serve(shared, () => Promise.resolve())).to.include("has a snapshot but no log");
    expect(await getStartError(shared)).to.include("set dataLogDir to the same path as dataDir");
    await expectRecovered({ ...shared, dataLogDir: shared.dataDir }, []);
  });

  it("keeps the data that is copied from anonymous volumes to named volumes", async () => {
    const mounts = Object.values(dirs).map(
      (dir, i) => `30 20 8:1 /volumes/${String(i).repeat(64)}/_data ${dir} rw - ext4 /dev/sda1 rw`,
    );
    const warnings = getMountWarnings(mounts.join("\n"));
    expect(warnings).to.have.length(1);
    const options = Array.from(warnings[0].matchAll(/-v ([\w-]+):([^ )]+)/g), ([, name, dir]) => [name, dir]);
    expect(new Set(options.map(([name]) => name)).size).to.equal(2);
    for (const [name, dir] of options) cpSync(dir, join(root, name), { recursive: true });
    for (const dir of Object.values(dirs)) rmSync(dir, { recursive: true });
    for (const [name, dir] of options) symlinkSync(join(root, name), dir);
    await expectRecovered(dirs, paths);
  });

  it("keeps the data of a directory that ends with the server through a backup", async () => {
    for (const [source, type] of [
      ["/volumes/kubernetes.io~empty-dir/data", "ext4 sda rw"],
      ["/", "overlay overlay upperdir=/var/lib/docker/diff"],
      ["/", "tmpfs tmpfs rw"],
      ["/systemd-private-a/tmp", "ext4 sda rw"],
    ])
      readAdvice(
        getMountWarnings(`30 20 8:1 ${source} ${root} rw - ${type}`)[0],
        /stop the clients, take a backup before you stop the server, .*, and restore the backup/,
      );
    await serve(dirs, () =>
      runCommand(`zabra backup ${root}/backups --from ${dirs.dataDir} --logs ${dirs.dataLogDir}`),
    );
    rmSync(join(root, "zk"), { recursive: true });
    await serve(dirs, ({ connectString }) =>
      runCommand(`zabra restore ${root}/backups --server ${connectString} --yes`),
    );
    await expectRecovered(dirs, paths);
  });

  it("keeps the data that is moved out of a temporary directory", async function () {
    if (!root.startsWith("/tmp/")) {
      process.stdout.write("skipped: the temporary directory of this system is not under /tmp\n");
      return this.skip();
    }
    const warnings = getMountWarnings("");
    const moved = { ...dirs };
    for (const warning of warnings) {
      const [key, dir] = readAdvice(
        warning,
        /(\w+)=(\S+) is under .* move the directory to persistent storage/,
      );
      renameSync(dir, join(root, key));
      Object.assign(moved, { [key]: join(root, key) });
    }
    await expectRecovered(moved, paths);
  });

  it("serves the data once its disk is mounted", async () => {
    renameSync(join(root, "zk"), join(root, "disk"));
    const tables = ["22 1 8:1 / / rw - ext4 sda rw", `sdb ${root}/zk ext4`] as const;
    expect(() => getMountWarnings(...tables)).to.throw("has no data: mount the disk");
    expect(await runDoctor(dirs)).to.include("mount the data volume");
    const [clientPort] = await findFreePorts(1);
    writeConfig(join(root, "zoo.cfg"), { ...dirs, clientPort, "admin.enableServer": false });
    const diagnosis = await withProgress("", () => diagnoseConfig(join(root, "zoo.cfg"), []));
    expect(formatFindings(diagnosis)).to.include("mount its disk");
    renameSync(join(root, "disk"), join(root, "zk"));
    await expectRecovered(dirs, paths);
  });

  it("serves the data once the target of a symlink is mounted", async () => {
    renameSync(logDir, join(root, "disk"));
    symlinkSync(join(root, "mount"), logDir);
    expect(await getStartError(dirs)).to.include("mount or restore its target");
    const [target] = readAdvice(await runDoctor(dirs), /is a symlink to (\S+), .*\nmount the target disk/);
    renameSync(join(root, "disk"), target);
    await expectRecovered(dirs, paths);
  });

  it("serves all writes once the log volume is mounted", async () => {
    forgetMarkerFiles(dirs);
    renameSync(dirs.dataLogDir, join(root, "volume"));
    expect(await runDoctor(dirs)).to.match(/mount the log volume/);
    mkdirSync(dirs.dataLogDir);
    const backup = runCommand(
      `zabra backup ${root}/backups --from ${dirs.dataDir} --logs ${dirs.dataLogDir}`,
    );
    expect(await backup.catch(String)).to.include("mount the log volume");
    expect(await getStartError(dirs)).to.include("mount the log volume");
    rmSync(dirs.dataLogDir, { recursive: true });
    renameSync(join(root, "volume"), dirs.dataLogDir);
    await expectRecovered(dirs, paths);
  });

  for (const kind of ["log", "snapshot"]) {
    const misplace = (): void =>
      kind === "log" ? moveFiles(logDir, snapshotDir, "log.") : moveFiles(snapshotDir, logDir, "snapshot.");

    it(`recovers if misplaced ${kind}s are moved as the server says`, async () => {
      misplace();
      const [from, to] = readAdvice(await getStartError(dirs), / in (\S+?)[.;:] .*ove the \w+ to (\S+) or/);
      moveFiles(from, to, `${kind}.`);
      await expectRecovered(dirs, paths);
    });

    it(`recovers if misplaced ${kind}s are moved with the doctor's command`, async () => {
      misplace();
      await runCommand(readAdvice(await runDoctor(dirs), /^(.*mv -n .*)$/m)[0]);
      await expectRecovered(dirs, paths);
    });
  }

  it("keeps the live logs if both directories have logs and the settings are unchanged", async () => {
    cpSync(listLogs()[0], join(snapshotDir, "log.1"));
    const [from] = readAdvice(
      await getStartError(dirs),
      /current values, move the logs from (\S+) to a backup/,
    );
    moveFiles(from, join(root, "backup"), "log.");
    await expectRecovered(dirs, paths);
  });

  it("keeps the live logs if both directories have logs and dataLogDir has changed", async () => {
    const lastDirs = { ...dirs, dataLogDir: dirs.dataDir };
    cpSync(logDir, snapshotDir, { recursive: true });
    await write(lastDirs, ["/d"]);
    expect(await getStartError(dirs)).to.include("the values with which the server last served clients");
    await expectRecovered(lastDirs, [...paths, "/d"]);
  });

  it("keeps the logs that are moved to a new dataLogDir of a running server", async () => {
    const next = { ...dirs, dataLogDir: join(root, "next") };
    await serve(dirs, async () => {
      const [command] = readAdvice(await runDoctor(next), /advice of: (.*)\. Then, .* move the logs before/);
      await runCommand(command);
    });
    moveFiles(logDir, join(next.dataLogDir, "version-2"), "log.");
    await expectRecovered(next, paths);
  });

  it("recovers if files next to version-2 are moved with the doctor's command", async () => {
    moveFiles(snapshotDir, dirs.dataDir, "snapshot.");
    await runCommand(readAdvice(await runDoctor(dirs), /^(cd .*mv -n .*)$/m)[0]);
    await expectRecovered(dirs, paths);
  });

  for (const [problem, damage] of [
    ["a corrupt log", (): string => (flipByte(listLogs()[2], 40), listLogs()[2])],
    ["a missing log", (): string => listLogs().filter((path, i) => i === 1 && (rmSync(path), true))[0]],
    ["a corrupt snapshot", (): string => (flipByte(listSnapshots()[0], 40), listSnapshots()[0])],
  ] as const)
    it(`recovers from ${problem} with an exact copy`, async () => {
      cpSync(join(root, "zk"), join(root, "copy"), { recursive: true });
      const path = damage();
      expect(await getStartError(dirs)).to.match(/Restore [\w ]+ only if you have an exact copy/);
      cpSync(path.replace(join(root, "zk"), join(root, "copy")), path);
      await expectRecovered(dirs, paths);
    });

  it("loses only the writes that the doctor names in a repair", async () => {
    flipByte(listLogs()[2], 40);
    expect(await getStartError(dirs)).to.include("otherwise, run zabra doctor");
    const [command] = readAdvice(await runDoctor(dirs), /^(zabra doctor .* --repair), unless/m);
    expect(await runCommand(`${command} --yes 2>&1`)).to.match(/data loss: .*affecting \/c;/);
    await expectRecovered(dirs, ["/a", "/b"]);
  });

  it("serves a restored backup after a digest mismatch, whose cause the doctor does not guess", async () => {
    await runCommand(`zabra backup ${root}/backups --from ${dirs.dataDir} --logs ${dirs.dataLogDir}`);
    const other = getDirs("other");
    for (const path of ["/x", "/y"]) await write(other, [path]);
    cpSync(listLogs()[1].replace(dirs.dataLogDir, other.dataLogDir), listLogs()[1]);
    expect(await runDoctor(dirs))
      .to.match(/the cause is unknown.*\nrestore a backup/)
      .and.not.include("charset");
    await serve(dirs, ({ connectString }) =>
      runCommand(`zabra restore ${root}/backups --server ${connectString} --yes`),
    );
    await expectRecovered(dirs, paths);
  });

  it("replays all logs after one start with snapshot.trust.empty", async () => {
    for (const path of listSnapshots()) rmSync(path);
    expect(await runDoctor(dirs)).to.include("-Dzookeeper.snapshot.trust.empty=true");
    const [key, value] = readAdvice(await getStartError(dirs), /start the server once with (\S+)=(\w+)/);
    await write(dirs, [], { [key]: value });
    await expectRecovered(dirs, paths);
  });

  it("creates a database only once with the initialize file", async () => {
    const [fresh, settings] = [getDirs("fresh"), { "db.autocreate": "false" }];
    const { config } = loadConfig({ keys: { ...fresh, ...settings, clientPort: "0" } });
    const [file] = readAdvice(await getStartError(fresh, settings), /create the file (\S+) or/);
    expect(await runPreflightChecks(config).catch(String)).to.include(`create the file ${file} or`);
    writeFileSync(file, "");
    await write(fresh, paths, settings);
    await write(fresh, [], settings);
    await expectRecovered(fresh, paths);
  });

  it("serves a backup that is renamed as the server says", async () => {
    await write(dirs, [], { snapCount: 2 });
    const fresh = getDirs("fresh");
    const freshSnapshots = join(fresh.dataDir, "version-2");
    const [newest] = listSnapshots().toSorted(
      (a, b) => parseInt(b.split(".").at(-1) ?? "", 16) - parseInt(a.split(".").at(-1) ?? "", 16),
    );
    cpSync(newest, join(freshSnapshots, "backup.bin"));
    const [file] = readAdvice(await getStartError(fresh), /(\S+) looks like a snapshot.*rename the file/);
    expect(await runDoctor(fresh))
      .to.include(file)
      .and.include("rename the file");
    const [zxid] = readAdvice(await runCommand(`zabra snapshot ${file} | tail -n 1`), /0x([0-9a-f]+)/);
    renameSync(file, join(freshSnapshots, `snapshot.${zxid}`));
    await expectRecovered(fresh, paths);
  });

  it("keeps all writes if a full volume is purged with the printed command", async () => {
    const more = Array.from({ length: 8 }, (_, i) => `/more${i}`);
    // Autopurge would delete the old logs at each start.
    for (const path of more) await write(dirs, [path], { snapCount: 2, "autopurge.purgeInterval": 0 });
    const logCount = listLogs().length;
    await runCommand(formatPurgeCommand(dirs, 3));
    expect(listLogs().length).to.be.lessThan(logCount);
    await expectRecovered(dirs, [...paths, ...more]);
  });

  it("rejects an empty dataLogDir, and keeps the logs in the working directory", async () => {
    const file = join(root, "zoo.cfg");
    writeConfig(file, { dataDir: dirs.dataDir, dataLogDir: "", clientPort: 0 });
    const error = await runCommand(`cd ${dirs.dataLogDir} && zabra ${file}`).catch(String);
    expect(error).to.include("dataLogDir=: must not be empty").and.include("the working directory");
    await expectRecovered(dirs, paths);
  });

  for (const [accident, getLogDir] of [
    ["is not mounted", (): string => (renameSync(dirs.dataLogDir, join(root, "volume")), dirs.dataLogDir)],
    ["is a new disk", (): string => join(root, "new")],
    ["is not set", (): string => dirs.dataDir],
  ] as const) {
    it(`waits for its logs if dataLogDir ${accident}`, async () => {
      const changedDirs = { ...dirs, dataLogDir: getLogDir() };
      const advice =
        accident === "is not set"
          ? "set dataLogDir to their directory"
          : "mount the log volume, or correct dataLogDir";
      for (let start = 0; start < 2; start++) expect(await getStartError(changedDirs)).to.include(advice);
      expect(await runDoctor(changedDirs)).to.include(advice);
      await expectRecovered(
        accident === "is not mounted" ? { ...dirs, dataLogDir: join(root, "volume") } : dirs,
        paths,
      );
    });
  }

  it("serves its last snapshot after one start that accepts the loss of its logs", async () => {
    rmSync(dirs.dataLogDir, { recursive: true });
    writeFileSync(
      readAdvice(await getStartError(dirs), /without those writes, create the file (\S+)/)[0],
      "",
    );
    expect(await write(dirs, ["/new"])).to.include("are missing");
    await expectRecovered(dirs, ["/new"]);
  });

  it("keeps the writes under a mount point once the volume that hides them is unmounted", async () => {
    renameSync(dirs.dataLogDir, join(root, "volume"));
    writeFileSync(join(dirs.dataDir, "initialize"), "");
    await write(dirs, ["/hidden"]);
    expect(await getStartError({ ...dirs, dataLogDir: join(root, "volume") })).to.include(
      "unmount the volume",
    );
    await expectRecovered(dirs, ["/hidden"]);
  });

  it("serves ZooKeeper's data after a first start has failed without the log volume", async () => {
    forgetMarkerFiles(dirs);
    expect(await runDoctor(dirs)).not.to.include("replaced");
    renameSync(dirs.dataLogDir, join(root, "volume"));
    expect(await getStartError(dirs)).to.include("mount the log volume");
    await expectRecovered({ ...dirs, dataLogDir: join(root, "volume") }, paths);
  });

  it("accepts moved logs that continue after the recorded log", async () => {
    writeFileSync(join(snapshotDir, "newestLog"), "log.1");
    moveFiles(logDir, join(root, "new", "version-2"), "log.");
    await expectRecovered({ ...dirs, dataLogDir: join(root, "new") }, paths);
  });

  it("rejects a new dataLogDir while the logs are in dataDir", async () => {
    moveFiles(join(dirs.dataLogDir, "version-2"), snapshotDir, "log.");
    const config = { dataLogDir: dirs.dataLogDir };
    const error = await startServer({ dataDir: dirs.dataDir, config }).then(
      (server) => server.stop(),
      String,
    );
    expect(error).to.include(snapshotDir).and.include("log");
    await expectRecovered({ ...dirs, dataLogDir: dirs.dataDir }, paths);
  });

  it("keeps the data if an invalid myid file is deleted", async () => {
    writeFileSync(join(dirs.dataDir, "myid"), "none");
    rmSync(readAdvice(await write(dirs, []), /(\S+myid): .*or delete the file/)[0]);
    await expectRecovered(dirs, paths);
  });

  it("keeps the data if a dataDir with a comment in its name is resolved as the server says", async () => {
    const file = join(root, "zoo.cfg");
    const load = (dataDir: string): ReturnType<typeof loadConfig> => {
      writeConfig(file, { dataDir, dataLogDir: dirs.dataLogDir, clientPort: 0 });
      return loadConfig({ file });
    };
    const literalDir = `${dirs.dataDir} # note`;
    renameSync(dirs.dataDir, literalDir);
    await write({ ...dirs, dataLogDir: dirs.dataDir }, ["/foreign"]);
    expect(() => load(literalDir)).to.throw("move the data that does not belong to this server elsewhere");
    renameSync(dirs.dataDir, join(root, "elsewhere"));
    expect(
      load(literalDir)
        .notices.map(({ text }) => text)
        .join(),
    ).to.include("rename the directory and update");
    renameSync(literalDir, dirs.dataDir);
    await expectRecovered(load(dirs.dataDir).config.disk, paths);
  });
});
