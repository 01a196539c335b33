import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("a configuration warning", () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-hints-"));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function load(text: string, env: Readonly<Record<string, string>> = {}): LoadedConfig {
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `dataDir=${dir}\nclientPort=2181\n${text}\n`);
    return loadConfig({ file, env });
  }

  /** Returns the warnings, or the error message if the configuration is rejected. */
  function getDiagnostics(text: string): string {
    try {
      return load(text).warnings.join();
    } catch (error) {
      return error instanceof ZabraError ? error.message : String(error);
    }
  }

  const saslUserSettings = "fips-mode=false\nsasl.user.a=b\n";
  const saslSettings = `authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n${saslUserSettings}`;
  const getEnforcedSchemes = ({ auth }: ServerConfig): unknown =>
    auth.enforceAuthEnabled && auth.enforceAuthSchemes;
  /**
   * Each case lists the zoo.cfg text, the settings that the warning should suggest, a selector for the
   * affected value, and the value expected after the fix.
   */
  const cases: [string, string[], (config: ServerConfig) => unknown, unknown][] = [
    [
      `${saslSettings}requireClientAuthScheme=sasl`,
      ["sessionRequireClientSASLAuth=true"],
      getEnforcedSchemes,
      ["sasl"],
    ],
    [
      `${saslUserSettings}requireClientAuthScheme=sasl`,
      [
        "sessionRequireClientSASLAuth=true",
        "authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      ],
      getEnforcedSchemes,
      ["sasl"],
    ],
    [
      `${saslSettings}requireClientAuthScheme=digest`,
      ["sessionRequireClientSASLAuth=true"],
      getEnforcedSchemes,
      ["sasl"],
    ],
    [
      "secureClientPort=2281\nrequireClientAuthScheme=x509",
      ["enforce.auth.enabled=true", "enforce.auth.schemes=x509"],
      getEnforcedSchemes,
      ["x509"],
    ],
    ["skipACL=true", ["skipACL=yes"], (config) => config.auth.skipAcl, true],
    ["skipACL=1", ["skipACL=yes"], (config) => config.auth.skipAcl, true],
    ["forceSync=false", ["forceSync=no"], (config) => config.disk.forceSync, false],
    [
      "4lw.commands.whitelist=RUOK mntr",
      ["4lw.commands.whitelist=ruok,mntr"],
      (config) => config.fourLetterWords.whitelist,
      "ruok,mntr",
    ],
    ["ssl.client.auth=required", ["ssl.clientAuth=need"], (config) => config.tls.settings.clientAuth, "need"],
    ["hbase.zookeeper.property.tickTime=77", ["tickTime=77"], (config) => config.sessions.tickTimeMs, 77],
  ];
  for (const [text, fixes, selectValue, expected] of cases) {
    it(`suggests ${fixes.join(", ")} for ${text.split("\n").at(-1)}`, () => {
      const originalResult = load(text);
      expect(originalResult.warnings).to.have.length(1);
      for (const fix of fixes) expect(originalResult.warnings[0]).to.include(fix);
      expect(selectValue(originalResult.config)).not.to.deep.equal(expected);
      const fixedResult = load(`${text.replace(/.*$/, "")}${fixes.join("\n")}`);
      expect(fixedResult.warnings).to.deep.equal([]);
      expect(selectValue(fixedResult.config)).to.deep.equal(expected);
    });
  }

  const ineffectiveCases: [string, RegExp, string][] = [
    [
      `${saslSettings}enforce.auth.enabled=true\nenforce.auth.schemes=sasl,digest`,
      /admits anybody, because the scheme digest accepts any user and password/,
      "enforce.auth.schemes=sasl",
    ],
    [
      `${saslSettings}enforce.auth.enabled=true\nenforce.auth.schemes=ip`,
      /admits anybody, because the scheme ip accepts any address/,
      "enforce.auth.schemes=sasl",
    ],
    [
      `${saslSettings}enforce.auth.schemes=sasl`,
      /has no effect without enforce\.auth\.enabled=true; /,
      "$&\nenforce.auth.enabled=true",
    ],
    [
      "admin.needClientAuth=true",
      /applies only to HTTPS, .*; set admin\.forceHttps=true,/,
      "$&\nadmin.forceHttps=true",
    ],
    [
      "admin.needClientAuth=true\nadmin.portUnification=true",
      /applies only to HTTPS, .*; set admin\.forceHttps=true,/,
      "$&\nadmin.forceHttps=true",
    ],
    [
      "enforce.auth.enabled=true\nenforce.auth.schemes=x509",
      /no authentication provider .*; set secureClientPort,/,
      "$&\nsecureClientPort=2281",
    ],
  ];
  for (const [text, pattern, correctedLastLine] of ineffectiveCases)
    it(`reports that ${text.split("\n").at(-1)} does not restrict clients as intended`, () => {
      expect(getDiagnostics(text)).to.match(pattern);
      expect(getDiagnostics(text.replace(/.*$/, correctedLastLine))).to.equal("");
    });

  it("does not warn about the access to an AdminServer that is disabled", () => {
    expect(getDiagnostics("admin.needClientAuth=true\nadmin.enableServer=false")).to.equal("");
  });

  it("suggests a hash instead of a password for DigestAuthenticationProvider.superDigest", () => {
    const key = "DigestAuthenticationProvider.superDigest";
    const computeHash = (algorithm: string): string =>
      createHash(algorithm).update("super:secret").digest("base64");
    expect(getDiagnostics(`${key}=super:secret`))
      .to.match(/<hash> is the base64-encoded SHA1 hash of <user>:<password>$/)
      .and.not.include("secret");
    expect(load(`${key}=super:${computeHash("sha1")}`).warnings).to.deep.equal([]);
    const sha256Setting = "DigestAuthenticationProvider.digestAlg=SHA-256\n";
    expect(() => load(`${sha256Setting}${key}=super:${computeHash("sha1")}`)).to.throw(/invalid digest/);
    expect(load(`${sha256Setting}${key}=super:${computeHash("sha256")}`).warnings).to.deep.equal([]);
  });

  const misspellings: [string, string][] = [
    ["max_client_cnxns", "maxClientCnxns"],
    ["maxClientConnections", "maxClientCnxns"],
    ["purgeInterval", "autopurge.purgeInterval"],
    ["tick-time", "tickTime"],
    ["ssl.keystore.location", "ssl.keyStore.location"],
    ["dataDirLog", "dataLogDir"],
    ["autopurge.interval", "autopurge.purgeInterval"],
    ["autopurge.snapshotRetainCount", "autopurge.snapRetainCount"],
    ["autopurge.retain.count", "autopurge.snapRetainCount"],
    ["admin.port", "admin.serverPort"],
    ["admin.address", "admin.serverAddress"],
    ["admin.enabled", "admin.enableServer"],
    ["metrics.port", "metricsProvider.httpPort"],
    ["ssl.keyStore.path", "ssl.keyStore.location"],
    ["ssl.quorum.trustStore.pass", "ssl.quorum.trustStore.password"],
    ["clientSecurePort", "secureClientPort"],
    ["4lw.whitelist", "4lw.commands.whitelist"],
    ["serverPort", "clientPort"],
    ["log.formt", "log.format"],
    ["metricsProvider.port", "metricsProvider.httpPort"],
    ["metricsProvider.clasName", "metricsProvider.className"],
  ];
  for (const [name, key] of misspellings)
    it(`suggests ${key} for the unknown setting ${name}`, () => {
      const suffix = /^(ssl|4lw|clientSecure)/.test(name) ? "; correct the setting or remove it" : "";
      expect(getDiagnostics(`${name}=5`)).to.match(new RegExp(`did you mean ${key}\\?${suffix}$`));
    });

  for (const name of ["syncTimeout", "sync.timeout", "initTimeout"])
    it(`suggests no limit in ticks for ${name}`, () => {
      expect(getDiagnostics(`${name}=5000`))
        .to.include("unknown setting")
        .and.not.include("did you mean");
    });

  it("suggests the client address for serverHost, and not the AdminServer's", () => {
    expect(getDiagnostics("serverHost=127.0.0.1")).to.include("did you mean clientPortAddress?");
  });

  it("suggests a usable name for authProvider", () => {
    expect(getDiagnostics("authProvider=a.B")).to.include("did you mean authProvider.1?");
  });

  const unitSuffixCases: [string, string][] = [
    ["autopurge.purgeInterval=120min", "autopurge.purgeInterval=2"],
    ["autopurge.purgeInterval=off", "autopurge.purgeInterval=0"],
    ["tickTime=2s", "tickTime=2000"],
    ["maxClientCnxns=unlimited", "maxClientCnxns=0"],
    ["jute.maxbuffer=4MB", "jute.maxbuffer=4194304"],
    ["preAllocSize=64M", "preAllocSize=65536"],
    ["snapCount=50k", "snapCount=50000"],
    ["request.warningthresholdms=0.5s", "request.warningthresholdms=500"],
  ];
  for (const [text, line] of unitSuffixCases)
    it(`suggests ${line} for ${text}`, () => {
      expect(getDiagnostics(text)).to.match(new RegExp(`; set ${line}$`));
      expect(getDiagnostics(line)).to.equal("");
    });

  const wrongUnitCases: [string, string][] = [
    ["tickTime=2", "tickTime=2000"],
    ["minSessionTimeout=4\nmaxSessionTimeout=40", "maxSessionTimeout=40000"],
    ["autopurge.purgeInterval=3600", "autopurge.purgeInterval=1"],
    ["jute.maxbuffer=4", "jute.maxbuffer=4194304"],
    ["preAllocSize=67108864", "preAllocSize=65536"],
  ];
  for (const [text, line] of wrongUnitCases)
    it(`suggests ${line} for the likely unit mistake in ${text.split("\n").at(-1)}`, () => {
      expect(getDiagnostics(text)).to.match(
        new RegExp(` is interpreted as \\w+; if you meant \\w+, set ${line}$`),
      );
      expect(getDiagnostics(line)).to.equal("");
    });

  it("does not suggest a value if the unit suffix cannot be converted", () => {
    for (const text of ["initLimit=10s", "tickTime=2 apples"])
      expect(getDiagnostics(text), text).to.match(/integer$/);
  });

  it("does not mention ZooKeeper's behavior for a Zabra-only setting", () => {
    expect(getDiagnostics("request.warningthresholdms=x")).to.match(/; using 1000$/);
    expect(getDiagnostics("snapCount=x")).to.match(/; using 100000, as ZooKeeper does$/);
  });

  it("suggests enabling TLS if a key store is configured but unused", () => {
    expect(getDiagnostics("ssl.keyStore.location=/a.p12")).to.match(
      /has no effect: .*; set secureClientPort$/,
    );
    writeFileSync(join(dir, "myid"), "1");
    const serverLines = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${id}:${id}0`);
    const text = `initLimit=5\nsyncLimit=2\n${serverLines.join("\n")}\nssl.quorum.keyStore.location=/a.p12\n`;
    expect(getDiagnostics(text)).to.match(/has no effect: .*; set sslQuorum=true$/);
    for (const extraSetting of ["sslQuorum=true", "admin.forceHttps=true"])
      expect(getDiagnostics(text + extraSetting)).to.equal("");
  });

  it("states the valid values if skipACL or forceSync is neither yes nor no", () => {
    expect(getDiagnostics("skipACL=nope")).to.match(/skipACL=nope: must be yes or no; set skipACL=no$/);
    expect(getDiagnostics("forceSync=nope")).to.match(/must be yes or no; using "yes", as ZooKeeper does$/);
  });

  it("explains the key=value syntax for a line without a key", () => {
    expect(load("= true").warnings.join()).to.match(/line 3: missing key before =; put key=value/);
  });

  it("points out a myid mismatch if only another server.N line has a client port", () => {
    const file = join(dir, "zoo.cfg");
    writeFileSync(join(dir, "myid"), "5");
    writeFileSync(file, `dataDir=${dir}\nserver.1=localhost:2888:3888;2181\n`);
    expect(() => loadConfig({ file })).to.throw(
      /server\.1 specifies a client port, but the myid file in dataDir contains 5/,
    );
  });

  it("shows the expected syntax if sasl.user lacks a name or password", () => {
    expect(getDiagnostics("sasl.user.bob=")).to.match(
      /the password must not be empty; use sasl\.user\.<name>=<password>$/,
    );
    expect(getDiagnostics("sasl.user.=a"))
      .to.match(/the user name must not be empty; use/)
      .and.not.include("=a");
  });

  it("suggests java.env if zoo.cfg contains a JVMFLAGS shell assignment", () => {
    for (const text of ['export JVMFLAGS="-Xmx1g"', "JVMFLAGS=-Xmx1g"])
      expect(load(text).warnings.join(), text)
        .to.include(`add export JVMFLAGS=… to ${resolve(dir, "java.env")}`)
        .and.not.include("Xmx1g");
  });

  it("makes no suggestion if an unknown setting is unlike every known setting", () => {
    for (const name of ["my.app.port", "client.id", "region", "vendor.option"])
      expect(load(`${name}=5`).warnings.join(), name).to.match(/which has no effect$/);
  });

  it("is not logged for a valid setting", () => {
    for (const text of [
      `${saslSettings}sessionRequireClientSASLAuth=true\nrequireClientAuthScheme=sasl`,
      "skipACL=no",
      "skipACL=false",
      "forceSync=true",
      "4lw.commands.whitelist=ruok, srvr",
      "4lw.commands.whitelist=*",
    ])
      expect(load(text).warnings, text).to.deep.equal([]);
    expect(load("zookeeper.connect=a:2181").warnings.join()).to.match(/Kafka broker/);
  });

  describe("about container image environment variables", () => {
    const env = { ZOO_TICK_TIME: "2000", ZOOKEEPER_MAX_CLIENT_CNXNS: "7", ZOO_CFG_EXTRA: "snapCount=9" };

    it("is logged unless zoo.cfg already sets the same values", () => {
      expect(load("", env).warnings.join()).to.match(
        /^ignoring ZOO_TICK_TIME, ZOOKEEPER_MAX_CLIENT_CNXNS, ZOO_CFG_EXTRA: .*: tickTime=2000, maxClientCnxns=7, snapCount=9$/,
      );
      expect(load("tickTime=2000\nmaxClientCnxns=7\nsnapCount=9", env).warnings).to.deep.equal([]);
    });

    it("suggests the equivalent settings for yes/no variables such as ZOO_ENABLE_AUTH", () => {
      const { warnings } = load("", { ZOO_ENABLE_AUTH: "yes", ZOO_LISTEN_ALLIPS_ENABLED: "no" });
      expect(warnings.join()).to.match(/: sessionRequireClientSASLAuth=true, sasl\.user\.<name>=<password>$/);
      expect(load("admin.enableServer=no", { ZOO_ADMINSERVER_ENABLED: "no" }).warnings).to.have.length(1);
    });

    it("reports a ZOO_MY_ID that differs from the myid file", () => {
      const serverLines = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${id}:${id}0`);
      const ensembleSettings = `initLimit=5\nsyncLimit=2\n${serverLines.join("\n")}`;
      writeFileSync(join(dir, "myid"), "1");
      expect(load(ensembleSettings, { ZOO_MY_ID: "1" }).warnings).to.deep.equal([]);
      for (const name of ["ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"])
        expect(load(ensembleSettings, { [name]: "2" }).warnings.join()).to.match(
          new RegExp(`^${name}=2 has no effect because the myid file in dataDir contains 1`),
        );
    });

    it("redacts passwords", () => {
      const { warnings } = load("", { ZOO_CFG_EXTRA: "ssl.keyStore.password=b" });
      expect(warnings.join()).to.match(/: ssl\.keyStore\.password=…$/);
    });

    it("is not logged for Kubernetes service discovery variables", () => {
      const serviceEnv = {
        ZOOKEEPER_CLIENT_PORT: "tcp://10.0.0.1:2181",
        ZOOKEEPER_PORT: "tcp://10.0.0.1:2181",
      };
      expect(load("", { ...serviceEnv, ZOOKEEPER_SERVICE_HOST: "10.0.0.1" }).warnings).to.deep.equal([]);
    });
  });
});
