import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { join } from "../../../harness/portablePaths.ts";

const digestModule = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const defaultJaas = `QuorumServer { ${digestModule} user_member="secret"; };\nQuorumLearner { ${digestModule} username="member" password="secret"; };`;
const saslEnabledSettings = "quorum.auth.enableSasl=true\nfips-mode=false\n";
const saslRequiredSettings = `${saslEnabledSettings}quorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n`;

describe("authentication between servers", () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-quorum-security-"));
    writeFileSync(join(dir, "myid"), "1");
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  /** @param jaas Contents of the JAAS file, or null to configure no JAAS file. */
  function load(
    text: string,
    { host = "127.0.0.1", jaas = defaultJaas as string | null } = {},
  ): LoadedConfig {
    const file = join(dir, "zoo.cfg");
    const lines = [1, 2, 3].map((sid) => `server.${sid}=${host}:${sid * 2}:${sid * 2 + 1}`);
    if (jaas !== null) {
      writeFileSync(join(dir, "jaas"), jaas);
      lines.push(`java.security.auth.login.config=${join(dir, "jaas")}`);
    }
    const baseSettings = `dataDir=${dir}\nclientPort=2181\ninitLimit=5\nsyncLimit=5\n`;
    writeFileSync(file, `${baseSettings}${lines.join("\n")}\n${text}`);
    return loadConfig({ file });
  }

  it("is disabled by default", () => {
    const { ensemble } = load("ssl.quorum.keyStore.location=/k.pem").config;
    expect([ensemble?.tls, ensemble?.sasl]).to.deep.equal([null, null]);
  });

  it("reads its TLS settings from ssl.quorum.*", () => {
    const tls = load(
      "sslQuorum=true\nsslQuorumReloadCertFiles=true\nssl.quorum.keyStore.location=/k.p12\nssl.quorum.keyStore.password=p\n" +
        "ssl.quorum.clientAuth=want\nssl.quorum.handshakeDetectionTimeoutMillis=9\nssl.keyStore.location=/other",
    ).config.ensemble?.tls;
    expect(tls).to.deep.include({ isOutboundTls: true, allowsPlaintext: false, shouldReload: true });
    expect(tls?.settings).to.deep.include({
      prefix: "ssl.quorum.",
      keyStore: { location: "/k.p12", password: "p", passwordPath: undefined, type: undefined },
      clientAuth: "want",
      handshakeDetectionTimeoutMs: 9,
      hostnameVerification: true,
      clientHostnameVerification: true,
      allowReverseDnsLookup: true,
    });
    const unifiedTls = load("portUnification=true").config.ensemble?.tls;
    expect(unifiedTls).to.deep.include({ isOutboundTls: false, allowsPlaintext: true });
  });

  it("reads SASL credentials from the server and learner sections of the JAAS file", () => {
    const users = new Map([["member", "secret"]]);
    const learnerCredentials = { user: "member", password: "secret" };
    expect(load(saslEnabledSettings).config.ensemble?.sasl).to.deep.equal({
      learner: null,
      users,
      isRequired: false,
      kerberos: null,
    });
    expect(load(saslRequiredSettings).config.ensemble?.sasl).to.deep.equal({
      learner: learnerCredentials,
      users,
      isRequired: true,
      kerberos: null,
    });
    const jaas = defaultJaas.replace("QuorumServer", "Ours").replace("QuorumLearner", "Mine");
    const contextSettings =
      "quorum.auth.server.saslLoginContext=Ours\nquorum.auth.learner.saslLoginContext=Mine\n";
    expect(load(contextSettings + saslRequiredSettings, { jaas }).config.ensemble?.sasl).to.deep.equal({
      learner: learnerCredentials,
      users,
      isRequired: true,
      kerberos: null,
    });
  });

  it("allows enableSasl without learnerRequireSasl when fips-mode is enabled", () => {
    expect(load("quorum.auth.enableSasl=true").config.ensemble?.sasl?.learner).to.equal(null);
  });

  const exposedPortsWarning =
    /ports 2 and 3 of server\.1 may be reachable from other machines.*neither certificates .* nor SASL authentication/;
  for (const [text, shouldWarn] of [
    ["", true],
    ["sslQuorum=true\nportUnification=true", true],
    ["portUnification=true", true],
    ["sslQuorum=true", false],
    ["sslQuorum=true\nssl.quorum.clientAuth=need", false],
    ["sslQuorum=true\nssl.quorum.clientAuth=WANT", true],
    ["sslQuorum=true\nssl.quorum.clientAuth=none", true],
    [saslEnabledSettings, true],
    [`${saslEnabledSettings}quorum.auth.learnerRequireSasl=true`, true],
    [saslRequiredSettings, false],
  ] as const) {
    it(`${shouldWarn ? "warns" : "does not warn"} about externally reachable ports with ${JSON.stringify(text)}`, () => {
      const { warnings } = load(text, { host: "192.0.2.1" });
      expect(warnings.filter((warning) => exposedPortsWarning.test(warning))).to.have.length(
        shouldWarn ? 1 : 0,
      );
      expect(
        load(text).warnings.filter((warning) => exposedPortsWarning.test(warning)),
        "warnings for loopback addresses",
      ).to.deep.equal([]);
    });
  }

  it("supports Kerberos in fips-mode and alongside DIGEST-MD5", () => {
    const buildKrb5Entry = (name: string): string =>
      "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true " +
      `keyTab="/${name}" principal="${name}/_HOST@R";`;
    const sections = `QuorumServer { ${buildKrb5Entry("zk")} };
QuorumLearner { ${buildKrb5Entry("learner")} };
`;
    const kerberosSettings =
      "quorum.auth.kerberos.servicePrincipal=zk/_HOST\nkerberos.canonicalizeHostNames=true\n";
    const sasl = load(kerberosSettings + saslRequiredSettings.replace("fips-mode=false", ""), {
      jaas: sections,
    }).config.ensemble?.sasl;
    expect(sasl?.learner).to.equal(null);
    expect(sasl?.kerberos).to.deep.include({ servicePrincipal: "zk/_HOST", canonicalizeHostNames: true });
    expect(sasl?.kerberos?.server).to.include({ keyTab: "/zk", principal: "zk/_HOST@R" });
    expect(sasl?.kerberos?.learner).to.include({ keyTab: "/learner" });
    const mixedConfig = load(saslRequiredSettings, {
      jaas: defaultJaas.replace(/QuorumServer [^]*?};/, `QuorumServer { ${buildKrb5Entry("zk")} };`),
    });
    expect(mixedConfig.config.ensemble?.sasl).to.deep.include({
      learner: { user: "member", password: "secret" },
    });
    expect(mixedConfig.config.ensemble?.sasl?.kerberos?.learner).to.equal(null);
  });

  for (const [name, text, jaas, message] of [
    [
      "without a JAAS file",
      saslEnabledSettings,
      null,
      /enableSasl=true: requires java\.security\.auth\.login\.config/,
    ],
    [
      "without a QuorumServer section",
      saslEnabledSettings,
      defaultJaas.replace("QuorumServer", "X"),
      /no section QuorumServer/,
    ],
    [
      "without a QuorumLearner section",
      saslRequiredSettings,
      defaultJaas.replace("QuorumLearner", "X"),
      /no section QuorumLearner/,
    ],
    [
      "without users",
      saslEnabledSettings,
      defaultJaas.replace("user_member", "x"),
      /QuorumServer has no user_<name>/,
    ],
    [
      "without a username",
      saslRequiredSettings,
      defaultJaas.replace("username", "x"),
      /no username and password/,
    ],
    [
      "that uses Kerberos without a keytab",
      saslEnabledSettings,
      defaultJaas.replace(digestModule, "com.sun.security.auth.module.Krb5LoginModule required"),
      /jaas line 1: section QuorumServer uses Kerberos, but no Kerberos credentials are configured; add useKeyTab/,
    ],
    [
      "with a custom login module that lists no users",
      saslEnabledSettings,
      defaultJaas.replace(digestModule, "my.Module required").replace("user_member", "x"),
      /line 1: Zabra cannot load the class my\.Module/,
    ],
    ["with a JAAS syntax error", saslEnabledSettings, "QuorumServer {", /jaas:1: found the end of the file/],
    [
      "in fips-mode, which is the default",
      saslRequiredSettings.replace("fips-mode=false", ""),
      defaultJaas,
      /learnerRequireSasl=true: .*set fips-mode=false/,
    ],
  ] as const) {
    it(`rejects a SASL configuration ${name}`, () => {
      expect(() => load(text, { jaas }))
        .to.throw(message)
        .and.not.match(/secret/);
    });
  }
});
