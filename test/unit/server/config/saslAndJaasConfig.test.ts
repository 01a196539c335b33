import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { pathToFileURL } from "node:url";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { buildAuthOptions } from "../../../../src/server/coreOptions.ts";
import { join, toForwardSlashes } from "../../../harness/portablePaths.ts";

const providerSetting = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

describe("the server's JAAS file", () => {
  let dir: string;
  let jaasPath: string;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra jaas-"));
    jaasPath = join(dir, "jaas.conf");
    writeFileSync(jaasPath, 'Server { x.DigestLoginModule required user_a="b"; };');
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const load = (location: string | null, text = providerSetting): LoadedConfig => {
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `dataDir=${dir}/data\nclientPort=1\nfips-mode=false\n${text}`);
    const defines = location === null ? [] : [`-Djava.security.auth.login.config=${location}`];
    return loadConfig({ file, defines: [...defines, `-Dconf=${dir}`], env: { CONF: dir } });
  };

  for (const [name, formatLocation] of [
    ["a path", (path: string) => path],
    ["a path with a leading =", (path: string) => `=${path}`],
    ["a URL", (path: string) => pathToFileURL(path).href],
    ["a URL without an authority", (path: string) => pathToFileURL(path).href.replace("//", "")],
    ["a URL with a leading =", (path: string) => `=${pathToFileURL(path).href}`],
    ["a Java property", () => "${conf}${/}jaas.conf"],
    ["an environment variable", () => "${CONF}/jaas.conf"],
  ] as const) {
    it(`can be specified with ${name}`, () => {
      const { config, warnings } = load(formatLocation(jaasPath));
      expect(toForwardSlashes(config.sasl.jaasFile ?? "")).to.equal(jaasPath);
      expect(warnings).to.deep.equal([]);
      buildAuthOptions(config);
    });
  }

  for (const [location, message] of [
    ["${none}/jaas.conf", /login\.config=.*cannot expand \$\{none\}; specify the literal path/],
    ["http://host/jaas.conf", /login\.config=http.*only local files are supported/],
  ] as const) {
    it(`is rejected if its location is ${location}`, () => expect(() => load(location)).to.throw(message));
  }

  it("causes a warning if DIGEST-MD5 is configured in fips-mode", () => {
    for (const [fipsSetting, warningPattern] of [
      ["", /^fips-mode is enabled by default: Zabra still accepts DIGEST-MD5 .*set fips-mode=false/],
      ["fips-mode=true", /^.*zoo\.cfg line \d+: fips-mode=true: Zabra still accepts/],
    ] as const) {
      const file = join(dir, "zoo.cfg");
      writeFileSync(file, `dataDir=${dir}/data\nclientPort=1\n${providerSetting}\n${fipsSetting}`);
      const { config, warnings } = loadConfig({
        file,
        defines: [`-Djava.security.auth.login.config=${jaasPath}`],
      });
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.match(warningPattern);
      expect(buildAuthOptions(config).sasl?.handleToken(null, new Uint8Array(0)).state).not.to.equal(null);
    }
  });

  it("can define users with a third-party login module, such as Kafka's PlainLoginModule", () => {
    const loginModule = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    writeFileSync(
      jaasPath,
      `Server {\n  ${loginModule}\n  username="admin"\n  password="c"\n  user_admin="c";\n};`,
    );
    const { config, warnings } = load(jaasPath);
    expect(warnings).to.deep.equal([]);
    const { sasl } = buildAuthOptions(config);
    expect(sasl?.handleToken(null, new Uint8Array(0)).state).not.to.equal(null);
  });

  it("prevents startup if a password is empty", () => {
    writeFileSync(jaasPath, '\nServer { x.Digest required user_a=""; };');
    expect(() => load(jaasPath)).to.throw(/line 2: user_a="" .* authenticate as a; set a password$/);
  });

  it("causes a warning for a misspelled user entry", () => {
    writeFileSync(
      jaasPath,
      'Server { x.Digest required user_a="a" User_b="c" username="d" useKeyTab="e"; };',
    );
    const { warnings } = load(jaasPath);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/User_b does not define a user; use user_b="<password>"$/);
  });

  const noUserCases: [string, string | null, RegExp][] = [
    [
      "no JAAS file is configured",
      null,
      /no users are defined: java\.security\.auth\.login\.config is not set/,
    ],
    [
      "the file has no Server section",
      "Client { x.Y required; };",
      /jaas\.conf has no section Server; add one/,
    ],
    [
      "the section name has the wrong case",
      "server { x.Y required; };",
      /has no section Server, only server; rename it/,
    ],
    [
      "the section defines no users",
      "Server { x.Y required; };",
      /section Server of .*jaas\.conf lists no users/,
    ],
  ];
  for (const [name, text, message] of noUserCases) {
    it(`causes a warning if client authentication is enabled and ${name}`, () => {
      if (text !== null) writeFileSync(jaasPath, text);
      expect(load(text === null ? null : jaasPath).warnings.join("\n")).to.match(message);
      expect(load(null, "").warnings).to.deep.equal([]);
    });
  }
});
