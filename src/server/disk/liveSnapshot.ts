import type { SnapshotSource } from "../../core/storage/storageInterfaces.ts";
import { snapshotZxid } from "../../core/storage/fileNames.ts";
import type { FileHandle } from "../../core/storage/fileSystem.ts";
import type { ServerStorage } from "../../core/storage/storage.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { LiveSnapshot } from "./liveData.ts";
import { nodeFileSystem } from "./nodeFileSystem.ts";

/** Size of the chunks in which the file is read and streamed. */
const pieceBytes = 256 * 1024;

/**
 * Waits for any snapshot in progress, then writes a new snapshot and opens it.
 *
 * @param source Returns the current state. Called when the snapshot starts.
 *
 * @param folder The version-2 directory that contains the snapshots.
 */
export async function takeLiveSnapshot(
  source: () => SnapshotSource,
  storage: ServerStorage,
  folder: string,
): Promise<LiveSnapshot> {
  const written = await storage.takeNextSnapshot(source);
  if (written === null)
    throw new ZabraError("this server keeps its data in memory only, so it has no snapshots", "", {
      code: "NOT_NOW",
    });
  const file = await nodeFileSystem.open(`${folder}/${written.name}`, "r");
  return new SnapshotFile(file, snapshotZxid(written.name)?.zxid ?? 0n, written.bytes);
}

/** An open snapshot file. A purge may unlink it while it is open. */
class SnapshotFile implements LiveSnapshot {
  readonly zxid: bigint;
  readonly bytes: number;
  readonly pieces: AsyncIterable<Uint8Array>;
  #file: FileHandle | null;

  constructor(file: FileHandle, zxid: bigint, bytes: number) {
    this.#file = file;
    this.zxid = zxid;
    this.bytes = bytes;
    this.pieces = this.#read(file);
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }

  async *#read(file: FileHandle): AsyncGenerator<Uint8Array> {
    try {
      for (let position = 0; position < this.bytes && this.#file !== null;) {
        // Allocate a new buffer, because the reader may retain each chunk, for example in a socket's write
        // queue.
        const piece = new Uint8Array(Math.min(pieceBytes, this.bytes - position));
        const read = await file.read(piece, piece.length, position);
        if (read === 0) throw new Error("the snapshot has become shorter while it was read");
        position += read;
        yield piece.subarray(0, read);
      }
    } finally {
      await this.close();
    }
  }
}
