import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { backUpConfig, DynamicConfigFiles } from "../../../../src/server/config/dynamicConfigFile.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import type { EnsembleConfig } from "../../../../src/server/config/serverConfig.ts";
import { createLog } from "../../../../src/server/log/logger.ts";
import { readGoldenText } from "../../../harness/golden.ts";
import { getGoldenDiskPath } from "../../../harness/goldenDisk.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { join } from "../../../harness/portablePaths.ts";

const dataSet = "ensemble_reconfig";

interface ExpectedState {
  readonly tree: Readonly<Record<string, { readonly data: string }>>;
}

/** Returns the member lists from the reconfig transactions in ZooKeeper's log, in order. */
function readReconfigHistory(): string[] {
  const logLines = readGoldenText(`disk/${dataSet}/decoded.jsonl`).split("\n");
  const hexConfigs = logLines.flatMap(
    (line) => /"type": "reconfig", .*?"data": "([0-9a-f]+)"/.exec(line)?.[1] ?? [],
  );
  return [...new Set(hexConfigs)].map((hex) => Buffer.from(hex, "hex").toString());
}

describe("compatibility with ZooKeeper's dynamic configuration files", () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-golden-"));
  });

  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  /** Reads a recorded ZooKeeper configuration file, replacing `${ROOT}` with the test directory. */
  function readGoldenFile(sid: number, name: string): string {
    return readGoldenText(`disk/${dataSet}/conf${sid}/${name}`).replaceAll("${ROOT}", dir);
  }

  function load(sid: number): EnsembleConfig {
    cpSync(getGoldenDiskPath(`${dataSet}/server${sid}`), join(dir, "data"), { recursive: true });
    const { ensemble } = loadConfig({ file: join(dir, "zoo.cfg") }).config;
    if (ensemble === null) throw new Error("expected an ensemble configuration, not a standalone one");
    return ensemble;
  }

  for (const sid of [1, 2, 3]) {
    const fileNames = readdirSync(getGoldenDiskPath(`${dataSet}/conf${sid}`)).sort();

    it(`loads the committed membership of server ${sid}`, () => {
      for (const name of fileNames) writeFileSync(join(dir, name), readGoldenFile(sid, name));
      const { tree } = JSON.parse(readGoldenText(`disk/${dataSet}/expect.json`)) as ExpectedState;
      const { config, sid: loadedSid, lastSeenConfig } = load(sid);
      expect(loadedSid).to.equal(BigInt(sid));
      expect(config.text).to.equal(Buffer.from(tree["/zookeeper/config"].data, "hex").toString());
      expect(lastSeenConfig).to.equal(null);
    });

    it(`writes byte-identical files when replaying the reconfigurations of server ${sid}`, function () {
      skipUnless(this, "posix");
      const file = join(dir, "zoo.cfg");
      writeFileSync(file, readGoldenFile(sid, "zoo.cfg.bak"));
      const dynamicFiles = new DynamicConfigFiles(
        file,
        BigInt(sid),
        createLog({ level: "silent", terminal: false }),
      );
      const initialConfig = load(sid).config.withVersion(0x100000000n);
      backUpConfig(file, createLog({ level: "silent", terminal: false }));
      for (const config of [
        initialConfig,
        ...readReconfigHistory().map((text) => QuorumConfig.fromText(text)),
      ]) {
        dynamicFiles.saveProposed(config);
        dynamicFiles.saveCommitted(config, true);
      }
      expect(readdirSync(dir).sort()).to.deep.equal(["data", ...fileNames]);
      for (const name of fileNames)
        expect(readFileSync(join(dir, name), "utf8"), name).to.equal(readGoldenFile(sid, name));
    });
  }
});
