import { parseLogName } from "../../../src/core/storage/fileNames.ts";
import { logHeaderBytes } from "../../../src/core/storage/logFormat.ts";
import {
  computeRestoredZxid,
  loadRestoredState,
} from "../../../src/core/requests/maintenance/loadRestoredState.ts";
import { DataTree } from "../../../src/core/tree/dataTree.ts";
import { defaultCoreOptions } from "../../harness/defaultOptions.ts";
import { maxJuteLength } from "../../simulation/ensemble/settings.ts";
import { createInflater } from "../../simulation/ensemble/syncGzip.ts";
import { dataDir } from "./initialDisk.ts";
import type { RecordedProcess } from "./recordedProcess.ts";

/** Changes the tree of a serving member without a transaction, so that the next digest does not match. */
export function corruptTree({ sid, core }: RecordedProcess): void {
  if (core === null) throw new Error(`server ${sid} is not serving`);
  core.tree.setData("/", Uint8Array.of(1), 1, 0n, 0n);
}

/** Flips a bit in the first transaction of each log. The member notices only when it reads its logs again. */
export async function corruptLogs({ disk }: RecordedProcess): Promise<void> {
  for (const { name } of (await disk.list(dataDir, false)) ?? [])
    if (parseLogName(name) !== null) disk.flipBits(`${dataDir}/${name}`, logHeaderBytes + 20, 1);
}

/** Restores the leader's initial snapshot, which has an empty tree, into the running ensemble. */
export async function restoreSnapshot(
  leader: RecordedProcess,
  onComplete: (isRestored: boolean) => void,
): Promise<void> {
  const { core, storage, disk, peer } = leader;
  const snapshot = disk.getFile(dataDir, "snapshot.0");
  if (core === null || storage === null || peer === null || snapshot === undefined)
    throw new Error("the leader has no snapshot to restore");
  const chunks = [snapshot];
  const state = await loadRestoredState(async () => chunks.pop() ?? null, {
    tree: new DataTree(defaultCoreOptions.prep, 7),
    digestEnabled: true,
    maxJuteLength,
    expectedBytes: 0,
    createInflater,
    yieldToEventLoop: () => Promise.resolve(),
    getZxid: () => computeRestoredZxid(core.lastProcessedZxid, false),
    report: () => undefined,
  });
  const preparedState = await storage.prepareState(state.tree.createSnapshot(state.zxid, state.timeouts));
  leader.handleInput(() => {
    if (!peer.restore(state, preparedState, onComplete)) throw new Error("the leader rejected the restore");
  });
}
