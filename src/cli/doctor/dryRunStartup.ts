import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { TreeLoader } from "../../core/requests/maintenance/treeAndSessionRecovery.ts";
import { loadEpochs } from "../../core/storage/epochFiles.ts";
import type { DirectoryEntry, FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import { inspectSnapshot } from "../../core/storage/snapshotFormat.ts";
import { recover } from "../../core/storage/startupRecovery.ts";
import type { StartupWarning } from "../../core/storage/types.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { createGzipInflater } from "../../server/disk/gzip.ts";
import { monitorLoad } from "../../server/runtime/limits/loadMonitor.ts";
import { getErrorCode, toError } from "../../util/errorInspection.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import { createReadOnlyFileSystem, noopWriteMethods } from "../storedData/dataDirLoader.ts";
import { createTree } from "../storedData/snapshotLoader.ts";
import { setProgress } from "../terminal/progress.ts";
import type { DataLocation } from "./dataLocation.ts";

/**
 * A change to one of the server's files. The file is first copied or moved to a backup directory. All paths
 * are inside the `version-2` directories.
 */
export type RepairStep =
  | { readonly kind: "away"; readonly path: string }
  | { readonly kind: "cut"; readonly path: string; readonly length: number }
  | { readonly kind: "write"; readonly path: string; readonly text: string };

/**
 * Returns a read-only file system for a dry run. It presents the real files as they would be after the given
 * repair steps.
 */
function createDryRunFileSystem(steps: readonly RepairStep[]): FileSystem {
  const stepByPath = new Map(steps.map((step) => [step.path, step]));
  const realFs = createReadOnlyFileSystem(() => true);
  return {
    ...realFs,
    async open(path, mode) {
      const step = mode === "w" || mode === "wx" ? undefined : stepByPath.get(path);
      if (step?.kind === "away")
        throw Object.assign(new Error(`${path} would be moved by the repair`), { code: "ENOENT" });
      if (step?.kind === "write") return createMemoryFile(new TextEncoder().encode(step.text));
      const file = await realFs.open(path, mode);
      return step === undefined ? file : createTruncatedFile(file, step.length);
    },
    async list(directory) {
      const entries = await realFs.list(directory);
      if (entries === null) return null;
      const visibleEntries: DirectoryEntry[] = [];
      for (const entry of entries) {
        const step = stepByPath.get(`${directory}/${entry.name}`);
        if (step === undefined) visibleEntries.push(entry);
        else if (step.kind === "cut") visibleEntries.push({ name: entry.name, size: step.length });
      }
      for (const step of steps)
        if (step.kind === "write" && step.path.startsWith(`${directory}/`))
          visibleEntries.push({ name: step.path.slice(directory.length + 1), size: step.text.length });
      return visibleEntries;
    },
  };
}

function createTruncatedFile(file: FileHandle, length: number): FileHandle {
  return {
    ...file,
    size: async () => Math.min(length, await file.size()),
    read: (target, count, position) =>
      file.read(target, Math.max(0, Math.min(count, length - position)), position),
  };
}

function createMemoryFile(bytes: Uint8Array): FileHandle {
  return {
    ...noopWriteMethods,
    size: async () => bytes.length,
    async read(target, count, position) {
      const chunk = bytes.subarray(position, position + count);
      target.set(chunk);
      return chunk.length;
    },
    close: async () => undefined,
  };
}

/** Maximum number of warnings retained from one dry run. */
const maxWarnings = 20;

/** A startup warning, with its details if available. */
type DryRunWarning = Partial<StartupWarning> & { readonly message: string };

/** Returns the skipped snapshots that end early. That cannot be seen from the end of a compressed file. */
async function findTruncatedSnapshots(fs: FileSystem, warnings: readonly DryRunWarning[]): Promise<string[]> {
  const paths: string[] = [];
  for (const { code, file: path } of warnings) {
    if (code !== "DAMAGED_SNAPSHOT" || path === undefined) continue;
    // A running server can purge the file.
    const file = await fs.open(path, "r").catch(() => null);
    if (file === null) continue;
    try {
      if ((await inspectSnapshot(file)).isTruncated) paths.push(path);
    } finally {
      await file.close();
    }
  }
  return paths;
}

/** The result of a startup dry run. */
export interface DryRunResult {
  /** The error that prevents startup, or null if the server would start. */
  readonly error: Error | null;
  readonly warnings: readonly DryRunWarning[];
  /** The paths of the truncated snapshots that a successful startup skips. */
  readonly truncatedSnapshots: readonly string[];
  readonly tree: Tree;
  /** The last zxid, or -1 for a member that has no data and must sync from a leader. */
  readonly lastZxid: bigint;
  /** The zxid of the snapshot that was loaded. */
  readonly snapshotZxid: bigint | null;
  /** The zxid of the last digest mismatch, or null if the final tree matches its digest. */
  readonly mismatchZxid: string | null;
  /**
   * Whether transactions may be missing because of a torn write in a log. False if a later digest confirms
   * that none are missing.
   */
  readonly hasPossibleGap: boolean;
}

/**
 * Runs the server's own recovery code as a dry run, without modifying any files. The data is read as if
 * `steps` had been applied.
 */
export async function dryRunStartup(
  location: DataLocation,
  steps: readonly RepairStep[],
): Promise<DryRunResult> {
  const tree = createTree();
  let mismatchZxid: string | null = null;
  const loader = new TreeLoader(
    tree,
    new LargeMap(),
    true,
    getReadLimitBytes(location.maxJuteLength),
    ({ details }) => (mismatchZxid = String(details?.["zxid"] ?? "")),
  );
  monitorLoad(loader, setProgress);
  const warnings: DryRunWarning[] = [];
  const listener = {
    warn(message: string, details?: StartupWarning): void {
      if (warnings.length < maxWarnings) warnings.push({ message, ...details });
    },
    onProgress: setProgress,
  };
  const fs = createDryRunFileSystem(steps);
  const { isMember, isLogDirAssumed = false } = location;
  const options = {
    ...location,
    canSyncFromLeader: isMember,
    ignoresMarkerFiles: isLogDirAssumed && !isMember,
  };
  let startupError: Error | null = null;
  let lastZxid = 0n;
  let snapshotZxid: bigint | null = null;
  try {
    const recoveryResult = await recover(
      fs,
      location.dirs,
      options,
      loader,
      loader,
      listener,
      createGzipInflater,
    );
    ({ lastZxid, snapshotZxid } = recoveryResult);
    if (location.isMember) await loadEpochs(fs, location.dirs.snapshots, lastZxid);
  } catch (error) {
    // The memory of this process says nothing about the data, so it must not lead to a repair.
    if (getErrorCode(error) === "NO_MEMORY") throw error;
    startupError = toError(error);
  }
  return {
    error: startupError,
    warnings,
    truncatedSnapshots: startupError === null ? await findTruncatedSnapshots(fs, warnings) : [],
    tree,
    lastZxid,
    snapshotZxid,
    mismatchZxid:
      startupError === null && !loader.isDigestValid ? (mismatchZxid ?? formatHex(lastZxid)) : null,
    hasPossibleGap: loader.hasPossibleGap,
  };
}
