import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { compareSettings, inspectApacheProcess } from "../../../../src/cli/serve/compareCommand.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { skipUnless } from "../../../harness/platform.ts";

const programPath = fileURLToPath(new URL("../../../../dist/bin/zabra.js", import.meta.url));
const mainClass = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

// These tests fake ZooKeeper with a shell process that has JVM-style arguments. See
// compat/faults/ensemble/compareSettings.ts for tests against a real ZooKeeper server.
describe("--check-config --compare", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "linux");
  });
  let directory: string;
  let file: string;
  let jvm: ChildProcess | undefined;
  let adminServer: Server | undefined;

  function writeConfig(text: string, name = "zoo.cfg"): string {
    const configPath = join(directory, name);
    writeFileSync(configPath, `dataDir=${directory}\nclientPort=2181\nadmin.enableServer=false\n${text}\n`);
    return configPath;
  }

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "zabra-compare-"));
    file = writeConfig("");
  });

  afterEach(async () => {
    adminServer?.close().closeAllConnections();
    if (jvm?.kill() === true) await once(jvm, "close");
    adminServer = jvm = undefined;
    rmSync(directory, { recursive: true, force: true });
  });

  async function startFakeJvm(
    options: readonly string[],
    env: Record<string, string> = {},
    charsetFlags = ["-Dfile.encoding=UTF-8"],
  ): Promise<string> {
    const child = spawn(
      "/bin/sh",
      ["-c", "echo; read line", "java", ...charsetFlags, ...options, mainClass, file],
      {
        env,
        cwd: directory,
      },
    );
    jvm = child;
    await once(child.stdout, "data");
    return String(child.pid);
  }

  /** Compares the settings and returns one "level: text" line per finding. */
  async function compare(pid: string, jvmFlags = "", configPath = file): Promise<string> {
    const apacheProcess = await inspectApacheProcess(pid);
    const { differences } = compareSettings(
      apacheProcess,
      loadConfig({ file: configPath, env: { JVMFLAGS: jvmFlags } }),
    );
    return [...apacheProcess.notices, ...differences]
      .map(({ level, text }) => `${level}: ${text}`)
      .join("\n");
  }

  function runZabra(...args: string[]): Promise<{ code: unknown; output: string }> {
    return new Promise((resolve) => {
      execFile(process.execPath, [programPath, file, ...args], { env: {} }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, output: stdout + stderr }),
      );
    });
  }

  async function serveProperties(properties: Record<string, string>): Promise<void> {
    adminServer = createServer((_, response) => response.end(JSON.stringify(properties))).listen(
      0,
      "127.0.0.1",
    );
    await once(adminServer, "listening");
    writeConfig(`admin.enableServer=true\nadmin.serverPort=${(adminServer.address() as AddressInfo).port}`);
    properties["file.encoding"] = "UTF-8";
    properties["zookeeper.admin.enableServer"] = "true";
    properties["zookeeper.admin.serverPort"] = String((adminServer.address() as AddressInfo).port);
  }

  it("reports settings whose defaults changed in ZooKeeper 3.10", async () => {
    const pid = await startFakeJvm(["-cp", "/opt/zookeeper/lib/zookeeper-3.10.0.jar"]);
    expect(await compare(pid)).to.match(/^error: znode.container.maxNeverUsedIntervalMs differs: .* 300000/);
    expect(await compare(pid, "-Dznode.container.maxNeverUsedIntervalMs=300000")).to.equal("");
  });

  for (const version of ["3.6.4", "3.8.7", "3.9.6"])
    it(`reports that ZooKeeper ${version} does not limit multiRead`, async () => {
      const pid = await startFakeJvm(["-cp", `/opt/zookeeper/lib/zookeeper-${version}.jar`]);
      expect(await compare(pid)).to.match(/^error: multiRead.maxOps differs: .* 0 \(no limit before 3.9.7\)/);
      const flags = "-Dzookeeper.multiRead.maxOps=0 -Dzookeeper.multiRead.maxResponseBytes=0";
      expect(await compare(pid, flags)).to.equal("");
    });

  for (const version of ["3.5.10", "3.9.7", "3.9.10"])
    it(`finds no difference in the multiRead limits of ZooKeeper ${version}`, async () => {
      const pid = await startFakeJvm(["-cp", `/opt/zookeeper/lib/zookeeper-${version}.jar`]);
      expect(await compare(pid)).to.equal("");
    });

  it("requires --compare-charset if the JVM's charset cannot be determined", async () => {
    const pid = await startFakeJvm([], { LANG: "de_CH.UTF-8" }, []);
    for (const flags of ["", "-Dfile.encoding=US-ASCII"])
      expect(await compare(pid, flags)).to.match(/^error: cannot determine .* --compare-charset <name>/);
    const exitCodes = [];
    for (const name of ["US-ASCII", "nonsense", "UTF-8", "ignore"])
      exitCodes.push((await runZabra("--compare", pid, "--compare-charset", name)).code);
    expect(exitCodes).to.deep.equal([2, 2, 0, 0]);
  });

  it("does not let --compare-charset override the detected charset", async () => {
    const pid = await startFakeJvm(["-Dfile.encoding=US-ASCII"]);
    expect((await runZabra("--compare", pid, "--compare-charset", "UTF-8")).code).to.equal(2);
  });

  it("suggests jcmd on platforms other than Linux", async () => {
    const { platform } = process;
    Object.defineProperty(process, "platform", { value: "darwin" });
    const outcome = inspectApacheProcess("1").then(() => "passed", String);
    Object.defineProperty(process, "platform", { value: platform });
    expect(await outcome).to.match(/requires Linux.*jcmd 1 VM.system_properties/);
  });

  const limitFlag = "-Dzookeeper.maxCnxns=16";
  const sources: [string, string[], Record<string, string>][] = [
    ["the command line", [limitFlag], {}],
    ["an argument file", ["@options"], {}],
    ["a VM options file", ["-XX:VMOptionsFile=options"], {}],
    ["JAVA_TOOL_OPTIONS", [], { JAVA_TOOL_OPTIONS: `-Da=#b '${limitFlag}'` }],
    ["an argument file in JDK_JAVA_OPTIONS", [], { JDK_JAVA_OPTIONS: "@options" }],
    [
      "_JAVA_OPTIONS, which overrides the command line",
      ["-Dzookeeper.maxCnxns=1"],
      { _JAVA_OPTIONS: limitFlag },
    ],
  ];
  for (const [name, options, env] of sources)
    it(`detects a system property set in ${name}`, async () => {
      writeFileSync(join(directory, "options"), limitFlag);
      const pid = await startFakeJvm(options, env);
      expect(await compare(pid)).to.match(
        /^error: maxCnxns differs: Apache ZooKeeper uses 16 .* the default \(0\); set/,
      );
      expect(await compare(pid, "-Dzookeeper.maxCnxns=0x10")).to.equal("");
    });

  const cases: [string, string, RegExp][] = [
    ["", "-Dzookeeper.skipACL=yes", /^error: skipACL differs/],
    ["-Dzookeeper.skipACL=no", "", /^$/],
    ["-Dzookeeper.enforceQuota=TRUE", "-Dzookeeper.enforceQuota=true", /^$/],
    ["-Dzookeeper.audit.file=a", "-Dzookeeper.audit.file=a", /^error: .* the path is relative/],
    ["-Dzookeeper.ssl.future=a", "", /^error: .* zookeeper\.ssl\.future/],
    ["-Djdk.tls.server.protocols=TLSv1.3", "", /^error: .* set ssl\.enabledProtocols/],
    [
      "-Dfile.encoding=ISO-8859-1",
      "",
      /^error: file.encoding differs: .* ISO-8859-1, but Zabra would use UTF-8/,
    ],
    ["-Dfile.encoding=ANSI_X3.4-1968", "-Dfile.encoding=US-ASCII", /^$/],
    ["-Dfile.encoding=IBM037", "-Dfile.encoding=IBM037", /^error: .* unknown to Zabra/],
    ["-Dfile.encoding=COMPAT", "", /^error: cannot determine/],
    ["-Dfile.encoding=UTF8", "", /^$/],
    ["", "-Dfile.encoding=US-ASCII", /^error: file.encoding differs/],
    ["-Xmx2g", "-Xmx1g", /^error: the memory limit differs/],
    ["-Xmx1000m", "", /^warn: the memory limit differs/],
    ["-Dzookeeper.snapCount=5", "", /^warn: snapCount differs/],
    ["-Dzookeeper.log.dir=/a", "", /^$/],
    ["-Dzookeeper.audit.logger=INFO", "", /^warn: [^\n]*$/],
  ];
  for (const [apacheFlag, zabraFlag, expected] of cases)
    it(`compares "${apacheFlag}" with "${zabraFlag}"`, async () => {
      expect(await compare(await startFakeJvm([apacheFlag]), zabraFlag)).to.match(expected);
    });

  for (const [line, expected] of [
    ["authProvider.1=com.example.DigestAuthenticationProvider", /^error: .* Zabra cannot load/],
    ["serverCnxnFactory=com.example.Filter", /^error: .* Zabra cannot load/],
    ["watchManagerName=com.example.Watches", /^error: .* Zabra cannot load/],
    ["authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", /^$/],
    ["serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory", /^$/],
  ] as const)
    it(`checks whether Zabra supports the class in ${line}`, async () => {
      writeConfig(line);
      expect(await compare(await startFakeJvm([]))).to.match(expected);
    });

  for (const name of ["authProvider.1", "serverCnxnFactory", "watchManagerName"])
    it(`does not advise configuring Zabra with the plug-in in ${name}`, async () => {
      const report = await compare(await startFakeJvm([`-Dzookeeper.${name}=com.example.Plugin`]));
      expect(report.split("\n")).to.have.length(1);
      expect(report).to.match(/^error: .* Zabra cannot load/);
    });

  it("compares the system properties that the JAAS file references", async () => {
    const jaasConfig =
      'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="${pw}"; };';
    writeFileSync(join(directory, "a.conf"), jaasConfig);
    writeFileSync(join(directory, "b.conf"), jaasConfig);
    const jaasFlag = `-Djava.security.auth.login.config=${directory}/\${stage}.conf`;
    const pid = await startFakeJvm([jaasFlag, "-Dstage=a", "-Dpw=hunter2"]);
    expect(await compare(pid, `${jaasFlag} -Dstage=a -Dpw=hunter2`)).to.equal("");
    expect(await compare(pid, `${jaasFlag} -Dstage=b -Dpw=hunter2`)).to.match(/^error: stage differs/);
    expect(await compare(pid, `${jaasFlag} -Dstage=a -Dpw=hunter3`))
      .to.match(/^error: pw differs/)
      .and.not.include("hunter");
  });

  it("fails if a component of the zoo.cfg path changed after the JVM started", async () => {
    const resolvePath = (name: string): string => join(directory, name);
    mkdirSync(resolvePath("release/conf"), { recursive: true });
    mkdirSync(resolvePath("release/other"));
    writeConfig("", "release/conf/zoo.cfg");
    writeConfig("", "release/other/zoo.cfg");
    symlinkSync(resolvePath("release"), resolvePath("current"));
    symlinkSync("current/conf/../conf/zoo.cfg", resolvePath("link.cfg"));
    file = resolvePath("link.cfg");
    const pid = await startFakeJvm([]);
    expect(await compare(pid)).to.equal("");
    async function repeatUntilReported(name: string, change: () => void): Promise<void> {
      // Process start times have one-second resolution, so repeat the change until it is detected.
      do change();
      while (!(await compare(pid)).includes(`/${name} changed after the JVM started`));
    }
    await repeatUntilReported("conf", () => {
      renameSync(resolvePath("release/conf"), resolvePath("release/old"));
      renameSync(resolvePath("release/other"), resolvePath("release/conf"));
      renameSync(resolvePath("release/old"), resolvePath("release/other"));
    });
    for (const [name, target] of [
      ["current", "release"],
      ["link.cfg", "release/other/zoo.cfg"],
    ]) {
      rmSync(resolvePath(name));
      symlinkSync(target, resolvePath(name));
      expect(await compare(pid)).to.include(`/${name} changed after the JVM started`);
    }
  });

  it("compares against the zoo.cfg that the ZooKeeper process was started with", async () => {
    writeConfig("maxClientCnxns=7\njute.maxbuffer=5000000");
    const findings = await compare(
      await startFakeJvm([]),
      "",
      writeConfig("jute.maxbuffer=5000000", "other.cfg"),
    );
    expect(findings).to.include("error: maxClientCnxns differs").and.include("error: jute.maxbuffer differs");
  });

  it("detects a system property that is only visible through the AdminServer", async () => {
    await serveProperties({ "sun.java.command": `${mainClass} ${file}`, "zookeeper.superUser": "ann" });
    expect(await compare(await startFakeJvm([]))).to.match(
      /^error: superUser differs: .* ann \(system_properties\)[^\n]*$/,
    );
  });

  it("ignores an AdminServer that belongs to a different process", async () => {
    await serveProperties({ "sun.java.command": "other" });
    expect(await compare(await startFakeJvm([limitFlag]))).to.match(
      /^warn: .*a different process.*\nerror: maxCnxns differs/,
    );
  });

  it("fails if zoo.cfg was modified after the JVM started", async () => {
    const pid = await startFakeJvm([]);
    // Process start times have one-second resolution, so rewrite the file until the change is detected.
    let findings = "";
    while (findings === "") findings = await compare(pid, "", writeConfig(""));
    expect(findings).to.match(/^error: .*zoo\.cfg changed after the JVM started/);
  });

  it("reports a differing password without printing its value", async () => {
    const pid = await startFakeJvm(["-Dzookeeper.ssl.keyStore.password=hunter2"]);
    const { code, output } = await runZabra("--check-config", "--compare", pid);
    expect(code).to.equal(2);
    expect(output).to.include("ssl.keyStore.password differs").and.not.include("hunter2");
  });

  it("exits with code 0 if no settings differ", async () => {
    const { code, output } = await runZabra("--compare", await startFakeJvm([]));
    expect(code).to.equal(0);
    expect(output).to.match(
      /compared 3 settings .* \(command line, environment, .*zoo\.cfg\): no difference/,
    );
  });

  it("exits with code 2 if the PID is not a running ZooKeeper server", async () => {
    for (const [pid, reason] of [
      ["", "is not a process ID"],
      ["99999999", "no such process"],
      [String(process.pid), "is not an Apache ZooKeeper server"],
    ]) {
      const { code, output } = await runZabra("--check-config", "--compare", pid);
      expect(code).to.equal(2);
      expect(output).to.include(reason);
    }
  });
});
