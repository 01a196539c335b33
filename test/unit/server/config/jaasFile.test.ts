import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { pathToFileURL } from "node:url";
import { expect } from "chai";
import { authSetup } from "../../../../src/server/coreOptions.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { join, toForwardSlashes } from "../../../support/portablePaths.ts";

const provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

describe("the server's JAAS file", () => {
  let folder: string;
  let jaas: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra jaas-"));
    jaas = join(folder, "jaas.conf");
    writeFileSync(jaas, 'Server { x.DigestLoginModule required user_a="b"; };');
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const load = (written: string | null, text = provider): LoadedConfig => {
    const file = join(folder, "zoo.cfg");
    writeFileSync(file, `dataDir=${folder}/data\nclientPort=1\nfips-mode=false\n${text}`);
    const defines = written === null ? [] : [`-Djava.security.auth.login.config=${written}`];
    return loadConfig({ file, defines: [...defines, `-Dconf=${folder}`], env: { CONF: folder } });
  };

  for (const [name, form] of [
    ["a path", (path: string) => path],
    ["a first =", (path: string) => `=${path}`],
    ["a URL", (path: string) => pathToFileURL(path).href],
    ["a URL without an authority", (path: string) => pathToFileURL(path).href.replace("//", "")],
    ["a first = and a URL", (path: string) => `=${pathToFileURL(path).href}`],
    ["a Java property", () => "${conf}${/}jaas.conf"],
    ["a variable of the environment", () => "${CONF}/jaas.conf"],
  ] as const) {
    it(`can be specified with ${name}`, () => {
      const { config, warnings } = load(form(jaas));
      expect(toForwardSlashes(config.sasl.jaasFile ?? "")).to.equal(jaas);
      expect(warnings).to.deep.equal([]);
      authSetup(config);
    });
  }

  for (const [written, message] of [
    ["${none}/jaas.conf", /login\.config=.*nothing replaces \$\{none\} here; write the path/],
    ["http://host/jaas.conf", /login\.config=http.*only files can be read/],
  ] as const) {
    it(`is rejected if its location is ${written}`, () => expect(() => load(written)).to.throw(message));
  }

  it("causes a warning in fips-mode, where ZooKeeper rejects DIGEST-MD5 but Zabra accepts it", () => {
    for (const [mode, start] of [
      ["", /^fips-mode is on by default: clients can log in by DIGEST-MD5 here .*set fips-mode=false/],
      ["fips-mode=true", /^.*zoo\.cfg line \d+: fips-mode=true: clients can log in/],
    ] as const) {
      const file = join(folder, "zoo.cfg");
      writeFileSync(file, `dataDir=${folder}/data\nclientPort=1\n${provider}\n${mode}`);
      const { config, warnings } = loadConfig({
        file,
        defines: [`-Djava.security.auth.login.config=${jaas}`],
      });
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.match(start);
      expect(authSetup(config).sasl?.decide(null, new Uint8Array(0)).state).not.to.equal(null);
    }
  });

  it("provides the users of a third-party login module, such as Kafka's", () => {
    const module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    writeFileSync(jaas, `Server {\n  ${module}\n  username="admin"\n  password="c"\n  user_admin＝“c”；\n};`);
    const { config, warnings } = load(jaas);
    expect(warnings).to.deep.equal([]);
    const { sasl } = authSetup(config);
    expect(sasl?.decide(null, new Uint8Array(0)).state).not.to.equal(null);
  });

  it("causes a warning for an empty password and for a misspelled user entry", () => {
    writeFileSync(jaas, 'Server { x.Digest required user_a="" User_b="c" username="d" useKeyTab="e"; };');
    const { warnings } = load(jaas);
    expect(warnings).to.have.length(2);
    expect(warnings[0]).to.match(/user_a="" lets everybody log in as a; write a password$/);
    expect(warnings[1]).to.match(/User_b names no user; write user_b="<password>"$/);
  });

  const unknown: [string, string | null, RegExp][] = [
    ["no file is named", null, /no user is known: there is no java\.security\.auth\.login\.config/],
    ["the file lacks the section", "Client { x.Y required; };", /jaas\.conf has no section Server; add it/],
    [
      "the section is written otherwise",
      "server { x.Y required; };",
      /has no section Server, but server; rename it/,
    ],
    ["the section names none", "Server { x.Y required; };", /section Server of .*jaas\.conf names none/],
  ];
  for (const [name, text, message] of unknown) {
    it(`causes a warning if client authentication is enabled and ${name}`, () => {
      if (text !== null) writeFileSync(jaas, text);
      expect(load(text === null ? null : jaas).warnings.join("\n")).to.match(message);
      expect(load(null, "").warnings).to.deep.equal([]);
    });
  }
});
