import { expect } from "chai";
import { datasync } from "../../src/core/storage/awaitDatasync.ts";
import type { FileHandle } from "../../src/core/storage/fileSystem.ts";
import { SeededRandom } from "./random.ts";
import { SimulatedDisk } from "./simulatedDisk.ts";

function write(file: FileHandle, text: string, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(Buffer.from(text), position, (error) => (error === null ? resolve() : reject(error)));
  });
}

describe("the simulated disk", () => {
  it("persists a sector together with all earlier writes to that sector", async () => {
    const disk = new SimulatedDisk();
    await disk.makeDirectory("/data");
    const file = await disk.open("/data/log", "w");
    await disk.syncDirectory("/data");
    await write(file, "first", 0);
    await write(file, "second", 5);
    const found = new Set<string>();
    for (let seed = 1; seed <= 200; seed++) {
      const after = await disk.crash(new SeededRandom(seed)).open("/data/log", "r");
      const bytes = Buffer.alloc(11);
      const length = await after.read(bytes, bytes.length, 0);
      found.add(bytes.toString("latin1", 0, length));
    }
    expect([...found].toSorted()).to.deep.equal(["", "first", "firstsecond"]);
  });

  it("isolates a crash image from later writes to the original disk and to other images", async () => {
    const disk = new SimulatedDisk();
    await disk.makeDirectory("/data");
    const file = await disk.open("/data/log", "w");
    await write(file, "first", 0);
    await datasync(file);
    await disk.syncDirectory("/data");
    const [one, other] = [disk.crash(new SeededRandom(1)), disk.crash(new SeededRandom(2))];
    await write(await one.open("/data/log", "r+"), "b", 0);
    await write(file, "w", 0);
    const texts = [disk, one, other].map((each) =>
      String.fromCharCode(...(each.contents("/data").get("log") ?? [])),
    );
    expect(texts).to.deep.equal(["wirst", "birst", "first"]);
  });
});
