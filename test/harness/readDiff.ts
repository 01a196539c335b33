import type { CatchUpReader } from "../../src/core/storage/catchUpReader.ts";
import type { DiskStorage } from "../../src/core/storage/diskStorage.ts";

/** Reads batches until `untilZxid`, and returns the zxids. */
export async function readZxids(
  reader: CatchUpReader,
  afterZxid: bigint,
  untilZxid: bigint,
): Promise<bigint[]> {
  const zxids: bigint[] = [];
  while (zxids.at(-1) !== untilZxid)
    for (const { zxid } of await reader.read(zxids.at(-1) ?? afterZxid, untilZxid)) zxids.push(zxid);
  return zxids;
}

/** Returns the zxids that a leader sends to a learner at `afterZxid`, or null if it sends a snapshot. */
export async function readDiff(
  storage: DiskStorage,
  afterZxid: bigint,
  untilZxid: bigint,
  sizeFactor = Infinity,
): Promise<bigint[] | null> {
  const reader = storage.openCatchUpReader(afterZxid);
  try {
    if (!(await reader.canServeDiff(afterZxid, untilZxid, sizeFactor))) return null;
    return await readZxids(reader, afterZxid, untilZxid);
  } finally {
    await reader.close();
  }
}
