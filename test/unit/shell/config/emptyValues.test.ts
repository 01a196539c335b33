import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/shell/config/loadConfig.ts";
import type { ListenAddress } from "../../../../src/shell/config/serverConfig.ts";
import { join, toForwardSlashes } from "../../../support/portablePaths.ts";
import { escapedPath } from "../../../../src/shell/config/correctedPath.ts";

/** What is left of a template whose variable is unset. */
describe("empty values of zoo.cfg", () => {
  let folder: string;
  const before = process.cwd();

  beforeEach(() => {
    folder = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-empty-"))));
    mkdirSync(join(folder, "cwd"));
    process.chdir(join(folder, "cwd"));
  });
  afterEach(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true, force: true });
  });

  function load(text: string): LoadedConfig {
    const file = join(folder, "zoo.cfg");
    writeFileSync(file, `dataDir=${folder}/data\n${text}`);
    return loadConfig({ file });
  }

  function fill(place: string, ...names: string[]): void {
    mkdirSync(join(folder, place, "version-2"), { recursive: true });
    for (const name of names) writeFileSync(join(folder, place, "version-2", name), "x");
  }

  const loopback: ListenAddress = { host: "127.0.0.1", port: 2181 };

  it("clientPortAddress means the loopback, with a warning", () => {
    const { config, warnings } = load("clientPort=2181\nclientPortAddress=");
    expect(config.network.clientAddress).to.deep.equal(loopback);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/line 3: clientPortAddress= is empty.*write the address/);
  });

  it("secureClientPortAddress means the loopback", () => {
    const { config } = load("secureClientPort=2181\nsecureClientPortAddress=");
    expect(config.network.secureClientAddress).to.deep.equal(loopback);
  });

  it("--host means the loopback, with its defaults", () => {
    const { config } = loadConfig({ overrides: { host: "", memory: true } });
    expect(config.network.clientAddress).to.deep.equal(loopback);
    expect(config.fourLetterWords.whitelist).to.equal("*");
  });

  it("the client's host in a line server.N means the loopback", () => {
    fill("data");
    writeFileSync(join(folder, "data", "myid"), "1");
    const { config, warnings } = load("server.1=h:2888:3888;:2181");
    expect(config.network.clientAddress).to.deep.equal(loopback);
    expect(warnings.join("\n")).to.match(/line 2: server.1=.* has an empty host/);
  });

  it("dataDir and dynamicConfigFile are refused with their line", () => {
    expect(() => load("clientPort=1\ndataDir=")).to.throw(/line 3: dataDir=: is empty; write/);
    expect(() => load("clientPort=1\ndynamicConfigFile=")).to.throw(
      /line 3: dynamicConfigFile=: is empty; write/,
    );
  });

  describe("dataLogDir", () => {
    const text = "clientPort=1\ndataLogDir=";

    it("is refused with its line, also beside data in dataDir", () => {
      expect(() => load(text)).to.throw(/line 3: dataLogDir=: is empty; write the folder/);
      fill("data", "snapshot.0", "log.1");
      expect(() => load(text)).to.throw(/line 3: dataLogDir=: is empty; write the folder/);
    });

    it("is refused with a hint to the logs if dataDir has only snapshots", () => {
      fill("data", "snapshot.0");
      expect(() => load(text)).to.throw(/snapshots without logs.*the directory that it was started from/);
    });

    it("means the working directory if an earlier release has put the logs there, with a warning", () => {
      fill("data", "snapshot.0");
      fill("cwd", "log.1");
      const { config, warnings } = load(text);
      expect(config.disk.dataLogDir).to.equal(resolve(folder, "cwd"));
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.include(`write dataLogDir=${escapedPath(folder)}/cwd`);
    });

    it("means dataDir if that is the working directory and has logs, with a warning", () => {
      fill("data", "snapshot.0", "log.1");
      process.chdir(join(folder, "data"));
      const { config, warnings } = load(text);
      expect(config.disk.dataLogDir).to.equal(resolve(folder, "data"));
      expect(warnings).to.have.length(1);
    });

    it("is refused if both folders have logs, and both are named", () => {
      fill("data", "snapshot.0", "log.1");
      fill("cwd", "log.1");
      expect(() => load(text))
        .to.throw(resolve(folder, "cwd/version-2"))
        .with.property("message")
        .that.includes(resolve(folder, "data/version-2"));
    });

    it("is refused if the working directory is the data folder of another server", () => {
      fill("cwd", "snapshot.0", "log.1");
      expect(() => load(text)).to.throw(/is empty; write the folder/);
    });

    it("does not matter without a disk", () => {
      const { config } = loadConfig({ keys: { dataLogDir: "" }, overrides: { memory: true } });
      expect(config.disk.memoryOnly).to.equal(true);
    });
  });
});
