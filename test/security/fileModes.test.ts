import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { replaceTextFile } from "../../src/core/storage/atomicFile.ts";
import { copyCurrentData } from "../../src/core/storage/quarantineCorruptData.ts";
import { QuorumConfig } from "../../src/core/zab/quorum/quorumConfig.ts";
import { startServer } from "../../src/index.ts";
import { backUpConfig, DynamicConfigFiles } from "../../src/server/config/dynamicConfigFile.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { nodeFileSystem } from "../../src/server/disk/nodeFileSystem.ts";
import { createLog } from "../../src/server/log/logger.ts";
import { runCli } from "../cli/cliProcess.ts";
import { withGoldenCopy } from "../harness/goldenDisk.ts";
import { skipUnless } from "../harness/platform.ts";

const config = { "admin.enableServer": false };
const [otherUid, otherGid] = [12345, 23456];
const thirdId = 34567;

const getMode = (path: string): string => (statSync(path).mode & 0o777).toString(8);
const getAccess = (path: string): string => `${getMode(path)} ${statSync(path).uid}:${statSync(path).gid}`;
const listPaths = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, encoding: "utf8" }).map((name) => join(dir, name));

function writeForeignFile(path: string, text: string, mode: number): void {
  writeFileSync(path, text);
  chmodSync(path, mode);
  chownSync(path, otherUid, otherGid);
}

/** Runs a function with the permissions of another user, who has no part in the files of the test. */
function runAsThirdUser(run: () => void): void {
  process.setegid?.(thirdId);
  process.seteuid?.(thirdId);
  try {
    run();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(0);
  }
}

describe("file modes", function () {
  this.timeout(60_000);
  let dir: string;
  let originalUmask: number;

  before(function () {
    skipUnless(this, "fileModes");
  });

  beforeEach(() => {
    originalUmask = process.umask(0o022);
    dir = mkdtempSync(join(tmpdir(), "zabra-modes-"));
  });

  afterEach(() => {
    process.umask(originalUmask);
    rmSync(dir, { recursive: true, force: true });
  });

  async function writeData(dataDir: string): Promise<void> {
    const server = await startServer({ dataDir, config });
    const zk = await connect(server.connectString);
    await zk.create("/a", "secret");
    await zk.close();
    await server.stop();
  }

  for (const [umask, dirMode, fileMode] of [
    [0o022, "750", "640"],
    [0o002, "770", "660"],
    [0o077, "700", "600"],
  ] as const)
    it(`are ${dirMode} and ${fileMode} for new data with the umask ${umask.toString(8)}`, async () => {
      process.umask(umask);
      await writeData(join(dir, "data"));
      const versionDir = join(dir, "data", "version-2");
      await copyCurrentData(nodeFileSystem, { snapshots: versionDir, logs: versionDir }, 3n);
      const paths = listPaths(dir);
      expect(paths.join()).to.include("before-sync-").and.include("log.1").and.include("historyId");
      for (const path of paths)
        expect(getMode(path), path).to.equal(statSync(path).isDirectory() ? dirMode : fileMode);
      expect(process.umask(umask)).to.equal(umask);
    });

  it("stay as they are for an existing directory, whose owner gets the files that root creates", async function () {
    skipUnless(this, "chown");
    const versionDir = join(dir, "version-2");
    mkdirSync(versionDir);
    chownSync(versionDir, otherUid, otherGid);
    await writeData(dir);
    expect(getAccess(versionDir)).to.equal(`755 ${otherUid}:${otherGid}`);
    for (const path of listPaths(versionDir))
      expect(getAccess(path), path).to.equal(`640 ${otherUid}:${otherGid}`);
  });

  it("give a directory that root creates the owner and group of its parent", async function () {
    skipUnless(this, "chown");
    chownSync(dir, otherUid, otherGid);
    await writeData(dir);
    expect(getAccess(join(dir, "version-2"))).to.equal(`750 ${otherUid}:${otherGid}`);
  });

  for (const isTorn of [false, true])
    it(`let another user of the group start on ${isTorn ? "a torn" : "an intact"} log`, async function () {
      skipUnless(this, "chown");
      const [versionDir, logPath] = [join(dir, "version-2"), join(dir, "version-2", "log.1")];
      await writeData(dir);
      if (isTorn) truncateSync(logPath, readFileSync(logPath).findLastIndex((byte) => byte !== 0) - 2);
      writeFileSync(join(versionDir, "historyId.tmp"), "");
      for (const path of [dir, ...listPaths(dir)]) chownSync(path, otherUid, thirdId);
      for (const path of [dir, versionDir]) chmodSync(path, 0o775);
      process.setegid?.(thirdId);
      process.seteuid?.(thirdId);
      try {
        await (await nodeFileSystem.open(join(versionDir, "historyId.tmp"), "w")).close();
        const server = await startServer({ dataDir: dir, config });
        const zk = await connect(server.connectString);
        await zk.create("/a/b");
        await zk.close();
        await server.stop();
      } finally {
        process.seteuid?.(0);
        process.setegid?.(0);
      }
      expect(getAccess(logPath)).to.equal(`640 ${isTorn ? thirdId : otherUid}:${thirdId}`);
    });

  it("are kept when a state file is rewritten, but other users lose access to sessionSecret", async function () {
    skipUnless(this, "chown");
    for (const [name, mode] of Object.entries({ currentEpoch: "664", sessionSecret: "660" })) {
      writeForeignFile(join(dir, name), "1", 0o664);
      await replaceTextFile(nodeFileSystem, dir, name, "2");
      expect(getAccess(join(dir, name))).to.equal(`${mode} ${otherUid}:${otherGid}`);
    }
  });

  it("do not come from a leftover temporary file", async () => {
    writeFileSync(join(dir, "sessionSecret.tmp"), "");
    await replaceTextFile(nodeFileSystem, dir, "sessionSecret", "2");
    expect(getMode(join(dir, "sessionSecret"))).to.equal("640");
  });

  it("are not applied to the target of a symlink", async function () {
    skipUnless(this, "chown");
    writeForeignFile(join(dir, "currentEpoch"), "1", 0o666);
    writeFileSync(join(dir, "target"), "");
    symlinkSync("target", join(dir, "currentEpoch.tmp"));
    await replaceTextFile(nodeFileSystem, dir, "currentEpoch", "2");
    expect(getAccess(join(dir, "target"))).to.match(/^644 0:/);
  });

  describe("after a reconfiguration", () => {
    const serverLine = "server.1=127.0.0.1:2888:3888:participant";

    function reconfigure(): void {
      const log = createLog({ level: "silent", terminal: false });
      const members = QuorumConfig.fromText(serverLine).withVersion(5n);
      backUpConfig(join(dir, "zoo.cfg"), log);
      const files = new DynamicConfigFiles(join(dir, "zoo.cfg"), 1n, log, new Map(), join(dir, "data"));
      files.saveCommitted(members, true);
      files.saveProposed(members.withVersion(6n));
    }

    beforeEach(function () {
      skipUnless(this, "chown");
      mkdirSync(join(dir, "data"));
    });

    for (const mode of [0o600, 0o664])
      it(`are those of a zoo.cfg with mode ${mode.toString(8)} for all configuration files`, () => {
        writeForeignFile(join(dir, "zoo.cfg"), `ssl.keyStore.password=secret\n${serverLine}`, mode);
        writeFileSync(join(dir, "zoo.cfg.bak"), "");
        reconfigure();
        const files = listPaths(dir).filter((path) => statSync(path).isFile());
        expect(files.map(getAccess)).to.deep.equal(
          Array.from({ length: 6 }, () => `${mode.toString(8)} ${otherUid}:${otherGid}`),
        );
      });

    it("do not pass the group's access on to another group", () => {
      writeForeignFile(join(dir, "zoo.cfg"), serverLine, 0o664);
      for (const path of [dir, join(dir, "data")]) chmodSync(path, 0o777);
      runAsThirdUser(reconfigure);
      expect(getAccess(join(dir, "zoo.cfg"))).to.equal("644 34567:34567");
    });
  });

  it("do not keep another user from reading the settings of a standalone server", async function () {
    skipUnless(this, "chown");
    chmodSync(dir, 0o755);
    await writeData(join(dir, "data"));
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `clientPort=2181\ndataDir=${dir}/data\n`);
    runAsThirdUser(() => {
      expect(() => loadConfig({ file, isReadOnly: true })).not.to.throw();
      expect(() => loadConfig({ file })).to.throw("is not accessible");
    });
  });

  it("are kept when an export replaces a file", async function () {
    skipUnless(this, "chown");
    await writeData(join(dir, "data"));
    const file = join(dir, "all.jsonl");
    writeForeignFile(file, "", 0o660);
    const { code, stderr } = await runCli("export", join(dir, "data"), "--output", file);
    expect(code, stderr).to.equal(0);
    expect(readFileSync(file, "utf8")).to.include("secret");
    expect(getAccess(file)).to.equal(`660 ${otherUid}:${otherGid}`);
  });

  it("are kept by a repair, whose copies give other users no access", async function () {
    skipUnless(this, "chown");
    await withGoldenCopy("ensemble_reconfig/server1", async (dataDir) => {
      const file = join(dataDir, "version-2", "acceptedEpoch");
      writeForeignFile(file, "1", 0o664);
      const { code, stderr } = await runCli("doctor", dataDir, "--repair", "--yes");
      expect(code, stderr).to.equal(0);
      expect(getAccess(file)).to.equal(`664 ${otherUid}:${otherGid}`);
      const copyDir = join(dataDir, readdirSync(dataDir).find((name) => name.startsWith("before-")) ?? "");
      expect(getMode(copyDir)).to.equal("750");
      expect(getAccess(join(copyDir, "acceptedEpoch"))).to.equal(`660 ${otherUid}:${otherGid}`);
    });
  });
});
