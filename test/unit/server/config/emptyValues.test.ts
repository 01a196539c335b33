import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ListenAddress } from "../../../../src/server/config/serverConfig.ts";
import { join, toForwardSlashes } from "../../../harness/portablePaths.ts";

/** Empty values typically come from a template with an unset variable. */
describe("handling of empty settings", () => {
  let dir: string;
  const originalCwd = process.cwd();

  beforeEach(() => {
    dir = toForwardSlashes(realpathSync(mkdtempSync(join(tmpdir(), "zabra-empty-"))));
    mkdirSync(join(dir, "cwd"));
    process.chdir(join(dir, "cwd"));
  });
  afterEach(() => {
    process.chdir(originalCwd);
    rmSync(dir, { recursive: true, force: true });
  });

  function load(text: string): LoadedConfig {
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `dataDir=${dir}/data\n${text}`);
    return loadConfig({ file });
  }

  function createDataFiles(subdir: string, ...names: string[]): void {
    mkdirSync(join(dir, subdir, "version-2"), { recursive: true });
    for (const name of names) writeFileSync(join(dir, subdir, "version-2", name), "x");
  }

  const loopbackAddress: ListenAddress = { host: "127.0.0.1", port: 2181 };

  it("falls back to loopback with a warning if clientPortAddress is empty", () => {
    const { config, warnings } = load("clientPort=2181\nclientPortAddress=");
    expect(config.network.clientAddress).to.deep.equal(loopbackAddress);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/line 3: clientPortAddress= is empty.*specify the address/);
  });

  it("falls back to loopback if secureClientPortAddress is empty", () => {
    const { config } = load("secureClientPort=2181\nsecureClientPortAddress=");
    expect(config.network.secureClientAddress).to.deep.equal(loopbackAddress);
  });

  it("treats an empty --host as loopback", () => {
    const { config } = loadConfig({ overrides: { host: "", memory: true } });
    expect(config.network.clientAddress).to.deep.equal(loopbackAddress);
    expect(config.fourLetterWords.whitelist).to.equal("*");
  });

  it("falls back to loopback if the client host in a server.N line is empty", () => {
    createDataFiles("data");
    writeFileSync(join(dir, "data", "myid"), "1");
    const { config, warnings } = load("server.1=h:2888:3888;:2181");
    expect(config.network.clientAddress).to.deep.equal(loopbackAddress);
    expect(warnings.join("\n")).to.match(/line 2: server.1=.* has an empty host/);
  });

  it("rejects an empty dataDir or dynamicConfigFile", () => {
    expect(() => load("clientPort=1\ndataDir=")).to.throw(/line 3: dataDir=: must not be empty; specify/);
    expect(() => load("clientPort=1\ndynamicConfigFile=")).to.throw(
      /line 3: dynamicConfigFile=: must not be empty; specify/,
    );
  });

  describe("dataLogDir", () => {
    const text = "clientPort=1\ndataLogDir=";

    for (const logDir of [null, "data", "cwd"])
      it(`is rejected if empty, with ${logDir === null ? "no logs" : `the logs in ${logDir}`}`, () => {
        createDataFiles("data", "snapshot.0");
        if (logDir !== null) createDataFiles(logDir, "log.1");
        expect(() => load(text)).to.throw(
          /line 3: dataLogDir=: must not be empty; set it to .* working directory/,
        );
      });

    it("is ignored in memory-only mode", () => {
      const { config } = loadConfig({ keys: { dataLogDir: "" }, overrides: { memory: true } });
      expect(config.disk.memoryOnly).to.equal(true);
    });
  });
});
