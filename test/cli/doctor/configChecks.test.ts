import { once } from "node:events";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo, type Server } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { createServer as createTlsServer } from "node:tls";
import { diagnoseConfig } from "../../../src/cli/doctor/configChecks.ts";
import { formatBackupCommand } from "../../../src/cli/doctor/dataLocation.ts";
import { withProgress } from "../../../src/cli/terminal/progress.ts";
import { startServer } from "../../../src/index.ts";
import { quoteShellArg } from "../../../src/node/shellQuote.ts";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { runServer } from "../../../src/server/server.ts";
import { createCertificate } from "../../harness/certificates.ts";
import { findFreePorts } from "../../harness/freePorts.ts";
import { getGoldenDiskPath, withGoldenCopy } from "../../harness/goldenDisk.ts";
import { skipUnless } from "../../harness/platform.ts";
import { join, toForwardSlashes } from "../../harness/portablePaths.ts";
import { createRecordingLogger } from "../../harness/recordingLogger.ts";
import { runCli } from "../cliProcess.ts";
import { getSingleFinding } from "./testHelpers.ts";

describe("zabra doctor", function () {
  this.timeout(60_000);
  let tempDir = "";
  let configFile = "";

  beforeEach(() => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-doctor-"));
    configFile = join(tempDir, "zoo.cfg");
  });
  afterEach(() => rmSync(tempDir, { recursive: true, force: true }));

  const writeConfig = (dataDir: string, ...lines: string[]): void =>
    writeFileSync(
      configFile,
      [`dataDir=${toForwardSlashes(dataDir)}`, "admin.enableServer=false", ...lines, ""].join("\n"),
    );
  const getFindings = async () => (await withProgress("", () => diagnoseConfig(configFile, []))).findings;

  it("reports a new server as healthy before its first start", async () => {
    writeConfig(join(tempDir, "data"), "clientPort=0");
    const { code, stdout } = await runCli("doctor", configFile);
    expect([code, stdout.split("\n")[0]]).to.deep.equal([0, `${configFile} is healthy.`]);
  });

  it("does not report missing logs while a server runs on a snapshot without later writes", async () => {
    const dataDir = join(tempDir, "data");
    await (await startServer({ dataDir })).stop();
    renameSync(join(dataDir, "version-2", "snapshot.0"), join(dataDir, "version-2", "snapshot.5"));
    writeConfig(dataDir, "clientPort=0");
    const server = await startServer({ dataDir });
    const findings = await getFindings();
    await server.stop();
    expect(findings.filter(({ kind }) => kind === "folder")).to.deep.equal([]);
    expect(getSingleFinding(await getFindings(), "folder").cause).to.contain("no transaction logs");
  });

  it("reports a certificate that expires soon or does not match its key", async () => {
    const formatDateFromNow = (days: number): string =>
      new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
    const expiringCert = createCertificate({
      notBefore: "2020",
      notAfter: formatDateFromNow(9),
      hosts: ["localhost"],
    });
    const otherCert = createCertificate({});
    const store = join(tempDir, "store.pem");
    writeConfig(tempDir, "secureClientPort=0", `ssl.keyStore.location=${store}`, "ssl.clientAuth=none");
    writeFileSync(store, expiringCert.pem);
    const expiryFinding = getSingleFinding(await getFindings(), "certificate");
    expect(expiryFinding.cause).to.contain(`expires on ${formatDateFromNow(9)}`);
    expect(expiryFinding.weight).to.equal("todo");
    writeFileSync(store, expiringCert.keyPem + otherCert.certPem);
    expect(getSingleFinding(await getFindings(), "certificate")).to.include({ weight: "refused" });
  });

  it("reports a port that is in use by another program", async () => {
    const portBlocker = createServer().listen(0, "127.0.0.1");
    await once(portBlocker, "listening");
    const { port } = portBlocker.address() as AddressInfo;
    writeConfig(tempDir, "clientPortAddress=127.0.0.1", `clientPort=${port}`);
    expect(getSingleFinding(await getFindings(), "port").cause).to.contain(
      `port ${port} is in use by another process`,
    );
    portBlocker.close();
  });

  it("reports mismatches between myid, the members in zoo.cfg and the stored membership", async () => {
    await withGoldenCopy("ensemble_reconfig/server1", async (dataDir) => {
      writeConfig(dataDir, "clientPort=0");
      expect(getSingleFinding(await getFindings(), "member").cause).to.contain(
        "the data belongs to an ensemble",
      );
      const ports = await findFreePorts(4);
      const memberSettings = ["initLimit=5", "syncLimit=5"];
      for (const sid of [1, 2]) memberSettings.push(`server.${sid}=127.0.0.1:${ports.pop()}:${ports.pop()}`);
      writeConfig(dataDir, "clientPort=0", ...memberSettings);
      writeFileSync(join(dataDir, "myid"), "7");
      expect(getSingleFinding(await getFindings(), "member")).to.include({ weight: "refused" });
      writeFileSync(join(dataDir, "myid"), "1");
      expect(getSingleFinding(await getFindings(), "member").cause).to.contain(
        "the ensemble has committed version",
      );
      writeFileSync(`${configFile}.dynamic.900000000`, "server.1=127.0.0.1:0:0\n");
      const [, dynamicFileFinding] = (await getFindings()).filter(({ kind }) => kind === "member");
      expect(dynamicFileFinding.cause).to.contain("zoo.cfg.dynamic.900000000");
    });
  });

  it("checks the data directory even if the configuration is invalid", async () => {
    await withGoldenCopy("damaged_bad_crc_mid/data", async (dataDir) => {
      writeConfig(dataDir, "clientPort=none");
      const findings = await getFindings();
      expect(getSingleFinding(findings, "configuration").cause).to.contain("clientPort=none");
      expect(getSingleFinding(findings, "damaged-log").next).to.contain(
        `zabra doctor ${configFile} --repair`,
      );
    });
  });

  it("reports which servers in a connect string are unresponsive", async () => {
    const runningServer = await startServer();
    const stoppedServer = await startServer();
    const servers = `${runningServer.connectString},${stoppedServer.connectString}`;
    await stoppedServer.stop();
    const { code, stdout } = await runCli("doctor", servers, "--timeout", "2000", "--json");
    await runningServer.stop();
    const { verdict, findings } = JSON.parse(stdout);
    const [finding] = findings;
    expect([code, finding.kind]).to.deep.equal([1, "server"]);
    expect(verdict).to.contain("is unhealthy: one server does not accept clients.");
    expect(finding.cause).to.contain(`${stoppedServer.connectString} does not accept clients`);
  });

  it("reports a single finding if dataDir is a file or a dangling symlink", async function () {
    skipUnless(this, "symlinks");
    const regularFile = join(tempDir, "odd");
    writeFileSync(regularFile, "");
    for (const [dataDir, lines, cause] of [
      [regularFile, [], "odd is not a directory"],
      [tempDir, [`dataLogDir=${regularFile}`], "odd is not a directory"],
      [join(regularFile, "below"), [], "a path component is not a directory"],
    ] as const) {
      writeConfig(dataDir, "clientPort=0", ...lines);
      const findings = await getFindings();
      expect(findings.map(({ weight: severity }) => severity)).to.deep.equal(["refused"]);
      expect(findings[0].cause).to.contain(cause);
    }
    const symlinkPath = join(tempDir, "link");
    symlinkSync(join(tempDir, "gone"), symlinkPath);
    writeConfig(symlinkPath, "clientPort=0");
    expect(await getFindings()).to.have.length(1);
    expect((await getFindings())[0].cause).to.equal(
      `${symlinkPath} is a symlink to ${tempDir}/gone, which does not exist`,
    );
  });

  describe("for an ensemble member", () => {
    let ports: number[] = [];
    beforeEach(async () => {
      ports = await findFreePorts(5);
      writeFileSync(join(tempDir, "myid"), "1");
    });
    const writeMemberConfig = (...lines: string[]): void => {
      const [clientPort, ...peerPorts] = ports;
      const memberSettings = [peerPorts.slice(0, 2), peerPorts.slice(2)].map(
        (portPair, i) => `server.${i + 1}=127.0.0.1:${portPair.join(":")}`,
      );
      const limitSettings = ["initLimit=5", "syncLimit=5"];
      writeConfig(
        tempDir,
        `clientPort=${clientPort}`,
        "clientPortAddress=127.0.0.1",
        ...limitSettings,
        ...memberSettings,
        ...lines,
      );
    };
    const writeTlsConfig = (pem: string): void => {
      const storePath = join(tempDir, "store.pem");
      writeFileSync(storePath, pem);
      const storeSettings = ["keyStore", "trustStore"].map(
        (name) => `ssl.quorum.${name}.location=${storePath}`,
      );
      writeMemberConfig("sslQuorum=true", ...storeSettings);
    };

    it("reports a quorum certificate that has expired or has the wrong hostname", async () => {
      writeTlsConfig(createCertificate({ hosts: ["other.example"] }).pem);
      const finding = getSingleFinding(await getFindings(), "certificate");
      expect(finding.weight).to.equal("refused");
      expect(finding.cause).to.match(
        /is valid for other\.example, but the other members connect to this server as 127\.0\.0\.1$/,
      );
      writeTlsConfig(
        createCertificate({ notBefore: "2020", notAfter: "2021-01-01", hosts: ["127.0.0.1"] }).pem,
      );
      const fatalFindings = (await getFindings()).filter(({ weight: severity }) => severity === "refused");
      expect(fatalFindings.map(({ cause }) => cause).join()).to.match(
        /^ssl\.quorum\.keyStore.* expired on 2021-01-01/,
      );
      writeTlsConfig(createCertificate({ hosts: ["127.0.0.1"] }).pem);
      expect((await getFindings()).filter(({ weight: severity }) => severity !== "note")).to.deep.equal([]);
    });

    it("reports a missing trust store once if the AdminServer shares it", async () => {
      const storePath = join(tempDir, "store.pem");
      writeFileSync(storePath, createCertificate({ hosts: ["127.0.0.1"] }).pem);
      const adminSettings = ["enableServer=true", "serverPort=0", "forceHttps=true", "needClientAuth=true"];
      writeMemberConfig(
        "sslQuorum=true",
        `ssl.quorum.keyStore.location=${storePath}`,
        ...adminSettings.map((setting) => `admin.${setting}`),
      );
      const causes = (await getFindings()).map(({ cause }) => cause);
      expect(causes.filter((cause) => cause.includes("all client certificates"))).to.have.length(1);
    });

    it("blames a certificate for a failed handshake with a peer only if one is involved", async () => {
      writeTlsConfig(createCertificate({ hosts: ["127.0.0.1"] }).pem);
      const getNextStep = async (peer: Server): Promise<string | null> => {
        await once(peer.listen(ports[4], "127.0.0.1"), "listening");
        const findings = await getFindings().finally(() => void peer.close());
        return getSingleFinding(findings, "certificate").next;
      };
      const { pem } = createCertificate({ hosts: ["other.example"] });
      const untrustedPeer = createTlsServer({ cert: pem, key: pem }, (socket) =>
        socket.on("error", () => {}).resume(),
      );
      expect(await getNextStep(untrustedPeer)).to.match(/^fix the certificate/);
      const plaintextPeer = createServer((socket) =>
        socket
          .on("error", () => {})
          .resume()
          .end("not a TLS record"),
      );
      expect(await getNextStep(plaintextPeer)).to.match(/^check the log of server 2/);
    });

    it("lists the unreachable peers if the server has no leader", async () => {
      writeMemberConfig();
      const server = await runServer(loadConfig({ file: configFile }).config, {
        log: createRecordingLogger([]),
      });
      const { cause, weight: severity, next: nextStep } = getSingleFinding(await getFindings(), "server");
      await server.stop();
      expect(severity).to.equal("refused");
      expect(cause).to.contain("the server is running without a leader");
      expect(nextStep).to.contain(`server 2 at 127.0.0.1:${ports[4]} (connect ECONNREFUSED`);
    });
  });

  it("builds the suggested backup command from the AdminServer and TLS settings", () => {
    const getBackupCommand = (...lines: string[]): string => {
      writeConfig(tempDir, "clientPort=2182", "admin.enableServer=true", "admin.serverPort=8090", ...lines);
      return formatBackupCommand(loadConfig({ file: configFile }).config);
    };
    expect(getBackupCommand()).to.equal("zabra backup backups --from http://127.0.0.1:8090 --auth ip:");
    expect(getBackupCommand("admin.commandURL=/zk")).to.equal(
      "zabra backup backups --from http://127.0.0.1:8090/zk --auth ip:",
    );
    const store = ["ssl.quorum.trustStore.location=/my ca.pem", "ssl.quorum.keyStore.location=/own.pem"];
    expect(getBackupCommand("admin.forceHttps=true", ...store)).to.equal(
      "zabra backup backups --from https://127.0.0.1:8090 --auth ip: --tls -Dzookeeper.ssl.hostnameVerification=false " +
        "'-Dzookeeper.ssl.trustStore.location=/my ca.pem' -Dzookeeper.ssl.keyStore.location=/own.pem",
    );
    const enforcedAuth = ["enforce.auth.enabled=true", "enforce.auth.schemes=digest"];
    for (const lines of [["admin.snapshot.enabled=false"], enforcedAuth])
      expect(getBackupCommand(...lines)).to.equal(
        "zabra export --server 127.0.0.1:2182 --output znodes.jsonl",
      );
  });

  it("exits with code 2 on a usage error", async () => {
    for (const args of [[], ["missing.cfg"]])
      expect((await runCli("doctor", ...args)).code, args.join(" ")).to.equal(2);
  });

  it("is recommended in the error message when the server fails to start", async () => {
    const corruptDataDir = getGoldenDiskPath("damaged_bad_crc_mid/data");
    writeConfig(corruptDataDir, "clientPort=none");
    expect((await runCli(configFile)).stderr).to.match(
      new RegExp(`; for details, run: zabra doctor ${configFile}\n$`),
    );
    await withGoldenCopy("damaged_bad_crc_mid/data", async (dataDir) => {
      const { code, stdout } = await runCli("0", dataDir);
      expect(code).to.equal(21);
      expect(stdout).to.contain(
        JSON.stringify(`; for details, run: zabra doctor ${quoteShellArg(dataDir)}`).slice(1),
      );
    });
  });

  it("quotes a directory name that contains a space in suggested commands", async () => {
    const dataDir = join(tempDir, "my data");
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "log.1"), "");
    expect(toForwardSlashes((await runCli("doctor", dataDir)).stdout)).to.contain(
      `cd '${dataDir}' && mkdir -p version-2`,
    );
  });
});
