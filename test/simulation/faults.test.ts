import { expect } from "chai";
import { sampleCases, scaleDown } from "../harness/sampling.ts";
import { SeededRandom } from "./random.ts";
import { createDiskError, SimulatedDisk, type DiskOperation } from "./simulatedDisk.ts";
import { AcknowledgedState, StorageLifecycle } from "./storageLifecycle.ts";

/**
 * Errors to inject. They cover a full or failed disk, denied access, a stale NFS handle, too many open files,
 * a read-only mount, and unsupported directory fsync.
 */
const errorCodes = ["EIO", "ENOSPC", "EACCES", "ESTALE", "EMFILE", "EROFS", "EINVAL"];

/** The disk operations that a server performs on an existing data directory, keyed by file type. */
const operationsByFileKind = {
  log: "open find read write datasync truncate size close stat remove",
  snapshot: "open find read write datasync size close stat rename remove",
  epoch: "open find read write datasync close stat rename",
  marker: "open find read write datasync close stat rename",
  directory: "list syncDirectory",
};

/** Returns a label for the operation and the kind of file, such as "read log". */
function getFaultPoint({ name, path }: DiskOperation): string {
  const file = path.slice(path.lastIndexOf("/") + 1).replace(/\.tmp$/, "");
  if (/^(directoryId|expectedDirectoryId|newestLog)$/.test(file)) return `${name} marker`;
  const kind = /^(log|snapshot)\./.exec(file)?.[1] ?? (file.endsWith("Epoch") ? "epoch" : "directory");
  return `${name} ${kind}`;
}

/** Runs one `StorageLifecycle` and counts the disk operations at each fault point in `counts`. */
async function countOperations(
  disk: SimulatedDisk,
  ackedState: AcknowledgedState,
  counts: Map<string, number>,
): Promise<void> {
  disk.faultInjector = (operation) => {
    const faultPoint = getFaultPoint(operation);
    counts.set(faultPoint, (counts.get(faultPoint) ?? 0) + 1);
    return null;
  };
  expect(await new StorageLifecycle(disk, ackedState).run()).to.equal(null);
}

/**
 * Runs a `StorageLifecycle` that fails at the given `occurrence` of `faultPoint`, and then checks that a
 * fault-free restart recovers. If `isPersistent` is set, all later occurrences fail too.
 */
async function runWithFault(
  disk: SimulatedDisk,
  ackedState: AcknowledgedState,
  faultPoint: string,
  code: string,
  occurrence: number,
  isPersistent: boolean,
): Promise<void> {
  let count = 0;
  disk.isSlow = occurrence % 2 === 0;
  disk.shouldTearFailedWrites = true;
  disk.faultInjector = (operation) => {
    if (getFaultPoint(operation) !== faultPoint) return null;
    count++;
    return count === occurrence || (isPersistent && count > occurrence)
      ? createDiskError(code, operation.path)
      : null;
  };
  await new StorageLifecycle(disk, ackedState).run();
  disk.faultInjector = null;
  // Check the restart both with and without a power loss.
  for (const image of [disk.crash(new SeededRandom(occurrence)), disk])
    expect(await new StorageLifecycle(image, ackedState.copy()).run(), "the next startup").to.equal(null);
}

describe("DiskStorage with injected I/O errors", function () {
  this.timeout(120_000);
  const counts = new Map<string, number>();
  /**
   * A disk with data from an earlier server run. `initialState` holds the writes acknowledged during that
   * run.
   */
  const populatedDisk = new SimulatedDisk();
  const initialState = new AcknowledgedState();

  before(async () => {
    expect(await new StorageLifecycle(populatedDisk, initialState).run()).to.equal(null);
    await countOperations(populatedDisk.crash(new SeededRandom(1)), initialState.copy(), counts);
  });

  const faultPoints = Object.entries(operationsByFileKind).flatMap(([kind, names]) =>
    names.split(" ").map((name) => `${name} ${kind}`),
  );

  it("performs exactly the operations in operationsByFileKind when no fault is injected", () => {
    expect([...counts.keys()].sort()).to.deep.equal(faultPoints.sort());
  });

  it("recovers from an I/O error during the first startup on an empty disk", async () => {
    const firstStartupCounts = new Map<string, number>();
    await countOperations(new SimulatedDisk(), new AcknowledgedState(), firstStartupCounts);
    expect([...firstStartupCounts.keys()]).to.include.members([
      "makeDirectory directory",
      "rename snapshot",
      "rename epoch",
    ]);
    for (const [i, faultPoint] of [...firstStartupCounts.keys()].entries())
      for (const isPersistent of [false, true])
        await runWithFault(
          new SimulatedDisk(),
          new AcknowledgedState(),
          faultPoint,
          errorCodes[i % errorCodes.length],
          1,
          isPersistent,
        );
  });

  for (const faultPoint of sampleCases(faultPoints))
    it(`recovers all acknowledged data after an I/O error at "${faultPoint}"`, async () => {
      const count = counts.get(faultPoint) ?? 0;
      const injectionCount = scaleDown(count);
      for (let occurrence = 1; occurrence <= count; occurrence += Math.floor(count / injectionCount))
        for (const [i, code] of errorCodes.entries()) {
          // On the first occurrence, try every error code (only a subset under `npm test`). On each later
          // occurrence, try one code, chosen round-robin.
          if (occurrence > 1 ? i !== occurrence % errorCodes.length : i >= scaleDown(errorCodes.length))
            continue;
          try {
            await runWithFault(
              populatedDisk.crash(new SeededRandom(occurrence)),
              initialState.copy(),
              faultPoint,
              code,
              occurrence,
              (i + occurrence) % 2 === 0,
            );
          } catch (error) {
            throw new Error(`${code} at ${faultPoint} ${occurrence} of ${count}: ${String(error)}`, {
              cause: error,
            });
          }
        }
    });
});
