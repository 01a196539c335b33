import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { readJaasSections } from "../../../../src/server/config/jaasFile.ts";
import { loadKeyStore } from "../../../../src/server/tls/keyStore.ts";
import { meantFolders, meantPorts, refusedTexts } from "../../../support/writtenValues.ts";
import { join, toForwardSlashes } from "../../../support/portablePaths.ts";
import { plainPath } from "../../../../src/server/config/correctedPath.ts";

const lines = (change: (line: string) => string) => (text: string) =>
  Buffer.from(text.split("\n").map(change).join("\n"));
const utf16 = (text: string) => Buffer.from(text, "utf16le");

/** Different ways in which editors, shells, spreadsheets and disks may save the same text. */
const savings: [string, (text: string) => Uint8Array][] = [
  ["as it is", (text) => Buffer.from(text)],
  ["with a UTF-8 mark", (text) => Buffer.from(`\ufeff${text}`)],
  ["in UTF-16 with a mark", (text) => utf16(`\ufeff${text}`)],
  ["in big-endian UTF-16 with a mark", (text) => utf16(`\ufeff${text}`).swap16()],
  ["in UTF-16 without a mark", (text) => utf16(text)],
  ["in big-endian UTF-16 without a mark", (text) => utf16(text).swap16()],
  ["with CRLF", (text) => Buffer.from(text.replaceAll("\n", "\r\n"))],
  ["with CR alone", (text) => Buffer.from(text.replaceAll("\n", "\r"))],
  ["without its last line end", (text) => Buffer.from(text.trimEnd())],
  ["with empty lines after it", (text) => Buffer.from(`${text}\n\n`)],
  ["with blanks at the ends of lines", lines((line) => `${line} \t`)],
  ["with no-break spaces around each line", lines((line) => `\u00a0${line}\u00a0`)],
  ["with zero-width spaces around each line", lines((line) => `\u200b${line}\u200b`)],
  ["with ideographic spaces around each line", lines((line) => `\u3000${line}\u3000`)],
  ["filled up with NUL bytes", (text) => Buffer.from(`${text}\0\0\0\0`)],
  ["with ^Z at its end", (text) => Buffer.from(`${text}\x1a`)],
];

describe("files with unusual encodings or whitespace parse the same as clean files", () => {
  let folder: string;

  beforeEach(() => {
    folder = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-saved-"))));
    mkdirSync(join(folder, "data"));
    writeFileSync(join(folder, "data", "myid"), "2\n");
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const members = "server.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181\nserver.3=c:2888:3888;2181\n";
  const write = (name: string, content: string | Uint8Array): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  /** Returns the configuration that the server would start with, and the warnings that it would log. */
  const loaded = (text: string | Uint8Array): unknown => {
    const { config, warnings } = loadConfig({ file: write("zoo.cfg", text) });
    return { ...config, source: null, warnings };
  };

  const fixture = (name: string): string => readFileSync(`test/fixtures/tls/${name}`, "utf8");
  const storeOf = (pem: string | Uint8Array, password: string | Uint8Array): unknown => {
    const location = write("key.pem", pem);
    const settings = { location, passwordPath: write("password", password) };
    return loadKeyStore(settings, readFileSync, "ssl.keyStore").map(({ key, cert }) => ({ key, cert }));
  };

  const common = (): string => `dataDir=${folder}/data\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n`;
  const kinds: [string, (save: (text: string) => Uint8Array) => unknown][] = [
    ["zoo.cfg", (save) => loaded(save(`${common()}4lw.commands.whitelist=*\n${members}`))],
    [
      "dynamic file",
      (save) => {
        write("dynamic", save(members));
        return loaded(`${common()}dynamicConfigFile=${folder}/dynamic\n`);
      },
    ],
    [
      "myid",
      (save) => {
        write("data/myid", save("2\n"));
        return loaded(`${common()}${members}`);
      },
    ],
    [
      "JAAS file",
      (save) => {
        const text = 'Server {\n  x.DigestLoginModule required // a comment\n  user_a="b c";\n};\n';
        return readJaasSections(write("jaas", save(text)), new Map());
      },
    ],
    ["PEM file", (save) => storeOf(save(fixture("server-encrypted.pem")), fixture("password.txt"))],
    ["password file", (save) => storeOf(fixture("server-encrypted.pem"), save(fixture("password.txt")))],
  ];
  for (const [kind, read] of kinds) {
    for (const [way, save] of savings) {
      it(`${kind} ${way}`, () => {
        expect(read(save)).to.deep.equal(read((text) => Buffer.from(text)));
      });
    }
  }
});

describe("values that Java would read differently", () => {
  let folder: string;
  const before = process.cwd();

  beforeEach(() => {
    folder = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-values-"))));
    process.chdir(folder);
  });
  afterEach(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true, force: true });
  });

  const env = { HOME: "/home/zoe", PORT: "2999" };
  /** `F` is replaced with the test directory. */
  const load = (text: string): ReturnType<typeof loadConfig> => {
    writeFileSync("zoo.cfg", text.replaceAll("F/", `${folder}/`));
    return loadConfig({ file: "zoo.cfg", env });
  };

  for (const [text, dataDir, warning] of meantFolders) {
    it(`${JSON.stringify(text)} is read as ${dataDir}`, () => {
      const { config, warnings } = load(`${text}\nclientPort=1`);
      expect(config.disk.dataDir).to.equal(dataDir.replace("F/", `${folder}/`));
      expect(warnings.join("\n")).to.match(warning);
    });
  }

  it("reads a file URL with a drive letter on Windows", () => {
    expect(plainPath("file:///C:/data", "", [], true).value).to.equal("C:/data");
  });

  for (const [text, port] of meantPorts) {
    it(`${JSON.stringify(text)} is read as ${port}`, () => {
      const { config } = load(`dataDir=F/x\n${text}`);
      expect(config.network.clientAddress?.port).to.equal(port);
    });
  }

  it("allows spaces, a comment and trailing separators in a server.N line", () => {
    writeFileSync("myid", "1");
    const limits = "dataDir=F/\ninitLimit=9\nsyncLimit=9\n";
    const clean = load(`${limits}server.1=a:1:2;3\nserver.2=b:1:2\ngroup.1=1:2`).config.ensemble?.config.text;
    const { config } = load(`${limits}server.1=a : 1 : 2 ; 3 # one\nserver.2=b:1:2:; ; two\ngroup.1=1:2:`);
    expect(config.ensemble?.config.text).to.equal(clean);
  });

  for (const [text, message] of refusedTexts) {
    it(`rejects ${JSON.stringify(text)}`, () => expect(() => load(text)).to.throw(message));
  }

  it("keeps a variable in a non-critical value as literal text, with a warning", () => {
    const text = "dataDir=F/x\nclientPort=1\njmx.log4j.mbean=$JDK/bean\nssl.keyStore.location=${STORE}";
    const { config, warnings } = load(text);
    expect(config.tls.settings.keyStore?.location).to.equal("${STORE}");
    expect(warnings.join("\n")).to.match(
      /line 3: jmx.log4j.mbean=.*nothing replaces[^]*line 4: ssl\.keyStore.*letter by letter/,
    );
    expect(() => load("dataDir=F/x\nclientPort=1\nsasl.user.a=${PW}")).to.throw(
      /line 3: .*nothing replaces \$\{…\}/,
    );
  });

  it("leaves IPv6 addresses unchanged", () => {
    const { config, warnings } = load("dataDir=F/x\nclientPort=1\nclientPortAddress=::1");
    expect([config.network.clientAddress?.host, warnings]).to.deep.equal(["::1", []]);
  });

  it("keeps quotes and # in a password, and warns without revealing it", () => {
    const { config, warnings } = load('dataDir=F/x\nclientPort=1\nsasl.user.a="se #cret"');
    expect(config.sasl.users.get("a")).to.equal('"se #cret"');
    expect(warnings.join("\n"))
      .to.match(/line 3: sasl\.user\.a: quotes count as a part/)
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
    expect(() => load(`${text}group.2=1`)).to.throw(/zoo\.cfg line 5: server 1 is in group/);
  });
});
