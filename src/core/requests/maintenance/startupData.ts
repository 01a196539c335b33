import { LargeMap } from "../../../util/largeCollections.ts";
import type { ZabraError } from "../../../util/zabraError.ts";
import type { LogMessage } from "../../logMessage.ts";
import { CommittedLog, createCommittedLogAppender } from "../../storage/committedLog.ts";
import type { ServerStorage } from "../../storage/diskStorage.ts";
import { isCorruptionError } from "../../storage/errors.ts";
import type { RecoveryResult } from "../../storage/startupRecovery.ts";
import type { SnapshotSource } from "../../storage/types.ts";
import type { Tree } from "../../tree/tree.ts";
import type { SessionTimeouts } from "../sessions/sessionTracker.ts";
import { TreeLoader } from "./treeAndSessionRecovery.ts";

/** The data loaded at startup, which the server uses to serve clients and to join its ensemble. */
export interface StartupData {
  readonly tree: Tree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  readonly loader: TreeLoader;
  /** Recently committed transactions. Populated only in an ensemble. */
  readonly committedLog: CommittedLog;
  /** Result of recovery from disk. Null for an in-memory server or if the data is corrupt. */
  readonly recovery: RecoveryResult | null;
  /**
   * Why an ensemble member's data cannot be read, or null if the data is intact. The member may then repair
   * itself from the other members.
   */
  readonly corruption: ZabraError | null;
}

interface StartupOptions {
  readonly isMember: boolean;
  readonly digestEnabled: boolean;
  readonly maxJuteLength: number;
  readonly commitLogCount: number;
}

interface StartupListener {
  /** Called before anything is read, so that the listener can follow the progress. */
  readonly onStart: (loader: TreeLoader, committedLog: CommittedLog) => void;
  readonly onDigestMismatch: (entry: LogMessage) => void;
}

/**
 * Loads the snapshot and logs into the new `tree`, and repairs incomplete writes left by a killed server.
 * Rejects with ZabraError if recovery would lose data. On an ensemble member, a corruption error is returned
 * in `corruption` instead. An in-memory server starts with an empty tree.
 */
export async function loadStartupData(
  { isMember, digestEnabled, maxJuteLength, commitLogCount }: StartupOptions,
  tree: Tree,
  storage: ServerStorage,
  listener: StartupListener,
): Promise<StartupData> {
  const timeouts: SessionTimeouts = new LargeMap();
  const loader = new TreeLoader(tree, timeouts, digestEnabled, maxJuteLength, listener.onDigestMismatch);
  const committedLog = new CommittedLog(commitLogCount);
  listener.onStart(loader, committedLog);
  // A member must know the digest of its data before it joins the ensemble.
  loader.shouldDeferDigests = !isMember;
  if (isMember) loader.onTxn = createCommittedLogAppender(committedLog);
  let recovery: RecoveryResult | null = null;
  let corruption: ZabraError | null = null;
  try {
    recovery = await storage.recover(loader, loader);
  } catch (error) {
    if (!isMember || !isCorruptionError(error)) throw error;
    corruption = error;
  }
  if (recovery === null) tree.reset();
  return { tree, timeouts, lastZxid: recovery?.lastZxid ?? 0n, loader, committedLog, recovery, corruption };
}

/**
 * Returns the snapshot that the server must write before it serves clients, or null if none is needed.
 * Recovery rejects a log without a snapshot.
 */
export function createInitialSnapshot({
  tree,
  timeouts,
  lastZxid,
  recovery,
}: StartupData): SnapshotSource | null {
  return recovery?.snapshotZxid === null && lastZxid !== -1n ? tree.createSnapshot(lastZxid, timeouts) : null;
}
