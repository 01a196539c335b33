import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect } from "chai";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ServerConfig } from "../../../../src/server/config/serverConfig.ts";
import { join } from "../../../support/portablePaths.ts";

describe("the warning about an ineffective setting", () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-hints-"));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  function load(text: string, env: Readonly<Record<string, string>> = {}): LoadedConfig {
    const file = join(folder, "zoo.cfg");
    writeFileSync(file, `dataDir=${folder}\nclientPort=2181\n${text}\n`);
    return loadConfig({ file, env });
  }

  /** Returns the warnings, or the error message if the configuration is rejected. */
  function outcome(text: string): string {
    try {
      return load(text).warnings.join();
    } catch (error) {
      return error instanceof ZabraError ? error.message : String(error);
    }
  }

  const user = "fips-mode=false\nsasl.user.a=b\n";
  const sasl = `authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n${user}`;
  const enforced = ({ auth }: ServerConfig): unknown => auth.enforceAuthEnabled && auth.enforceAuthSchemes;
  /** Each case has the original text, the fix that the warning suggests, and the effect of that fix. */
  const cases: [string, string[], (config: ServerConfig) => unknown, unknown][] = [
    [`${sasl}requireClientAuthScheme=sasl`, ["sessionRequireClientSASLAuth=true"], enforced, ["sasl"]],
    [
      `${user}requireClientAuthScheme=sasl`,
      [
        "sessionRequireClientSASLAuth=true",
        "authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      ],
      enforced,
      ["sasl"],
    ],
    [
      "requireClientAuthScheme=digest",
      ["enforce.auth.enabled=true", "enforce.auth.schemes=digest"],
      enforced,
      ["digest"],
    ],
    ["skipACL=true", ["skipACL=yes"], (c) => c.auth.skipAcl, true],
    ["skipACL=1", ["skipACL=yes"], (c) => c.auth.skipAcl, true],
    ["forceSync=false", ["forceSync=no"], (c) => c.disk.forceSync, false],
    [
      "4lw.commands.whitelist=RUOK mntr",
      ["4lw.commands.whitelist=ruok,mntr"],
      (c) => c.fourLetterWords.whitelist,
      "ruok,mntr",
    ],
    ["ssl.client.auth=required", ["ssl.clientAuth=need"], (c) => c.tls.settings.clientAuth, "need"],
    ["hbase.zookeeper.property.tickTime=77", ["tickTime=77"], (c) => c.sessions.tickTimeMs, 77],
  ];
  for (const [text, remedies, pick, expected] of cases) {
    it(`for ${text.split("\n").at(-1)} suggests ${remedies.join(", ")}`, () => {
      const before = load(text);
      expect(before.warnings).to.have.length(1);
      for (const remedy of remedies) expect(before.warnings[0]).to.include(remedy);
      expect(pick(before.config)).not.to.deep.equal(expected);
      const after = load(`${text.replace(/.*$/, "")}${remedies.join("\n")}`);
      expect(after.warnings).to.deep.equal([]);
      expect(pick(after.config)).to.deep.equal(expected);
    });
  }

  it("suggests a hash instead of a password for DigestAuthenticationProvider.superDigest", () => {
    const key = "DigestAuthenticationProvider.superDigest";
    const hashOf = (algorithm: string): string =>
      createHash(algorithm).update("super:secret").digest("base64");
    const [warning, ...more] = load(`${key}=super:secret`).warnings;
    expect(more).to.deep.equal([]);
    expect(warning)
      .to.match(/the hash is the SHA1 of <user>:<password> in base64$/)
      .and.not.include("secret");
    expect(load(`${key}=super:${hashOf("sha1")}`).warnings).to.deep.equal([]);
    const other = "DigestAuthenticationProvider.digestAlg=SHA-256\n";
    expect(load(`${other}${key}=super:${hashOf("sha1")}`).warnings).to.have.length(1);
    expect(load(`${other}${key}=super:${hashOf("sha256")}`).warnings).to.deep.equal([]);
  });

  const names: [string, string][] = [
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
    ["sync.timeout", "syncLimit"],
    ["log.formt", "log.format"],
    ["metricsProvider.port", "metricsProvider.httpPort"],
    ["metricsProvider.clasName", "metricsProvider.className"],
  ];
  for (const [name, key] of names)
    it(`for ${name} suggests ${key}`, () => {
      const end = /^(ssl|4lw|clientSecure)/.test(name) ? "; correct the setting or remove it" : "";
      expect(outcome(`${name}=5`)).to.match(new RegExp(`did you mean ${key}\\?${end}$`));
    });

  const numbers: [string, string][] = [
    ["autopurge.purgeInterval=120min", "autopurge.purgeInterval=2"],
    ["autopurge.purgeInterval=off", "autopurge.purgeInterval=0"],
    ["tickTime=2s", "tickTime=2000"],
    ["maxClientCnxns=unlimited", "maxClientCnxns=0"],
    ["jute.maxbuffer=4MB", "jute.maxbuffer=4194304"],
    ["preAllocSize=64M", "preAllocSize=65536"],
    ["snapCount=50k", "snapCount=50000"],
    ["request.warningthresholdms=0.5s", "request.warningthresholdms=500"],
  ];
  for (const [text, line] of numbers)
    it(`for ${text} suggests ${line}`, () => {
      expect(outcome(text)).to.match(new RegExp(`; write ${line}$`));
      expect(outcome(line)).to.equal("");
    });

  const otherUnits: [string, string][] = [
    ["tickTime=2", "tickTime=2000"],
    ["minSessionTimeout=4\nmaxSessionTimeout=40", "maxSessionTimeout=40000"],
    ["autopurge.purgeInterval=3600", "autopurge.purgeInterval=1"],
    ["jute.maxbuffer=4", "jute.maxbuffer=4194304"],
    ["preAllocSize=67108864", "preAllocSize=65536"],
  ];
  for (const [text, line] of otherUnits)
    it(`for ${text.split("\n").at(-1)} states the unit and suggests ${line}`, () => {
      expect(outcome(text)).to.match(new RegExp(` counts \\w+; if \\w+ are meant, write ${line}$`));
      expect(outcome(line)).to.equal("");
    });

  it("suggests no number for a value whose unit cannot be converted", () => {
    for (const text of ["initLimit=10s", "tickTime=2 apples"])
      expect(outcome(text), text).to.match(/whole number$/);
  });

  it("does not mention ZooKeeper's behavior for a Zabra-only setting", () => {
    expect(outcome("request.warningthresholdms=x")).to.match(/; 1000 is used$/);
    expect(outcome("snapCount=x")).to.match(/; 100000 is used, as by Apache$/);
  });

  it("explains how to enable TLS for a key store that no port uses", () => {
    expect(outcome("ssl.keyStore.location=/a.p12")).to.match(/has no effect: .*; set secureClientPort$/);
    writeFileSync(join(folder, "myid"), "1");
    const members = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${id}:${id}0`);
    const text = `initLimit=5\nsyncLimit=2\n${members.join("\n")}\nssl.quorum.keyStore.location=/a.p12\n`;
    expect(outcome(text)).to.match(/has no effect: .*; set sslQuorum=true$/);
    for (const more of ["sslQuorum=true", "admin.forceHttps=true"]) expect(outcome(text + more)).to.equal("");
  });

  it("states the effective value of a flag that is neither yes nor no", () => {
    expect(outcome("skipACL=nope")).to.match(/skipACL=nope is not yes or no; no is used, as by Apache$/);
    expect(outcome("forceSync=nope")).to.match(/is not yes or no; yes is used, as by Apache$/);
  });

  it("explains the key=value syntax for a line without a key", () => {
    expect(load("= true").warnings.join()).to.match(/line 3: there is no key before the =; write key=value/);
  });

  it("points to the myid file if the client port is on another server's line", () => {
    const file = join(folder, "zoo.cfg");
    writeFileSync(join(folder, "myid"), "5");
    writeFileSync(file, `dataDir=${folder}\nserver.1=localhost:2888:3888;2181\n`);
    expect(() => loadConfig({ file })).to.throw(/server\.1 has one, but the file myid in dataDir has 5/);
  });

  it("shows the complete syntax for a user without a password", () => {
    expect(outcome("sasl.user.bob=")).to.match(/has no password; write sasl\.user\.<name>=<password>$/);
    expect(outcome("sasl.user.=a"))
      .to.match(/has no name; write/)
      .and.not.include("=a");
  });

  it("points to the file that the start scripts source for a line of shell syntax", () => {
    for (const text of ['export JVMFLAGS="-Xmx1g"', "JVMFLAGS=-Xmx1g"])
      expect(load(text).warnings.join(), text)
        .to.include(`write export JVMFLAGS=… into ${resolve(folder, "java.env")}`)
        .and.not.include("Xmx1g");
  });

  it("suggests nothing for a name that resembles no known setting", () => {
    for (const name of ["my.app.port", "client.id", "region", "vendor.option"])
      expect(load(`${name}=5`).warnings.join(), name).to.match(/which nothing reads$/);
  });

  it("is not logged for a setting that does take effect", () => {
    for (const text of [
      `${sasl}sessionRequireClientSASLAuth=true\nrequireClientAuthScheme=sasl`,
      "skipACL=no",
      "skipACL=false",
      "forceSync=true",
      "4lw.commands.whitelist=ruok, srvr",
      "4lw.commands.whitelist=*",
    ])
      expect(load(text).warnings, text).to.deep.equal([]);
    expect(load("zookeeper.connect=a:2181").warnings.join()).to.match(/broker of Kafka/);
  });

  describe("for container image environment variables", () => {
    const env = { ZOO_TICK_TIME: "2000", ZOOKEEPER_MAX_CLIENT_CNXNS: "7", ZOO_CFG_EXTRA: "snapCount=9" };

    it("is logged unless their values are already in effect", () => {
      expect(load("", env).warnings.join()).to.match(
        /^ZOO_TICK_TIME, ZOOKEEPER_MAX_CLIENT_CNXNS, ZOO_CFG_EXTRA: .*: tickTime=2000, maxClientCnxns=7, snapCount=9$/,
      );
      expect(load("tickTime=2000\nmaxClientCnxns=7\nsnapCount=9", env).warnings).to.deep.equal([]);
    });

    it("handles variables that map to several settings or use yes and no", () => {
      const { warnings } = load("", { ZOO_ENABLE_AUTH: "yes", ZOO_LISTEN_ALLIPS_ENABLED: "no" });
      expect(warnings.join()).to.match(/: sessionRequireClientSASLAuth=true, sasl\.user\.<name>=<password>$/);
      expect(load("admin.enableServer=no", { ZOO_ADMINSERVER_ENABLED: "no" }).warnings).to.have.length(1);
    });

    it("reports a server ID that differs from myid", () => {
      const members = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${id}:${id}0`);
      const list = `initLimit=5\nsyncLimit=2\n${members.join("\n")}`;
      writeFileSync(join(folder, "myid"), "1");
      expect(load(list, { ZOO_MY_ID: "1" }).warnings).to.deep.equal([]);
      for (const name of ["ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"])
        expect(load(list, { [name]: "2" }).warnings.join()).to.match(
          new RegExp(`^${name}=2 has no effect: the file myid in dataDir has 1`),
        );
    });

    it("redacts passwords", () => {
      const { warnings } = load("", { ZOO_CFG_EXTRA: "ssl.keyStore.password=b" });
      expect(warnings.join()).to.match(/: ssl\.keyStore\.password=…$/);
    });

    it("is not logged for the variables that Kubernetes sets for a service", () => {
      const service = { ZOOKEEPER_CLIENT_PORT: "tcp://10.0.0.1:2181", ZOOKEEPER_PORT: "tcp://10.0.0.1:2181" };
      expect(load("", { ...service, ZOOKEEPER_SERVICE_HOST: "10.0.0.1" }).warnings).to.deep.equal([]);
    });
  });
});
