import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { backUpConfig, DynamicFiles } from "../../../../src/server/config/dynamicFiles.ts";
import type { EnsembleConfig } from "../../../../src/server/config/serverConfig.ts";
import { createLog } from "../../../../src/server/log/log.ts";
import { goldenText } from "../../../support/golden.ts";
import { goldenDiskPath } from "../../../support/goldenDisk.ts";
import { join } from "../../../support/portablePaths.ts";
import { skipUnless } from "../../../support/platform.ts";

const set = "ensemble_reconfig";

interface Expected {
  readonly tree: Readonly<Record<string, { readonly data: string }>>;
}

/** Returns the member lists from the reconfig transactions in ZooKeeper's log, in order. */
function reconfigurations(): string[] {
  const log = goldenText(`disk/${set}/decoded.jsonl`).split("\n");
  const texts = log.flatMap((line) => /"type": "reconfig", .*?"data": "([0-9a-f]+)"/.exec(line)?.[1] ?? []);
  return [...new Set(texts)].map((hex) => Buffer.from(hex, "hex").toString());
}

describe("ensemble configuration files written by ZooKeeper", () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-golden-"));
  });

  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  /**
   * Returns a file as ZooKeeper left it (or as it was before ZooKeeper started), with paths pointing to the
   * test directory.
   */
  function golden(sid: number, name: string): string {
    return goldenText(`disk/${set}/conf${sid}/${name}`).replaceAll("${ROOT}", folder);
  }

  function load(sid: number): EnsembleConfig {
    cpSync(goldenDiskPath(`${set}/server${sid}`), join(folder, "data"), { recursive: true });
    const { ensemble } = loadConfig({ file: join(folder, "zoo.cfg") }).config;
    if (ensemble === null) throw new Error("a server alone");
    return ensemble;
  }

  for (const sid of [1, 2, 3]) {
    const names = readdirSync(goldenDiskPath(`${set}/conf${sid}`)).sort();

    it(`are read correctly for server ${sid}`, () => {
      for (const name of names) writeFileSync(join(folder, name), golden(sid, name));
      const { tree } = JSON.parse(goldenText(`disk/${set}/expect.json`)) as Expected;
      const { config, sid: own, lastSeenConfig } = load(sid);
      expect(own).to.equal(BigInt(sid));
      expect(config.text).to.equal(Buffer.from(tree["/zookeeper/config"].data, "hex").toString());
      expect(lastSeenConfig).to.equal(null);
    });

    it(`are reproduced byte for byte after the same changes for server ${sid}`, function () {
      skipUnless(this, "posix");
      const file = join(folder, "zoo.cfg");
      writeFileSync(file, golden(sid, "zoo.cfg.bak"));
      const files = new DynamicFiles(file, BigInt(sid), createLog({ level: "silent", terminal: false }));
      const first = load(sid).config.withVersion(0x100000000n);
      backUpConfig(file, createLog({ level: "silent", terminal: false }));
      for (const config of [first, ...reconfigurations().map((text) => QuorumConfig.fromText(text))]) {
        files.saveProposed(config);
        files.saveCommitted(config, true);
      }
      expect(readdirSync(folder).sort()).to.deep.equal(["data", ...names]);
      for (const name of names)
        expect(readFileSync(join(folder, name), "utf8"), name).to.equal(golden(sid, name));
    });
  }
});
