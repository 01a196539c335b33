import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { DOCUMENTED_ALIASES } from "../../../../src/server/config/findKey.ts";
import {
  findKey,
  isForeignKey,
  KEYS,
  knownKey,
  propertyName,
} from "../../../../src/server/config/findKey.ts";

const golden = readFileSync(new URL("../../../golden/keys.tsv", import.meta.url), "utf8")
  .trimEnd()
  .split("\n")
  .slice(1);

describe("the settings table", () => {
  it("has exactly the rows of keys.tsv", () => {
    const rows = KEYS.map((key) => [key.name, key.kind, key.defaultText].join("\t"));
    expect(rows.toSorted()).to.deep.equal(golden.toSorted());
  });

  it("gives a reason for every setting that is rejected or has no effect", () => {
    const silent = KEYS.filter(
      (key) => (key.keyClass === "W" || key.keyClass === "R") && key.reason === undefined,
    );
    expect(silent.map((key) => key.name)).to.deep.equal([]);
  });

  it("has no supported setting that the code never reads", () => {
    const folder = new URL("../../../../src/", import.meta.url);
    const tables = /config\/(findKey|keyTable)\.ts$/;
    const source = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !tables.test(name))
      .map((name) => readFileSync(new URL(name, folder), "utf8"))
      .join("\n");
    const unread = KEYS.filter(({ name, keyClass, reason }) => {
      if (keyClass !== "H" || reason !== undefined) return false;
      // Names that contain a number or a name, and TLS names that apply to two ports, are built dynamically
      // where they are read.
      return !/\.[NX]$|^ssl\.|^superUser$/.test(name) && !source.includes(`"${name}"`);
    });
    expect(unread.map(({ name }) => name)).to.deep.equal([]);
  });

  it("has no ServerConfig field that is unused outside the config directory", () => {
    const folder = new URL("../../../../src/", import.meta.url);
    const source = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts") && !name.startsWith("server/config/"))
      .map((name) => readFileSync(new URL(name, folder), "utf8"))
      .join("\n");
    const declared = readdirSync(new URL("server/config/", folder))
      .filter((name) => /^(?!load)\w+Config\.ts$/.test(name))
      .map((name) => readFileSync(new URL(`server/config/${name}`, folder), "utf8"))
      .join("\n");
    const groups = [...declared.matchAll(/^export interface \w+Config \{$.*?^\}$/gms)].join("\n");
    const fields = [...groups.matchAll(/^ *readonly (\w+)\??:/gm)].map(([, field]) => field);
    expect(fields).to.include("dataLogDir");
    expect(fields.filter((field) => !new RegExp(`\\b${field}\\b`).test(source))).to.deep.equal([]);
  });

  it("warns if a setting that has no effect is set", () => {
    const keys = {
      "observer.syncEnabled": "false",
      "multiAddress.reachabilityCheckTimeoutMs": "200",
      flushDelay: "10",
      maxBatchSize: "500",
      maxWriteQueuePollTime: "3",
      "request_throttler.shutdownTimeout": "5000",
    };
    const { warnings } = loadConfig({ keys, overrides: { port: "0", memory: true } });
    for (const name of Object.keys(keys))
      expect(
        warnings.filter((text) => text.includes(`${name}=`) && text.includes("has no effect")),
      ).to.have.length(1);
  });

  it("marks passwords and digests as secret, but not the path of a password file", () => {
    const secrets = KEYS.filter((key) => key.secret).map((key) => key.name);
    expect(secrets.toSorted()).to.deep.equal([
      "DigestAuthenticationProvider.superDigest",
      "SASLAuthenticationProvider.superPassword",
      "ssl.keyStore.password",
      "ssl.quorum.keyStore.password",
      "ssl.quorum.trustStore.password",
      "ssl.trustStore.password",
    ]);
  });

  it("recognizes patterns that match a family of settings", () => {
    expect(findKey("server.3")?.name).to.equal("server.N");
    expect(findKey("group.1")?.name).to.equal("group.N");
    expect(findKey("weight.1")?.name).to.equal("weight.N");
    expect(findKey("authProvider.sasl")?.name).to.equal("authProvider.X");
    expect(findKey("serverX")).to.equal(undefined);
  });

  it("distinguishes server settings from other names", () => {
    expect(findKey("clientPortAddress")?.kind).to.equal("cfg");
    expect(findKey("sasl.client")).to.equal(undefined);
    expect(isForeignKey("sasl.client")).to.equal(true);
    expect(isForeignKey("clientPort")).to.equal(false);
  });

  it("returns the Java property name of a setting", () => {
    expect(propertyName(knownKey("snapCount"))).to.equal("zookeeper.snapCount");
    expect(propertyName(knownKey("jute.maxbuffer"))).to.equal("jute.maxbuffer");
    expect(propertyName(knownKey("authProvider.1"), "authProvider.1")).to.equal("zookeeper.authProvider.1");
  });

  it("maps every documented alias to a property, and has no alias that is also a setting", () => {
    for (const [alias, name] of DOCUMENTED_ALIASES) {
      expect(findKey(name)?.kind, name).to.equal("prop");
      expect(findKey(alias), alias).to.equal(undefined);
    }
  });
});
