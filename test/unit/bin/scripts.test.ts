import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { ZOOKEEPER_VERSION } from "../../../src/core/metrics/apacheVersion.ts";
import { findFreePort } from "../../harness/freePorts.ts";
import { skipUnless } from "../../harness/platform.ts";
import { runScriptSteps, type ScriptResults } from "../../harness/scriptSteps.ts";

const scriptsDir = fileURLToPath(new URL("../../../src/bin/", import.meta.url));
const scriptNames = ["zkServer.sh", "zkCli.sh", "zkCleanup.sh", "zkServer-initialize.sh"];
const programPath = fileURLToPath(new URL("../../../dist/bin/zabra.js", import.meta.url));

interface RunResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

describe("the ZooKeeper-compatible scripts", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "posix");
  });
  let dir = "";

  /** Creates a directory laid out like a ZooKeeper distribution, with symlinks to the scripts. */
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-scripts-"));
    for (const name of ["bin", "conf"]) mkdirSync(join(dir, name));
    for (const name of scriptNames) symlinkSync(join(scriptsDir, name), join(dir, "bin", name));
    writeFileSync(join(dir, "conf", "zoo.cfg"), `dataDir=${dir}/data\ndataLogDir = ${dir}/log\n`);
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function runScript(
    commandLine: string,
    env: Record<string, string> = {},
    programName = "zabra",
  ): RunResult {
    const [script, ...args] = commandLine.split(" ");
    const { status, stdout, stderr } = spawnSync(join(dir, "bin", script), args, {
      env: { PATH: process.env["PATH"], ZABRA_PROGRAM: join(dir, programName), ...env },
      encoding: "utf8",
    });
    return {
      code: status,
      stdout: stdout.replaceAll(dir, "HOME"),
      stderr: stderr.replaceAll(dir, "HOME"),
    };
  }

  function writeFakeProgram(...scriptLines: string[]): void {
    writeFileSync(join(dir, "zabra"), `#!/bin/sh\n${scriptLines.join("\n")}\n`);
    chmodSync(join(dir, "zabra"), 0o755);
  }

  describe("configuration lookup", () => {
    const cases: [string, string, Record<string, string>, string][] = [
      [
        "defaults to ../conf/zoo.cfg relative to the script",
        "zkServer.sh start-foreground",
        {},
        "HOME/bin/../conf/zoo.cfg",
      ],
      [
        "resolves a file name argument against the configuration directory",
        "zkServer.sh start-foreground b.cfg",
        {},
        "HOME/bin/../conf/b.cfg",
      ],
      ["accepts an absolute path argument", "zkServer.sh start-foreground /etc/b.cfg", {}, "/etc/b.cfg"],
      [
        "uses the directory given with --config",
        "zkServer.sh --config /etc/zk start-foreground",
        {},
        "/etc/zk/zoo.cfg",
      ],
      [
        "honors ZOOCFGDIR and ZOOCFG",
        "zkServer.sh start-foreground",
        { ZOOCFGDIR: "/a", ZOOCFG: "b" },
        "/a/b",
      ],
    ];
    for (const [name, commandLine, env, expected] of cases) {
      it(name, () => {
        writeFakeProgram('echo "$*"');
        expect(runScript(commandLine, env)).to.deep.include({ code: 0, stdout: `${expected}\n` });
      });
    }

    it("prefers ZOO_CONF_DIR to the image's default directory, which has no such file", () => {
      writeFakeProgram('echo "$*"');
      writeFileSync(join(dir, "image.cfg"), "");
      const env = { ZOOCFGDIR: "/conf", ZOO_CONF_DIR: dir, ZOOCFG: "image.cfg" };
      expect(runScript("zkServer.sh start-foreground", env).stdout).to.equal("HOME/image.cfg\n");
    });

    it("finds the file next to its bin directory if the image's directory has none", () => {
      writeFakeProgram('echo "$*"');
      writeFileSync(join(dir, "conf", "image.cfg"), "");
      const env = { ZOOCFGDIR: "/conf", ZOOCFG: "image.cfg" };
      expect(runScript("zkServer.sh start-foreground", env).stdout).to.equal("HOME/conf/image.cfg\n");
    });

    it("applies the image's defaults only in the image, and only if the entry point has not run", () => {
      writeFakeProgram('echo "$ZABRA_IMAGE_DEFAULTS"');
      symlinkSync(join(programPath, "../zkServer.sh"), join(dir, "bin", "built.sh"));
      const start = (env: Record<string, string>): string =>
        runScript("built.sh start-foreground", env).stdout;
      expect(start({ ZABRA_IMAGE_VARIANT: "default" })).to.include("admin.serverAddress=0.0.0.0");
      expect(start({ ZABRA_IMAGE_VARIANT: "wurstmeister" }))
        .to.include("ruok")
        .and.not.include("0.0.0.0");
      expect(start({ ZABRA_IMAGE_VARIANT: "default", ZABRA_IMAGE_DEFAULTS: "" })).to.equal("\n");
      expect(start({})).to.equal("\n");
    });

    it("sources zookeeper-env.sh and java.env", () => {
      writeFakeProgram('echo "$JVMFLAGS, $SERVER_JVMFLAGS, $ZABRA_ENV_FILES"');
      writeFileSync(join(dir, "conf", "zookeeper-env.sh"), "JVMFLAGS=-Da=$(echo 1)\n");
      writeFileSync(join(dir, "conf", "java.env"), "[[ a == a ]] && SERVER_JVMFLAGS=-Xmx1g\n");
      expect(runScript("zkServer.sh start-foreground").stdout).to.equal("-Da=1, -Xmx1g, HOME/bin/../conf\n");
    });
  });

  describe("with customized ZooKeeper scripts", () => {
    const saslOption = "-Dzookeeper.sessionRequireClientSASLAuth=true";
    /** Behaves like ZooKeeper's zkEnv.sh. */
    const zkEnvScript = [
      '[ -n "$ZOOCFGDIR" ] || ZOOCFGDIR="$ZOOBINDIR/../conf"',
      'ZOOCFG="$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}"',
      '[ ! -f "$ZOOCFGDIR/java.env" ] || . "$ZOOCFGDIR/java.env"',
      "PATH=/nowhere type -p java || exit 1",
      "ZK_SERVER_HEAP=${ZK_SERVER_HEAP:-1000}",
      'export SERVER_JVMFLAGS="-Xmx${ZK_SERVER_HEAP}m $SERVER_JVMFLAGS"',
      "",
    ].join("\n");

    function writeTextFile(file: string, text: string): void {
      mkdirSync(join(dir, file, ".."), { recursive: true });
      writeFileSync(join(dir, file), text);
    }

    beforeEach(() => writeFakeProgram('echo "$1|$SERVER_JVMFLAGS|$JVMFLAGS|$ZK_SERVER_HEAP"'));

    for (const file of ["bin/zkEnv.sh", "libexec/zkEnv.sh"])
      it(`pass the JVM options set in ${file} to the server`, () => {
        writeTextFile(file, `${zkEnvScript}. "$ZOOBINDIR/more.sh"`);
        writeTextFile("bin/more.sh", `SERVER_JVMFLAGS=$SERVER_JVMFLAGS${saslOption}`);
        writeTextFile("conf/java.env", "JVMFLAGS=$JVMFLAGS-Da");
        expect(runScript("zkServer.sh start-foreground").stdout).to.equal(
          `HOME/bin/../conf/zoo.cfg|${saslOption}|-Da|\n`,
        );
      });

    for (const file of ["bin/zkEnv.sh", "conf/environment"])
      it(`do not start the server if ${file} has a syntax error or is a dangling link`, () => {
        writeTextFile(file, `if then\nSERVER_JVMFLAGS=${saslOption}`);
        expect(runScript("zkServer.sh start-foreground")).to.include({ code: 2, stdout: "" });
        rmSync(join(dir, file));
        symlinkSync("missing", join(dir, file));
        expect(runScript("zkServer.sh start-foreground")).to.include({ code: 2, stdout: "" });
        expect(runScript("zkServer.sh start").stdout).to.include("FAILED TO START");
      });

    it("define ZOOKEEPER_PREFIX for java.env, and run it as for a start on restart", () => {
      writeFakeProgram('echo "$JVMFLAGS"; exit 2');
      writeTextFile("conf/java.env", 'JVMFLAGS="$1 $ZOOKEEPER_PREFIX"');
      expect(runScript("zkServer.sh restart").stderr)
        .to.include("start HOME/bin/..\n")
        .and.to.include("no server was stopped");
    });

    it("pass on options that java.env sets after `set +a`", () => {
      writeTextFile("conf/java.env", `set +a\nSERVER_JVMFLAGS=${saslOption}`);
      expect(runScript("zkServer.sh start-foreground").stdout).to.include(saslOption);
    });

    it("let the server verify a java.env that has an include guard", () => {
      writeFakeProgram(`exec "${process.execPath}" "${programPath}" --check-config "$1"`);
      writeTextFile("conf/environment", "EXTRA=$ZOOCFGDIR/extra");
      writeTextFile("conf/java.env", '[ -n "$LOADED" ] && return\nLOADED=1\n. "$EXTRA"');
      const { code, stderr } = runScript("zkServer.sh start-foreground");
      expect(code).to.equal(2);
      expect(stderr).to.include("HOME/conf/java.env line 3: this command failed");
      writeTextFile("conf/extra", "A=1");
      writeTextFile("conf/zoo.cfg", `dataDir=${join(dir, "data")}\nclientPort=2181`);
      const result = runScript("zkServer.sh start-foreground");
      expect(result.code, result.stderr).to.equal(0);
    });

    it("let the server reject a java.env that overwrites a security option from the environment", () => {
      writeFakeProgram(`exec "${process.execPath}" "${programPath}" --check-config "$1"`);
      writeTextFile("conf/java.env", "\nJVMFLAGS=-Xmx1g");
      const { code, stderr } = runScript("zkServer.sh start-foreground", { JVMFLAGS: saslOption });
      expect(code).to.equal(2);
      expect(stderr).to.include("HOME/conf/java.env line 2: an assignment overwrites");
    });

    it("honor a custom heap size and ZOOCFGDIR in zkEnv.sh", () => {
      writeTextFile(
        "bin/zkEnv.sh",
        zkEnvScript.replace("1000", "4096").replace("$ZOOBINDIR/../conf", "/srv/zk"),
      );
      expect(runScript("zkServer.sh start-foreground").stdout).to.equal("/srv/zk/zoo.cfg|-Xmx4096m ||4096\n");
      expect(runScript("zkServer.sh --config /a start-foreground").stdout).to.match(/^\/a\/zoo\.cfg\|/);
      expect(runScript("zkServer.sh start-foreground", { ZOOCFG: "/b/c" }).stdout).to.match(/^\/b\/c\|/);
    });

    it("refuse to start if a security option in the original zkServer.sh would be lost", () => {
      writeTextFile("conf/zoo.cfg", `dataDir=${dir}/data\nclientPort=0\nadmin.enableServer=false\n`);
      writeTextFile("bin-apache/zkServer.sh", `#!/bin/sh\nnohup "$JAVA" \\\n  ${saslOption} "$ZOOMAIN"\n`);
      writeFakeProgram(`exec "${process.execPath}" "${programPath}" "$@" --check-config`);
      const { code, stderr } = runScript("zkServer.sh start-foreground");
      expect(code).to.equal(2);
      expect(stderr).to.match(
        /bin-apache\/zkServer\.sh line 3: .* start without -Dzookeeper\.sessionRequireClientSASLAuth;/,
      );
    });
  });

  it("block startup, but not status checks, if a security setting is unknown", async () => {
    const configText = `dataDir=${dir}\nclientPort=${await findFreePort()}\nadmin.enableServer=false\nssl.future=a\n`;
    const file = join(dir, "conf", "zoo.cfg");
    writeFileSync(file, configText);
    const runZabra = (...args: string[]): { status: number | null; stderr: string } =>
      spawnSync(process.execPath, [programPath, ...args, file], { env: {}, encoding: "utf8" });
    expect(runZabra("status").stderr).to.include("no response from 127.0.0.1");
    expect(runZabra("healthcheck").stderr).to.include("no response from");
    expect(runZabra("--print-config").status).to.equal(0);
    expect(runZabra("--print-config", "--check-config").stderr).to.include(
      "security setting would be ignored",
    );
    expect(runZabra().stderr).to.include("security setting would be ignored");
  });

  it("warn that extra arguments to zkServer.sh are ignored", () => {
    writeFakeProgram('echo "$*"');
    const { stdout, stderr } = runScript("zkServer.sh start-foreground zoo.cfg --port 5");
    expect(stdout).to.equal("HOME/bin/../conf/zoo.cfg\n");
    expect(stderr).to.match(/ignoring extra arguments; put options in SERVER_JVMFLAGS/);
    expect(runScript("zkServer.sh start-foreground zoo.cfg").stderr).not.to.include("extra arguments");
  });

  it("list everything that zkServer-initialize.sh --force would delete", () => {
    writeFakeProgram("exit 1");
    for (const name of ["data", "log"]) mkdirSync(join(dir, name, "version-2"), { recursive: true });
    const { code, stdout } = runScript("zkServer-initialize.sh");
    expect(code).to.equal(1);
    expect(stdout).to.match(/--force to delete .*myid .*\(HOME\/data\/version-2, HOME\/log\/version-2\)\n$/);
  });

  it("match the exit codes and key messages of ZooKeeper's scripts", async () => {
    const goldenPath = fileURLToPath(new URL("../../golden/scripts.json", import.meta.url));
    // The scripts of each release print their own version.
    const goldenText = readFileSync(goldenPath, "utf8").replace("3.9.6", ZOOKEEPER_VERSION);
    const apacheResults = JSON.parse(goldenText) as ScriptResults;
    expect(await runScriptSteps(fileURLToPath(new URL("../../../dist", import.meta.url)))).to.deep.equal(
      apacheResults,
    );
  }).timeout(180_000);

  describe("with the Debian package layout", () => {
    /**
     * Sets ZOOCFGDIR explicitly, because auto-detection needs a symlink to /etc/zookeeper/conf that the test
     * cannot create.
     */
    it("source the environment file unless --config is given", () => {
      writeFakeProgram('echo "$ZOO_LOG_DIR, $JMXLOCALONLY, $1"');
      const debianDir = join(dir, "debian");
      mkdirSync(debianDir);
      writeFileSync(
        join(debianDir, "environment"),
        `ZOOCFGDIR=${debianDir}\nZOOCFG=${debianDir}/zoo.cfg\nZOO_LOG_DIR=/var/log/zookeeper\nJMXLOCALONLY=true\n`,
      );
      const result = runScript("zkServer.sh start-foreground", { ZOOCFGDIR: debianDir });
      expect(result.stdout).to.equal("/var/log/zookeeper, , HOME/debian/zoo.cfg\n");
      expect(runScript(`zkServer.sh --config ${dir}/conf start-foreground`).stdout).to.equal(
        ", , HOME/conf/zoo.cfg\n",
      );
    });
  });

  it("do not terminate the calling shell when sourced", () => {
    writeFakeProgram('echo "$@"', "cat", "exit 3");
    const buildSourcingScript = (name: string): string =>
      `. ${dir}/bin/${name} -n 3 <<END\nls /\nEND\necho "code $?"\n`;
    const callerPath = join(dir, "caller");
    const runCaller = (shell: string, script: string): RunResult => {
      writeFileSync(callerPath, script);
      const env = { PATH: process.env["PATH"], ZABRA_PROGRAM: join(dir, "zabra") };
      const { status, stdout, stderr } = spawnSync(shell, [callerPath], { env, encoding: "utf8" });
      return { code: status, stdout, stderr };
    };
    expect(runCaller("bash", buildSourcingScript("zkCli.sh"))).to.deep.equal({
      code: 0,
      stdout: "shell -n 3\nls /\ncode 3\n",
      stderr: "",
    });
    for (const name of scriptNames) {
      expect(runCaller("bash", buildSourcingScript(name)).stdout, name).to.match(/(^|\n)code \d+\n$/);
      // If sh is dash, a sourced script receives neither its file name nor its arguments.
      expect(runCaller("sh", buildSourcingScript(name)).stdout, name).to.match(/(^|\n)code \d+\n$/);
    }
  });

  it("print the usage for an unknown command", () => {
    writeFakeProgram("exit 9");
    const { code, stderr } = runScript("zkServer.sh begin");
    expect(code).to.equal(0);
    expect(stderr).to.match(/usage: .*start-foreground/);
  });

  it("report why a server failed to start", () => {
    writeFakeProgram('[ "$1" = --print-config ] || echo "port is taken"', "exit 1");
    const { code, stdout, stderr } = runScript("zkServer.sh start");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/port is taken/);
    expect(existsSync(join(dir, "data", "zookeeper_server.pid"))).to.equal(false);
  });

  it("report a startup failure for an invalid configuration even if the server exits slowly", () => {
    writeFakeProgram(
      'case "$*" in *--check-config*) echo "tickTime=soon"; exit 2 ;; --print-config*) exit 2 ;; esac',
      "exec sleep 5",
    );
    const { code, stdout, stderr } = runScript("zkServer.sh start");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/tickTime=soon/);
  });

  it("do not stop the server on restart if the configuration is invalid", () => {
    writeFakeProgram('case "$*" in *--check-config*) echo "tickTime=soon"; exit 2 ;; esac');
    const { code, stdout, stderr } = runScript("zkServer.sh restart");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/tickTime=soon\n.*no server was stopped/);
  });

  describe("do not stop an unrelated process that has reused the server's PID", () => {
    const unrelatedProcesses: [string, readonly string[]][] = [
      ["a sleep process", ["sleep", "60"]],
      ["a process that tails the ZooKeeper log", ["tail", "-f", "zookeeper.log"]],
      ["a process that tails zoo.cfg", ["tail", "-f", "conf/zoo.cfg"]],
    ];
    for (const [name, [command, ...args]] of unrelatedProcesses)
      it(name, () => {
        writeFakeProgram("exit 1");
        writeFileSync(join(dir, "zookeeper.log"), "");
        const otherProcess = spawn(command, args, { stdio: "ignore", cwd: dir });
        mkdirSync(join(dir, "data"));
        writeFileSync(join(dir, "data", "zookeeper_server.pid"), String(otherProcess.pid));
        expect(runScript("zkServer.sh stop")).to.deep.include({
          code: 0,
          stdout: "Stopping zookeeper ... STOPPED\n",
        });
        expect(otherProcess.kill(), "the process should still be running").to.equal(true);
      });

    it("a server with a different data directory", async () => {
      writeFakeProgram("exit 1");
      const otherProcess = spawn(process.execPath, [
        programPath,
        "--port",
        "0",
        "--data-dir",
        join(dir, "other"),
      ]);
      await once(otherProcess.stdout, "data");
      mkdirSync(join(dir, "data"));
      writeFileSync(join(dir, "data", "zookeeper_server.pid"), String(otherProcess.pid));
      runScript("zkServer.sh stop");
      const exitPromise = once(otherProcess, "exit");
      expect(otherProcess.kill("SIGKILL"), "the process should still be running").to.equal(true);
      expect((await exitPromise)[1]).to.equal("SIGKILL");
    });
  });

  it("stop a server that was started without the scripts", async function () {
    skipUnless(this, "linux");
    writeFakeProgram("exit 1");
    const server = spawn(process.execPath, [programPath, "--port", "0", "--data-dir", join(dir, "data")]);
    await once(server.stdout, "data");
    const exitPromise = once(server, "exit");
    writeFileSync(join(dir, "data", "zookeeper_server.pid"), String(server.pid));
    runScript("zkServer.sh stop");
    expect(await exitPromise).to.deep.equal([0, null]);
  });

  it("manage a server with the start, status and stop commands", async () => {
    writeFakeProgram(`exec '${process.execPath}' '${programPath}' "$@"`);
    const file = join(dir, "conf", "zoo.cfg");
    writeFileSync(
      file,
      `${readFileSync(file, "utf8")}clientPort=${await findFreePort()}\nadmin.enableServer=false\n`,
    );
    const env = { ZOOPIDFILE: join(dir, "run", "pid") };
    try {
      expect(runScript("zkServer.sh start", env)).to.deep.include({
        code: 0,
        stdout: "Starting zookeeper ... STARTED\n",
      });
      let status = runScript("zkServer.sh status", env);
      while (status.code !== 0) status = runScript("zkServer.sh status", env);
      expect(status.stdout).to.match(/^Mode: standalone$/m);
      expect(runScript("zkServer.sh start", env)).to.deep.include({ code: 1 });
      expect(runScript("zkCleanup.sh -n 3").code).to.equal(0);
      expect(runScript("zkCleanup.sh -n 2").code).to.equal(1);
      expect(runScript("zkServer-initialize.sh --force").stdout).to.match(/stop the server first/);
    } finally {
      expect(runScript("zkServer.sh stop", env)).to.deep.include({
        code: 0,
        stdout: "Stopping zookeeper ... STOPPED\n",
      });
    }
    const { code, stderr } = runScript("zkServer.sh status", env);
    expect(code).to.equal(1);
    expect(stderr).to.match(/probably not running/);
  });

  it("reinitialize existing data directories only with --force", () => {
    writeFakeProgram("exit 1");
    expect(runScript("zkServer-initialize.sh --myid=3").code).to.equal(0);
    expect(readFileSync(join(dir, "data", "myid"), "utf8")).to.equal("3\n");
    for (const name of ["data", "log"])
      expect([
        existsSync(join(dir, name, "version-2")),
        existsSync(join(dir, name, "initialize")),
      ]).to.deep.equal([true, true]);
    const logFile = join(dir, "log", "version-2", "log.1");
    writeFileSync(logFile, "");
    expect(runScript("zkServer-initialize.sh --myid 4")).to.deep.include({ code: 1 });
    expect(existsSync(logFile)).to.equal(true);
    expect(runScript("zkServer-initialize.sh --myid 4 --force").code).to.equal(0);
    expect(existsSync(logFile)).to.equal(false);
  });
});
