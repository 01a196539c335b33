import { expect } from "chai";
import { ReplacedFileDetector } from "../../../../src/core/storage/replacedFiles.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

describe("ReplacedFileDetector", () => {
  const path = "/data/file";

  for (const [title, text, isIntact] of [
    ["accepts a log that has grown", "ZKLG.B.B.B", true],
    ["notices a log that lacks the latest records", "ZKLG.B.B\0\0", false],
    ["notices a gap that later writes have followed", "ZKLG.B\0\0.B", false],
    ["notices a log without its header", "\0\0\0\0.B.B.B", false],
  ] as const)
    it(title, async () => {
      const disk = new SimulatedDisk();
      const detector = new ReplacedFileDetector(disk);
      disk.putFile(path, Buffer.from("ZKLG.B.B"));
      expect(await detector.isLogIntact({ path, offset: 8 })).to.equal(true);
      disk.putFile(path, Buffer.from(text));
      for (let i = 0; i < 2; i++) expect(await detector.isLogIntact({ path, offset: 10 })).to.equal(isIntact);
    });

  it("notices a snapshot that has shrunk, unless the server has written it again", async () => {
    const disk = new SimulatedDisk();
    const detector = new ReplacedFileDetector(disk);
    disk.putFile(path, Buffer.from("ZKSN.."));
    expect(await detector.isSnapshotIntact(path)).to.equal(true);
    disk.putFile(path, Buffer.from("ZKSN."));
    expect(await detector.isSnapshotIntact(path)).to.equal(false);
    detector.onSnapshotWritten();
    expect(await detector.isSnapshotIntact(path)).to.equal(true);
  });
});
