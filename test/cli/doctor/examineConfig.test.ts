import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";
import { runServer } from "../../../src/server/server.ts";
import { emptyForm } from "../../../src/cli/connection/connectionForm.ts";
import { examineServers } from "../../../src/cli/doctor/examineServers.ts";
import { examineConfig } from "../../../src/cli/doctor/examineConfig.ts";
import { saveCommand } from "../../../src/cli/doctor/saveCommand.ts";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { withProgress } from "../../../src/cli/transfer/progressLine.ts";
import { makeCertificate } from "../../support/certificates.ts";
import { freePorts } from "../../support/freePorts.ts";
import { logTo } from "../../support/logTo.ts";
import { goldenDiskPath, withCopy } from "../../support/goldenDisk.ts";
import { runTool } from "../toolProgram.ts";
import { only } from "./examine.ts";
import { skipUnless } from "../../support/platform.ts";
import { join, toForwardSlashes } from "../../support/portablePaths.ts";
import { shellWord } from "../../../src/node/shellWord.ts";

describe("zabra doctor", function () {
  this.timeout(60_000);
  let folder = "";
  let file = "";

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-doctor-"));
    file = join(folder, "zoo.cfg");
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const write = (dataDir: string, ...lines: string[]): void =>
    writeFileSync(
      file,
      [`dataDir=${toForwardSlashes(dataDir)}`, "admin.enableServer=false", ...lines, ""].join("\n"),
    );
  const findings = async () => (await withProgress("", () => examineConfig(file, []))).findings;

  it("reports a new server as healthy before its first start", async () => {
    write(join(folder, "data"), "clientPort=0");
    const { code, stdout } = await runTool("doctor", file);
    expect([code, stdout.split("\n")[0]]).to.deep.equal([0, `${file} is healthy.`]);
  });

  it("reports a certificate that expires soon or does not match its key", async () => {
    const day = (days: number): string => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
    const soon = makeCertificate({ from: "2020", until: day(9), hosts: ["localhost"] });
    const other = makeCertificate({});
    const store = join(folder, "store.pem");
    write(folder, "secureClientPort=0", `ssl.keyStore.location=${store}`, "ssl.clientAuth=none");
    writeFileSync(store, soon.pem);
    const ending = only(await findings(), "certificate");
    expect(ending.cause).to.contain(`ends on ${day(9)}`);
    expect(ending.weight).to.equal("todo");
    writeFileSync(store, soon.keyPem + other.certPem);
    expect(only(await findings(), "certificate")).to.include({ weight: "refused" });
  });

  it("reports a port that is in use by another program", async () => {
    const holder = createServer().listen(0, "127.0.0.1");
    await once(holder, "listening");
    const { port } = holder.address() as AddressInfo;
    write(folder, "clientPortAddress=127.0.0.1", `clientPort=${port}`);
    expect(only(await findings(), "port").cause).to.contain(`another program uses port ${port}`);
    holder.close();
  });

  it("cross-checks myid, the members in zoo.cfg and the members in the data", async () => {
    await withCopy("ensemble_reconfig/server1", async (data) => {
      write(data, "clientPort=0");
      expect(only(await findings(), "member").cause).to.contain("the data belongs to an ensemble");
      const ports = await freePorts(4);
      const members = ["initLimit=5", "syncLimit=5"];
      for (const sid of [1, 2]) members.push(`server.${sid}=127.0.0.1:${ports.pop()}:${ports.pop()}`);
      write(data, "clientPort=0", ...members);
      writeFileSync(join(data, "myid"), "7");
      expect(only(await findings(), "member")).to.include({ weight: "refused" });
      writeFileSync(join(data, "myid"), "1");
      expect(only(await findings(), "member").cause).to.contain("the ensemble has agreed on version");
      writeFileSync(`${file}.dynamic.900000000`, "server.1=127.0.0.1:0:0\n");
      const [, beside] = (await findings()).filter(({ kind }) => kind === "member");
      expect(beside.cause).to.contain("zoo.cfg.dynamic.900000000");
    });
  });

  it("examines the data even if the configuration is invalid", async () => {
    await withCopy("damaged_bad_crc_mid/data", async (data) => {
      write(data, "clientPort=none");
      const found = await findings();
      expect(only(found, "configuration").cause).to.contain("clientPort=none");
      expect(only(found, "damaged-log").next).to.contain(`zabra doctor ${file} --repair`);
    });
  });

  it("queries running servers and reports those that do not respond", async () => {
    const one = await startServer();
    const gone = await startServer();
    const servers = `${one.connectString},${gone.connectString}`;
    expect((await runTool("doctor", servers)).stdout).to.contain(
      "is healthy, with 2 of 2 servers that answer",
    );
    await gone.stop();
    const { code, stdout } = await runTool("doctor", servers, "--timeout", "2000", "--json");
    await one.stop();
    const { verdict, findings } = JSON.parse(stdout);
    const [finding] = findings;
    expect([code, finding.kind]).to.deep.equal([1, "server"]);
    expect(verdict).to.contain("is not in order: one server lets no client in.");
    expect(finding.cause).to.contain(`${gone.connectString} lets no client in`);
  });

  it("detects servers that disagree about the membership", async () => {
    const config = { "DigestAuthenticationProvider.superDigest": "super:lK75jTNcA+U9vtVEw5vB51mj/w4=" };
    const servers = [await startServer({ config }), await startServer({ config })];
    const zk = await connect(servers[0].connectString, {
      auth: [{ scheme: "digest", auth: "super:secret" }],
    });
    await zk.set("/zookeeper/config", "server.1=10.0.0.1:2888:3888\nserver.2=10.0.0.2:2888:3888\nversion=5");
    await zk.close();
    const names = servers.map(({ connectString }) => connectString).join(",");
    const form = { ...emptyForm(), server: names };
    const { findings: found } = await withProgress("", () => examineServers(form));
    for (const server of servers) await server.stop();
    const { cause, weight } = only(found, "member");
    expect(weight).to.equal("todo");
    expect(cause).to.contain(`${servers[0].connectString} know 2 members, version 0x5`);
  });

  it("reports only the root cause if a data directory is a file or a dangling link", async function () {
    skipUnless(this, "symlinks");
    const odd = join(folder, "odd");
    writeFileSync(odd, "");
    for (const [dataDir, lines, cause] of [
      [odd, [], "odd is not a folder"],
      [folder, [`dataLogDir=${odd}`], "odd is not a folder"],
      [join(odd, "below"), [], "a part of its path is a file"],
    ] as const) {
      write(dataDir, "clientPort=0", ...lines);
      const found = await findings();
      expect(found.map(({ weight }) => weight)).to.deep.equal(["refused"]);
      expect(found[0].cause).to.contain(cause);
    }
    const link = join(folder, "link");
    symlinkSync(join(folder, "gone"), link);
    write(link, "clientPort=0");
    expect(await findings()).to.have.length(1);
    expect((await findings())[0].cause).to.equal(`${link} is a link to ${folder}/gone, which does not exist`);
  });

  describe("for an ensemble member", () => {
    let ports: number[] = [];
    beforeEach(async () => {
      ports = await freePorts(5);
      writeFileSync(join(folder, "myid"), "1");
    });
    const asMember = (...lines: string[]): void => {
      const [client, ...others] = ports;
      const members = [others.slice(0, 2), others.slice(2)].map(
        (pair, i) => `server.${i + 1}=127.0.0.1:${pair.join(":")}`,
      );
      const ticks = ["initLimit=5", "syncLimit=5"];
      write(folder, `clientPort=${client}`, "clientPortAddress=127.0.0.1", ...ticks, ...members, ...lines);
    };
    const withStore = (pem: string): void => {
      const store = join(folder, "store.pem");
      writeFileSync(store, pem);
      const stores = ["keyStore", "trustStore"].map((name) => `ssl.quorum.${name}.location=${store}`);
      asMember("sslQuorum=true", ...stores);
    };

    it("reports a certificate that the other members would reject", async () => {
      withStore(makeCertificate({ hosts: ["other.example"] }).pem);
      const finding = only(await findings(), "certificate");
      expect(finding.weight).to.equal("refused");
      expect(finding.cause).to.match(
        /is for other\.example, and the other members reach this one as 127\.0\.0\.1$/,
      );
      withStore(makeCertificate({ from: "2020", until: "2021-01-01", hosts: ["127.0.0.1"] }).pem);
      const dated = (await findings()).filter(({ weight }) => weight === "refused");
      expect(dated.map(({ cause }) => cause).join()).to.match(
        /^ssl\.quorum\.keyStore.* has expired on 2021-01-01/,
      );
      withStore(makeCertificate({ hosts: ["127.0.0.1"] }).pem);
      expect((await findings()).filter(({ weight }) => weight !== "note")).to.deep.equal([]);
    });

    it("reports that the server has no leader and which peers are unreachable", async () => {
      asMember();
      const server = await runServer(loadConfig({ file }).config, { log: logTo([]) });
      const { cause, weight, next } = only(await findings(), "server");
      await server.stop();
      expect(weight).to.equal("refused");
      expect(cause).to.contain("the server runs without a leader");
      expect(next).to.contain(`server 2 at 127.0.0.1:${ports[4]} (connect ECONNREFUSED`);
    });
  });

  it("suggests a backup command that matches the configuration", () => {
    const commandFor = (...lines: string[]): string => {
      write(folder, "clientPort=2182", "admin.enableServer=true", "admin.serverPort=8090", ...lines);
      return saveCommand(loadConfig({ file }).config);
    };
    expect(commandFor()).to.equal("zabra backup backups --from http://127.0.0.1:8090 --auth ip:");
    expect(commandFor("admin.commandURL=/zk")).to.equal(
      "zabra backup backups --from http://127.0.0.1:8090/zk --auth ip:",
    );
    const store = ["ssl.quorum.trustStore.location=/my ca.pem", "ssl.quorum.keyStore.location=/own.pem"];
    expect(commandFor("admin.forceHttps=true", ...store)).to.equal(
      "zabra backup backups --from https://127.0.0.1:8090 --auth ip: --tls -Dzookeeper.ssl.hostnameVerification=false " +
        "'-Dzookeeper.ssl.trustStore.location=/my ca.pem' -Dzookeeper.ssl.keyStore.location=/own.pem",
    );
    expect(commandFor("admin.snapshot.enabled=false")).to.equal(
      "zabra export --server 127.0.0.1:2182 --output znodes.jsonl",
    );
  });

  it("exits with code 2 on a usage error", async () => {
    for (const words of [[], ["missing.cfg"]])
      expect((await runTool("doctor", ...words)).code, words.join(" ")).to.equal(2);
  });

  it("is suggested whenever the server fails to start", async () => {
    const damaged = goldenDiskPath("damaged_bad_crc_mid/data");
    write(damaged, "clientPort=none");
    expect((await runTool(file)).stderr).to.match(new RegExp(`; for more: zabra doctor ${file}\n$`));
    await withCopy("damaged_bad_crc_mid/data", async (data) => {
      const { code, stdout } = await runTool("0", data);
      expect(code).to.equal(21);
      expect(stdout).to.contain(JSON.stringify(`; for more: zabra doctor ${shellWord(data)}`).slice(1));
    });
  });

  it("handles a directory name that contains a space", async () => {
    const data = join(folder, "my data");
    mkdirSync(data);
    writeFileSync(join(data, "log.1"), "");
    expect(toForwardSlashes((await runTool("doctor", data)).stdout)).to.contain(
      `cd '${data}' && mkdir -p version-2`,
    );
  });
});
