import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { loadCommandConfig } from "../../../../src/cli/config/loadCommandConfig.ts";
import { runPreflightChecks } from "../../../../src/cli/config/preflightChecks.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { join, toForwardSlashes } from "../../../harness/portablePaths.ts";

describe("JVM options", () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-options-"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  type Env = Readonly<Record<string, string>>;

  function load(javaEnv: string, env: Env = {}, name = "zoo.cfg"): LoadedConfig {
    if (javaEnv !== "") writeFileSync(join(dir, "java.env"), javaEnv);
    return loadConfig({ file: writeConfig(name), env });
  }

  function writeConfig(name = "zoo.cfg"): string {
    const file = join(dir, name);
    writeFileSync(file, `dataDir=${dir}/data\nclientPort=2181\n`);
    return file;
  }

  const getMaxBufferBytes = ({ config }: LoadedConfig): number => config.limits.juteMaxBufferBytes;

  it("are read from java.env and zookeeper-env.sh next to zoo.cfg", () => {
    writeFileSync(join(dir, "zookeeper-env.sh"), `SERVER_JVMFLAGS="-Dzookeeper.snapCount=77"`);
    const loadResult = load(
      `export JVMFLAGS="-Djute.maxbuffer=4194304 -Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf $JVMFLAGS"`,
    );
    expect([getMaxBufferBytes(loadResult), loadResult.config.disk.snapCount]).to.deep.equal([4194304, 77]);
    expect(toForwardSlashes(loadResult.config.sasl.jaasFile ?? "")).to.equal(`${dir}/jaas.conf`);
    expect(loadResult.origins.get("jute.maxbuffer")).to.match(/java\.env line 1$/);
    expect(loadResult.warnings).to.deep.equal([]);
  });

  it("prefers options from the environment to those in java.env", () => {
    const text = `export JVMFLAGS="-Djute.maxbuffer=1 -Dzookeeper.snapCount=5"`;
    const loadResult = load(text, { JVMFLAGS: "-Djute.maxbuffer=2000" });
    expect([getMaxBufferBytes(loadResult), loadResult.config.disk.snapCount]).to.deep.equal([2000, 5]);
  });

  for (const name of ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"])
    it(`are read from ${name}`, () => {
      const loadResult = load("", {
        [name]: "-javaagent:/a.jar -Dfile.encoding=UTF-8 -Djute.maxbuffer=3000 -Dx=1",
      });
      expect(getMaxBufferBytes(loadResult)).to.equal(3000);
      expect(loadResult.warnings).to.deep.equal([]);
    });

  it("can set file.encoding through JAVA_TOOL_OPTIONS", () => {
    expect(load("", { JAVA_TOOL_OPTIONS: "-Dfile.encoding=US-ASCII" }).config.auth.fileEncoding).to.equal(
      "US-ASCII",
    );
  });

  for (const [names, expectedWarning] of [
    [["COMPAT", "UTF-16", "en_US.UTF-8", ""], /is unknown; using UTF-8 instead/],
    [["x-windows-949", "MS949", "Big5", "Big5-HKSCS", "EUC-JP-LINUX"], /is only partly supported/],
    [["GB2312", "TIS-620", "MS936", "8859_1", "ISO8859_1", "SJIS", "Cp1252"], /^$/],
  ] as const)
    it(`cause a warning only for an unsupported or partly supported file.encoding (${names.join(", ")})`, () => {
      for (const name of names)
        expect(load("", { SERVER_JVMFLAGS: `-Dfile.encoding=${name}` }).warnings.join(), name).to.match(
          expectedWarning,
        );
    });

  it("cause no warning for zookeeper.server.principal or zookeeper.server.realm", () => {
    const serverJvmFlags = "-Dzookeeper.server.principal=zk/h -Dzookeeper.server.realm=R";
    expect(load("", { SERVER_JVMFLAGS: serverJvmFlags }).warnings).to.deep.equal([]);
  });

  it("are read from KAFKA_OPTS only if the configuration file is zookeeper.properties", () => {
    const env = { KAFKA_OPTS: "-Djute.maxbuffer=3000" };
    expect(getMaxBufferBytes(load("", env, "zookeeper.properties"))).to.equal(3000);
    const zooCfgResult = load("", env);
    expect(getMaxBufferBytes(zooCfgResult)).to.equal(1048575);
    expect(zooCfgResult.warnings.join()).to.match(
      /^the server does not read KAFKA_OPTS, so -Djute\.maxbuffer .*SERVER_JVMFLAGS$/,
    );
    expect(load("", { ...env, SERVER_JVMFLAGS: "-Djute.maxbuffer=4000" }).warnings).to.deep.equal([]);
  });

  it("cause a warning if the property is misspelled or valid only in zoo.cfg", () => {
    const getWarnings = (option: string): string => load("", { SERVER_JVMFLAGS: option }).warnings.join();
    expect(getWarnings("-DclientPort=5")).to.match(/clientPort can be set only in zoo\.cfg/);
    expect(getWarnings("-Djute.maxBuffer=5")).to.match(/did you mean jute\.maxbuffer\?$/);
    expect(getWarnings("-Dadmin.serverport=5")).to.match(/did you mean zookeeper\.admin\.serverPort\?$/);
    for (const option of ["-Duser.timezone=UTC", "-Dserver.port=5", "-Dfile.encoding=UTF-8"])
      expect(getWarnings(option), option).to.equal("");
  });

  it("cause a warning if a server property is set in the unused SOLR_OPTS variable", () => {
    const env = {
      SOLR_OPTS: "-DzkHost=a -Djute.maxbuffer=5",
      JAVA_OPTS: "-Dx=1",
      CLIENT_JVMFLAGS: "-Djute.maxbuffer=5",
    };
    expect(load("", env).warnings.map((text) => text.split(",")[0])).to.deep.equal([
      "the server does not read SOLR_OPTS",
    ]);
  });

  describe("that set the memory limit", () => {
    const gigabyte = 1024 ** 3;
    const cases: [string, string, Record<string, string>, number | null][] = [
      ["are unset by default", "", {}, null],
      ["include -Xmx", "", { SERVER_JVMFLAGS: "-Xms64m -Xmx2g -Xss1m" }, 2 * gigabyte],
      ["include -XX:MaxHeapSize", "", { JVMFLAGS: "-XX:MaxHeapSize=1073741824" }, gigabyte],
      ["include ZK_SERVER_HEAP", "", { ZK_SERVER_HEAP: "2048" }, 2 * gigabyte],
      [
        "give -Xmx in java.env precedence over ZK_SERVER_HEAP",
        "export SERVER_JVMFLAGS=-Xmx3G",
        { ZK_SERVER_HEAP: "2048" },
        3 * gigabyte,
      ],
      ["include ZK_SERVER_HEAP in java.env", "ZK_SERVER_HEAP=1024", {}, gigabyte],
      [
        "use the last -Xmx option",
        "",
        { JVMFLAGS: "-Xmx1g", SERVER_JVMFLAGS: "-Xmx2g", KAFKA_HEAP_OPTS: "-Xmx3g" },
        gigabyte,
      ],
      [
        "are ignored in variables shared with other programs, such as JAVA_TOOL_OPTIONS",
        "",
        { JAVA_TOOL_OPTIONS: "-Xmx1g", KAFKA_HEAP_OPTS: "-Xmx1g" },
        null,
      ],
      ["accept a size with a GB suffix", "", { SERVER_JVMFLAGS: "-Xmx2GB" }, 2 * gigabyte],
      ["accept ZK_SERVER_HEAP with a unit", "", { ZK_SERVER_HEAP: "512m" }, gigabyte / 2],
      ["may be enclosed in literal quotes", "", { SERVER_JVMFLAGS: '-Da=1 "-Xmx1g -Db=2"' }, gigabyte],
      ["are raised to a minimum of 64 MiB", "", { JVMFLAGS: "-Xmx1m" }, gigabyte / 16],
      [
        "are overridden by Node's --max-old-space-size",
        "",
        { JVMFLAGS: "-Xmx1g", NODE_OPTIONS: "--max-old-space-size=900" },
        null,
      ],
    ];
    for (const [name, javaEnvText, env, expectedBytes] of cases) {
      it(name, () =>
        expect(load(javaEnvText, env).config.memoryLimit?.bytes ?? null).to.equal(expectedBytes),
      );
    }

    it("are ignored with a warning if the heap size is invalid", () => {
      for (const name of ["SERVER_JVMFLAGS", "ZK_SERVER_HEAP"]) {
        const { config, warnings } = load("", { [name]: name === "ZK_SERVER_HEAP" ? "much" : "-Xmxmuch" });
        expect(config.memoryLimit).to.equal(null);
        const suggestedValue =
          /ignoring .*, which is not a valid size; for example, use (\S+) for 1000 MB/.exec(
            warnings.join(),
          )?.[1] ?? "";
        expect(load("", { [name]: suggestedValue }).config.memoryLimit?.bytes).to.equal(1000 * 1024 ** 2);
      }
    });

    it("include KAFKA_HEAP_OPTS if Kafka's zookeeper.properties is used", () => {
      const { config } = load("", { KAFKA_HEAP_OPTS: "-Xmx1G -Xms1G" }, "zookeeper.properties");
      expect(config.memoryLimit?.bytes).to.equal(gigabyte);
    });

    it("include -XX:MaxRAMPercentage", () => {
      const getMemoryLimit = (percentage: number): number =>
        load("", { JVMFLAGS: `-XX:MaxRAMPercentage=${percentage}` }).config.memoryLimit?.bytes ?? 0;
      expect(getMemoryLimit(50) / getMemoryLimit(25)).to.be.closeTo(2, 0.001);
    });
  });

  it("are not applied from java.env if a start script has already sourced that file", () => {
    const env = { ZABRA_ENV_FILES: dir, JVMFLAGS: "-Djute.maxbuffer=3000" };
    const loadResult = load("if true; then export JVMFLAGS=-Djute.maxbuffer=$(echo 5); fi", env);
    expect([getMaxBufferBytes(loadResult), loadResult.warnings]).to.deep.equal([3000, []]);
  });

  describe("in shared variables such as JAVA_TOOL_OPTIONS", () => {
    const createCommand = (): Parameters<typeof loadCommandConfig>[0] => ({
      kind: "serve",
      positional: [writeConfig()],
      options: {},
      defines: [],
    });
    const invalidOption = "-Djava.security.auth.login.config=/nowhere/client.conf";

    it("are skipped individually if they would prevent startup", async () => {
      const env = {
        JAVA_TOOL_OPTIONS: `${invalidOption} -Djute.maxbuffer=3000 -Dzookeeper.ssl.context.supplier.class=my.Own`,
      };
      const loadResult = await loadCommandConfig(createCommand(), env, runPreflightChecks);
      expect(getMaxBufferBytes(loadResult)).to.equal(3000);
      expect(loadResult.config.sasl.jaasFile).to.equal(undefined);
      const errors = loadResult.notices.filter(({ level }) => level === "error").map(({ text }) => text);
      expect(errors).to.have.length(2);
      expect(errors.join()).to.match(
        /ssl\.context\.supplier\.class in JAVA_TOOL_OPTIONS is ignored.*login\.config in JAVA_TOOL_OPTIONS is/,
      );
    });

    for (const option of [
      "sessionRequireClientSASLAuth=yes",
      "sessionRequireClientSASLAuth=true",
      "enforce.auth.enabled=true",
      "ssl.hostnameVerification=1",
    ])
      it(`prevent startup if ${option} would be lost`, async () => {
        const env = { JAVA_TOOL_OPTIONS: `${invalidOption} -Dzookeeper.${option}` };
        const result = await loadCommandConfig(createCommand(), env).catch((error: unknown) => error);
        expect(result).to.be.instanceOf(ZabraError);
      });

    it("are not skipped if an unrelated setting prevents startup", async () => {
      const command = {
        ...createCommand(),
        defines: ["-Djava.security.auth.login.config=/nowhere/own.conf"],
      };
      const loadResult = await loadCommandConfig(
        command,
        { JAVA_TOOL_OPTIONS: "-Djute.maxbuffer=3000" },
        runPreflightChecks,
      );
      expect([getMaxBufferBytes(loadResult), loadResult.warnings]).to.deep.equal([3000, []]);
    });

    it("are never skipped if moved to SERVER_JVMFLAGS", async () => {
      const loadResult = await loadCommandConfig(createCommand(), { SERVER_JVMFLAGS: invalidOption });
      expect(loadResult.config.sasl.jaasFile).to.equal("/nowhere/client.conf");
    });
  });
});
