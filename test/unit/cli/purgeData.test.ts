import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { runPurge } from "../../../src/cli/purgeData.ts";

const snapshot = fileURLToPath(
  new URL("../../golden/disk/all_txns/data/version-2/snapshot.0", import.meta.url),
);

describe("zabra purge", () => {
  let folder = "";

  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), "zabra-purge-"))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  async function purge(dataLogDir: string): Promise<{ code: number; out: string; errors: string }> {
    const [out, errors] = [new PassThrough(), new PassThrough()];
    const code = await runPurge({ dataLogDir, dataDir: join(folder, "data"), retain: 3 }, out, errors);
    out.end();
    errors.end();
    return { code, out: await text(out), errors: await text(errors) };
  }

  it("keeps complete snapshots and their logs across both directories, and prints what it deletes", async () => {
    const [snapshots, logs] = ["data", "log"].map((name) => join(folder, name, "version-2"));
    for (const path of [snapshots, logs]) mkdirSync(path, { recursive: true });
    for (const zxid of [10, 20, 30, 40]) copyFileSync(snapshot, join(snapshots, `snapshot.${zxid}`));
    // Simulates a snapshot that a server is still writing.
    writeFileSync(join(snapshots, "snapshot.50"), "ZKSN");
    for (const zxid of [1, 11, 21, 31]) writeFileSync(join(logs, `log.${zxid}`), "");
    const removed = [join(logs, "log.1"), join(snapshots, "snapshot.10")];
    expect(await purge(join(folder, "log"))).to.deep.equal({
      code: 0,
      out: removed.map((path) => `removed ${path}\n`).join(""),
      errors: "",
    });
    expect(readdirSync(snapshots).toSorted()).to.deep.equal(
      [20, 30, 40, 50].map((zxid) => `snapshot.${zxid}`),
    );
    expect(readdirSync(logs).toSorted()).to.deep.equal([11, 21, 31].map((zxid) => `log.${zxid}`));
  });

  it("rejects a directory that does not exist or contains no server data", async () => {
    mkdirSync(join(folder, "data", "version-2"), { recursive: true });
    writeFileSync(join(folder, "zoo.cfg"), "");
    const cases: [string, RegExp][] = [
      ["logs", /there is no folder .*logs; name dataLogDir/],
      [".", /has no folder version-2.*; name dataLogDir/],
      ["zoo.cfg", /zoo\.cfg is a file; name dataLogDir/],
      ["data/version-2", /version-2 is a part of dataLogDir; name .*data,/],
    ];
    for (const [name, expected] of cases) {
      const { code, errors } = await purge(join(folder, name));
      expect(code, name).to.equal(1);
      expect(errors).to.match(expected);
    }
  });
});
