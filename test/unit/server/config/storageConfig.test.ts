import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect } from "chai";
import { DynamicConfigFiles } from "../../../../src/server/config/dynamicConfigFile.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { createLog } from "../../../../src/server/log/logger.ts";
import { skipUnless } from "../../../harness/platform.ts";

/**
 * ZooKeeper uses the paths in zoo.cfg without normalizing them, so existing data
 * may be at the literal path.
 */
describe("data directory resolution after an upgrade", () => {
  before(function () {
    skipUnless(this, "posix");
  });
  let dir: string;
  const originalCwd = process.cwd();

  beforeEach(() => {
    dir = realpathSync(mkdtempSync(join(tmpdir(), "zabra-misread-")));
    process.chdir(dir);
  });
  afterEach(() => {
    process.chdir(originalCwd);
    rmSync(dir, { recursive: true, force: true });
  });

  const load = (text: string | Uint8Array): LoadedConfig => {
    writeFileSync("zoo.cfg", text);
    return loadConfig({ file: "zoo.cfg", env: { HOME: join(dir, "home") } });
  };
  const createDataFiles = (dataDir: string, ...names: string[]): void => {
    mkdirSync(join(dataDir, "version-2"), { recursive: true });
    for (const name of names) writeFileSync(join(dataDir, "version-2", name), "x");
  };

  const cases: [
    string,
    (dir: string) => [configuredValue: string, literalPath: string, intendedPath: string | null],
  ][] = [
    ["a comment", (baseDir) => [`${baseDir}/x # note`, `${baseDir}/x # note`, `${baseDir}/x`]],
    ["quotes", (baseDir) => [`"${baseDir}/x"`, `"${baseDir}/x"`, `${baseDir}/x`]],
    ["a home directory prefix", (baseDir) => ["~/x", "~/x", `${baseDir}/home/x`]],
    ["a variable", (baseDir) => ["${HOME}/x", "${HOME}/x", `${baseDir}/home/x`]],
    ["an unset variable", () => ["${DATA}/x", "${DATA}/x", null]],
    ["a Windows path", () => ["C:\\zk\\data", "C:zkdata", null]],
    ["backslashes", (baseDir) => [`${baseDir}\\x\\y`, `${baseDir}xy`, `${baseDir}/x/y`]],
    ["UTF-8 characters", (baseDir) => [`${baseDir}/ü`, `${baseDir}/Ã¼`, `${baseDir}/ü`]],
    [
      "a trailing backslash",
      (baseDir) => [`${baseDir}/x\\\ntickTime=2000`, `${baseDir}/xtickTime=2000`, `${baseDir}/x`],
    ],
    [
      "a trailing non-breaking space",
      (baseDir) => [`${baseDir}/x\u00a0`, `${baseDir}/xÂ\u00a0`, `${baseDir}/x`],
    ],
  ];
  for (const [name, buildPaths] of cases) {
    it(`finds existing data at the literal path if dataDir contains ${name}`, () => {
      const [configuredValue, literalPath, intendedPath] = buildPaths(dir);
      const text = `dataDir=${configuredValue}\nclientPort=1\n`;
      createDataFiles(literalPath, "log.1", "snapshot.0");
      writeFileSync(join(literalPath, "myid"), "7");
      const { config, warnings } = load(text);
      expect(resolve(config.disk.dataDir)).to.equal(resolve(literalPath));
      expect(resolve(config.disk.dataLogDir)).to.equal(resolve(literalPath));
      const suggestedPath = /set dataDir=(.*), or stop the server/.exec(warnings.join("\n"))?.[1];
      // The suggested path must resolve to the same directory in both Zabra and ZooKeeper.
      const correctedResult = load(`dataDir=${suggestedPath}\nclientPort=1\n`);
      expect([resolve(correctedResult.config.disk.dataDir), correctedResult.warnings]).to.deep.equal([
        resolve(literalPath),
        [],
      ]);

      if (intendedPath === null) return;
      createDataFiles(intendedPath, "log.1");
      expect(() => load(text))
        .to.throw(`zoo.cfg line 1: dataDir resolves to ${intendedPath}`)
        .with.property("message")
        .that.includes(resolve(literalPath));
      rmSync(literalPath, { recursive: true });
      expect(load(text).config.disk.dataDir).to.equal(intendedPath);
    });
  }

  for (const [key, name, asciiName] of [
    ["dataDir", "zk\\u2013data", "zk-data"],
    ["dataDir", "Bob\\u2019s", "Bob's"],
    ["dataDir", "zk\\u200bdata", "zkdata"],
    ["dataDir", "zk\\u00a0", "zk"],
    ["dataLogDir", "zk\\u00a0logs", "zk logs"],
  ])
    it(`rejects the ${key} ${name} only if its ASCII spelling has the data`, () => {
      const text = `${key === "dataDir" ? "" : `dataDir=${dir}/data\n`}${key}=${dir}/${name}\nclientPort=1\n`;
      expect(() => load(text)).to.not.throw();
      createDataFiles(asciiName, "log.1");
      expect(() => load(text)).to.throw(`has no data, but its ASCII spelling ${dir}/${asciiName} has`);
    });

  it("finds logs in dataDir if ZooKeeper ignored dataLogDir because of a BOM", () => {
    createDataFiles("data", "log.1", "snapshot.0");
    const text = `\ufeffdataLogDir=${dir}/logs\ndataDir=${dir}/data\nclientPort=1\n`;
    const { config, warnings } = load(text);
    expect(config.disk.dataLogDir).to.equal(`${dir}/data`);
    expect(warnings.join("\n")).to.include(`line 1: dataLogDir resolves to ${dir}/data`);
    createDataFiles("logs", "log.1");
    expect(() => load(text)).to.throw(/dataLogDir resolves to .*both directories contain data/);
    rmSync("data", { recursive: true });
    expect(load(text).config.disk.dataLogDir).to.equal(`${dir}/logs`);
  });

  it("keeps the resolved directories when the server rewrites zoo.cfg", () => {
    const text = `\ufeffdataLogDir=${dir}/logs\ndataDir=${dir}/x # note\nclientPort=1\ninitLimit=9\nsyncLimit=9\n`;
    createDataFiles("x # note", "log.1", "snapshot.0");
    writeFileSync("x # note/myid", "1");
    const { config } = load(`${text}server.1=a:1:2\nserver.2=b:1:2\n`);
    const { ensemble, disk } = config;
    if (ensemble === null) throw new Error("expected an ensemble configuration");
    const log = createLog({ level: "silent", terminal: false });
    new DynamicConfigFiles(ensemble.configFile, 1n, log, ensemble.rewrittenValues).saveCommitted(
      ensemble.config,
      true,
    );
    const reloadResult = loadConfig({ file: "zoo.cfg" });
    expect(reloadResult.config.disk).to.deep.equal({
      ...disk,
      dataDir: join(dir, "x # note"),
      dataLogDir: join(dir, "x # note"),
    });
  });

  it("uses a dataDir passed as an option verbatim", () => {
    createDataFiles("x", "log.1");
    const config = loadConfig({ keys: { dataDir: '"x"' } }).config;
    expect(config.disk.dataDir).to.equal('"x"');
    writeFileSync("zoo.cfg", "dataDir=${NONE}\nclientPort=1");
    expect(loadConfig({ file: "zoo.cfg", overrides: { dataDir: "~/x" } }).config.disk.dataDir).to.equal(
      "~/x",
    );
  });
});
