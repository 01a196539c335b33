import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { expect } from "chai";
import { loadCommandConfig } from "../../../../src/cli/config/loadCommandConfig.ts";
import { parseArgumentFile } from "../../../../src/server/config/jvmOptionsAndEnv.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { checkStartScripts } from "../../../../src/server/config/startScriptChecks.ts";
import { join } from "../../../harness/portablePaths.ts";
import { skipUnless } from "../../../harness/platform.ts";

describe("migration checks", () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "zabra-lost-"));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  function writeTextFile(name: string, text: string): string {
    const file = join(directory, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    return file;
  }

  function load(text: string, env: Readonly<Record<string, string>> = {}): LoadedConfig {
    return loadConfig({
      file: writeTextFile("conf/zoo.cfg", `dataDir=${directory}\nclientPort=2181\n${text}\n`),
      env,
    });
  }

  describe("an unknown setting", () => {
    for (const line of [
      "ssl.future.trustStore.password=hunter2",
      "enforce.auth.enable=true",
      "sessionRequireClientSaslAuth=true",
      "zookeeper.enforce.auth.enabled=true",
      "metricsProvider.ssl.future=true",
      "sslquorum=true",
      "secrueClientPort=2281",
      "defaultAcl=creator",
      "audit.log.enable=true",
      "zookeeper.ssl.crl.enable=true",
      "zookeeper.sasl.client.required=true",
    ])
      it(`prevents startup if it is security-related: ${line}`, () => {
        expect(() => load(line))
          .to.throw(
            /a security setting would be ignored: .*zoo\.cfg line 3: .*correct the setting or remove it$/,
          )
          .with.property("message")
          .that.does.not.include("hunter2");
      });

    for (const option of [
      "-Dzookeeper.ssl.future=a",
      "-Dzookeeper.sslQuorum=true",
      "-Denforce.auth.enabled=true",
    ])
      it(`prevents startup if it is a security-related JVM option: ${option}`, () => {
        expect(() => load("", { SERVER_JVMFLAGS: option })).to.throw(
          /a security setting .* in SERVER_JVMFLAGS/,
        );
      });

    for (const line of [
      "author=ann",
      "oracle.home=/a",
      "tickTimes=5",
      "ssl.future=",
      "enforce.auth.enable=false",
      "zookeeper.ssl.clientAuth=want\nssl.clientAuth=want",
      "quorum.auth.learner.loginContext=QuorumLearner",
      "requireClientAuthScheme=sasl",
      "audit.log.dir=/a",
      "security.logger=INFO",
    ])
      it(`causes only a warning if ignoring it does not weaken security: ${JSON.stringify(line)}`, () => {
        expect(load(line).warnings.join()).to.include("zoo.cfg line 3");
      });

    for (const line of [
      "zookeeper.sasl.client=true",
      "zookeeper.sasl.clientconfig=Client",
      "zookeeper.sasl.client.username=zk",
      "zookeeper.client.secure=true",
      "zookeeper.server.principal=zk/host",
      "ssl.client.enable=true",
      "zookeeper.ssl.client.enable=true",
      "zookeeper.set.acl=true",
    ])
      it(`causes only a warning if it configures a client: ${line}`, () => {
        expect(load(line).warnings.join()).to.match(/zoo\.cfg line 3: .* this is a client setting/);
      });

    it("recommends the system property for the realm of the other members", () => {
      expect(load("zookeeper.server.realm=R").warnings.join()).to.include("-Dzookeeper.server.realm");
    });

    it("causes only a warning if it is a JVM option for Kafka's ZooKeeper client", () => {
      const { warnings } = load("", { SERVER_JVMFLAGS: "-Dzookeeper.ssl.client.enable=true" });
      expect(warnings.join()).to.include("this is a client setting");
    });

    it("is accepted if the logback configuration uses it as a variable", async () => {
      load("");
      writeTextFile(
        "conf/logback.xml",
        '<configuration><include file="${zookeeper.audit.config}"/></configuration>',
      );
      writeTextFile(
        "conf/more.xml",
        '<included><appender name="A"><a>${zookeeper.audit.tag:-x}</a></appender></included>',
      );
      const positional = [join(directory, "conf/zoo.cfg")];
      const defines = ["-Dzookeeper.audit.config=more.xml", "-Dzookeeper.audit.tag=a"];
      const { warnings } = await loadCommandConfig({ kind: "serve", positional, options: {}, defines }, {});
      expect(warnings).to.deep.equal([]);
    });

    it("causes only a warning if set in the shared JAVA_TOOL_OPTIONS variable", () => {
      const { warnings } = load("", {
        JAVA_TOOL_OPTIONS: "-Dzookeeper.ssl.future=a -Dzookeeper.sasl.client=false",
      });
      expect(warnings).to.deep.equal([
        "JAVA_TOOL_OPTIONS: -Dzookeeper.ssl.future is not a server setting and has no effect",
      ]);
    });
  });

  describe("a JVM argument file", () => {
    it("is parsed with the quoting and comment rules of the java launcher", () => {
      const text = `# -Dx\r\n-Da=b\\c -Dd="e \\\n   f\\t#" '-Dg="h"' # i\n"-Dj k\n-Dl`;
      expect(parseArgumentFile(text)).to.deep.equal(["-Da=b\\c", "-Dd=e f\t#", '-Dg="h"', "-Dj k", "-Dl"]);
    });

    for (const prefix of ["@", "-XX:VMOptionsFile="])
      it(`is read when referenced with ${prefix}`, () => {
        const jvmFlags = prefix + writeTextFile("jvm.options", "-Dzookeeper.enforceQuota=true\n");
        expect(load("", { JVMFLAGS: jvmFlags }).config.tree.enforceQuota).to.equal(true);
      });

    it("prevents startup if missing, unless referenced from JDK_JAVA_OPTIONS", () => {
      const option = `@${directory}/missing`;
      expect(() => load("", { JVMFLAGS: option })).to.throw(
        /JVMFLAGS: the argument file .*missing cannot be read/,
      );
      expect(load("", { JDK_JAVA_OPTIONS: option }).warnings.join()).to.include("missing cannot be read");
    });
  });

  describe("a JVM option in one of ZooKeeper's original start scripts", () => {
    const checkScripts = (text = ""): string => checkStartScripts(load(text), {}).join();

    it("prevents startup if it is security-related and not also set for Zabra", () => {
      writeTextFile(
        "bin/zkEnv.sh",
        '\nJVMFLAGS="-Dzookeeper.DigestAuthenticationProvider.superDigest=a:b"\n',
      );
      expect(checkScripts).to.throw(
        /zkEnv\.sh line 2: .* start without -Dzookeeper\.DigestAuthenticationProvider\.superDigest; set/,
      );
      expect(
        checkScripts("DigestAuthenticationProvider.superDigest=a:lK75jTNcA+U9vtVEw5vB51mj/w4="),
      ).to.equal("");
    });

    it("prevents startup if the script or a file that it sources is a dangling link", function () {
      skipUnless(this, "symlinks");
      const zkEnv = writeTextFile("bin/zkEnv.sh", '. "$ZOOBINDIR/security.sh"');
      symlinkSync("missing", join(directory, "bin/security.sh"));
      for (const env of [{}, { ZABRA_ZKENV: zkEnv }])
        expect(() => checkStartScripts(load(""), env)).to.throw(
          /security\.sh may set JVM options, but cannot/,
        );
    });

    it("causes a warning if it is not security-related", () => {
      writeTextFile("bin/zkServer.sh", "java -Djute.maxbuffer=5000000\n");
      expect(checkScripts()).to.match(/zkServer\.sh line 1: .* start without -Djute\.maxbuffer; set/);
    });

    const authOption = "-Dzookeeper.enforce.auth.enabled=true";
    const missingOptionPattern = /start without -Dzookeeper\.enforce\.auth\.enabled; set/;

    for (const line of [
      '. "$ZOOBINDIR/../conf/extra"',
      'F="${ZOOCFGDIR}/extra"\n[ -f "$F" ] && source "$F"',
      'if true; then . "$ZOOCFGDIR"/nested; fi',
      'JVMFLAGS="$JVMFLAGS @$ZOOCFGDIR/extra"',
      "java -XX:VMOptionsFile=$ZOOCFGDIR/extra",
      'JVMFLAGS="$(cat "$ZOOCFGDIR/extra")"',
      'JVMFLAGS="$JVMFLAGS ${ZK_AUTH}"',
    ])
      it(`is detected if the script loads it with ${JSON.stringify(line)}`, () => {
        writeTextFile("conf/extra", authOption);
        writeTextFile("conf/nested", ". $ZOOCFGDIR/nested\n. $ZOOCFGDIR/extra");
        // A literal option would already stop startup when java.env is loaded.
        writeTextFile("conf/java.env", `PROPERTY=${authOption.slice(2)}\nZK_AUTH="-D$PROPERTY"`);
        writeTextFile("bin-apache/zkServer.sh", line);
        expect(checkScripts).to.throw(missingOptionPattern);
        expect(checkScripts("enforce.auth.enabled=false")).to.equal("");
      });

    it("is detected in an environment variable only if the script references that variable", () => {
      const checkWithVariable = (): unknown => checkStartScripts(load(""), { AUTH: authOption });
      expect(checkWithVariable()).to.deep.equal([]);
      writeTextFile("bin-apache/zkServer.sh", "java $AUTH");
      expect(checkWithVariable).to.throw(missingOptionPattern);
    });

    it("is detected in a zkEnv.sh variable unless CLIENT_JVMFLAGS has the same option", () => {
      const env = {
        ZABRA_ZKENV: writeTextFile("bin/zkEnv.sh", `ZK_AUTH="${authOption}"`),
        ZK_AUTH: authOption,
      };
      expect(() => checkStartScripts(load(""), env)).to.throw(missingOptionPattern);
      expect(checkStartScripts(load(""), { ...env, CLIENT_JVMFLAGS: authOption })).to.deep.equal([]);
    });

    it("causes a warning if the script sources a path that cannot be resolved", () => {
      writeTextFile("bin/zkServer.sh", '. "$ZOOBINDIR"/zkEnv.sh\n"${CMD[@]}" "$@"\n. "$(site)/extra"');
      expect(checkScripts()).to.match(/^[^,]*zkServer\.sh line 3: cannot check .* for JVM options/);
    });

    it("is ignored in comments, help text and client options", () => {
      const option = "-Dzookeeper.ssl.keyStore.location=/a";
      const lines = [
        `# ${option}`,
        `a # ${option}`,
        `  echo "a \\\n${option}"`,
        `export CLIENT_JVMFLAGS=${option}`,
      ];
      writeTextFile(
        "bin/zkServer.sh",
        `${lines.join("\n")}\njava -Dzookeeper.jmx.log4j.disable=true -Dzookeeper.log.file=a`,
      );
      expect(checkScripts()).to.equal("");
    });
  });

  it("tolerate a non-breaking space in java.env", () => {
    writeTextFile("conf/java.env", 'export JVMFLAGS="-Dzookeeper.enforceQuota=true"\u00a0\n');
    expect(load("").config.tree.enforceQuota).to.equal(true);
  });
});
