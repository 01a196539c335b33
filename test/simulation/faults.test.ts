import { expect } from "chai";
import { slice, sliceOf } from "../support/slice.ts";
import { FaultyLife, Promises } from "./faultyLife.ts";
import { SeededRandom } from "./random.ts";
import { diskError, SimulatedDisk, type DiskOperation } from "./simulatedDisk.ts";

/**
 * Covers a full disk, a failed disk, a network file system, a read-only mount, too many open files, and a
 * directory that does not support fsync.
 */
const codes = ["EIO", "ENOSPC", "EACCES", "ESTALE", "EMFILE", "EROFS", "EINVAL"];

/** The operations that a server with existing data performs on each kind of file. */
const operations = {
  log: "open find read write datasync truncate size close stat remove",
  snapshot: "open find read write datasync size close stat rename remove",
  epoch: "open find read write datasync close stat rename",
  folder: "list syncDirectory",
};

/** Returns a label for the operation and the kind of file, such as "read log". */
function placeOf({ name, path }: DiskOperation): string {
  const file = path.slice(path.lastIndexOf("/") + 1).replace(/\.tmp$/, "");
  const kind = /^(log|snapshot)\./.exec(file)?.[1] ?? (file.endsWith("Epoch") ? "epoch" : "folder");
  return `${name} ${kind}`;
}

/** Runs one server lifetime and records in `counts` how often each operation occurs. */
async function countOperations(
  disk: SimulatedDisk,
  promises: Promises,
  counts: Map<string, number>,
): Promise<void> {
  disk.fault = (operation) => {
    const place = placeOf(operation);
    counts.set(place, (counts.get(place) ?? 0) + 1);
    return null;
  };
  expect(await new FaultyLife(disk, promises).run()).to.equal(null);
}

/**
 * Runs a server lifetime in which the `n`th matching operation fails (and all later ones, if `isLasting` is
 * set), followed by a lifetime without faults.
 */
async function strike(
  disk: SimulatedDisk,
  promises: Promises,
  place: string,
  code: string,
  n: number,
  isLasting: boolean,
): Promise<void> {
  let count = 0;
  disk.isSlow = n % 2 === 0;
  disk.tearsFailedWrites = true;
  disk.fault = (operation) => {
    if (placeOf(operation) !== place) return null;
    count++;
    return count === n || (isLasting && count > n) ? diskError(code, operation.path) : null;
  };
  await new FaultyLife(disk, promises).run();
  disk.fault = null;
  // Check the restart both with and without a power loss.
  for (const image of [disk.crash(new SeededRandom(n)), disk])
    expect(await new FaultyLife(image, promises.copy()).run(), "the next life").to.equal(null);
}

describe("a server with a failing disk", function () {
  this.timeout(120_000);
  const counts = new Map<string, number>();
  /** A disk that a server has already run on once, and the state that the server acknowledged. */
  const lived = new SimulatedDisk();
  const promised = new Promises();

  before(async () => {
    expect(await new FaultyLife(lived, promised).run()).to.equal(null);
    await countOperations(lived.crash(new SeededRandom(1)), promised.copy(), counts);
  });

  const places = Object.entries(operations).flatMap(([kind, names]) =>
    names.split(" ").map((name) => `${name} ${kind}`),
  );

  it("performs every kind of disk operation", () => {
    expect([...counts.keys()].sort()).to.deep.equal(places.sort());
  });

  it("recovers from a fault during its very first start", async () => {
    const first = new Map<string, number>();
    await countOperations(new SimulatedDisk(), new Promises(), first);
    expect([...first.keys()]).to.include.members(["makeDirectory folder", "rename snapshot", "rename epoch"]);
    for (const [i, place] of [...first.keys()].entries())
      for (const isLasting of [false, true])
        await strike(new SimulatedDisk(), new Promises(), place, codes[i % codes.length], 1, isLasting);
  });

  for (const place of sliceOf(places))
    it(`recovers all acknowledged data after a fault in: ${place}`, async () => {
      const count = counts.get(place) ?? 0;
      const strikes = slice(count);
      for (let n = 1; n <= count; n += Math.floor(count / strikes))
        for (const [i, code] of codes.entries()) {
          // Inject all error codes (or a subset) at the first operation, and rotate through them for later
          // operations.
          if (n > 1 ? i !== n % codes.length : i >= slice(codes.length)) continue;
          try {
            await strike(
              lived.crash(new SeededRandom(n)),
              promised.copy(),
              place,
              code,
              n,
              (i + n) % 2 === 0,
            );
          } catch (error) {
            throw new Error(`${code} at ${place} ${n} of ${count}: ${String(error)}`, { cause: error });
          }
        }
    });
});
