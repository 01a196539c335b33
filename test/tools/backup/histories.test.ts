import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { oldestReplaced, removeOld } from "../../../src/tools/backup/removeOld.ts";
import { takeBackup } from "../../../src/tools/backup/takeBackup.ts";
import { takeConnectionOptions } from "../../../src/tools/connection/connectionForm.ts";
import { groupHistories, readCatalog } from "../../../src/tools/transfer/backupHistories.ts";
import { listBackups } from "../../../src/tools/transfer/backupNames.ts";
import { recordPath } from "../../../src/tools/transfer/backupRecord.ts";
import { findState, type StateSource } from "../../../src/tools/transfer/findState.ts";

const { form } = takeConnectionOptions(["--auth", "ip:"]);

for (const source of ["AdminServer", "dataDir"])
  describe(`histories of backups from the ${source}`, function () {
    this.timeout(60_000);
    let directory = "";
    let parent = "";
    let dataDir = "";
    let server: StartedServer | undefined;
    let umask = 0;

    beforeEach(async () => {
      // A backup tightens the umask of its process.
      umask = process.umask();
      directory = mkdtempSync(join(tmpdir(), "zabra-histories-"));
      parent = join(directory, "backups");
      await replaceServer();
    });

    afterEach(async () => {
      await server?.stop();
      process.umask(umask);
      rmSync(directory, { recursive: true, force: true });
    });

    /** Starts a server without data, or with the data of a backup. */
    async function replaceServer(backup?: string): Promise<void> {
      await server?.stop();
      dataDir = mkdtempSync(join(directory, "data-"));
      if (backup !== undefined) cpSync(backup, dataDir, { recursive: true });
      const config = { "admin.serverPort": 0, "admin.rateLimiterIntervalInMS": 0, preAllocSize: 16 };
      server = await startServer({ dataDir, config: { ...config, forceSync: "no" } });
    }

    async function write(...steps: ((zk: ZooKeeper) => Promise<unknown>)[]): Promise<void> {
      const zk = await connect(server?.connectString ?? "");
      for (const step of steps) await step(zk);
      await zk.close();
    }
    const create = (path: string) => (zk: ZooKeeper) => zk.create(path);
    const remove = (path: string) => (zk: ZooKeeper) => zk.delete(path, { recursive: true });
    const update = (path: string, count: number) => (zk: ZooKeeper) =>
      Promise.all(Array.from({ length: count }, () => zk.set(path, "x")));

    async function backUp(): Promise<string> {
      const from = source === "dataDir" ? dataDir : `http://127.0.0.1:${server?.adminPort}`;
      const logs = source === "dataDir" ? dataDir : undefined;
      const { signal } = new AbortController();
      return (await takeBackup({ parent, from, logs, gzip: false, form }, signal, expect.fail)).folder;
    }

    const readBackups = async () => (await readCatalog(await listBackups(parent))).backups;
    const listHistories = async (): Promise<string[][]> =>
      groupHistories(await readBackups(), "probable").map((history) => history.map(({ folder }) => folder));

    /** The result must be the same for backups of earlier releases, with a partial record or without one. */
    async function expectHistories(...expected: string[][]): Promise<void> {
      expect(await listHistories()).to.deep.equal(expected);
      const backups = await listBackups(parent);
      for (const { folder, number } of backups)
        writeFileSync(recordPath(folder), JSON.stringify({ number, zxid: "0x1", marks: [] }));
      expect(await listHistories()).to.deep.equal(expected);
      for (const { folder } of backups) rmSync(recordPath(folder));
      expect(await listHistories()).to.deep.equal(expected);
    }

    async function prune(count: number): Promise<readonly string[]> {
      const [current] = groupHistories(await readBackups(), "certain");
      return (await removeOld(parent, current, { count, days: undefined }, Date.now())).removed;
    }

    it("finds one history in ordinary use, from the empty tree to the deletion of every znode", async () => {
      const backups = [await backUp()];
      const many = Array.from({ length: 300 }, (_, i) => create(`/app/${i}`));
      for (const steps of [
        [create("/app"), create("/other"), (zk: ZooKeeper) => Promise.all(many.map((step) => step(zk)))],
        [],
        [update("/app/7", 3), remove("/app/8"), remove("/app/9"), create("/app/9")],
        [remove("/app")],
        [remove("/other")],
        [create("/app")],
        [remove("/app"), create("/app")],
      ]) {
        await write(...steps);
        backups.unshift(await backUp());
      }
      await expectHistories(backups);
    });

    it("separates two losses, although the znodes were recreated and the zxid is higher", async () => {
      const backups = [];
      for (const count of [1, 20, 40]) {
        await write(create("/warm-up"), update("/warm-up", count), create("/app"), create("/app/config"));
        backups.unshift([await backUp()]);
        await replaceServer();
      }
      await expectHistories(...backups);
    });

    it("separates a loss from an earlier deletion of every znode", async () => {
      await write(create("/app"));
      const lost = await backUp();
      await write(remove("/app"));
      await backUp();
      await replaceServer();
      await write(create("/new"), update("/new", 20));
      const current = await backUp();
      const histories = await listHistories();
      expect(histories.find((history) => history.includes(lost))).not.to.include(current);
    });

    it("separates a rollback, also after new writes have overtaken the abandoned ones", async () => {
      await write(create("/app"));
      const older = await backUp();
      await write(update("/app", 3));
      const abandoned = await backUp();
      await replaceServer(older);
      const rolledBack = await backUp();
      await write(update("/app", 30));
      await expectHistories([await backUp(), rolledBack], [abandoned, older]);
    });

    it("detects a rollback that happened between two backups", async () => {
      await write(create("/app"));
      const older = await backUp();
      await write(create("/app/lost"));
      const abandoned = await backUp();
      await replaceServer(older);
      await write(update("/app", 30), create("/app/new"));
      await expectHistories([await backUp()], [abandoned, older]);
    });

    it("continues a history after its newest backup was copied into a dataDir", async () => {
      await write(create("/app"));
      const lost = await backUp();
      await replaceServer();
      const empty = await backUp();
      await replaceServer(lost);
      await write(update("/app", 1));
      await expectHistories([await backUp(), empty, lost]);
    });

    it("retains a lost history, and prunes the empty one that follows it", async () => {
      await write(create("/app"));
      const lost = [await backUp(), await backUp()];
      await replaceServer();
      mkdirSync(join(parent, ".removed-interrupted"));
      let current = "";
      for (let run = 0; run < 3; run++) {
        current = await backUp();
        await prune(1);
      }
      expect(readdirSync(parent)).to.have.members([...lost, current].map((folder) => basename(folder)));
      expect(oldestReplaced(await readBackups())?.folder).to.equal(lost[0]);
      rmSync(lost[0], { recursive: true });
      expect(oldestReplaced(await readBackups())).to.equal(undefined);
    });

    it("does not count a backup that has lost its files", async () => {
      await write(create("/app"));
      const [oldest, good, broken] = [await backUp(), await backUp(), await backUp()];
      const data = join(broken, "version-2");
      rmSync(join(data, readdirSync(data).toSorted()[0]));
      await backUp();
      expect(await prune(2)).to.deep.equal([oldest]);
      expect(existsSync(good)).to.equal(true);
    });

    if (source === "dataDir")
      it("reports a source that is incomplete or ends before the requested time", async () => {
        async function findDoubts(place: string, more: Partial<StateSource> = {}): Promise<string> {
          const doubts: string[] = [];
          await findState({ place, logs: undefined, until: undefined, form, ...more }, (doubt) => {
            doubts.push(doubt);
          });
          return doubts.join("\n");
        }
        await write(create("/app"));
        const backup = await backUp();
        expect(await findDoubts(backup)).to.equal("");
        const until = { timeMs: Date.parse("2200-01-01") };
        for (const place of [backup, dataDir])
          expect(await findDoubts(place, { until })).to.include("is later than the data");
        rmSync(join(backup, "version-2", "log.1"));
        expect(await findDoubts(backup)).to.include("is incomplete");
        expect(await findDoubts(backup, { logs: parent })).to.include("has no transaction logs");
      });
  });
