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
import { gzipInflater } from "../../shell/disk/gzip.ts";
import { countText, sayProgress } from "../transfer/progressLine.ts";
import { newTree } from "../transfer/storedState.ts";
import type { DataPlace } from "./dataPlace.ts";

/**
 * A change of a server's files. Each file is copied or moved into a folder of its own before. Paths are those
 * of the `version-2` folders.
 */
export type RepairStep =
  | { readonly kind: "away"; readonly path: string }
  | { readonly kind: "cut"; readonly path: string; readonly length: number }
  | { readonly kind: "write"; readonly path: string; readonly text: string };

/**
 * Returns a disk for a rehearsal: it shows the real files as they would be after some steps of a repair, and
 * changes nothing.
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

/** Most warnings that are kept of one start. */
const warningsMax = 20;

/** What a server would warn of, and what it is about, as far as that is known. */
type Warning = Partial<StartWarning> & { readonly message: string };

/** How a start on some data ends. */
export interface Rehearsal {
  /** The error with which the server refuses to start. Null if it starts. */
  readonly refusal: Error | null;
  readonly warnings: readonly Warning[];
  readonly tree: Tree;
  /** The last transaction; -1 for a member without data, which a leader has to fill. */
  readonly lastZxid: bigint;
  /** The snapshot that was loaded. */
  readonly snapshotZxid: bigint | null;
  /** The transaction at which the tree does not fit its digest at last. Null if it fits. */
  readonly unfitZxid: string | null;
  /** Whether transactions may be missing after a torn log, and no later digest rules that out. */
  readonly hasPossibleGap: boolean;
}

/**
 * Does what a server does with its data at a start, by the same code, and changes nothing. The data is taken
 * as it would be after `steps`.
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
