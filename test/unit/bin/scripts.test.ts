import { spawn, spawnSync } from "node:child_process";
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
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { scriptAnswers, type ScriptAnswers } from "../../support/scriptSteps.ts";
import { freePort } from "../../support/freePorts.ts";
import { skipUnless } from "../../support/platform.ts";

const scripts = fileURLToPath(new URL("../../../src/bin/", import.meta.url));
const names = ["zkServer.sh", "zkCli.sh", "zkCleanup.sh", "zkServer-initialize.sh"];
const built = fileURLToPath(new URL("../../../dist/bin/zabra.js", import.meta.url));

interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

describe("the ZooKeeper-compatible scripts", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "posix");
  });
  let folder = "";

  /** Creates a directory laid out like a ZooKeeper distribution, with symlinks to the scripts. */
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-scripts-"));
    for (const name of ["bin", "conf"]) mkdirSync(join(folder, name));
    for (const name of names) symlinkSync(join(scripts, name), join(folder, "bin", name));
    writeFileSync(join(folder, "conf", "zoo.cfg"), `dataDir=${folder}/data\ndataLogDir = ${folder}/log\n`);
  });

  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  function run(words: string, env: Record<string, string> = {}, program = "zabra"): Outcome {
    const [script, ...rest] = words.split(" ");
    const { status, stdout, stderr } = spawnSync(join(folder, "bin", script), rest, {
      env: { PATH: process.env["PATH"], ZABRA_PROGRAM: join(folder, program), ...env },
      encoding: "utf8",
    });
    return {
      code: status,
      stdout: stdout.replaceAll(folder, "HOME"),
      stderr: stderr.replaceAll(folder, "HOME"),
    };
  }

  function program(...lines: string[]): void {
    writeFileSync(join(folder, "zabra"), `#!/bin/sh\n${lines.join("\n")}\n`);
    chmodSync(join(folder, "zabra"), 0o755);
  }

  describe("find the configuration and environment variables", () => {
    const cases: [string, string, Record<string, string>, string][] = [
      ["beside the folder of the script", "zkServer.sh start-foreground", {}, "HOME/bin/../conf/zoo.cfg"],
      ["by its name", "zkServer.sh start-foreground b.cfg", {}, "HOME/bin/../conf/b.cfg"],
      ["by its path", "zkServer.sh start-foreground /etc/b.cfg", {}, "/etc/b.cfg"],
      ["in another folder", "zkServer.sh --config /etc/zk start-foreground", {}, "/etc/zk/zoo.cfg"],
      ["by ZOOCFGDIR and ZOOCFG", "zkServer.sh start-foreground", { ZOOCFGDIR: "/a", ZOOCFG: "b" }, "/a/b"],
    ];
    for (const [name, words, env, expected] of cases) {
      it(name, () => {
        program('echo "$*"');
        expect(run(words, env)).to.deep.include({ code: 0, stdout: `${expected}\n` });
      });
    }

    it("from zookeeper-env.sh and java.env", () => {
      program('echo "$JVMFLAGS, $SERVER_JVMFLAGS, $ZABRA_ENV_FILES"');
      writeFileSync(join(folder, "conf", "zookeeper-env.sh"), "JVMFLAGS=-Da=$(echo 1)\n");
      writeFileSync(join(folder, "conf", "java.env"), "[[ a == a ]] && SERVER_JVMFLAGS=-Xmx1g\n");
      expect(run("zkServer.sh start-foreground").stdout).to.equal("-Da=1, -Xmx1g, done\n");
    });
  });

  describe("with options set in ZooKeeper's original scripts", () => {
    const option = "-Dzookeeper.sessionRequireClientSASLAuth=true";
    /** Behaves like ZooKeeper's zkEnv.sh. */
    const zkEnv = [
      '[ -n "$ZOOCFGDIR" ] || ZOOCFGDIR="$ZOOBINDIR/../conf"',
      'ZOOCFG="$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}"',
      '[ ! -f "$ZOOCFGDIR/java.env" ] || . "$ZOOCFGDIR/java.env"',
      "PATH=/nowhere type -p java || exit 1",
      "ZK_SERVER_HEAP=${ZK_SERVER_HEAP:-1000}",
      'export SERVER_JVMFLAGS="-Xmx${ZK_SERVER_HEAP}m $SERVER_JVMFLAGS"',
      "",
    ].join("\n");

    function write(file: string, text: string): void {
      mkdirSync(join(folder, file, ".."), { recursive: true });
      writeFileSync(join(folder, file), text);
    }

    beforeEach(() => program('echo "$1|$SERVER_JVMFLAGS|$JVMFLAGS|$ZK_SERVER_HEAP"'));

    for (const file of ["bin/zkEnv.sh", "libexec/zkEnv.sh"])
      it(`forward the options from ${file} and source java.env only once`, () => {
        write(file, `${zkEnv}. "$ZOOBINDIR/more.sh"`);
        write("bin/more.sh", `SERVER_JVMFLAGS=$SERVER_JVMFLAGS${option}`);
        write("conf/java.env", "JVMFLAGS=$JVMFLAGS-Da");
        expect(run("zkServer.sh start-foreground").stdout).to.equal(
          `HOME/bin/../conf/zoo.cfg|${option}|-Da|\n`,
        );
      });

    it("use a heap size and a configuration directory that were edited into zkEnv.sh", () => {
      write("bin/zkEnv.sh", zkEnv.replace("1000", "4096").replace("$ZOOBINDIR/../conf", "/srv/zk"));
      expect(run("zkServer.sh start-foreground").stdout).to.equal("/srv/zk/zoo.cfg|-Xmx4096m ||4096\n");
      expect(run("zkServer.sh --config /a start-foreground").stdout).to.match(/^\/a\/zoo\.cfg\|/);
      expect(run("zkServer.sh start-foreground", { ZOOCFG: "/b/c" }).stdout).to.match(/^\/b\/c\|/);
    });

    it("do not start if a security option from the replaced zkServer.sh would be lost", () => {
      write("conf/zoo.cfg", `dataDir=${folder}/data\nclientPort=0\nadmin.enableServer=false\n`);
      write("bin-apache/zkServer.sh", `#!/bin/sh\nnohup "$JAVA" \\\n  ${option} "$ZOOMAIN"\n`);
      program(`exec "${process.execPath}" "${built}" "$@" --check-config`);
      const { code, stderr } = run("zkServer.sh start-foreground");
      expect(code).to.equal(2);
      expect(stderr).to.match(
        /bin-apache\/zkServer\.sh line 3: .* lose -Dzookeeper\.sessionRequireClientSASLAuth;/,
      );
    });
  });

  it("allow status checks but not startup if a security setting is unknown", async () => {
    const lines = `dataDir=${folder}\nclientPort=${await freePort()}\nadmin.enableServer=false\nssl.future=a\n`;
    const file = join(folder, "conf", "zoo.cfg");
    writeFileSync(file, lines);
    const zabra = (...words: string[]): { status: number | null; stderr: string } =>
      spawnSync(process.execPath, [built, ...words, file], { env: {}, encoding: "utf8" });
    expect(zabra("status").stderr).to.include("no answer from 127.0.0.1");
    expect(zabra("healthcheck").stderr).to.include("does not answer");
    expect(zabra("--print-config").status).to.equal(0);
    expect(zabra("--print-config", "--check-config").stderr).to.include("security setting would be ignored");
    expect(zabra().stderr).to.include("security setting would be ignored");
  });

  it("warn about ignored arguments and explain where options belong", () => {
    program('echo "$*"');
    const { stdout, stderr } = run("zkServer.sh start-foreground zoo.cfg --port 5");
    expect(stdout).to.equal("HOME/bin/../conf/zoo.cfg\n");
    expect(stderr).to.match(/only the first two words count; write options into SERVER_JVMFLAGS/);
    expect(run("zkServer.sh start-foreground zoo.cfg").stderr).not.to.include("count");
  });

  it("list everything that zkServer-initialize.sh --force would delete", () => {
    program("exit 1");
    for (const name of ["data", "log"]) mkdirSync(join(folder, name, "version-2"), { recursive: true });
    const { code, stdout } = run("zkServer-initialize.sh");
    expect(code).to.equal(1);
    expect(stdout).to.match(/--force deletes .*myid: HOME\/data\/version-2, HOME\/log\/version-2\n$/);
  });

  it("match ZooKeeper's exit codes and the messages that tools look for", async () => {
    const golden = fileURLToPath(new URL("../../golden/scripts.json", import.meta.url));
    const apache = JSON.parse(readFileSync(golden, "utf8")) as ScriptAnswers;
    expect(await scriptAnswers(fileURLToPath(new URL("../../../dist", import.meta.url)))).to.deep.equal(
      apache,
    );
  }).timeout(180_000);

  describe("find the configuration of the Debian package", () => {
    /**
     * The test cannot create a link to /etc/zookeeper/conf, so it sets the variable instead of relying on the
     * search.
     */
    it("through its environment file, unless --config overrides it", () => {
      program('echo "$ZOO_LOG_DIR, $JMXLOCALONLY, $1"');
      const debian = join(folder, "debian");
      mkdirSync(debian);
      writeFileSync(
        join(debian, "environment"),
        `ZOOCFGDIR=${debian}\nZOOCFG=${debian}/zoo.cfg\nZOO_LOG_DIR=/var/log/zookeeper\nJMXLOCALONLY=true\n`,
      );
      const found = run("zkServer.sh start-foreground", { ZOOCFGDIR: debian });
      expect(found.stdout).to.equal("/var/log/zookeeper, , HOME/debian/zoo.cfg\n");
      expect(run(`zkServer.sh --config ${folder}/conf start-foreground`).stdout).to.equal(
        ", , HOME/conf/zoo.cfg\n",
      );
    });
  });

  it("return their exit code to a script that sources them, without exiting it", () => {
    program('echo "$@"', "cat", "exit 3");
    const reads = (name: string): string => `. ${folder}/bin/${name} -n 3 <<END\nls /\nEND\necho "code $?"\n`;
    const caller = join(folder, "caller");
    const runCaller = (shell: string, script: string): Outcome => {
      writeFileSync(caller, script);
      const env = { PATH: process.env["PATH"], ZABRA_PROGRAM: join(folder, "zabra") };
      const { status, stdout, stderr } = spawnSync(shell, [caller], { env, encoding: "utf8" });
      return { code: status, stdout, stderr };
    };
    expect(runCaller("bash", reads("zkCli.sh"))).to.deep.equal({
      code: 0,
      stdout: "shell -n 3\nls /\ncode 3\n",
      stderr: "",
    });
    for (const name of names) {
      expect(runCaller("bash", reads(name)).stdout, name).to.match(/(^|\n)code \d+\n$/);
      // If sh is dash, a sourced script receives neither its file name nor its arguments.
      expect(runCaller("sh", reads(name)).stdout, name).to.match(/(^|\n)code \d+\n$/);
    }
  });

  it("print the usage for an unknown command", () => {
    program("exit 9");
    const { code, stderr } = run("zkServer.sh begin");
    expect(code).to.equal(0);
    expect(stderr).to.match(/usage: .*start-foreground/);
  });

  it("report why a server failed to start", () => {
    program('[ "$1" = --print-config ] || echo "port is taken"', "exit 1");
    const { code, stdout, stderr } = run("zkServer.sh start");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/port is taken/);
    expect(existsSync(join(folder, "data", "zookeeper_server.pid"))).to.equal(false);
  });

  it("fail if the server rejects its configuration, no matter how long that takes", () => {
    program(
      'case "$*" in *--check-config*) echo "tickTime=soon"; exit 2 ;; --print-config*) exit 2 ;; esac',
      "exec sleep 5",
    );
    const { code, stdout, stderr } = run("zkServer.sh start");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/tickTime=soon/);
  });

  it("do not stop the server on restart if the configuration is invalid", () => {
    program('case "$*" in *--check-config*) echo "tickTime=soon"; exit 2 ;; esac');
    const { code, stdout, stderr } = run("zkServer.sh restart");
    expect([code, stdout]).to.deep.equal([1, "Starting zookeeper ... FAILED TO START\n"]);
    expect(stderr).to.match(/tickTime=soon\n.*no server was stopped/);
  });

  describe("do not stop an unrelated process that has reused the server's PID", () => {
    const strangers: [string, readonly string[]][] = [
      ["a sleep", ["sleep", "60"]],
      ["a reader of a log of ZooKeeper", ["tail", "-f", "zookeeper.log"]],
      ["a reader of the configuration", ["tail", "-f", "conf/zoo.cfg"]],
    ];
    for (const [name, [command, ...words]] of strangers)
      it(name, () => {
        program("exit 1");
        writeFileSync(join(folder, "zookeeper.log"), "");
        const other = spawn(command, words, { stdio: "ignore", cwd: folder });
        mkdirSync(join(folder, "data"));
        writeFileSync(join(folder, "data", "zookeeper_server.pid"), String(other.pid));
        expect(run("zkServer.sh stop")).to.deep.include({
          code: 0,
          stdout: "Stopping zookeeper ... STOPPED\n",
        });
        expect(other.kill(), "it still runs").to.equal(true);
      });

    it("a server with a different data directory", async () => {
      program("exit 1");
      const other = spawn(process.execPath, [built, "--port", "0", "--data-dir", join(folder, "other")]);
      await once(other.stdout, "data");
      mkdirSync(join(folder, "data"));
      writeFileSync(join(folder, "data", "zookeeper_server.pid"), String(other.pid));
      run("zkServer.sh stop");
      const ended = once(other, "exit");
      expect(other.kill("SIGKILL"), "it still runs").to.equal(true);
      expect((await ended)[1]).to.equal("SIGKILL");
    });
  });

  it("stop a server that was started without them", async function () {
    skipUnless(this, "linux");
    program("exit 1");
    const server = spawn(process.execPath, [built, "--port", "0", "--data-dir", join(folder, "data")]);
    await once(server.stdout, "data");
    const ended = once(server, "exit");
    writeFileSync(join(folder, "data", "zookeeper_server.pid"), String(server.pid));
    run("zkServer.sh stop");
    expect(await ended).to.deep.equal([0, null]);
  });

  it("start a server, report its status and stop it", async () => {
    program(`exec '${process.execPath}' '${built}' "$@"`);
    const file = join(folder, "conf", "zoo.cfg");
    writeFileSync(
      file,
      `${readFileSync(file, "utf8")}clientPort=${await freePort()}\nadmin.enableServer=false\n`,
    );
    const env = { ZOOPIDFILE: join(folder, "run", "pid") };
    try {
      expect(run("zkServer.sh start", env)).to.deep.include({
        code: 0,
        stdout: "Starting zookeeper ... STARTED\n",
      });
      let status = run("zkServer.sh status", env);
      while (status.code !== 0) status = run("zkServer.sh status", env);
      expect(status.stdout).to.match(/^Mode: standalone$/m);
      expect(run("zkServer.sh start", env)).to.deep.include({ code: 1 });
      expect(run("zkCleanup.sh -n 3").code).to.equal(0);
      expect(run("zkCleanup.sh -n 2").code).to.equal(1);
      expect(run("zkServer-initialize.sh --force").stdout).to.match(/stop it first/);
    } finally {
      expect(run("zkServer.sh stop", env)).to.deep.include({
        code: 0,
        stdout: "Stopping zookeeper ... STOPPED\n",
      });
    }
    const { code, stderr } = run("zkServer.sh status", env);
    expect(code).to.equal(1);
    expect(stderr).to.match(/probably not running/);
  });

  it("initialize the directories of a new server and keep old data unless forced", () => {
    program("exit 1");
    expect(run("zkServer-initialize.sh --myid=3").code).to.equal(0);
    expect(readFileSync(join(folder, "data", "myid"), "utf8")).to.equal("3\n");
    for (const name of ["data", "log"])
      expect([
        existsSync(join(folder, name, "version-2")),
        existsSync(join(folder, name, "initialize")),
      ]).to.deep.equal([true, true]);
    const data = join(folder, "log", "version-2", "log.1");
    writeFileSync(data, "");
    expect(run("zkServer-initialize.sh --myid 4")).to.deep.include({ code: 1 });
    expect(existsSync(data)).to.equal(true);
    expect(run("zkServer-initialize.sh --myid 4 --force").code).to.equal(0);
    expect(existsSync(data)).to.equal(false);
  });
});
