import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { DynamicFiles } from "../../../../src/server/config/dynamicFiles.ts";
import { createLog } from "../../../../src/server/log/log.ts";
import { skipUnless } from "../../../support/platform.ts";

/**
 * An earlier release, like ZooKeeper, took these values literally and stored the data at the resulting path.
 */
describe("data stored by an earlier release that parsed the path differently", () => {
  before(function () {
    skipUnless(this, "posix");
  });
  let folder: string;
  const initialDirectory = process.cwd();

  beforeEach(() => {
    folder = realpathSync(mkdtempSync(join(tmpdir(), "zabra-misread-")));
    process.chdir(folder);
  });
  afterEach(() => {
    process.chdir(initialDirectory);
    rmSync(folder, { recursive: true, force: true });
  });

  const load = (text: string | Uint8Array): LoadedConfig => {
    writeFileSync("zoo.cfg", text);
    return loadConfig({ file: "zoo.cfg", env: { HOME: join(folder, "home") } });
  };
  const fill = (place: string, ...names: string[]): void => {
    mkdirSync(join(place, "version-2"), { recursive: true });
    for (const name of names) writeFileSync(join(place, "version-2", name), "x");
  };

  const cases: [string, (folder: string) => [written: string, literal: string, meant: string | null]][] = [
    ["a comment", (at) => [`${at}/x # note`, `${at}/x # note`, `${at}/x`]],
    ["quotes", (at) => [`"${at}/x"`, `"${at}/x"`, `${at}/x`]],
    ["the home folder", (at) => ["~/x", "~/x", `${at}/home/x`]],
    ["a variable", (at) => ["${HOME}/x", "${HOME}/x", `${at}/home/x`]],
    ["a variable that is not set", () => ["${DATA}/x", "${DATA}/x", null]],
    ["a path of Windows", () => ["C:\\zk\\data", "C:zkdata", null]],
    ["backslashes", (at) => [`${at}\\x\\y`, `${at}xy`, `${at}/x/y`]],
    ["letters in UTF-8", (at) => [`${at}/ü`, `${at}/Ã¼`, `${at}/ü`]],
    ["a backslash at the end", (at) => [`${at}/x\\\ntickTime=2000`, `${at}/xtickTime=2000`, `${at}/x`]],
    ["a no-break space at the end", (at) => [`${at}/x\u00a0`, `${at}/xÂ`, `${at}/x`]],
  ];
  for (const [name, make] of cases) {
    it(`${name}: uses the directory that has data, and fails if both do`, () => {
      const [written, literal, meant] = make(folder);
      const text = `dataDir=${written}\nclientPort=1\n`;
      fill(literal, "log.1", "snapshot.0");
      writeFileSync(join(literal, "myid"), "7");
      const { config, warnings } = load(text);
      expect(resolve(config.disk.dataDir)).to.equal(resolve(literal));
      expect(resolve(config.disk.dataLogDir)).to.equal(resolve(literal));
      const advice = /write dataDir=(.*), or stop the server/.exec(warnings.join("\n"))?.[1];
      // The value that the warning suggests is taken literally, by ZooKeeper as well.
      const clean = load(`dataDir=${advice}\nclientPort=1\n`);
      expect([resolve(clean.config.disk.dataDir), clean.warnings]).to.deep.equal([resolve(literal), []]);

      if (meant === null) return;
      fill(meant, "log.1");
      expect(() => load(text))
        .to.throw(`zoo.cfg line 1: dataDir means ${meant}`)
        .with.property("message")
        .that.includes(resolve(literal));
      rmSync(literal, { recursive: true });
      expect(load(text).config.disk.dataDir).to.equal(meant);
    });
  }

  it("is found in dataDir if the earlier release ignored the dataLogDir line", () => {
    fill("data", "log.1", "snapshot.0");
    const text = `\ufeffdataLogDir=${folder}/logs\ndataDir=${folder}/data\nclientPort=1\n`;
    const { config, warnings } = load(text);
    expect(config.disk.dataLogDir).to.equal(`${folder}/data`);
    expect(warnings.join("\n")).to.include(`line 1: dataLogDir is taken for ${folder}/data`);
    fill("logs", "log.1");
    expect(() => load(text)).to.throw(/dataLogDir means .*both folders hold data/);
    rmSync("data", { recursive: true });
    expect(load(text).config.disk.dataLogDir).to.equal(`${folder}/logs`);
  });

  it("is still found after the server has rewritten zoo.cfg", () => {
    const text = `\ufeffdataLogDir=${folder}/logs\ndataDir=${folder}/x # note\nclientPort=1\ninitLimit=9\nsyncLimit=9\n`;
    fill("x # note", "log.1", "snapshot.0");
    writeFileSync("x # note/myid", "1");
    const { config } = load(`${text}server.1=a:1:2\nserver.2=b:1:2\n`);
    const { ensemble, disk } = config;
    if (ensemble === null) throw new Error("no ensemble");
    const log = createLog({ level: "silent", terminal: false });
    new DynamicFiles(ensemble.configFile, 1n, log, ensemble.rewritten).saveCommitted(ensemble.config, true);
    const after = loadConfig({ file: "zoo.cfg" });
    expect(after.config.disk).to.deep.equal({
      ...disk,
      dataDir: join(folder, "x # note"),
      dataLogDir: join(folder, "x # note"),
    });
  });

  it("is still found in the working directory after a zoo.cfg with an empty dataLogDir is rewritten", () => {
    fill(".", "log.1");
    mkdirSync("data");
    writeFileSync("data/myid", "1");
    const members = "server.1=a:1:2;2181\nserver.2=b:1:2;2181";
    const { config } = load(`dataDir=${folder}/data\ndataLogDir=\ninitLimit=5\nsyncLimit=2\n${members}`);
    const { ensemble } = config;
    if (ensemble === null) throw new Error("no ensemble");
    const files = new DynamicFiles(
      ensemble.configFile,
      1n,
      createLog({ level: "silent", terminal: false }),
      ensemble.rewritten,
    );
    files.saveCommitted(ensemble.config, true);
    mkdirSync("elsewhere");
    process.chdir("elsewhere");
    expect(loadConfig({ file: "../zoo.cfg" }).config.disk.dataLogDir).to.equal(folder);
  });

  it("does not affect values passed as options, which are used verbatim", () => {
    fill("x", "log.1");
    const config = loadConfig({ keys: { dataDir: '"x"' } }).config;
    expect(config.disk.dataDir).to.equal('"x"');
    writeFileSync("zoo.cfg", "dataDir=${NONE}\nclientPort=1");
    expect(loadConfig({ file: "zoo.cfg", overrides: { dataDir: "~/x" } }).config.disk.dataDir).to.equal(
      "~/x",
    );
  });
});
