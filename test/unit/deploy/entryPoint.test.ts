import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { skipUnless } from "../../harness/platform.ts";

const entryPointPath = fileURLToPath(new URL("../../../deploy/docker-entrypoint.sh", import.meta.url));

describe("the Docker image entrypoint", () => {
  before(function () {
    skipUnless(this, "linux");
  });
  let dir = "";
  let configPath = "";

  beforeEach(() => {
    // As root, the entrypoint changes to a user that may be unable to enter TMPDIR.
    dir = mkdtempSync(join(process.getuid?.() === 0 ? "/tmp" : tmpdir(), "zabra-image-"));
    configPath = join(dir, "conf", "zoo.cfg");
    mkdirSync(join(dir, "conf"));
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  /** Runs a command through the entrypoint and returns its standard output. The default command is `env`. */
  function runEntryPoint(
    envVars: Record<string, string> = {},
    command: readonly string[] = ["env"],
    expectedStderr = "",
  ): string {
    const dirNames = { CONF_DIR: "conf", DATA_DIR: "data", DATA_LOG_DIR: "datalog", LOG_DIR: "logs" };
    const env: Record<string, string | undefined> = { PATH: process.env["PATH"], ...envVars };
    for (const [name, value] of Object.entries(dirNames)) env[`ZOO_${name}`] = join(dir, value);
    const { status, stdout, stderr } = spawnSync(entryPointPath, command, { env, encoding: "utf8" });
    expect([status, stderr.replace(/^Using config: .*\n/, "")]).to.deep.equal([0, expectedStderr]);
    return stdout;
  }

  describe("as root", () => {
    const withoutCapabilities = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"];

    before(function () {
      // The root user of a user namespace may be its only user.
      skipUnless(this, "chown");
      if (process.getuid?.() === 0 && spawnSync("setpriv", ["--bounding-set=-all", "true"]).status === 0)
        return;
      process.stdout.write("skipped: dropping capabilities needs setpriv and root with CAP_SETPCAP\n");
      this.skip();
    });

    /** Starts a zkServer.sh that prints its user ID, and returns all output. */
    function startServer(envVars: Record<string, string>, prefix: readonly string[] = []): string {
      chmodSync(dir, 0o755);
      writeFileSync(join(dir, "zkServer.sh"), '#!/bin/sh\necho "uid $(id -u)"\n', { mode: 0o755 });
      const env = {
        PATH: `${dir}:${process.env["PATH"]}`,
        ZOO_CONF_DIR: join(dir, "conf"),
        ZOO_DATA_DIR: join(dir, "data"),
        ZOO_DATA_LOG_DIR: join(dir, "data"),
        ZOO_LOG_DIR: join(dir, "logs"),
        ...envVars,
      };
      const [command, ...args] = [...prefix, entryPointPath, "zkServer.sh"];
      const { stdout, stderr } = spawnSync(command, args, { env, encoding: "utf8" });
      return stderr + stdout;
    }

    it("stays root only if the server's user cannot read the JAAS file", () => {
      const file = join(dir, "jaas.conf");
      writeFileSync(file, "", { mode: 0o600 });
      const env = { ALLOW_ANONYMOUS_LOGIN: "yes", JVMFLAGS: `-Djava.security.auth.login.config=${file}` };
      expect(startServer(env)).to.match(/runs as root, because user 1001 cannot read .*\nuid 0\n$/);
      chmodSync(file, 0o644);
      expect(startServer(env)).to.equal("uid 1001\n");
    });

    it("gives other users no access to a generated zoo.cfg with a password", () => {
      startServer({ ZOO_CFG_EXTRA: "ssl.keyStore.password=secret" });
      const { mode, uid } = statSync(join(dir, "conf/zoo.cfg"));
      expect([mode & 0o007, uid]).to.deep.equal([0, 1000]);
    });

    it("stays root without the capabilities to change the user", () => {
      expect(startServer({}, withoutCapabilities)).to.match(/^warning: .*capabilities.*\nuid 0\n$/);
    });

    it("needs write access to the data, but not its ownership", () => {
      const withoutChown = ["setpriv", "--bounding-set=-chown", "--inh-caps=-chown"];
      for (const name of ["conf", "data", "logs"]) {
        mkdirSync(join(dir, name), { recursive: true });
        chmodSync(join(dir, name), name === "data" ? 0o755 : 0o777);
      }
      expect(startServer({}, withoutChown)).to.match(/cannot write to \S+data, .*make it writable for user/);
      chmodSync(join(dir, "data"), 0o777);
      expect(startServer({}, withoutChown)).to.match(/^uid [1-9]\d*\n$/);
    });

    it("names the user to set if root cannot write the data without its capabilities", () => {
      mkdirSync(join(dir, "data/version-2"), { recursive: true, mode: 0o755 });
      chownSync(join(dir, "data/version-2"), 1000, 1000);
      expect(startServer({}, withoutCapabilities)).to.match(/capabilities were dropped; add user: "1000"/);
    });
  });

  it("writes the same default configuration as the official ZooKeeper image", () => {
    runEntryPoint();
    expect(readFileSync(configPath, "utf8").replaceAll(dir, "").trim().split("\n")).to.have.members([
      "dataDir=/data",
      "dataLogDir=/datalog",
      "tickTime=2000",
      "initLimit=5",
      "syncLimit=2",
      "autopurge.snapRetainCount=3",
      "autopurge.purgeInterval=0",
      "maxClientCnxns=60",
      "standaloneEnabled=true",
      "admin.enableServer=true",
      "server.1=localhost:2888:3888;2181",
    ]);
    expect(readFileSync(join(dir, "data", "myid"), "utf8")).to.equal("1\n");
  });

  it("builds the configuration from environment variables", () => {
    const servers = [1, 2, 3].map((id) => `server.${id}=zoo${id}:2888:3888;2181`);
    const envVars = {
      ZOO_SERVERS: servers.join(" "),
      ZOO_MY_ID: "2",
      ZOO_TICK_TIME: "1000",
      ZOO_4LW_COMMANDS_WHITELIST: "*",
      ZOO_CFG_EXTRA: "snapCount=5 reconfigEnabled=true",
    };
    runEntryPoint(envVars);
    const { config, warnings } = loadConfig({ file: configPath, env: envVars });
    expect(warnings.filter((text) => /ZOO_|unknown/.test(text))).to.deep.equal([]);
    expect(config.ensemble?.sid).to.equal(2n);
    expect(config.network.clientAddress?.port).to.equal(2181);
    expect(config.sessions.tickTimeMs).to.equal(1000);
    expect(config.fourLetterWords.whitelist).to.equal("*");
    expect([config.disk.snapCount, config.ensemble?.reconfigEnabled]).to.deep.equal([5, true]);
  });

  it("does not overwrite an existing zoo.cfg or myid", () => {
    writeFileSync(configPath, "dataDir=/elsewhere\n");
    mkdirSync(join(dir, "data"));
    writeFileSync(join(dir, "data", "myid"), "7\n");
    runEntryPoint({ ZOO_MY_ID: "1" });
    expect(readFileSync(configPath, "utf8")).to.equal("dataDir=/elsewhere\n");
    expect(readFileSync(join(dir, "data", "myid"), "utf8")).to.equal("7\n");
    expect(existsSync(join(dir, "datalog"))).to.equal(true);
  });

  it("binds the AdminServer to all interfaces unless an address is configured", () => {
    const flags = /^SERVER_JVMFLAGS=(.*)$/m.exec(runEntryPoint({ SERVER_JVMFLAGS: "-Xmx1g" }))?.[1] ?? "";
    expect(flags).to.match(/ -Xmx1g$/);
    const getAdminAddress = (extraSettings: string): string | undefined => {
      writeFileSync(configPath, `dataDir=${dir}\nclientPort=1\n${extraSettings}`);
      const { source } = loadConfig({ file: configPath, env: { SERVER_JVMFLAGS: flags } }).config;
      return source.effective.get("admin.serverAddress")?.value;
    };
    expect([getAdminAddress(""), getAdminAddress("admin.serverAddress=::1")]).to.deep.equal([
      "0.0.0.0",
      "::1",
    ]);
  });

  it("binds the AdminServer to all interfaces even if java.env sets SERVER_JVMFLAGS", () => {
    const scriptsDir = fileURLToPath(new URL("../../../src/bin", import.meta.url));
    writeFileSync(join(dir, "conf", "java.env"), "export SERVER_JVMFLAGS=-Xmx1g\n");
    writeFileSync(join(dir, "program"), '#!/bin/sh\necho "flags $SERVER_JVMFLAGS"\n', { mode: 0o755 });
    const env = { ZOOCFGDIR: join(dir, "conf"), ZABRA_PROGRAM: join(dir, "program") };
    const output = runEntryPoint(env, [join(scriptsDir, "zkServer.sh"), "start-foreground"]);
    expect(output).to.contain("flags -Dzookeeper.admin.serverAddress=0.0.0.0 -Xmx1g\n");
  });

  it("derives superDigest from ZOO_SUPER_PASSWORD or ZOO_SUPER_PASSWORD_FILE", () => {
    const secretFile = join(dir, "secret");
    writeFileSync(secretFile, "pass word\n");
    const envCases: Record<string, string>[] = [
      { ZOO_SUPER_PASSWORD: "pass word" },
      { ZOO_SUPER_PASSWORD_FILE: secretFile },
    ];
    for (const envVars of envCases) {
      const output = runEntryPoint(envVars);
      expect(output).not.to.match(/pass word|SUPER_PASSWORD/);
      const flags = /^SERVER_JVMFLAGS=(.*)$/m.exec(output)?.[1];
      const { superDigest } = loadConfig({ file: configPath, env: { SERVER_JVMFLAGS: flags } }).config.auth;
      expect(superDigest).to.equal(`super:${createHash("sha1").update("super:pass word").digest("base64")}`);
    }
    expect(runEntryPoint({ ZOO_SUPER_PASSWORD: "" })).not.to.contain("superDigest");
    writeFileSync(secretFile, "\n");
    const expectedStderr = `warning: ZOO_SUPER_PASSWORD_FILE: ${secretFile} is empty, so there is no user super; write a password\n`;
    expect(runEntryPoint({ ZOO_SUPER_PASSWORD_FILE: secretFile }, ["env"], expectedStderr)).not.to.contain(
      "superDigest",
    );
  });
});
