import { readOnlyDisk, unchanging } from "../transfer/readOnlyDisk.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { readableBytesMax } from "../../core/readableBytes.ts";
import { TreeLoader } from "../../core/server/upkeep/treeLoader.ts";
import { loadEpochs } from "../../core/storage/epochFiles.ts";
import type { DirectoryEntry, FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import { recover } from "../../core/storage/recovery.ts";
import type { StartWarning } from "../../core/storage/storageInterfaces.ts";
import { asError } from "../../core/thrown.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { gzipInflater } from "../../server/disk/gzip.ts";
import { countText, sayProgress } from "../transfer/progressLine.ts";
import { newTree } from "../transfer/storedState.ts";
import type { DataPlace } from "./dataPlace.ts";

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
function rehearsalDisk(steps: readonly RepairStep[]): FileSystem {
  const stepByPath = new Map(steps.map((step) => [step.path, step]));
  const real = readOnlyDisk(() => true);
  return {
    ...real,
    async open(path, mode) {
      const step = mode === "w" || mode === "wx" ? undefined : stepByPath.get(path);
      if (step?.kind === "away") throw Object.assign(new Error(`${path} is moved away`), { code: "ENOENT" });
      if (step?.kind === "write") return writtenFile(new TextEncoder().encode(step.text));
      const file = await real.open(path, mode);
      return step === undefined ? file : cutFile(file, step.length);
    },
    async list(directory) {
      const entries = await real.list(directory);
      if (entries === null) return null;
      const shown: DirectoryEntry[] = [];
      for (const entry of entries) {
        const step = stepByPath.get(`${directory}/${entry.name}`);
        if (step === undefined) shown.push(entry);
        else if (step.kind === "cut") shown.push({ name: entry.name, size: step.length });
      }
      for (const step of steps)
        if (step.kind === "write" && step.path.startsWith(`${directory}/`))
          shown.push({ name: step.path.slice(directory.length + 1), size: step.text.length });
      return shown;
    },
  };
}

function cutFile(file: FileHandle, length: number): FileHandle {
  return {
    ...file,
    size: async () => Math.min(length, await file.size()),
    read: (target, count, position) =>
      file.read(target, Math.max(0, Math.min(count, length - position)), position),
  };
}

function writtenFile(bytes: Uint8Array): FileHandle {
  return {
    ...unchanging,
    size: async () => bytes.length,
    async read(target, count, position) {
      const part = bytes.subarray(position, position + count);
      target.set(part);
      return part.length;
    },
    close: async () => undefined,
  };
}

/** Maximum number of warnings retained from one dry run. */
const warningsMax = 20;

/** A startup warning, with its details if available. */
type Warning = Partial<StartWarning> & { readonly message: string };

/** The result of a startup dry run. */
export interface Rehearsal {
  /** The error that prevents startup, or null if the server would start. */
  readonly refusal: Error | null;
  readonly warnings: readonly Warning[];
  readonly tree: Tree;
  /** The last zxid, or -1 for a member that has no data and must sync from a leader. */
  readonly lastZxid: bigint;
  /** The zxid of the snapshot that was loaded. */
  readonly snapshotZxid: bigint | null;
  /** The zxid of the last digest mismatch, or null if the final tree matches its digest. */
  readonly unfitZxid: string | null;
  /** Whether transactions may be missing after a torn log, and no later digest rules that out. */
  readonly hasPossibleGap: boolean;
}

/**
 * Runs the server's own recovery code as a dry run, without modifying any files. The data is read as if
 * `steps` had been applied.
 */
export async function rehearseStart(place: DataPlace, steps: readonly RepairStep[]): Promise<Rehearsal> {
  const tree = newTree();
  let unfitZxid: string | null = null;
  const loader = new TreeLoader(
    tree,
    new Map(),
    true,
    readableBytesMax(place.juteLengthMax),
    ({ details }) => (unfitZxid = String(details?.["zxid"] ?? "")),
  );
  loader.onTxn = () => {
    if (loader.txnCount % 1000 === 0) sayProgress(`${countText(loader.txnCount)} transactions replayed`);
  };
  const warnings: Warning[] = [];
  const events = {
    warn(message: string, about?: StartWarning): void {
      if (warnings.length < warningsMax) warnings.push({ message, ...about });
    },
    progress: sayProgress,
  };
  const shown = rehearsalDisk(steps);
  const options = { ...place, mayBeFilled: place.isMember };
  let refusal: Error | null = null;
  let lastZxid = 0n;
  let snapshotZxid: bigint | null = null;
  try {
    const recovered = await recover(shown, place.folders, options, loader, loader, events, gzipInflater);
    ({ lastZxid, snapshotZxid } = recovered);
    if (place.isMember) await loadEpochs(shown, place.folders.snapshots, lastZxid);
  } catch (error) {
    refusal = asError(error);
  }
  return {
    refusal,
    warnings,
    tree,
    lastZxid,
    snapshotZxid,
    unfitZxid: refusal === null && !loader.fitsDigest ? (unfitZxid ?? formatHex(lastZxid)) : null,
    hasPossibleGap: loader.hasPossibleGap,
  };
}
