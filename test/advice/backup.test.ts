import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect } from "chai";
import { formatDeletionHint } from "../../src/cli/backup/retentionAndDeletion.ts";
import { connect } from "../../src/client/node/nodeClient.ts";
import { MemoryStorage } from "../../src/core/storage/memoryStorage.ts";
import { DataTree } from "../../src/core/tree/dataTree.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { restoreSnapshot } from "../../src/server/disk/snapshotAndRestore.ts";
import { RestoreForwarder } from "../../src/server/peers/restoreForwarder.ts";
import { PeerTransport } from "../../src/server/peers/transport.ts";
import { runServer } from "../../src/server/server.ts";
import { TestEnsemble } from "../ensemble/testEnsemble.ts";
import { skipUnless } from "../harness/platform.ts";
import { createRecordingLogger } from "../harness/recordingLogger.ts";
import {
  createZnodes,
  expectRecovered,
  expectZnodes,
  readAdvice,
  runCommand,
  serve,
  write,
  type Dirs,
} from "./helpers.ts";

describe("advice about backups", function () {
  // Each test starts several processes, so only the nightly run has these tests.
  if (process.env["WHOLE"] !== "1") return;
  this.timeout(120_000);
  const paths = ["/a", "/b"];
  let root = "";
  let dirs: Dirs;
  let backupsDir = "";

  const backUp = async (): Promise<string> =>
    (await runCommand(`zabra backup ${backupsDir} --from ${dirs.dataDir} --logs ${dirs.dataLogDir}`)).trim();
  const getError = (command: string): Promise<string> =>
    runCommand(command).then(() => expect.fail(`${command} succeeded`), String);
  const loseData = (): void => rmSync(join(root, "zk"), { recursive: true });
  const listFiles = (backup: string, prefix: string): string[] =>
    readdirSync(join(backup, "version-2"))
      .filter((name) => name.startsWith(prefix))
      .map((name) => join(backup, "version-2", name));

  async function restore(source: string, options = ""): Promise<string> {
    let output = "";
    await serve(dirs, async ({ connectString }) => {
      output = await runCommand(`zabra restore ${source} --server ${connectString} --yes ${options} 2>&1`);
    });
    return output;
  }

  /** Checks that both the server and the remaining backups have the data. */
  async function expectRestorable(expectedPaths = paths): Promise<void> {
    await expectRecovered(dirs, expectedPaths);
    loseData();
    await restore(backupsDir);
    await expectRecovered(dirs, expectedPaths);
  }

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(async () => {
    root = mkdtempSync(join(tmpdir(), "zabra-advice-"));
    dirs = { dataDir: join(root, "zk/data"), dataLogDir: join(root, "zk/datalog") };
    backupsDir = join(root, "backups");
    await write(dirs, paths);
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  it("keeps the last intact backup if a full volume is freed with the printed command", async () => {
    await backUp();
    await write(dirs, ["/c"]);
    await backUp();
    rmSync(listFiles(await backUp(), "snapshot.")[0]);
    for (let count = 0; count < 2; count++)
      await runCommand(readAdvice(await formatDeletionHint(backupsDir), /delete an old backup: (.*)/)[0]);
    expect(await formatDeletionHint(backupsDir)).to.equal("");
    await expectRestorable([...paths, "/c"]);
  });

  for (const [problem, hasNewBackup, newPaths, advice] of [
    ["is the newest", false, [], "If the ensemble has lost its data, restore the data and take a new backup"],
    ["precedes an empty backup", true, [], "restore the data if necessary, and take a new backup"],
    ["was not restored", true, ["/x"], "restore this backup and take a new backup first. A restore discards"],
  ] as const)
    it(`deletes a history that ${problem} once its data is restored and backed up`, async () => {
      const oldBackup = await backUp();
      loseData();
      await write(dirs, newPaths);
      if (hasNewBackup) await backUp();
      const command = `zabra backup ${backupsDir} --delete-history ${oldBackup}`;
      expect(await getError(command)).to.include(advice);
      // This keeps the writes since the loss.
      if (newPaths.length > 0) for (const path of paths) await restore(oldBackup, `--path ${path}`);
      else await restore(oldBackup);
      await backUp();
      await runCommand(command);
      await expectRestorable([...paths, ...newPaths]);
    });

  for (const [option, problem] of [
    ["--delete-backup", "is the last valid backup"],
    ["--delete-history", "may not have been restored"],
    ["--delete-history", "cannot verify any backup"],
  ])
    it(`deletes only the named backup with --force after "${problem}"`, async () => {
      const oldBackup = await backUp();
      if (problem.startsWith("cannot")) rmSync(listFiles(oldBackup, "snapshot.")[0]);
      loseData();
      await write(dirs, ["/x"]);
      await backUp();
      const command = `zabra backup ${backupsDir} ${option} ${oldBackup}`;
      const [flag] = readAdvice(await getError(command), new RegExp(`${problem}.*add (--\\w+)`));
      await runCommand(`${command} ${flag}`);
      // A restore from the directory would be rejected if it still had two histories.
      await expectRestorable(["/x"]);
    });

  it("restores what is left of an incomplete backup with --force", async () => {
    await write(dirs, ["/lost"]);
    const backup = await backUp();
    for (const file of listFiles(backup, "")) if (readFileSync(file).includes("/lost")) rmSync(file);
    loseData();
    await serve(dirs, async ({ connectString }) => {
      const command = `zabra restore ${backup} --server ${connectString} --yes`;
      const [flag] = readAdvice(await getError(command), /Nothing was restored; use (\S+) to restore anyway/);
      await expectZnodes(connectString, []);
      await runCommand(`${command} ${flag}`);
    });
    await expectRecovered(dirs, paths);
  });

  for (const [tool, child, deletion] of [
    ["restore", "/c/child", "deleteall"],
    ["import", null, "delete"],
  ] as const)
    it(`recreates a container znode that is deleted as zabra ${tool} says`, async () => {
      const create = (mode: "container" | "persistent"): Promise<string> =>
        serve(dirs, async ({ connectString }) => {
          await using zk = await connect(connectString);
          if (mode === "persistent") await runCommand(`zabra shell --server ${connectString} deleteall /c`);
          await zk.create("/c", "/c", { mode });
          if (child !== null) await zk.create(child, "child");
        });
      const exportData = (): Promise<string> =>
        runCommand(`zabra export ${dirs.dataDir} --logs ${dirs.dataLogDir}`);
      const listZnodes = async (): Promise<string[]> =>
        (await exportData()).split("\n").filter((line) => line.includes('"/c'));
      await create("container");
      const source = tool === "restore" ? await backUp() : join(root, "export.jsonl");
      await runCommand(`zabra export ${dirs.dataDir} --logs ${dirs.dataLogDir} -o ${root}/export.jsonl`);
      await create("persistent");
      expect((await listZnodes()).join()).not.to.include("container");
      await serve(dirs, async ({ connectString }) => {
        const command = `zabra ${tool} ${source} --server ${connectString} --yes 2>&1`;
        expect(await runCommand(command)).to.include(
          `delete it${child === null ? "" : " recursively"}, and run this command again`,
        );
        await runCommand(`zabra shell --server ${connectString} ${deletion} /c`);
        await runCommand(command);
      });
      await expectRecovered(dirs, [...paths, "/c"]);
      const znodes = await listZnodes();
      expect(znodes).to.have.length(child === null ? 1 : 2);
      expect(znodes[0]).to.include("container");
    });

  async function getLowMemoryError(file: string): Promise<unknown> {
    const log = createRecordingLogger([]);
    const overrides = { port: "0", host: "127.0.0.1", dataDir: join(root, "small") };
    const { config } = loadConfig({ overrides, keys: { "admin.enableServer": "false" } });
    const server = await runServer(config, { log });
    const deps = {
      context: { ...server.healthSources.context, log },
      storage: new MemoryStorage({ onSynced: () => undefined }),
      createEmptyTree: () => new DataTree(config.tree, 1),
      canBeDuplicate: () => false,
      findPreviousRestore: () => null,
      onRestored: () => undefined,
      isMemoryLow: () => true,
      replaceState: () => expect.fail("the state was replaced"),
    };
    const error = await restoreSnapshot(deps, Readable.from([readFileSync(file)]), 0).catch(String);
    await server.stop();
    return error;
  }

  async function getUnsupportedLeaderError(file: string): Promise<unknown> {
    await using leader = createServer((socket) => void socket.once("data", () => socket.destroy()));
    await once(leader.listen(0, "127.0.0.1"), "listening");
    const targets = [{ host: "127.0.0.1", port: (leader.address() as AddressInfo).port }];
    const forwarder = new RestoreForwarder(new PeerTransport(null, null), {
      updateClock: () => undefined,
      dispatch: (callback) => callback(),
      log: createRecordingLogger([]),
      restore: () => expect.fail("the follower restored the snapshot"),
    });
    return await forwarder.forward(1n, { sid: 3n, targets }, 5000, Readable.from([readFileSync(file)]), 0);
  }

  for (const [cause, getRestoreError] of [
    ["low memory", getLowMemoryError],
    ["a ZooKeeper leader", getUnsupportedLeaderError],
  ] as const)
    it(`serves a snapshot file on all members after ${cause} prevents its upload`, async () => {
      await write(dirs, [], { snapCount: 2 });
      const file = join(root, "backup.bin");
      cpSync(
        listFiles(dirs.dataDir, "snapshot.").find((path) => readFileSync(path).includes("/b")) ?? "",
        file,
      );
      expect(await getRestoreError(file)).to.include(
        "stop all servers and restore from the file (docs/reference/backups.md#restoring-from-a-snapshot-file)",
      );
      const ensemble = await TestEnsemble.create(3, [], { preAllocSize: 16, "admin.enableServer": false });
      const stopAll = (): Promise<unknown> => Promise.all(ensemble.members.map((member) => member.stop()));
      try {
        await ensemble.start();
        await createZnodes(ensemble.member(1).connectString, ["/replaced"]);
        await stopAll();
        const [zxid] = readAdvice(await runCommand(`zabra snapshot ${file} | tail -n 1`), /0x([0-9a-f]+)/);
        for (const { dir } of ensemble.members) {
          renameSync(join(dir, "version-2"), `${dir}-before-restore`);
          mkdirSync(join(dir, "version-2"));
          cpSync(file, join(dir, "version-2", `snapshot.${zxid}`));
        }
        for (let round = 0; round < 3; round++) {
          await ensemble.start();
          for (const { connectString } of ensemble.members) await expectZnodes(connectString, paths);
          await stopAll();
        }
      } finally {
        await ensemble.close();
      }
    });
});
