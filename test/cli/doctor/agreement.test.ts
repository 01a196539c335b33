import { rmSync } from "node:fs";
import { connect as connectSocket, createServer, type AddressInfo } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { settingsReportPath } from "../../../protocol/records/settingsReport.ts";
import { createDefaultConnectionArgs, type ConnectionArgs } from "../../../src/cli/connection/options.ts";
import { diagnoseServers } from "../../../src/cli/doctor/remoteServerChecks.ts";
import { formatDiagnosis, formatFindingForHost, needsAction } from "../../../src/cli/doctor/reportFormat.ts";
import { withProgress } from "../../../src/cli/terminal/progress.ts";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { getSession, type ZooKeeper } from "../../../src/client/zooKeeper.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { TestEnsemble, waitForServing, type TestMember } from "../../ensemble/testEnsemble.ts";
import { stubDnsLookup } from "../../harness/dnsStub.ts";
import { findFreePorts } from "../../harness/freePorts.ts";

type Settings = Record<string, string | number | boolean>;

const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
const requiredSasl = { sessionRequireClientSASLAuth: true, "sasl.user.app": "app-secret" };

describe("zabra doctor compares running servers", function () {
  this.timeout(60_000);
  let cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
    cleanups = [];
  });

  /** Starts an ensemble. `getSettings` returns the settings in which a member differs from the others. */
  async function startEnsemble(
    getSettings: (member: TestMember) => Settings = () => ({}),
    size = 3,
    observerSids: number[] = [],
  ): Promise<readonly TestMember[]> {
    const ensemble = await TestEnsemble.create(size, observerSids, { standaloneEnabled: false });
    cleanups.push(() => ensemble.close());
    const serving = ensemble.members.map(waitForServing);
    await Promise.all(ensemble.members.map((member) => member.start(getSettings(member))));
    await Promise.all(serving);
    return ensemble.members;
  }

  async function startStandalone(config: Settings = {}, dataDir?: string): Promise<StartedServer> {
    const server = await startServer({ config, ...(dataDir === undefined ? {} : { dataDir }) });
    cleanups.push(() => server.stop());
    return server;
  }

  async function openClient({ connectString }: { connectString: string }, auth?: string): Promise<ZooKeeper> {
    const zk = await connect(connectString, auth === undefined ? {} : { auth: [{ scheme: "digest", auth }] });
    cleanups.push(() => zk.close());
    return zk;
  }

  async function diagnose(servers: readonly { connectString: string }[], args: Partial<ConnectionArgs> = {}) {
    const server = servers.map(({ connectString }) => connectString).join();
    const diagnosis = await withProgress("", () =>
      diagnoseServers({ ...createDefaultConnectionArgs(), server, ...args }),
    );
    const text = formatDiagnosis({ ...diagnosis, findings: diagnosis.findings.map(formatFindingForHost) });
    return { text, isHealthy: !needsAction(diagnosis) };
  }

  async function expectHealthy(servers: readonly { connectString: string }[]): Promise<string> {
    const { text, isHealthy } = await diagnose(servers);
    expect(isHealthy, text).to.equal(true);
    expect(text).to.include("is healthy");
    return text;
  }

  async function expectProblem(servers: readonly { connectString: string }[], ...parts: string[]) {
    const { text, isHealthy } = await diagnose(servers);
    expect(isHealthy, text).to.equal(false);
    for (const part of parts) expect(text).to.include(part);
  }

  /** Returns a function that lists a client port for each of three members. */
  async function listClientPorts() {
    const ports = await findFreePorts(3);
    return ({ config, sid }: TestMember): Settings => ({
      ...Object.fromEntries(
        ports.map((port, i) => [`server.${i + 1}`, `${config[`server.${i + 1}`]};127.0.0.1:${port}`]),
      ),
      clientPort: ports[sid - 1],
      clientPortAddress: "127.0.0.1",
    });
  }

  describe("and reports", () => {
    it("a member that was restarted standalone", async () => {
      const [stray, ...members] = await startEnsemble();
      const serving = members.map(waitForServing);
      const wasLeader = (await diagnose([stray])).text.includes("leader  ");
      await stray.stop();
      if (wasLeader) await Promise.all(serving);
      rmSync(join(stray.dir, "version-2/historyId"));
      const standalone = await startStandalone({}, stray.dir);
      await expectProblem(
        [standalone, ...members],
        "is unhealthy: the servers do not form one ensemble",
        `run standalone (${standalone.connectString})`,
        "data loss: possible",
      );
    });

    for (const leadCount of [0, 1, 2])
      it(`standalone servers whose zxids differ by ${leadCount}`, async () => {
        const servers = [await startStandalone(), await startStandalone()];
        const clients = [await openClient(servers[0]), await openClient(servers[1])];
        for (let i = 0; i < leadCount; i++) await clients[0].create(`/${i}`);
        await expectProblem(
          servers,
          `separate histories: ${servers[0].connectString}; ${servers[1].connectString}`,
        );
      });

    it("observers of two ensembles", async () => {
      const observers = [
        (await startEnsemble(undefined, 2, [2]))[1],
        (await startEnsemble(undefined, 2, [2]))[1],
      ];
      await expectProblem(observers, "separate histories");
    });

    it("two leaders that accept no session from the doctor", async () => {
      const [first] = await startEnsemble(() => requiredSasl, 1);
      const [, second] = await startEnsemble(() => requiredSasl, 2, [1]);
      await expectProblem([first, second], "there are several leaders", "the history was not checked");
    });

    it("standalone servers that accept no session from the doctor", async () => {
      const servers = [await startStandalone(requiredSasl), await startStandalone(requiredSasl)];
      await expectProblem(servers, "there are several standalone servers");
    });

    it("two leaders with the same ID and epoch that accept no session from the doctor", async () => {
      const [first] = await startEnsemble(() => requiredSasl, 1);
      const [second] = await startEnsemble(() => requiredSasl, 1);
      await expectProblem([first, second], "there are several leaders");
    });

    it("the line in which the member lists differ", async () => {
      const [quorumPort, electionPort] = await findFreePorts(2);
      const line = `127.0.0.1:${quorumPort}:${electionPort}:observer`;
      const members = await startEnsemble(({ sid }): Settings => (sid === 1 ? { "server.4": line } : {}));
      await expectProblem(members, `server.4 is ${line} on ${members[0].connectString}, but missing on`);
    });

    for (const [name, value, description] of [
      ["skipACL", "yes", "skipACL is no on"],
      ["DigestAuthenticationProvider.superDigest", superDigest, "superDigest is not set on"],
      ["4lw.commands.whitelist", "ruok", "but ruok,srvr on"],
    ])
      it(`a member with another ${name}`, async () => {
        const members = await startEnsemble(({ sid }) => (sid === 3 ? { [name]: value } : {}));
        await expectProblem(members, "different security settings", description);
      });

    it("a member that does not require authentication, without credentials", async () => {
      const members = await startEnsemble(({ sid }) => (sid === 3 ? {} : requiredSasl));
      await expectProblem(members, `, but not required on ${members[2].connectString}`);
    });
  });

  describe("and accepts", () => {
    it("an ensemble with an observer during writes", async () => {
      const members = await startEnsemble(undefined, 4, [4]);
      const zk = await openClient(members[0]);
      const state = { isWriting: true };
      const writers = Array.from({ length: 10 }, async () => {
        while (state.isWriting) await zk.set("/", "x");
      });
      try {
        for (let i = 0; i < 3; i++) expect(await expectHealthy(members)).not.to.include("was not checked");
      } finally {
        state.isWriting = false;
        await Promise.all(writers);
      }
    });

    it("local sessions in an epoch without a transaction", async () => {
      await expectHealthy(await startEnsemble(() => ({ localSessionsEnabled: true })));
    });

    it("different limits, but names them", async () => {
      const members = await startEnsemble(({ sid }): Settings =>
        sid === 3 ? { "jute.maxbuffer": 4_000_000 } : {},
      );
      expect(await expectHealthy(members))
        .to.include("note: the servers have different limits: jute.maxbuffer is 1048575 on")
        .and.include(`but 4000000 on ${members[2].connectString}`);
    });

    it("members that it cannot check, but lists them", async () => {
      expect(await expectHealthy(await startEnsemble(() => requiredSasl)))
        .to.include("the history was not checked")
        .and.include("the security settings and limits were not checked");
    });

    it("any two members, and each member under two names", async () => {
      const members = await startEnsemble();
      for (const member of members) {
        await expectHealthy(members.filter((other) => other !== member));
        const alias = { connectString: `localhost:${member.port}` };
        await expectHealthy([...members, alias]);
      }
    });

    it("a standalone server under two names", async () => {
      for (const server of [await startStandalone(), await startStandalone(requiredSasl)])
        await expectHealthy([server, { connectString: `localhost:${server.port}` }]);
    });

    it("an address that leads to another member on each connection", async () => {
      const members = await startEnsemble(await listClientPorts());
      let connectionCount = 0;
      const balancer = createServer((client) => {
        const upstream = connectSocket(members[connectionCount++ % 3].port, "127.0.0.1");
        for (const socket of [client, upstream])
          socket.on("error", () => [client.destroy(), upstream.destroy()]);
        client.pipe(upstream).pipe(client);
      });
      await once(balancer.listen(0, "127.0.0.1"), "listening");
      cleanups.push(() => balancer.close());
      const connectString = `127.0.0.1:${(balancer.address() as AddressInfo).port}`;
      for (let offset = 0; offset < 3; offset++) {
        connectionCount = offset;
        await expectHealthy([{ connectString }]);
      }
    });

    it("members that write their own host as a wildcard", async () => {
      await expectHealthy(
        await startEnsemble(({ sid, serverAddress }) => ({
          [`server.${sid}`]: serverAddress.replace("127.0.0.1", "0.0.0.0"),
        })),
      );
    });

    it("members whose listed addresses do not work from this machine", async () => {
      const [member] = await startEnsemble(
        () => ({ "DigestAuthenticationProvider.superDigest": superDigest }),
        1,
      );
      const zk = await openClient(member, "super:secret");
      const [port] = await findFreePorts(1);
      await zk.set("/zookeeper/config", `server.1=127.0.0.1:2888:3888;${port}`);
      expect(await expectHealthy([member])).to.include("1 of 1 servers responding.");
      const stub = stubDnsLookup({ zoo1: [], zoo2: [] });
      cleanups.push(() => stub.restore());
      await zk.set("/zookeeper/config", "server.1=zoo1:2888:3888;2181\nserver.2=zoo2:2888:3888;2181");
      expect(await expectHealthy([member])).to.include("specify all 2 members");
    });

    it("a standalone server whose data names the members of an ensemble", async () => {
      const server = await startStandalone({ "DigestAuthenticationProvider.superDigest": superDigest });
      const [port] = await findFreePorts(1);
      const zk = await openClient(server, "super:secret");
      await zk.set("/zookeeper/config", `server.2=127.0.0.1:2888:3888;${port}\nversion=5`);
      expect(await expectHealthy([server])).to.include("1 of 1 servers responding.");
    });
  });

  describe("with a settings report that", () => {
    const readReport = async (zk: ZooKeeper): Promise<string> => {
      const call = getSession(zk).request(OpCode.getData, "/", { path: settingsReportPath, watch: false });
      return Buffer.from((await call.reply).body.data ?? []).toString();
    };

    it("depends on no password or user name", async () => {
      const reports = [];
      for (const name of ["alice", "bob"]) {
        const server = await startStandalone({
          "DigestAuthenticationProvider.superDigest": `${name}:${Buffer.alloc(20, name).toString("base64")}`,
          "SASLAuthenticationProvider.superPassword": name,
          "X509AuthenticationProvider.superUser": `CN=${name}`,
          [`sasl.user.${name}`]: name,
          superUser: name,
          letAnySaslUserDoX: name,
        });
        reports.push(await readReport(await openClient(server)));
      }
      expect(reports[0]).to.include('"superUser":"set"').and.equal(reports[1]);
    });

    it("needs the permission to read the membership", async () => {
      const server = await startStandalone({ "DigestAuthenticationProvider.superDigest": superDigest });
      const admin = await openClient(server, "super:secret");
      await admin.setAcl("/zookeeper/config", "creator");
      expect(await readReport(admin)).to.include("skipACL");
      expect(await readReport(await openClient(server)).catch((error: Error) => error.name)).to.equal(
        "NoAuthError",
      );
    });
  });
});
