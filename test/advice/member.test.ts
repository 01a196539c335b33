import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { skipUnless } from "../harness/platform.ts";
import { readConfigZnode, reconfigure } from "../harness/reconfigure.ts";
import { writeConfig } from "../harness/spawnedServer.ts";
import { createZnodes, expectRecovered, readAdvice, runCommand, type Settings } from "./helpers.ts";
import { expectAllRecovered, ServerProcess, startAll } from "./serverProcess.ts";

// The member is the only voter, so no leader can make up for a write that the advice loses.
describe("advice for the only voter", function () {
  // Each test starts several processes, so only the nightly run has these tests.
  if (process.env["WHOLE"] !== "1") return;
  this.timeout(180_000);
  const paths = ["/a", "/b"];
  const credentials = "super:secret";
  let root = "";
  let member: ServerProcess;
  let ports: number[] = [];
  let clientPort = 0;

  const formatAddress = (id = "1"): string =>
    `127.0.0.${id}:${ports[0]}:${ports[1]};127.0.0.${id}:${clientPort}`;
  const formatObserverAddress = (): string =>
    `127.0.0.1:${ports[2]}:${ports[3]}:observer;127.0.0.1:${ports[6]}`;

  function configure(members: Settings = { "server.1": formatAddress() }): void {
    writeConfig(member.configFile, {
      dataDir: member.dataDir,
      dataLogDir: member.dataLogDir,
      tickTime: 2000,
      initLimit: 30,
      syncLimit: 15,
      preAllocSize: 16,
      standaloneEnabled: false,
      reconfigEnabled: true,
      "admin.enableServer": false,
      "DigestAuthenticationProvider.superDigest": `super:${createHash("sha1").update(credentials).digest("base64")}`,
      ...members,
    });
  }

  async function restart(): Promise<void> {
    await member.stop();
    await startAll([member]);
  }

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(async () => {
    root = realpathSync(mkdtempSync(join(tmpdir(), "zabra-advice-")));
    [clientPort, ...ports] = await findFreePorts(8);
    member = new ServerProcess(join(root, "zk"), `127.0.0.1:${clientPort}`);
    writeFileSync(join(member.dataDir, "myid"), "1");
    configure();
    await startAll([member]);
    await createZnodes(member.address, paths);
  });
  afterEach(async () => {
    await member.stop("SIGKILL");
    rmSync(root, { recursive: true, force: true });
  });

  describe("with a faulty disk", () => {
    const inject = (fault: string, text = ""): void => writeFileSync(join(root, fault), text);
    const clear = (fault: string): void => rmSync(join(root, fault));

    async function startWithFaultInjection(): Promise<void> {
      await member.stop();
      member.env["FAULT_DIR"] = root;
      member.nodeArgs = [
        "--import",
        "tsx",
        "--import",
        new URL("../harness/faultySyncs.ts", import.meta.url).href,
      ];
      member.start();
      member.nodeArgs = [];
    }

    /** Copies the logs to `synced`, injects the faults, and then fails to create a znode. */
    async function failWrite(...faults: string[]): Promise<void> {
      await using zk = await connect(member.address);
      cpSync(member.dataLogDir, join(root, "synced"), { recursive: true });
      for (const fault of faults) inject(fault);
      expect(await zk.create("/unsynced").catch(() => "failed")).to.equal("failed");
    }

    it("keeps all writes if an unmounted volume is mounted while the member waits", async () => {
      const rootMount = "22 1 8:1 / / rw - ext4 sda rw\n";
      const mountTable = `${rootMount}30 22 8:2 / ${member.dataLogDir} rw - ext4 sdb rw\n`;
      inject("mountinfo", mountTable);
      await startWithFaultInjection();
      await member.waitForServing();
      await createZnodes(member.address, ["/c"]);
      inject("mountinfo", rootMount);
      await failWrite("failing");
      const [mountPoint] = readAdvice(
        await member.waitForMessage(/no longer mounted/),
        /(\S+) is no longer mounted; mount it/,
      );
      expect(mountPoint).to.equal(member.dataLogDir);
      clear("failing");
      inject("mountinfo", mountTable);
      await member.waitForMessage(/accepts writes again; restarting/);
      await expectAllRecovered([member], [...paths, "/c"]);
    });

    it("keeps all writes after a reboot drops a failed write from the page cache", async () => {
      await startWithFaultInjection();
      await member.waitForServing();
      await createZnodes(member.address, ["/c"]);
      await failWrite("failing", "untruncatable");
      await member.waitForMessage(/repair the disk, and unmount it or reboot before you restart/);
      await member.waitForExit();
      // Only what was synced survives the reboot.
      cpSync(join(root, "synced"), member.dataLogDir, { recursive: true });
      await expectAllRecovered([member], [...paths, "/c"]);
    });

    it("keeps all writes if a disk that fails during the startup is repaired", async () => {
      await member.stop();
      inject("failing");
      await startWithFaultInjection();
      await member.waitForMessage(/Mount or repair the disk, or fix the file permissions, then restart/);
      clear("failing");
      await member.stop();
      await expectAllRecovered([member], paths);
    });
  });

  describe("with a member list in dataDir", () => {
    async function expectMembers(hasObserver: boolean): Promise<void> {
      await expectAllRecovered([member], paths);
      expect(member.messages.join()).not.to.match(/older list|other members/);
      expect((await readConfigZnode(clientPort)).includes("server.9=")).to.equal(hasObserver);
    }

    const readStoredMembers = (file: string): Settings =>
      Object.fromEntries(
        Array.from(readFileSync(file, "utf8").matchAll(/^(server\.\d+)=(.*)$/gm), ([, key, value]) => [
          key,
          value,
        ]),
      );

    beforeEach(async () => {
      expect(
        await reconfigure(clientPort, credentials, { joining: `server.9=${formatObserverAddress()}` }),
      ).to.equal(0);
      await member.stop();
    });

    it("keeps a reconfiguration if the older list in zoo.cfg is updated", async () => {
      configure();
      member.start();
      const message = await member.waitForMessage(/counts instead of the older list/);
      // With the older list, a server that has been removed could elect a second leader.
      expect(message).not.to.include("delete");
      await member.stop();
      configure(readStoredMembers(readAdvice(message, /(\S+) contains .*; update that list to match/)[0]));
      await expectMembers(true);
    });

    for (const isIntended of [true, false])
      it(`keeps all writes if an edited list in zoo.cfg is ${isIntended ? "confirmed" : "corrected"}`, async () => {
        configure({ "server.1": formatAddress(), "server.8": formatObserverAddress() });
        member.start();
        const [file] = readAdvice(
          await member.waitForMessage(/has other members/),
          /all servers have it, delete (\S+)\. Otherwise, .* configure the members listed in that file/,
        );
        if (isIntended) rmSync(file);
        else configure(readStoredMembers(file));
        await member.stop();
        await expectMembers(!isIntended);
      });

    it("serves a copy of the data after the original's member lists are deleted", async () => {
      const dynamicConfigFile = join(root, "members");
      writeConfig(dynamicConfigFile, { "server.1": `127.0.0.1:${ports[4]}:${ports[5]};${member.address}` });
      configure({ dynamicConfigFile });
      member.start();
      const [pattern] = readAdvice(
        await member.waitForMessage(/another ensemble/),
        /is a copy, delete (\S+) on all/,
      );
      await member.waitForExit();
      await runCommand(`rm ${pattern}`);
      await expectMembers(false);
    });

    for (const isCopy of [false, true])
      it(`keeps all writes if a corrupt members.location is ${isCopy ? "copied again" : "deleted"}`, async () => {
        Object.assign(member.env, {
          ZABRA_MEMBER_ADDRESS: formatAddress("{id}"),
          ZABRA_REPLICAS_FILE: join(root, "replicas"),
        });
        writeFileSync(join(root, "replicas"), "1");
        configure({ "server.1": formatAddress(), "db.autocreate": false });
        await restart();
        await member.stop();
        const observerAddress = formatObserverAddress();
        const location = readFileSync(join(member.dataDir, "members.location"));
        writeFileSync(join(member.dataDir, "members.location"), "");
        if (isCopy) {
          ports = ports.slice(4);
          member.env["ZABRA_MEMBER_ADDRESS"] = formatAddress("{id}");
          configure({ "server.1": formatAddress(), "db.autocreate": false });
        }
        member.start();
        const [file] = readAdvice(
          await member.waitForMessage(/is corrupt/),
          /(\S+) is corrupt; if this volume is a copy, copy the file .* Otherwise, delete the file/,
        );
        await member.waitForExit();
        if (isCopy) {
          writeFileSync(file, location);
          member.start();
          await member.waitForMessage(/another deployment.* with ZABRA_ADOPT_VOLUMES=true/);
          await member.waitForExit();
          member.start({ ...member.env, ZABRA_ADOPT_VOLUMES: "true" });
        } else rmSync(file);
        await expectAllRecovered([member], paths);
        // A copy must not know the original's observer.
        expect((await readConfigZnode(clientPort)).includes(observerAddress)).to.equal(!isCopy);
      });
  });

  describe("during a backup", () => {
    const backUp = (options = ""): Promise<string> =>
      member.run(
        `zabra backup ${root}/backups --from ${member.dataDir} --logs ${member.dataLogDir} ${options}`,
      );

    async function expectBackedUp(options: string, expectedPaths: readonly string[]): Promise<void> {
      const [dataDir] = readAdvice(await backUp(options), /^(\/\S+)\nverified/m);
      await expectRecovered({ dataDir, dataLogDir: dataDir }, expectedPaths);
      await expectAllRecovered([member], expectedPaths);
    }

    for (const signal of ["SIGTERM", "SIGKILL"] as const)
      it(`backs up all writes once the current log volume replaces a stale one after ${signal}`, async () => {
        cpSync(member.dataLogDir, join(root, "stale"), { recursive: true });
        await restart();
        await createZnodes(member.address, ["/c"]);
        await member.stop(signal);
        renameSync(member.dataLogDir, join(root, "current"));
        renameSync(join(root, "stale"), member.dataLogDir);
        expect(await backUp()).to.include("mount the server's current dataLogDir volume");
        rmSync(member.dataLogDir, { recursive: true });
        renameSync(join(root, "current"), member.dataLogDir);
        await expectBackedUp("", [...paths, "/c"]);
      });

    it("backs up all writes after the state file of a former observer is deleted", async () => {
      await member.stop();
      writeFileSync(join(member.dataDir, "observe.json"), '{"id":"1"}\n');
      const [name] = readAdvice(await backUp("--keep 1"), /now uses the directory, delete (\S+) from it/);
      rmSync(join(member.dataDir, name));
      await expectBackedUp("--keep 1", paths);
    });
  });
});
