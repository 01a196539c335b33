import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { runPreflightChecks } from "../../../../src/cli/config/preflightChecks.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { SETTING_SPECS } from "../../../../src/server/config/settingsTable.ts";
import { runServer } from "../../../../src/server/server.ts";
import { getExitCode } from "../../../../src/util/exitCodes.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { stubDnsLookup } from "../../../harness/dnsStub.ts";
import { findFreePortRange } from "../../../harness/freePorts.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { fileURLToPath, join, toForwardSlashes } from "../../../harness/portablePaths.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";
import { SeededRandom } from "../../../simulation/random.ts";

const tlsDir = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));

/** The exit code and message of a configuration check or a server start. */
interface Outcome {
  readonly code: number;
  readonly message: string;
}

describe("runPreflightChecks", function () {
  this.timeout(60_000);
  let dir = "";
  let configPath = "";
  /** The first of ten consecutive free ports. */
  let port = 0;

  let dnsStub: { restore(): void };

  before(async () => {
    dnsStub = stubDnsLookup({ "zk.invalid": [] });
    port = await findFreePortRange(10, [0]);
  });
  after(() => dnsStub.restore());
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-check-"));
    configPath = join(dir, "zoo.cfg");
    mkdirSync(join(dir, "data"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function writeAndLoadConfig(lines: readonly string[]): ServerConfig {
    writeFileSync(configPath, `${[`dataDir=${dir}/data`, ...lines].join("\n")}\n`);
    return loadConfig({ file: configPath }).config;
  }

  /**
   * Returns the settings of a three-server ensemble in which the local server is server 1 at `ownAddress`.
   */
  function createMemberSettings(ownAddress: string): string[] {
    writeFileSync(join(dir, "data", "myid"), "1\n");
    const otherServers = [2, 3].map(
      (sid) => `server.${sid}=127.0.0.1:${port + 2 * sid}:${port + 2 * sid + 1}`,
    );
    return [
      "initLimit=5",
      "syncLimit=2",
      "electionPortBindRetry=1",
      `server.1=${ownAddress}`,
      ...otherServers,
    ];
  }

  async function captureOutcome(run: () => Promise<unknown>): Promise<Outcome> {
    try {
      await run();
      return { code: 0, message: "" };
    } catch (error) {
      return {
        code: getExitCode(error, 1),
        message: toForwardSlashes(error instanceof Error ? error.message : String(error)),
      };
    }
  }

  /**
   * Asserts that the preflight checks and an actual server startup have the same outcome, and returns that
   * outcome.
   */
  async function compareCheckWithStart(config: ServerConfig): Promise<Outcome> {
    const checkOutcome = await captureOutcome(() => runPreflightChecks(config));
    const startOutcome = await captureOutcome(async () =>
      (await runServer(config, { log: createRecordingLogger([]) })).stop(),
    );
    expect(checkOutcome).to.deep.equal(startOutcome);
    return checkOutcome;
  }

  const storeSettings = [
    `ssl.keyStore.location=${tlsDir}server.pem`,
    `ssl.trustStore.location=${tlsDir}ca.pem`,
  ];
  const loopbackSetting = "clientPortAddress=127.0.0.1";
  const cases: [string, (port: number) => string[], number, RegExp][] = [
    ["a standalone server", (basePort) => [`clientPort=${basePort}`], 0, /^$/],
    [
      "clientPort equal to secureClientPort",
      (basePort) => [`clientPort=${basePort}`, `secureClientPort=${basePort}`, ...storeSettings],
      2,
      /zoo\.cfg line 2: clientPort=\d+ and .*zoo\.cfg line 3: secureClientPort=\d+ use the same port/,
    ],
    [
      "clientPort equal to secureClientPort on different addresses",
      (basePort) => [
        `clientPort=${basePort}`,
        loopbackSetting,
        `secureClientPort=${basePort}`,
        "secureClientPortAddress=127.0.0.2",
        ...storeSettings,
      ],
      0,
      /^$/,
    ],
    [
      "the same port bound to both 127.0.0.1 and localhost",
      (basePort) => [
        `clientPort=${basePort}`,
        loopbackSetting,
        `secureClientPort=${basePort}`,
        "secureClientPortAddress=localhost",
        ...storeSettings,
      ],
      2,
      /use the same port/,
    ],
    [
      "a client address that does not resolve",
      () => ["clientPort=0", "clientPortAddress=zk.invalid"],
      2,
      /zoo\.cfg line 3: clientPortAddress=zk\.invalid: cannot resolve host name/,
    ],
    [
      "a client address that is not local",
      () => ["clientPort=0", "clientPortAddress=192.0.2.1"],
      1,
      /zoo\.cfg line 3: clientPortAddress=192\.0\.2\.1: 192\.0\.2\.1 is not an address of this machine/,
    ],
    [
      "an audit log whose parent is not a directory",
      () => ["clientPort=0", "audit.enable=true", `audit.file=${configPath}/audit.log`],
      2,
      /audit\.file .*audit\.log is not writable: .*zoo\.cfg is not a directory/,
    ],
    [
      "an empty dataDir with db.autocreate=false",
      () => ["clientPort=0", "db.autocreate=false"],
      1,
      /no database in/,
    ],
    [
      "a server.N client port equal to secureClientPort",
      (basePort) => [
        ...createMemberSettings(`127.0.0.1:${basePort + 1}:${basePort + 2};${basePort}`),
        `secureClientPort=${basePort}`,
        ...storeSettings,
      ],
      2,
      /line 5: server\.1=\S+ \(client port\) and .*line 8: secureClientPort=\d+ use the same port/,
    ],
    [
      "clientPort equal to the election port",
      (basePort) => [
        ...createMemberSettings(`127.0.0.1:${basePort + 1}:${basePort}`),
        `clientPort=${basePort}`,
      ],
      2,
      /line 8: clientPort=\d+ and .*line 5: server\.1=\S+ \(election port\) use the same port/,
    ],
    [
      "clientPort equal to the quorum port",
      (basePort) => [
        ...createMemberSettings(`127.0.0.1:${basePort}:${basePort + 1}`),
        `clientPort=${basePort}`,
        loopbackSetting,
      ],
      2,
      /\(quorum port\) use the same port/,
    ],
    [
      "clientPort equal to observerMasterPort",
      (basePort) => [
        ...createMemberSettings(`127.0.0.1:${basePort}:${basePort + 1}`),
        `clientPort=${basePort + 2}`,
        `observerMasterPort=${basePort + 2}`,
      ],
      2,
      /clientPort=\d+ and .*observerMasterPort=\d+ use the same port/,
    ],
    [
      "a server.N host name that does not resolve",
      (basePort) => [...createMemberSettings(`zk.invalid:${basePort}:${basePort + 1}`), "clientPort=0"],
      14,
      /line 5: server\.1=zk\.invalid\S+: cannot listen on election port \d+: cannot resolve host name/,
    ],
    [
      "a server.N address that is not local",
      (basePort) => [...createMemberSettings(`192.0.2.1:${basePort}:${basePort + 1}`), "clientPort=0"],
      14,
      /192\.0\.2\.1 is not an address of this machine .*myid.*quorumListenOnAllIPs=true/,
    ],
    [
      "a non-local server.N address with quorumListenOnAllIPs=true",
      (basePort) => [
        ...createMemberSettings(`192.0.2.1:${basePort}:${basePort + 1}`),
        "clientPort=0",
        "quorumListenOnAllIPs=true",
      ],
      0,
      /^$/,
    ],
  ];
  for (const [name, lines, code, message] of cases) {
    it(`predicts the startup exit code ${code} for ${name}`, async function () {
      if (lines(port).some((line) => line.endsWith("=127.0.0.2"))) skipUnless(this, "loopbackRange");
      const actual = await compareCheckWithStart(writeAndLoadConfig(lines(port)));
      expect(actual.code).to.equal(code);
      expect(actual.message).to.match(message);
    });
  }

  it("ignores ports that are in use by other programs", async () => {
    const blockingServer = createServer().listen(0, "127.0.0.1");
    await once(blockingServer, "listening");
    const { port: usedPort } = blockingServer.address() as AddressInfo;
    try {
      const config = writeAndLoadConfig([`clientPort=${usedPort}`, loopbackSetting]);
      expect((await captureOutcome(() => runPreflightChecks(config))).code).to.equal(0);
      const startOutcome = await captureOutcome(() => runServer(config, { log: createRecordingLogger([]) }));
      expect(startOutcome).to.have.property("code", 1);
      expect(startOutcome.message).to.match(/stop the process that is using the port/);
    } finally {
      blockingServer.close();
    }
  });

  it("warns instead of failing if admin.serverPort equals clientPort", async () => {
    const config = writeAndLoadConfig([`clientPort=${port}`, `admin.serverPort=${port}`]);
    expect((await runPreflightChecks(config)).join()).to.match(
      /clientPort=.* and .*admin\.serverPort=.* use the same port/,
    );
    expect((await compareCheckWithStart(config)).code).to.equal(0);
  });

  it("warns if the AdminServer or metrics address does not belong to this machine", async () => {
    const lines = [
      `clientPort=${port}`,
      `admin.serverPort=${port + 1}`,
      "admin.serverAddress=192.0.2.1",
      "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      `metricsProvider.httpPort=${port + 2}`,
      "metricsProvider.httpHost=192.0.2.1",
    ];
    const warnings = await runPreflightChecks(writeAndLoadConfig(lines));
    expect(warnings).to.have.length(2);
    expect(warnings[0]).to.match(
      /^the AdminServer is disabled: .*line 4: admin\.serverAddress=192\.0\.2\.1: \S+ is not an address of this machine/,
    );
    expect(warnings[1]).to.match(
      /^Prometheus metrics are disabled: .*line 7: metricsProvider\.httpHost=.*use a local address/,
    );
  });

  it("reports the same errors as server startup for random configurations", async () => {
    const exitCodes = new Set<number>();
    for (let seed = 1; seed <= 50; seed++) {
      const lines = generateConfig(new SeededRandom(seed));
      let config: ServerConfig;
      try {
        config = writeAndLoadConfig(lines);
      } catch (error) {
        // loadConfig runs before both the check and startup, so there is nothing to compare.
        if (error instanceof ZabraError) continue;
        throw error;
      }
      exitCodes.add((await compareCheckWithStart(config)).code);
      rmSync(join(dir, "data"), { recursive: true });
      mkdirSync(join(dir, "data"));
    }
    expect([...exitCodes]).to.include.members([0, 1, 2]);
  });

  const hosts = ["127.0.0.1", "localhost", "0.0.0.0", "::1", "", "zk.invalid", "192.0.2.1", "127.0.0.2"];
  const numberValues = ["0", "-1", "1", "5", "1000", "2147483647", "abc", ""];
  const textValues = ["", "x", "SHA-256", "gz", "need", "none", "TLSv1.2", "digest"];
  const saslProvider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

  /**
   * Generates a random configuration that is likely to contain port conflicts, unusable addresses or invalid
   * values.
   */
  function generateConfig(random: SeededRandom): string[] {
    const pick = (list: readonly string[]): string => list[random.nextInt(list.length)];
    const ports = [0, 0, port, port + 1, port + 2].map(String);
    const generators: Record<string, () => string> = {
      boolean: () => pick(["true", "false", "TRUE ", "on", ""]),
      yes: () => pick(["yes", "no", "true"]),
      notNo: () => pick(["yes", "no", "false"]),
      port: () => pick(ports),
      host: () => pick(hosts),
      path: () =>
        pick([`${dir}/a`, configPath, `${dir}/none/a`, "", `${tlsDir}server.pem`, `${tlsDir}ca.pem`]),
      class: () => pick([saslProvider, "my.Class"]),
      list: () => pick(textValues),
      text: () => pick(textValues),
    };
    const lines = [`clientPort=${pick(ports)}`];
    if (random.chance(0.5)) lines.push(`clientPortAddress=${pick(hosts)}`);
    if (random.chance(0.3)) lines.push(`secureClientPort=${pick(ports)}`, ...storeSettings);
    if (random.chance(0.3))
      lines.push(
        ...createMemberSettings(
          `${pick(hosts.filter((host) => !host.includes("::")))}:${port + 1}:${port + 2}`,
        ),
      );
    for (let remaining = random.nextInt(4); remaining > 0; remaining--) {
      const { name, type } = candidateSettings[random.nextInt(candidateSettings.length)];
      lines.push(`${name.replace(/X$/, "sasl")}=${(generators[type] ?? (() => pick(numberValues)))()}`);
    }
    return lines;
  }

  it("reports a Node version that cannot lock the data directory", async function () {
    skipUnless(this, "linux");
    const file = join(dir, "old-node.cfg");
    writeFileSync(file, `dataDir=${dir}\nclientPort=0\n`);
    const { config } = loadConfig({ file });
    const { node } = process.versions;
    Object.defineProperty(process.versions, "node", { value: "20.7.0" });
    const error: unknown = await runPreflightChecks(config).catch((thrown: unknown) => thrown);
    Object.defineProperty(process.versions, "node", { value: node });
    expect(String(error)).to.include("requires Node 20.8 or later");
  });
});

/**
 * The settings that `generateConfig` picks from at random. Excludes the settings that `generateConfig` sets
 * explicitly. Also excludes preAllocSize, which could create a multi-gigabyte log file.
 */
const candidateSettings = SETTING_SPECS.filter(
  ({ name, addedIn }) =>
    addedIn === undefined &&
    !/^(dataDir|server\.N|group|weight|clientPort|electionPortBindRetry|preAllocSize)/.test(name),
);
