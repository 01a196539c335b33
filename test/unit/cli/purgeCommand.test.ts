import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { runPurge } from "../../../src/cli/purgeCommand.ts";

const snapshotPath = fileURLToPath(
  new URL("../../golden/disk/all_txns/data/version-2/snapshot.0", import.meta.url),
);

describe("zabra purge", () => {
  let dir = "";

  beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "zabra-purge-"))));
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  async function purge(dataLogDir: string): Promise<{ code: number; stdout: string; stderr: string }> {
    const [stdout, stderr] = [new PassThrough(), new PassThrough()];
    const code = await runPurge({ dataLogDir, dataDir: join(dir, "data"), retain: 3 }, stdout, stderr);
    stdout.end();
    stderr.end();
    return { code, stdout: await text(stdout), stderr: await text(stderr) };
  }

  it("retains the newest complete snapshots and their transaction logs", async () => {
    const [snapshotDir, logDir] = ["data", "log"].map((name) => join(dir, name, "version-2"));
    for (const path of [snapshotDir, logDir]) mkdirSync(path, { recursive: true });
    for (const zxid of [10, 20, 30, 40]) copyFileSync(snapshotPath, join(snapshotDir, `snapshot.${zxid}`));
    // Simulates a snapshot that a server is still writing.
    writeFileSync(join(snapshotDir, "snapshot.50"), "ZKSN");
    for (const zxid of [1, 11, 21, 31]) writeFileSync(join(logDir, `log.${zxid}`), "");
    const removedPaths = [join(logDir, "log.1"), join(snapshotDir, "snapshot.10")];
    expect(await purge(join(dir, "log"))).to.deep.equal({
      code: 0,
      stdout: removedPaths.map((path) => `removed ${path}\n`).join(""),
      stderr: "",
    });
    expect(readdirSync(snapshotDir).toSorted()).to.deep.equal(
      [20, 30, 40, 50].map((zxid) => `snapshot.${zxid}`),
    );
    expect(readdirSync(logDir).toSorted()).to.deep.equal([11, 21, 31].map((zxid) => `log.${zxid}`));
  });

  for (const format of ["uncompressed", "gzip"]) {
    /** Writes three snapshots that have an intact header and seal, but one corrupt byte in the middle. */
    const writeCorruptSnapshots = (): string => {
      const snapshotDir = join(dir, "data", "version-2");
      mkdirSync(snapshotDir, { recursive: true });
      const intactBytes = readFileSync(snapshotPath);
      const bytes = format === "gzip" ? gzipSync(intactBytes) : intactBytes;
      bytes[bytes.length >> 1] ^= 1;
      for (const zxid of [20, 30, 40])
        writeFileSync(join(snapshotDir, `snapshot.${zxid}${format === "gzip" ? ".gz" : ""}`), bytes);
      return snapshotDir;
    };

    it(`retains the last usable snapshot if the newer ${format} snapshots are corrupt`, async () => {
      const snapshotDir = writeCorruptSnapshots();
      copyFileSync(snapshotPath, join(snapshotDir, "snapshot.10"));
      expect(await purge(join(dir, "data"))).to.include({ code: 0, stdout: "" });
      expect(readdirSync(snapshotDir)).to.include("snapshot.10");
    });

    it(`deletes nothing if all ${format} snapshots are corrupt`, async () => {
      const snapshotDir = writeCorruptSnapshots();
      for (const zxid of [1, 11]) writeFileSync(join(snapshotDir, `log.${zxid}`), "");
      const { code, stderr } = await purge(join(dir, "data"));
      expect([code, readdirSync(snapshotDir).length]).to.deep.equal([1, 5]);
      expect(stderr).to.include("no snapshot").and.include("zabra doctor").and.not.include("--logs");
      mkdirSync(join(dir, "log", "version-2"), { recursive: true });
      expect((await purge(join(dir, "log"))).stderr).to.match(/zabra doctor .*data'? --logs .*log'?\n/);
    });
  }

  it("rejects a directory that does not exist or contains no server data", async () => {
    mkdirSync(join(dir, "data", "version-2"), { recursive: true });
    writeFileSync(join(dir, "zoo.cfg"), "");
    const cases: [string, RegExp][] = [
      ["logs", /directory .*logs does not exist; specify dataLogDir/],
      [".", /has no version-2 subdirectory.*; specify dataLogDir/],
      ["zoo.cfg", /zoo\.cfg is not a directory; specify dataLogDir/],
      ["data/version-2", /version-2 is a subdirectory of dataLogDir; specify .*data first/],
    ];
    for (const [name, expected] of cases) {
      const { code, stderr } = await purge(join(dir, name));
      expect(code, name).to.equal(1);
      expect(stderr).to.match(expected);
    }
  });
});
