import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { nonServerSettings } from "../../../../src/server/config/settings/otherProperties.ts";
import { ConfigNotices, Settings } from "../../../../src/server/config/settingsStore.ts";
import {
  DOCUMENTED_ALIASES,
  findSettingSpec,
  getPropertyName,
  getSettingSpec,
  isNonServerSetting,
  SETTING_SPECS,
} from "../../../../src/server/config/settingsTable.ts";

const goldenRows = readFileSync(new URL("../../../golden/keys.tsv", import.meta.url), "utf8")
  .trimEnd()
  .split("\n")
  .slice(1);

describe("the settings table", () => {
  it("matches the names, kinds and defaults in keys.tsv", () => {
    const nonServerSpecs = Object.entries(nonServerSettings).map(([name, setting]) => ({ ...setting, name }));
    const rows = [...SETTING_SPECS, ...nonServerSpecs]
      .filter(({ addedIn }) => addedIn === undefined)
      .map(({ name, kind, zooKeeperDefault }) => [name, kind, zooKeeperDefault].join("\t"));
    expect(rows.toSorted()).to.deep.equal(goldenRows.toSorted());
  });

  it("gives a reason for every setting that is rejected or has no effect", () => {
    const settingsWithoutReason = SETTING_SPECS.filter(
      (setting) =>
        (setting.support === "unimplemented" || setting.support === "rejected") &&
        setting.reason === undefined,
    );
    expect(settingsWithoutReason.map((setting) => setting.name)).to.deep.equal([]);
  });

  it("lets the compiler check the name, type and default of a read", () => {
    const settings = new Settings(new Map(), new ConfigNotices());
    expect(settings.getInt("tickTime")).to.equal(3000);
    // @ts-expect-error The name is misspelled.
    expect(() => settings.getInt("ticktime")).to.throw("not in the settings table");
    // @ts-expect-error The name is misspelled.
    expect(() => settings.find("ticktime")).to.throw("not in the settings table");
    // @ts-expect-error The setting is a long.
    settings.getInt("preAllocSize");
    // @ts-expect-error The setting has no default.
    settings.getInt("initLimit");
    // @ts-expect-error The property is not declared.
    settings.properties.get("file.encodng");
  });

  it("marks a setting as supported only if the source code reads it", () => {
    const srcDir = new URL("../../../../src/", import.meta.url);
    const tableFilePattern = /config[/\\]settings[/\\]/;
    const source = readdirSync(srcDir, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !tableFilePattern.test(name))
      .map((name) => readFileSync(new URL(name, srcDir), "utf8"))
      .join("\n");
    const unusedSettings = SETTING_SPECS.filter(({ name, support, reason }) => {
      if (support !== "supported" || reason !== undefined) return false;
      // Skip names that the source builds dynamically: those that contain an ID or a provider name, and the
      // TLS settings, whose prefix depends on the port.
      return !/\.[NX]$|\bssl\.|^superUser$/.test(name) && !source.includes(`"${name}"`);
    });
    expect(unusedSettings.map(({ name }) => name)).to.deep.equal([]);
  });

  it("defines only ServerConfig fields that are used outside src/server/config", () => {
    const srcDir = new URL("../../../../src/", import.meta.url);
    const source = readdirSync(srcDir, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !name.startsWith("server/config/"))
      .map((name) => readFileSync(new URL(name, srcDir), "utf8"))
      .join("\n");
    const configSource = readdirSync(new URL("server/config/", srcDir))
      .filter((name) => name.endsWith(".ts"))
      .map((name) => readFileSync(new URL(`server/config/${name}`, srcDir), "utf8"))
      .join("\n");
    // The excluded interfaces are intermediate results of loading, not parts of ServerConfig.
    const interfacePattern =
      /^(?:export )?interface (?!Loaded|Logback|Explicit|Sasl)\w+Config (?:extends \w+ )?\{$.*?^\}$/gms;
    const interfaceSource = [...configSource.matchAll(interfacePattern)].join("\n");
    const fields = [...interfaceSource.matchAll(/^ *readonly (\w+)\??:/gm)].map(([, field]) => field);
    expect(fields).to.include("dataLogDir");
    expect(fields.filter((field) => !new RegExp(`\\b${field}\\b`).test(source))).to.deep.equal([]);
  });

  it("produces a warning for each configured setting that has no effect", () => {
    const settings = {
      "observer.syncEnabled": "false",
      "multiAddress.reachabilityCheckTimeoutMs": "200",
      flushDelay: "10",
      maxBatchSize: "500",
      maxWriteQueuePollTime: "3",
      "request_throttler.shutdownTimeout": "5000",
    };
    const { warnings } = loadConfig({ keys: settings, overrides: { port: "0", memory: true } });
    for (const name of Object.keys(settings))
      expect(
        warnings.filter((text) => text.includes(`${name}=`) && text.includes("has no effect")),
      ).to.have.length(1);
  });

  it("marks only passwords and digests as secret", () => {
    const secretNames = SETTING_SPECS.filter(
      (setting) => setting.isSecret && setting.addedIn === undefined,
    ).map((setting) => setting.name);
    expect(secretNames.toSorted()).to.deep.equal([
      "DigestAuthenticationProvider.superDigest",
      "SASLAuthenticationProvider.superPassword",
      "ssl.keyStore.password",
      "ssl.quorum.keyStore.password",
      "ssl.quorum.trustStore.password",
      "ssl.trustStore.password",
    ]);
  });

  it("matches parameterized names such as server.N and authProvider.X", () => {
    expect(findSettingSpec("server.3")?.name).to.equal("server.N");
    expect(findSettingSpec("group.1")?.name).to.equal("group.N");
    expect(findSettingSpec("weight.1")?.name).to.equal("weight.N");
    expect(findSettingSpec("authProvider.sasl")?.name).to.equal("authProvider.X");
    expect(findSettingSpec("serverX")).to.equal(undefined);
  });

  it("distinguishes server settings from client settings such as sasl.client", () => {
    expect(findSettingSpec("clientPortAddress")?.kind).to.equal("cfg");
    expect(findSettingSpec("sasl.client")).to.equal(undefined);
    expect(isNonServerSetting("sasl.client")).to.equal(true);
    expect(isNonServerSetting("clientPort")).to.equal(false);
  });

  it("maps a setting to its Java system property name", () => {
    expect(getPropertyName(getSettingSpec("snapCount"))).to.equal("zookeeper.snapCount");
    expect(getPropertyName(getSettingSpec("jute.maxbuffer"))).to.equal("jute.maxbuffer");
    expect(getPropertyName(getSettingSpec("authProvider.1"), "authProvider.1")).to.equal(
      "zookeeper.authProvider.1",
    );
  });

  it("maps every documented alias to a system property", () => {
    for (const [alias, name] of DOCUMENTED_ALIASES) {
      expect(findSettingSpec(name)?.kind, name).to.equal("prop");
      expect(findSettingSpec(alias), alias).to.equal(undefined);
    }
  });
});
