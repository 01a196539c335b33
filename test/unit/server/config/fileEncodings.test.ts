import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { formatConfig } from "../../../../src/cli/serve/printConfigCommand.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { readJaasSections } from "../../../../src/server/config/saslAndJaasConfig.ts";
import { loadKeyStore } from "../../../../src/server/tls/keyStore.ts";
import { clientPortCases, dataDirCases, invalidConfigCases } from "../../../harness/configFixtures.ts";
import { join, toForwardSlashes } from "../../../harness/portablePaths.ts";

const mapLines = (transform: (line: string) => string) => (text: string) =>
  Buffer.from(text.split("\n").map(transform).join("\n"));
const toUtf16 = (text: string) => Buffer.from(text, "utf16le");

/** Variations in how editors, shells, spreadsheets and file systems may store the same text. */
const encodings: [string, (text: string) => Uint8Array][] = [
  ["in plain UTF-8", (text) => Buffer.from(text)],
  ["with a UTF-8 BOM", (text) => Buffer.from(`\ufeff${text}`)],
  ["in UTF-16LE with a BOM", (text) => toUtf16(`\ufeff${text}`)],
  ["in UTF-16BE with a BOM", (text) => toUtf16(`\ufeff${text}`).swap16()],
  ["with CRLF line endings", (text) => Buffer.from(text.replaceAll("\n", "\r\n"))],
  ["with CR line endings", (text) => Buffer.from(text.replaceAll("\n", "\r"))],
  ["without a final newline", (text) => Buffer.from(text.trimEnd())],
  ["with trailing empty lines", (text) => Buffer.from(`${text}\n\n`)],
  ["with trailing whitespace", mapLines((line) => `${line} \t`)],
  ["with non-breaking spaces around each line", mapLines((line) => `\u00a0${line}\u00a0`)],
  ["with ideographic spaces around each line", mapLines((line) => `\u3000${line}\u3000`)],
];

describe("configuration file parsing", () => {
  let dir: string;

  beforeEach(() => {
    dir = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-saved-"))));
    mkdirSync(join(dir, "data"));
    writeFileSync(join(dir, "data", "myid"), "2\n");
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const serverLines = "server.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181\nserver.3=c:2888:3888;2181\n";
  const writeTestFile = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(dir, name), content);
    return join(dir, name);
  };
  /** Returns the configuration that the server would start with, and the warnings that it would log. */
  const loadEffectiveConfig = (text: string | Uint8Array): unknown => {
    const { config, warnings } = loadConfig({ file: writeTestFile("zoo.cfg", text) });
    return { ...config, source: null, warnings };
  };

  const readFixture = (name: string): string => readFileSync(`test/fixtures/tls/${name}`, "utf8");
  const loadStore = (pem: string | Uint8Array, password: string | Uint8Array): unknown => {
    const location = writeTestFile("key.pem", pem);
    const settings = { location, passwordPath: writeTestFile("password", password) };
    return loadKeyStore(settings, readFileSync, "ssl.keyStore").map(({ key, cert }) => ({ key, cert }));
  };

  const getBaseSettings = (): string => `dataDir=${dir}/data\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n`;
  const fileTypes: [string, (encode: (text: string) => Uint8Array) => unknown][] = [
    [
      "zoo.cfg",
      (encode) => loadEffectiveConfig(encode(`${getBaseSettings()}4lw.commands.whitelist=*\n${serverLines}`)),
    ],
    [
      "dynamic file",
      (encode) => {
        writeTestFile("dynamic", encode(serverLines));
        return loadEffectiveConfig(`${getBaseSettings()}dynamicConfigFile=${dir}/dynamic\n`);
      },
    ],
    [
      "myid",
      (encode) => {
        writeTestFile("data/myid", encode("2\n"));
        return loadEffectiveConfig(`${getBaseSettings()}${serverLines}`);
      },
    ],
    [
      "JAAS file",
      (encode) => {
        const text = 'Server {\n  x.DigestLoginModule required // a comment\n  user_a="b c";\n};\n';
        return readJaasSections(writeTestFile("jaas", encode(text)), new Map());
      },
    ],
    [
      "PEM file",
      (encode) => loadStore(encode(readFixture("server-encrypted.pem")), readFixture("password.txt")),
    ],
    [
      "password file",
      (encode) => loadStore(readFixture("server-encrypted.pem"), encode(readFixture("password.txt"))),
    ],
  ];
  for (const [fileType, read] of fileTypes) {
    for (const [encodingName, encode] of encodings) {
      it(`accepts the ${fileType} ${encodingName}`, () => {
        expect(read(encode)).to.deep.equal(read((text) => Buffer.from(text)));
      });
    }
  }

  const toLatin1 = (text: string): Buffer => Buffer.from(text, "latin1");
  for (const [fileType, read] of fileTypes.slice(0, -1))
    it(`ignores undecodable bytes in a comment of the ${fileType}`, () => {
      expect(read((text) => toLatin1(`# café\n${text}`))).to.deep.equal(
        read((text) => toLatin1(`#\n${text}`)),
      );
    });

  it("ignores undecodable bytes in a comment after a value", () => {
    const text = `${getBaseSettings()}clientPort=1 # café\nother=1 # café`;
    expect(loadEffectiveConfig(toLatin1(text))).to.have.nested.property("network.clientAddress.port", 1);
  });

  for (const line of ["dataLogDir=/café", "ssl.keyStore.password=café", "sasl.user.é=a", "other=é"])
    it(`rejects the undecodable bytes in ${line}`, () => {
      expect(() => loadEffectiveConfig(toLatin1(`${getBaseSettings()}${line}`))).to.throw(
        /zoo\.cfg line 5 contains U\+FFFD or bytes that are not valid UTF-8; save the file as UTF-8$/,
      );
    });

  it("rejects undecodable bytes in a password file and in a JAAS value", () => {
    expect(() => loadStore(readFixture("server-encrypted.pem"), toLatin1("café"))).to.throw(
      /line 1 .* as UTF-8$/,
    );
    const file = writeTestFile("jaas", toLatin1('Server {\nx.Y required user_a="é"; };'));
    expect(() => readJaasSections(file, new Map())).to.throw(/jaas:2: .* as UTF-8$/);
  });

  it("rejects typographic quotes around a JAAS value", () => {
    const file = writeTestFile("jaas", "Server {\nx.Y required user_a=“b”; };");
    expect(() => readJaasSections(file, new Map())).to.throw(/jaas:2: found a typographic quote/);
  });

  it("reads the escaped colons that Java writes in server.N lines", () => {
    expect(loadEffectiveConfig(getBaseSettings() + serverLines.replaceAll(":", "\\:"))).to.deep.equal(
      loadEffectiveConfig(getBaseSettings() + serverLines),
    );
  });
});

describe("zoo.cfg value normalization", () => {
  let dir: string;
  const originalCwd = process.cwd();

  beforeEach(() => {
    dir = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-values-"))));
    process.chdir(dir);
  });
  afterEach(() => {
    process.chdir(originalCwd);
    rmSync(dir, { recursive: true, force: true });
  });

  const env = { HOME: "/home/zoe", PORT: "2999" };
  /** Loads `text` as zoo.cfg, with `F/` replaced by the path of the test directory. */
  const load = (text: string): ReturnType<typeof loadConfig> => {
    writeFileSync("zoo.cfg", text.replaceAll("F/", `${dir}/`));
    return loadConfig({ file: "zoo.cfg", env });
  };

  for (const [text, dataDir, warning] of dataDirCases) {
    it(`resolves ${JSON.stringify(text)} to ${dataDir}`, () => {
      const { config, warnings } = load(`${text}\nclientPort=1`);
      expect(config.disk.dataDir).to.equal(dataDir.replace("F/", `${dir}/`));
      expect(warnings.join("\n")).to.match(warning);
    });
  }

  for (const [text, port] of clientPortCases) {
    it(`reads ${JSON.stringify(text)} as client port ${port}`, () => {
      const { config } = load(`dataDir=F/x\n${text}`);
      expect(config.network.clientAddress?.port).to.equal(port);
    });
  }

  it("allows spaces, a comment and trailing separators in a server.N line", () => {
    writeFileSync("myid", "1");
    const baseSettings = "dataDir=F/\ninitLimit=9\nsyncLimit=9\n";
    const expectedText = load(`${baseSettings}server.1=a:1:2;3\nserver.2=b:1:2\ngroup.1=1:2`).config.ensemble
      ?.config.text;
    const { config } = load(
      `${baseSettings}server.1=a : 1 : 2 ; 3 # one\nserver.2=b:1:2:; ; two\ngroup.1=1:2:`,
    );
    expect(config.ensemble?.config.text).to.equal(expectedText);
  });

  for (const [text, message] of invalidConfigCases) {
    it(`rejects ${JSON.stringify(text)}`, () => expect(() => load(text)).to.throw(message));
  }

  it("warns about an undefined variable in a non-critical setting instead of failing", () => {
    const text = "dataDir=F/x\nclientPort=1\njmx.log4j.mbean=$JDK/bean\nssl.keyStore.location=${STORE}";
    const { config, warnings } = load(text);
    expect(config.tls.settings.keyStore?.location).to.equal("${STORE}");
    expect(warnings.join("\n")).to.match(
      /line 3: jmx.log4j.mbean=.*cannot expand[^]*line 4: ssl\.keyStore.*Using the value as written/,
    );
    expect(() => load("dataDir=F/x\nclientPort=1\nsasl.user.a=${PW}")).to.throw(
      /line 3: .*cannot expand \$\{…\}/,
    );
  });

  it("escapes control characters in errors, warnings and the printed configuration", () => {
    expect(() => load("dataDir=F/x\nclientPort=1\\u001b[2J")).to.throw("clientPort=1\\u001b[2J: must be");
    const loaded = load("dataDir=F/\\u001b[2Jx\nclientPort=1\na\\u0007b=1");
    expect(loaded.warnings.join()).to.include("unknown setting a\\u0007b");
    expect(formatConfig(loaded)).to.include("/\\u001b[2Jx  # ");
  });

  it("reads a non-breaking space in a list as a space", () => {
    const { properties } = load("dataDir=F/x\nclientPort=1\n4lw.commands.whitelist=srvr,\u00a0ruok");
    expect(properties.get<string>("zookeeper.4lw.commands.whitelist")?.value).to.equal("srvr, ruok");
  });

  it("leaves IPv6 addresses unchanged", () => {
    const { config, warnings } = load("dataDir=F/x\nclientPort=1\nclientPortAddress=::1");
    expect([config.network.clientAddress?.host, warnings]).to.deep.equal(["::1", []]);
  });

  it("treats quotes and # in a password as literal characters", () => {
    const { config, warnings } = load('dataDir=F/x\nclientPort=1\nsasl.user.a="se #cret"');
    expect(config.sasl.users.get("a")).to.equal('"se #cret"');
    expect(warnings.join("\n"))
      .to.match(/line 3: sasl\.user\.a: quotes are treated as part/)
      .and.not.match(/cret/);
  });

  it("attaches earlier warnings to a configuration error", () => {
    expect(() => load("datadir=/x"))
      .to.throw()
      .with.nested.property("notices[0].text")
      .that.matches(/did you mean/);
  });

  it("reports group and weight errors with the line number of the setting", () => {
    writeFileSync("myid", "1");
    const text = "dataDir=F/\nserver.1=a:1:2\nserver.2=b:1:2\ngroup.1=1:2\n";
    expect(() => load(`${text}weight.1=one`)).to.throw(/zoo\.cfg line 5: weight\.1/);
    expect(() => load(`${text}group.2=1`)).to.throw(/zoo\.cfg line 5: server 1 is in both group/);
  });
});
