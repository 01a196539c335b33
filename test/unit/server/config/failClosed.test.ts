import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import type { ConfigInput } from "../../../../src/server/config/defaultsAndOverrides.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("the security configuration", function () {
  this.timeout(60_000);
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-closed-"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function write(name: string, text: string | Buffer): string {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  }

  function load(input: ConfigInput = {}, line = ""): LoadedConfig {
    const file = write("zoo.cfg", `clientPort=2181\n${line}\n`);
    return loadConfig({ file, overrides: { memory: true }, ...input });
  }

  function getError(input: ConfigInput = {}, line = ""): string {
    try {
      load(input, line);
    } catch (error) {
      if (error instanceof ZabraError) return error.message;
      throw error;
    }
    return "started";
  }

  const option = "-Dzookeeper.audit.enable=true";
  const assignment = `SERVER_JVMFLAGS="$SERVER_JVMFLAGS ${option}"`;

  describe("in java.env", () => {
    before(function () {
      skipUnless(this, "posix");
    });

    const appliedCases: Record<string, string | Buffer> = {
      "in an if": `if [ -f "$ZOOCFGDIR/zoo.cfg" ]; then\n  ${assignment}\nfi`,
      "in a sourced file": '. "$(dirname "${BASH_SOURCE[0]}")/extra"',
      "from a command": `JVMFLAGS=$(echo ${option})`,
      "in a function": `f() { ${assignment}; }\nf`,
      "before a false condition": `${assignment}\n[ -f /missing ] && . /missing`,
      "after a condition that is false": `OPTS=-Dzookeeper.enforce.auth.enabled=true\nif false; then JVMFLAGS=$OPTS; fi\n${assignment}`,
      "after an unrelated failure": `JAVA_HOME=$(missing-command)\nmissing-command\n${assignment}`,
      "next to a failed host name": `JVMFLAGS="-Djava.rmi.server.hostname=$(missing-command -f) ${option}"`,
      "after a failed variable for an ignored option": `H=$(cat /missing)\nJVMFLAGS="-Xloggc:$H.log ${option}"`,
      "next to client options": `CLIENT_JVMFLAGS=-Dzookeeper.ssl.keyStore.location=/a\n${assignment}`,
      "with shell options and output": `set -eux\n${assignment}\necho "$SERVER_JVMFLAGS" >&2\nset +a`,
      "after a background job": `sleep 600 &\n${assignment}`,
      "with CRLF and a byte order mark": `\ufeffif true; then\r\n${assignment}\r\nfi\r\n`,
      "in UTF-16": Buffer.from(`\ufeff${assignment}\r\n`, "utf16le"),
    };
    for (const [name, text] of Object.entries(appliedCases))
      it(`is applied ${name}`, () => {
        write("extra", assignment);
        write("java.env", text);
        expect(load().config.audit.enabled).to.equal(true);
      });

    const password = "-Dzookeeper.ssl.keyStore.password=hunter2";
    /** The mistake is on line 2. */
    const rejectedCases: Record<string, string> = {
      "a missing sourced file": ". /missing",
      "a syntax error": `fi ${password}`,
      "an unterminated quote": `JVMFLAGS="${password}`,
      "an exit": "exit 0",
      "options without quotes": `JVMFLAGS=-Xmx1g ${password}`,
      "exported options without quotes": `export JVMFLAGS=-Xmx1g ${password}`,
      "spaces around the equals sign": `JVMFLAGS = "${password}"`,
      "typographic quotes": `JVMFLAGS=“${password}”`,
      "a missing space": `JVMFLAGS="-Xmx1g${password}"`,
      "a missing -D": `JVMFLAGS=${password.slice(2)}`,
      "options from a missing file": 'export JVMFLAGS="$(cat /missing | tr a b)"',
      "a password from a missing file": 'A=$(cat /missing)\nJVMFLAGS="-Dzookeeper.ssl.keyStore.password=$A"',
      "a variable that nothing reads": `JAVA_OPTS=${password}`,
      "an invalid value": 'JVMFLAGS="-Dzookeeper.audit.enable=yes"\nJVMFLAGS="$JVMFLAGS -Xmx1g"',
    };
    for (const [name, text] of Object.entries(rejectedCases))
      it(`prevents startup, but not inspection, after ${name}`, () => {
        const path = write("java.env", `A=1\n${text}`);
        expect(getError()).to.include(`${path} line 2:`).and.not.include("hunter2");
        expect(load({ isReadOnly: true }).warnings.join()).not.to.include("hunter2");
      });

    it("names the line in a sourced file", () => {
      const path = write("extra", "\n\nJVMFLAGS=-Dzookeeper.audit.enable=1");
      write("java.env", `. ${path}`);
      expect(getError()).to.include(`${path} line 3:`);
    });

    for (const isSourced of [false, true]) {
      const getInput = (): ConfigInput => ({ env: isSourced ? { ZABRA_ENV_FILES: dir } : {} });
      const start = isSourced ? "zkServer.sh" : "zabra";

      it(`prevents startup with ${start} if the file is a dangling link or unreadable`, () => {
        symlinkSync("target", join(dir, "java.env"));
        expect(getError(getInput())).to.match(/java\.env is a link to a missing file/);
        mkdirSync(join(dir, "target"));
        expect(getError(getInput())).to.match(/java\.env cannot be read/);
      });

      it(`prevents startup with ${start} if a sourced file is missing`, () => {
        write("java.env", ". /missing");
        expect(getError(getInput())).to.match(/java\.env line 1: this command failed \(no such file/);
      });
    }

    it("prevents startup if zkServer.sh did not pass an option on", () => {
      write("zookeeper-env.sh", assignment);
      write("java.env", "SERVER_JVMFLAGS=-Xmx1g");
      for (const directory of [dir, join(dir, "other")])
        expect(getError({ env: { ZABRA_ENV_FILES: directory, SERVER_JVMFLAGS: "-Xmx1g" } })).to.match(
          /zookeeper-env\.sh line 1: the server would start without -Dzookeeper\.audit\.enable/,
        );
    });

    it("is not run if another user has put the file into a shared directory", function () {
      skipUnless(this, "chown");
      chownSync(write("java.env", `touch ${dir}/ran`), 12345, 12345);
      chmodSync(dir, 0o1777);
      expect(getError()).to.match(/java\.env belongs to another user/);
      expect(existsSync(join(dir, "ran"))).to.equal(false);
    });
  });

  for (const line of [
    "sessionRequireClientSASLAuth=yes",
    "enforce.auth.enabled=1",
    "enforce.auth.enabled=",
    "audit.enable=on",
    "allowSaslFailedClients=no",
    "ssl.quorum.hostnameVerification=yes",
    "admin.forceHttps=yes",
    "client.portUnification=1",
    "ssl.clientAuth=required",
    "SASLAuthenticationProvider.superPassword=",
    "DigestAuthenticationProvider.superDigest=super:plaintext",
    "authProvider.1=org.apache.zookeeper.server.auth.SaslAuthenticationProvider",
    "clientPortAdress=10.0.0.1",
    "clientportaddress=localhost",
    "bindAddress=10.0.0.1",
    "bind=10.0.0.1",
    "admin.host=10.0.0.1",
    "metricsProvider.httpAddress=127.0.0.1",
  ])
    it(`prevents startup with ${line}`, () => {
      expect(getError({}, line)).to.include("zoo.cfg line 2: ");
      const [key, value] = line.split("=");
      expect(() => loadConfig({ keys: { [key]: value }, overrides: { memory: true } })).to.throw(ZabraError);
      expect(getError({ isReadOnly: true }, line)).to.equal("started");
    });

  it("prevents startup if a listen address is a system property, which is not read", () => {
    expect(getError({ defines: ["-Dzookeeper.clientPortAddress=127.0.0.1"] })).to.include("only in zoo.cfg");
  });

  for (const line of [
    "audit.enable=TRUE",
    "skipACL=false",
    "admin.enableServer=no",
    "clientPortBindAddress=0.0.0.0",
    "clientPortAdress=127.0.0.1\nclientPortAddress=127.0.0.1",
    "authProvider.1=com.example.Plugin",
  ])
    it(`allows ${JSON.stringify(line)}`, () => expect(getError({}, line)).to.equal("started"));
});
