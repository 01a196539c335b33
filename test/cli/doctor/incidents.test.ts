import { once } from "node:events";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import type { Finding } from "../../../src/cli/doctor/reportFormat.ts";
import { createCertificate } from "../../harness/certificates.ts";
import { findFreePorts } from "../../harness/freePorts.ts";
import { skipUnless } from "../../harness/platform.ts";
import { waitFor } from "../../harness/poll.ts";
import { join, toForwardSlashes } from "../../harness/portablePaths.ts";
import { RawClient } from "../../harness/rawClient.ts";
import { SpawnedServer, writeConfig } from "../../harness/spawnedServer.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";
import { runCli } from "../cliProcess.ts";

type Settings = Parameters<typeof writeConfig>[1];

interface RunningServer {
  readonly process: SpawnedServer;
  readonly configFile: string;
  readonly dataDir: string;
  readonly port: number;
}

async function runDoctor(...args: string[]): Promise<{ verdict: string; findings: Finding<string>[] }> {
  return JSON.parse((await runCli("doctor", "--json", ...args)).stdout);
}

async function getProblems(...args: string[]): Promise<Finding<string>[]> {
  return (await runDoctor(...args)).findings.filter(({ weight }) => weight !== "note");
}

describe("zabra doctor during an incident", function () {
  this.timeout(90_000);
  let dir = "";
  const processes: SpawnedServer[] = [];

  beforeEach(() => void (dir = toForwardSlashes(mkdtempSync(join(tmpdir(), "zabra-doctor-")))));
  afterEach(async () => {
    await Promise.all(processes.splice(0).map((server) => server.stop("SIGKILL")));
    rmSync(dir, { recursive: true, force: true });
  });

  /** Resolves when the server serves clients. */
  async function start(
    settings: Settings,
    args: string[] = [],
    sid = 1,
    nodeArgs: string[] = [],
  ): Promise<RunningServer> {
    const [configFile, dataDir] = [`${dir}/zoo${sid}.cfg`, `${dir}/${sid}`];
    const [port] = await findFreePorts(1);
    mkdirSync(dataDir, { recursive: true });
    writeFileSync(`${dataDir}/myid`, String(sid));
    writeConfig(configFile, { dataDir, clientPort: port, "admin.enableServer": false, ...settings });
    const server = new SpawnedServer([process.execPath, ...nodeArgs, ...zabraArgs, ...args, configFile]);
    processes.push(server);
    await server.waitForReadyLine();
    return { process: server, configFile, dataDir, port };
  }

  /** Starts a standalone server with a znode, which cannot create a deleted directory again before the doctor runs. */
  async function startWithoutRepair(settings: Settings): Promise<RunningServer> {
    const [hook, marker] = [`${dir}/hook.cjs`, `${dir}/started`];
    writeFileSync(
      hook,
      `const fs = require("node:fs");
      const { mkdir } = fs.promises;
      fs.promises.mkdir = (...args) => (fs.existsSync("${marker}") ? new Promise(() => {}) : mkdir(...args));
      require("node:module").syncBuiltinESMExports();`,
    );
    const server = await start(settings, [], 1, ["--require", hook]);
    await createZnode(server, "/a");
    writeFileSync(marker, "");
    return server;
  }

  async function getMemberSettings(): Promise<Settings> {
    const ports = await findFreePorts(6);
    const entries = [1, 2, 3].map((sid) => [`server.${sid}`, `127.0.0.1:${ports.pop()}:${ports.pop()}`]);
    return { tickTime: 500, initLimit: 40, syncLimit: 20, ...Object.fromEntries(entries) };
  }

  /** Resolves with the two followers. */
  async function startEnsemble(extraSettings: Settings = {}): Promise<RunningServer[]> {
    const settings = { ...(await getMemberSettings()), ...extraSettings };
    const members = await Promise.all([1, 2, 3].map((sid) => start(settings, [], sid)));
    return members.filter(({ process }) => !process.lines.join().includes("LEADING"));
  }

  async function createZnode({ port }: RunningServer, path: string): Promise<void> {
    const client = await RawClient.openSession(port);
    await client.create(path);
    await client.closeSession();
  }

  function deleteFiles({ dataDir }: RunningServer, pattern: RegExp): void {
    for (const name of readdirSync(`${dataDir}/version-2`))
      if (pattern.test(name)) rmSync(`${dataDir}/version-2/${name}`);
  }

  async function waitUntilReplaced({ configFile }: RunningServer): Promise<void> {
    const isHealthy = async (): Promise<boolean> => (await getProblems(configFile)).length === 0;
    await waitFor("the new snapshot", isHealthy, { timeoutMs: 60_000, intervalMs: 100 });
  }

  it("names a frozen voter when it runs on a follower", async function () {
    skipUnless(this, "linux");
    const [follower, frozenFollower] = await startEnsemble();
    const getMemberNotes = async (): Promise<string[]> =>
      (await runDoctor(follower.configFile)).findings.flatMap(({ kind, cause }) =>
        kind === "member" ? cause : [],
      );
    expect(await getMemberNotes()).to.deep.equal([]);
    frozenFollower.process.child.kill("SIGSTOP");
    expect((await getMemberNotes()).join()).to.match(
      new RegExp(`server ${frozenFollower.dataDir.at(-1)} .*may be paused`),
    );
  });

  it("does not blame certificates for a frozen voter with sslQuorum", async function () {
    skipUnless(this, "linux");
    const store = `${dir}/store.pem`;
    writeFileSync(store, createCertificate({ hosts: ["127.0.0.1"] }).pem);
    const [follower, frozenFollower] = await startEnsemble({
      sslQuorum: true,
      "ssl.quorum.keyStore.location": store,
      "ssl.quorum.trustStore.location": store,
    });
    frozenFollower.process.child.kill("SIGSTOP");
    const { findings } = await runDoctor(follower.configFile);
    expect(findings.filter(({ kind }) => kind === "certificate")).to.deep.equal([]);
    expect(findings.map(({ cause }) => cause).join()).to.include("may be paused");
  });

  it("finds no problem once a running server has replaced its deleted dataDir", async function () {
    skipUnless(this, "linux");
    const server = await start({});
    await createZnode(server, "/a");
    rmSync(server.dataDir, { recursive: true });
    await waitUntilReplaced(server);
    await server.process.stop("SIGKILL");
    await (await start({})).process.stop();
    const { port } = await start({});
    expect((await runCli("shell", "--server", `127.0.0.1:${port}`, "ls", "/")).stdout).to.include("[a, ");
  });

  it("gives advice that saves the data if version-2 of a running member was deleted", async function () {
    skipUnless(this, "linux");
    const [member] = await startEnsemble();
    await createZnode(member, "/a");
    rmSync(`${member.dataDir}/version-2`, { recursive: true });
    const problem = (await getProblems(member.configFile)).find(({ kind }) => kind === "missing-log");
    expect(problem?.next).to.include(`mkdir -p ${member.dataDir}/version-2;`);
    mkdirSync(`${member.dataDir}/version-2`);
    await waitUntilReplaced(member);
    await member.process.stop("SIGKILL");
    expect((await runCli("export", member.dataDir)).stdout).to.include('"/a"');
  });

  it("asks for the log directory of a member, whether it is running or not", async function () {
    skipUnless(this, "linux");
    const settings = await getMemberSettings();
    const [member] = await Promise.all(
      [1, 2].map((sid) => start({ ...settings, dataLogDir: `${dir}/logs${sid}` }, [], sid)),
    );
    await createZnode(member, "/a");
    const steps = (await getProblems(member.dataDir)).map(({ next }) => next);
    expect(steps).to.deep.equal([
      `to check the data, run: zabra doctor ${member.dataDir} --logs ${dir}/logs1`,
    ]);
    await member.process.stop();
    const { verdict, findings } = await runDoctor(member.dataDir);
    expect(verdict).to.include("is usable");
    expect(findings[0].next).to.include("--logs <dataLogDir>");
  });

  it("asks for the log directory of a standalone server, whether it is running or not", async function () {
    skipUnless(this, "linux");
    const server = await start({ dataLogDir: `${dir}/logs` });
    await createZnode(server, "/a");
    const steps = (await getProblems(server.dataDir)).map(({ next }) => next);
    expect(steps).to.deep.equal([
      `to check the data, run: zabra doctor ${server.dataDir} --logs ${dir}/logs`,
    ]);
    await server.process.stop();
    expect(JSON.stringify(await runDoctor(server.dataDir))).to.include("if zoo.cfg sets dataLogDir");
  });

  it("does not mistake a changed dataLogDir for deleted logs", async function () {
    skipUnless(this, "linux");
    const { configFile, dataDir, port } = await start({ dataLogDir: `${dir}/logs` });
    writeConfig(configFile, {
      dataDir,
      dataLogDir: `${dir}/new`,
      clientPort: port,
      "admin.enableServer": false,
    });
    const { verdict, findings } = await runDoctor(configFile);
    expect(verdict, JSON.stringify(findings)).to.include("could not be verified");
    expect(JSON.stringify(findings))
      .to.include("move the logs")
      .and.not.match(/deleted|mkdir/);
  });

  it("identifies the log directory through a changed symlink and a rename", async function () {
    skipUnless(this, "linux");
    mkdirSync(`${dir}/first`);
    symlinkSync(`${dir}/first`, `${dir}/logs`);
    const server = await start({ dataLogDir: `${dir}/logs` });
    await createZnode(server, "/a");
    cpSync(`${dir}/first`, `${dir}/second`, { recursive: true });
    rmSync(`${dir}/logs`);
    symlinkSync(`${dir}/second`, `${dir}/logs`);
    const [{ cause, next }] = await getProblems(server.configFile);
    expect(cause).to.include(`writes its logs to ${dir}/first,`);
    expect(next).to.match(/^before you stop the server/);
    renameSync(`${dir}/first`, `${dir}/renamed`);
    expect(await getProblems(server.dataDir, "--logs", `${dir}/renamed`)).to.deep.equal([]);
  });

  it("reports logs that were deleted behind a valid symlink", async function () {
    skipUnless(this, "linux");
    mkdirSync(`${dir}/target`);
    symlinkSync(`${dir}/target`, `${dir}/logs`);
    const server = await startWithoutRepair({ dataLogDir: `${dir}/logs` });
    rmSync(`${dir}/target/version-2`, { recursive: true });
    expect((await getProblems(server.configFile)).map(({ kind }) => kind)).to.deep.equal(["missing-log"]);
  });

  it("reports the deleted dataDir of a server with a separate dataLogDir", async function () {
    skipUnless(this, "linux");
    const server = await startWithoutRepair({ dataLogDir: `${dir}/logs` });
    for (const path of [`${server.dataDir}/version-2`, server.dataDir]) {
      rmSync(path, { recursive: true });
      const steps = (await getProblems(server.configFile)).map(({ next }) => next);
      expect(steps.join()).to.match(/^only if the volume is still mounted, .*: mkdir -p \S+\/1\/version-2;/);
    }
    await server.process.stop("SIGKILL");
    expect(await getProblems(server.configFile)).to.not.deep.equal([]);
  });

  it("finds no problem once a running member has replaced its deleted logs", async function () {
    skipUnless(this, "linux");
    const [follower] = await startEnsemble();
    await createZnode(follower, "/a");
    deleteFiles(follower, /^log\./);
    await waitUntilReplaced(follower);
  });

  it("reports the deleted files of a standalone server until it has replaced them", async function () {
    skipUnless(this, "linux");
    const server = await start({});
    await createZnode(server, "/a");
    // The server cannot create its snapshot while a directory has the name of the temporary file.
    const obstacle = `${server.dataDir}/version-2/snapshot.3.tmp`;
    mkdirSync(obstacle);
    deleteFiles(server, /^(log\.|snapshot\.0)/);
    const hasFailed = (): boolean => server.process.lines.join().includes("cannot replace the deleted files");
    await waitFor("the error", hasFailed, { timeoutMs: 60_000, intervalMs: 50 });
    expect(await getProblems(server.configFile)).to.not.deep.equal([]);
    rmSync(obstacle, { recursive: true });
    await waitUntilReplaced(server);
    await server.process.stop("SIGKILL");
    const { port } = await start({});
    expect((await runCli("shell", "--server", `127.0.0.1:${port}`, "ls", "/")).stdout).to.include("[a, ");
  });

  it("does not claim that a running server lacks the settings on its command line", async function () {
    skipUnless(this, "linux");
    const jaasOption = `-Djava.security.auth.login.config=${dir}/jaas.conf`;
    writeFileSync(
      `${dir}/jaas.conf`,
      'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };',
    );
    const { configFile } = await start(
      { "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider" },
      [jaasOption],
    );
    const text = JSON.stringify(await runDoctor(configFile));
    expect(text).to.include("command line").and.not.include("no users are defined");
    expect(JSON.stringify(await runDoctor(configFile, jaasOption))).not.to.include("command line");
  });

  it("counts one expiring certificate as one problem, until the server presents a new one", async function () {
    skipUnless(this, "linux");
    const notAfter = new Date(Date.now() + 9 * 86_400_000).toISOString().slice(0, 10);
    const store = `${dir}/store.pem`;
    writeFileSync(store, createCertificate({ notBefore: "2020", notAfter, hosts: ["localhost"] }).pem);
    const { configFile } = await start({
      secureClientPort: 0,
      "ssl.keyStore.location": store,
      "ssl.trustStore.location": store,
    });
    expect((await runDoctor(configFile)).verdict).to.include("but one problem should be fixed");
    writeFileSync(store, createCertificate({ hosts: ["localhost"] }).pem);
    const problems = await getProblems(configFile);
    expect(problems.map(({ cause }) => cause).join()).to.include("the running server presents");
  });

  it("reports read-only mode without local sessions as a problem", async function () {
    skipUnless(this, "linux");
    const server = await start({ ...(await getMemberSettings()), "readonlymode.enabled": true });
    await waitFor("read-only mode", () => server.process.lines.join().includes("read-only mode"), {
      timeoutMs: 30_000,
      intervalMs: 20,
    });
    const problems = await getProblems(server.configFile);
    expect(problems.map(({ next }) => next).join()).to.include("localSessionsEnabled=true");
  });

  it("says what it cannot check at an address", async () => {
    const { port } = await start({});
    const { code, stdout } = await runCli("doctor", `127.0.0.1:${port}`);
    expect(code).to.equal(0);
    expect(stdout).to.match(/^not checked: .*sequence counters/m);
  });

  it("suggests TLS if a port closes a plaintext connection without a reset", async () => {
    const listener = createServer((socket) =>
      socket.on("error", () => undefined).once("data", () => socket.end()),
    );
    await once(listener.listen(0, "127.0.0.1"), "listening");
    const [{ next }] = await getProblems(`127.0.0.1:${(listener.address() as AddressInfo).port}`).finally(
      () => listener.close(),
    );
    expect(next).to.include("--tls");
  });
});
