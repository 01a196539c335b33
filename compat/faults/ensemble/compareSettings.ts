// Tests `zabra --check-config --compare` against a real Apache ZooKeeper, with and without its AdminServer.
// APACHE_VERSION selects the release.
//   npx tsx compat/faults/ensemble/compareSettings.ts
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "chai";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";

const directory = mkdtempSync(join(tmpdir(), "zabra-compare-"));
const configFile = join(directory, "zoo.cfg");
const javaEnvFile = join(directory, "java.env");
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
writeFileSync(join(directory, "jvm.options"), `# a comment\n"${jvmOptions.argumentFile}"\n`);

const isAsciiDefaultCharset =
  Number(/version "(\d+)/.exec(spawnSync("java", ["-version"], { encoding: "utf8" }).stderr)?.[1]) < 18;

function runConfigComparison(pid: number | undefined): { status: number | null; output: string } {
  const args = ["dist/bin/zabra.js", "--check-config", configFile, "--compare", String(pid)];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env: {} });
  return { status, output: stdout + stderr };
}

async function createTlsMemberConfigLines(): Promise<string[]> {
  mkdirSync(join(directory, "data"));
  writeFileSync(join(directory, "data", "myid"), "1");
  return [
    "standaloneEnabled=false\ninitLimit=10\nsyncLimit=5",
    `server.1=127.0.0.1:${await findFreePort()}:${await findFreePort()}`,
    `secureClientPort=${await findFreePort()}\nsecureClientPortAddress=127.0.0.1`,
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\nssl.crl=true\nssl.ocsp=true",
    `ssl.keyStore.location=${resolve("test/fixtures/tls/server.p12")}\nssl.keyStore.password=${password}`,
    `ssl.trustStore.location=${resolve("test/fixtures/tls/trust.p12")}\nssl.trustStore.password=${password}`,
  ];
}

for (const hasAdminServer of [true, false]) {
  const port = await findFreePort();
  const lines = [
    `dataDir=${directory}/data`,
    `clientPort=${port}`,
    "clientPortAddress=127.0.0.1",
    "snapCount=5000",
  ];
  lines.push(
    `admin.enableServer=${hasAdminServer}`,
    "admin.serverAddress=127.0.0.1",
    `admin.serverPort=${await findFreePort()}`,
  );
  // ZooKeeper sets additional system properties automatically on an ensemble member with TLS.
  if (hasAdminServer) lines.push(...(await createTlsMemberConfigLines()));
  writeFileSync(configFile, `${lines.join("\n")}\n`);
  rmSync(javaEnvFile, { force: true });
  const { commandLine, argumentFile: _, ...envVars } = jvmOptions;
  const apacheProcess = spawn(resolve("compat/launch/apache"), [configFile], {
    stdio: "ignore",
    env: {
      ...process.env,
      ...envVars,
      // This locale is not installed, so the JVM falls back to US-ASCII. Java 18 and later default to UTF-8
      // regardless.
      LC_ALL: "xx_XX.UTF-8",
      APACHE_JVM: `-Xmx300m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${commandLine} @${directory}/jvm.options`,
    },
  });
  const exitPromise = once(apacheProcess, "close");
  await check(
    `--compare reports differing JVM options ${hasAdminServer ? "with" : "without"} the AdminServer`,
    async () => {
      while (!(await sendFourLetterCommand(port, "srvr").then(String, () => "")).includes("Mode:")) {
        expect(apacheProcess.exitCode, "exit code of Apache ZooKeeper").to.equal(null);
        await sleep(100);
      }
      const resultBefore = runConfigComparison(apacheProcess.pid);
      expect(resultBefore.status, resultBefore.output).to.equal(2);
      const reportedSettings = Array.from(
        resultBefore.output.matchAll(/^error: (.*?) differs/gm),
        ([, name]) => name,
      );
      expect(reportedSettings, resultBefore.output).to.have.members([
        ...settingNames,
        "the memory limit",
        ...(isAsciiDefaultCharset ? ["file.encoding"] : []),
      ]);
      expect(resultBefore.output).not.to.include(password);
      writeFileSync(
        javaEnvFile,
        `SERVER_JVMFLAGS="-Xmx300m -Dfile.encoding=${isAsciiDefaultCharset ? "US-ASCII" : "UTF-8"} ${Object.values(jvmOptions).join(" ")}"\n`,
      );
      const resultAfter = runConfigComparison(apacheProcess.pid);
      expect(resultAfter.status, resultAfter.output).to.equal(0);
      expect(resultAfter.output.includes("AdminServer): no difference"), resultAfter.output).to.equal(
        hasAdminServer,
      );
    },
  );
  apacheProcess.kill();
  await exitPromise;
}
finishAndExit(directory);
