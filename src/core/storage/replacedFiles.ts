import { getFileSize, type FileSystem } from "./fileSystem.ts";
import { endOfRecordMarker } from "./logFormat.ts";

/** A log, and the offset at which its synced records end. */
export interface LogEnd {
  readonly path: string;
  readonly offset: number;
}

/**
 * Notices that another process has emptied, truncated or replaced a file that still has its name. The log
 * writer gets no error in that case. Each method rejects if it cannot read the file.
 */
export class ReplacedFileDetector {
  readonly #fileSystem: FileSystem;
  #intactLog: LogEnd | null = null;
  #intactSnapshot: { readonly path: string; readonly size: number } | null = null;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  /** Call this when the server has written a snapshot, which can replace one with the same name. */
  onSnapshotWritten(): void {
    this.#intactSnapshot = null;
  }

  /** Call this when the server closes its log, which a truncation can replace with one of the same name. */
  onLogClosed(): void {
    this.#intactLog = null;
  }

  async isSnapshotIntact(path: string): Promise<boolean> {
    const size = await getFileSize(this.#fileSystem, path);
    if (size < (this.#intactSnapshot?.path === path ? this.#intactSnapshot.size : 1)) return false;
    this.#intactSnapshot = { path, size };
    return true;
  }

  /** Also looks at the previous end, because later writes hide a gap before the current one. */
  async isLogIntact(end: LogEnd): Promise<boolean> {
    const previousOffset = this.#intactLog?.path === end.path ? this.#intactLog.offset : end.offset;
    const file = await this.#fileSystem.open(end.path, "r");
    const readByte = async (position: number): Promise<number> => {
      const bytes = new Uint8Array(1);
      await file.read(bytes, 1, position);
      return bytes[0];
    };
    try {
      if ((await readByte(0)) === 0) return false;
      for (const offset of [Math.min(previousOffset, end.offset), end.offset])
        if ((await readByte(offset - 1)) !== endOfRecordMarker) return false;
    } finally {
      await file.close();
    }
    this.#intactLog = end;
    return true;
  }
}
