// Tests `zabra --check-config --compare` against a real Apache ZooKeeper, with and without its AdminServer.
// APACHE_VERSION selects the release. Also compares how both servers read the files that Java writes.
// SEED selects other files.
//   npx tsx compat/faults/ensemble/compareSettings.ts
import { spawnSync } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { compareStoredFiles } from "../../comparisons/properties/storedFiles.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { controlClassPath, controlVersion, tlsFixtureDir, zabraBin } from "../../harness/paths.ts";
import { allocatePort, createStandalone, type Server, type ServerOptions } from "../../harness/server.ts";

const directory = mkdtempSync(join(tmpdir(), "zabra-compare-"));
const password = "changeit";
const jvmOptions = {
  commandLine: "-Dzookeeper.enforce.auth.enabled=true",
  argumentFile: "-Dzookeeper.enforce.auth.schemes=digest",
  JAVA_TOOL_OPTIONS: "-Djute.maxbuffer=0x200000",
  JDK_JAVA_OPTIONS: "-Dzookeeper.maxCnxns=50",
  _JAVA_OPTIONS: `-Dzookeeper.ssl.quorum.keyStore.password=${password}`,
};
const settingNames = [
  "enforce.auth.enabled",
  "enforce.auth.schemes",
  "jute.maxbuffer",
  "maxCnxns",
  "ssl.quorum.keyStore.password",
];
/** ZooKeeper has no multiRead limits before 3.9.7. */
const defaultLimits = /^3\.(9\.([7-9]|\d\d)|10\.)/.test(process.env["APACHE_VERSION"] ?? controlVersion)
  ? {}
  : { "multiRead.maxOps": 0, "multiRead.maxResponseBytes": 0 };
const remedyOptions = [
  ...Object.values(jvmOptions),
  ...Object.entries(defaultLimits).map(([name, value]) => `-Dzookeeper.${name}=${value}`),
];
writeFileSync(join(directory, "jvm.options"), `# a comment\n"${jvmOptions.argumentFile}"\n`);

const isAsciiDefaultCharset =
  Number(/version "(\d+)/.exec(spawnSync("java", ["-version"], { encoding: "utf8" }).stderr)?.[1]) < 18;

function runConfigComparison({ pid, configFile }: Server): { status: number | null; output: string } {
  const args = [zabraBin, "--check-config", configFile, "--compare", String(pid)];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
  return { status, output: stdout + stderr };
}

/** ZooKeeper sets additional system properties automatically on an ensemble member with TLS. */
async function createTlsMember(options: ServerOptions): Promise<Server> {
  const settings = {
    ...options.settings,
    standaloneEnabled: false,
    initLimit: 10,
    syncLimit: 5,
    secureClientPort: await allocatePort(),
    secureClientPortAddress: "127.0.0.1",
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "ssl.crl": true,
    "ssl.ocsp": true,
    "ssl.keyStore.location": `${tlsFixtureDir}server.p12`,
    "ssl.keyStore.password": password,
    "ssl.trustStore.location": `${tlsFixtureDir}trust.p12`,
    "ssl.trustStore.password": password,
  };
  return (await Ensemble.create(["apache"], { ...options, settings })).members[0];
}

for (const hasAdminServer of [true, false]) {
  const { commandLine, argumentFile: _, ...envVars } = jvmOptions;
  const options: ServerOptions = {
    dir: directory,
    profile: "plain",
    hasAdminServer,
    settings: {
      snapCount: 5000,
      tickTime: undefined,
      "4lw.commands.whitelist": undefined,
      "admin.serverAddress": "127.0.0.1",
      "admin.serverPort": await allocatePort(),
    },
    environment: {
      ...envVars,
      // This locale is not installed, so the JVM falls back to US-ASCII. Java 18 and later default to UTF-8
      // regardless.
      LC_ALL: "xx_XX.UTF-8",
      APACHE_JVM: `-Xmx300m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${commandLine} @${directory}/jvm.options`,
    },
  };
  const server = await (hasAdminServer ? createTlsMember(options) : createStandalone("apache", options));
  await check(
    `--compare reports differing JVM options ${hasAdminServer ? "with" : "without"} the AdminServer`,
    async () => {
      await server.start();
      const resultBefore = runConfigComparison(server);
      expect(resultBefore.status, resultBefore.output).to.equal(2);
      const reportedSettings = Array.from(
        resultBefore.output.matchAll(/^error: (.*?) differs/gm),
        ([, name]) => name,
      );
      expect(reportedSettings, resultBefore.output).to.have.members([
        ...settingNames,
        ...Object.keys(defaultLimits),
        "the memory limit",
        ...(isAsciiDefaultCharset ? ["file.encoding"] : []),
      ]);
      expect(resultBefore.output).not.to.include(password);
      writeFileSync(
        join(server.dir, "java.env"),
        `SERVER_JVMFLAGS="-Xmx300m -Dfile.encoding=${isAsciiDefaultCharset ? "US-ASCII" : "UTF-8"} ${remedyOptions.join(" ")}"\n`,
      );
      const resultAfter = runConfigComparison(server);
      expect(resultAfter.status, resultAfter.output).to.equal(0);
      expect(resultAfter.output.includes("AdminServer): no difference"), resultAfter.output).to.equal(
        hasAdminServer,
      );
    },
  );
  await server.stop();
}
// Only the control version is certain to be downloaded by now.
if ((process.env["APACHE_VERSION"] ?? controlVersion) === controlVersion)
  await check("reads the files that Properties.store writes as ZooKeeper does", () =>
    Promise.resolve(compareStoredFiles(directory, controlClassPath, Number(process.env["SEED"] ?? 1), 300)),
  );
finishAndExit(directory);
