import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../src/client/node/nodeClient.ts";
import { findFreePorts } from "../harness/freePorts.ts";
import { skipUnless } from "../harness/platform.ts";
import { createWaiter } from "../harness/poll.ts";
import { RawClient } from "../harness/rawClient.ts";
import { readConfigZnode, reconfigure } from "../harness/reconfigure.ts";
import { SpawnedServer, writeConfig } from "../harness/spawnedServer.ts";
import { zabraArgs } from "../harness/zabraCommand.ts";

const preloadArgs = [
  "--import",
  "tsx",
  "--import",
  new URL("../harness/faultySyncs.ts", import.meta.url).href,
];
const waitUntil = createWaiter({ timeoutMs: 60_000, intervalMs: 50 });

interface Member {
  readonly dir: string;
  readonly port: number;
  readonly server: SpawnedServer;
}

const countLines = ({ server }: Member, text: string): number =>
  server.lines.filter((line) => line.includes(text)).length;

describe("a member process with a faulty disk", function () {
  this.timeout(120_000);
  let tempDir: string;
  let members: Member[];

  before(function () {
    skipUnless(this, "posix");
  });

  beforeEach(() => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-member-disk-"));
    members = [];
  });

  afterEach(async () => {
    await Promise.all(members.map(({ server }) => server.stop("SIGKILL")));
    rmSync(tempDir, { recursive: true, force: true });
  });

  /** Starts an ensemble, and returns its leader. */
  async function startEnsemble(size: number, logDir = "."): Promise<Member> {
    const ports = await findFreePorts(3 * size);
    const clientPorts = ports.slice(2 * size);
    const serverLines = clientPorts.map((port, i) => [
      `server.${i + 1}`,
      `127.0.0.1:${ports[i]}:${ports[size + i]};127.0.0.1:${port}`,
    ]);
    members = clientPorts.map((port, i) => {
      const dir = join(tempDir, String(i + 1));
      mkdirSync(dir);
      writeFileSync(join(dir, "myid"), String(i + 1));
      writeConfig(join(dir, "zoo.cfg"), {
        ...Object.fromEntries(serverLines),
        dataDir: dir,
        dataLogDir: join(dir, logDir),
        tickTime: 2000,
        initLimit: 30,
        syncLimit: 15,
        standaloneEnabled: false,
        reconfigEnabled: true,
        skipACL: "yes",
        "admin.enableServer": false,
      });
      const command = [process.execPath, ...preloadArgs, ...zabraArgs, join(dir, "zoo.cfg")];
      return { dir, port, server: new SpawnedServer(command, { env: { ...process.env, FAULT_DIR: dir } }) };
    });
    await waitUntil("all members serve", () =>
      members.every((member) => countLines(member, " in epoch ") > 0),
    );
    return waitUntil("a member leads", () =>
      members.find((member) => countLines(member, "serving as leader") > 0),
    );
  }

  async function addObserver({ port }: Member): Promise<void> {
    const [quorumPort, electionPort, clientPort] = await findFreePorts(3);
    const joining = `server.9=127.0.0.1:${quorumPort}:${electionPort}:observer;127.0.0.1:${clientPort}`;
    expect(await reconfigure(port, "admin:secret", { joining })).to.equal(0);
  }

  /** Creates /acknowledged, injects the faults, and then fails to create /unsynced. */
  async function failWrite({ dir, port }: Member, faults = ["failing"]): Promise<void> {
    await using zk = await connect(`127.0.0.1:${port}`);
    await zk.create("/acknowledged");
    for (const fault of faults) writeFileSync(join(dir, fault), "");
    expect(await zk.create("/unsynced").catch(() => "failed")).to.equal("failed");
  }

  it("restarts with its latest member list and without the failed write when the disk recovers", async () => {
    const member = await startEnsemble(1);
    await addObserver(member);
    await failWrite(member);
    await waitUntil("a probe fails", () => countLines(member, "still waiting for the disk: EIO") > 0);
    expect(await RawClient.open(member.port).catch((error: unknown) => error)).to.have.property(
      "code",
      "ECONNREFUSED",
    );
    rmSync(join(member.dir, "failing"));
    await waitUntil("the member leads again", () => countLines(member, "serving as leader in epoch 2") > 0);
    expect(await readConfigZnode(member.port)).to.include("server.9=");
    const zk = await connect(`127.0.0.1:${member.port}`);
    const stats = await Promise.all([zk.exists("/acknowledged"), zk.exists("/unsynced")]);
    await zk.close();
    expect(stats.map(Boolean)).to.deep.equal([true, false]);
    expect(await member.server.stop()).to.equal(0);
  });

  for (const names of [
    ["version-2/log.100000001"],
    ["version-2/log.100000001", "version-2/snapshot.0"],
    ["logs/version-2"],
  ])
    it(`loses no writes if an operator deletes ${names.join(" and ")} during the wait`, async () => {
      const member = await startEnsemble(1, names[0].startsWith("logs") ? "logs" : ".");
      await failWrite(member);
      await waitUntil("the member waits", () => countLines(member, "has left the ensemble") > 0);
      for (const name of names) rmSync(join(member.dir, name), { recursive: true, maxRetries: 3 });
      rmSync(join(member.dir, "failing"));
      await waitUntil("the member leads again", () => countLines(member, "serving as leader in epoch 2") > 0);
      await using zk = await connect(`127.0.0.1:${member.port}`);
      expect(await zk.exists("/acknowledged")).not.to.equal(null);
    });

  it("stops on SIGTERM while it waits for the disk", async () => {
    const member = await startEnsemble(1);
    await failWrite(member);
    await waitUntil("the member waits", () => countLines(member, "has left the ensemble") > 0);
    expect(await member.server.stop()).to.equal(0);
  });

  it("is diagnosed by the doctor while it waits for the disk", async function () {
    skipUnless(this, "linux");
    const member = await startEnsemble(1);
    await failWrite(member);
    await waitUntil("the member waits", () => countLines(member, "has left the ensemble") > 0);
    const { stdout } = spawnSync(
      process.execPath,
      [...preloadArgs, ...zabraArgs, "doctor", member.dir, "--json"],
      { env: { ...process.env, FAULT_DIR: member.dir }, encoding: "utf8" },
    );
    expect(stdout).to.include("does not accept writes: EIO");
  });

  it("exits with code 20 if it cannot remove the failed write", async () => {
    const member = await startEnsemble(1);
    await failWrite(member, ["failing", "untruncatable"]);
    await waitUntil("the member names the remedy", () => countLines(member, "unmount it or reboot") > 0);
    await waitUntil("the member exits", () => !member.server.isRunning);
    expect(member.server.child.exitCode).to.equal(20);
  });

  it("remains the leader if its disk stalls during a reconfiguration", async () => {
    const leader = await startEnsemble(3);
    writeFileSync(join(leader.dir, "stall"), "3500");
    await addObserver(leader);
    expect(existsSync(join(leader.dir, "stall")), "the stall is still pending").to.equal(false);
    expect(members.map((member) => countLines(member, "the leader is silent"))).to.deep.equal([0, 0, 0]);
  });
});
