import { open } from "node:fs/promises";
import { basename } from "node:path";
import { PrefetchReader } from "../../core/storage/snapshotReader.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { setProgress } from "../terminal/progress.ts";

/** A sync cannot be interrupted, and a long sync stalls a server on the same disk. */
const maxUnsyncedBytes = 32 * 1024 * 1024;

/**
 * Reads up to `maxBytes` of a file, and reports progress with a verb such as "copying". A chunk is valid
 * until the next one is requested. A stream would allocate every chunk, which triggers full garbage
 * collections that are slow beside a large tree.
 */
export async function* readFileChunks(
  path: string,
  verb: string,
  maxBytes = Infinity,
): AsyncGenerator<Uint8Array, undefined> {
  const file = await nodeFileSystem.open(path, "r");
  let reader: PrefetchReader | undefined;
  try {
    const totalBytes = Math.min(await file.size(), maxBytes);
    reader = new PrefetchReader(file, totalBytes);
    let readBytes = 0;
    for (let chunk = await reader.next(); chunk !== null; chunk = await reader.next()) {
      readBytes += chunk.length;
      setProgress(
        `${verb} ${basename(path)}: ${formatMegabytes(readBytes)} of ${formatMegabytes(totalBytes)}`,
      );
      yield chunk;
    }
  } finally {
    await reader?.end();
    await file.close();
  }
}

/** Writes a file and syncs it. Checks `signal` before each chunk. */
export async function writeFileChunks(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const file = await open(path, "w");
  try {
    let pendingSync = Promise.resolve();
    let unsyncedBytes = 0;
    for await (const chunk of chunks) {
      signal.throwIfAborted();
      await file.writeFile(chunk);
      unsyncedBytes += chunk.length;
      if (unsyncedBytes < maxUnsyncedBytes) continue;
      unsyncedBytes = 0;
      await pendingSync;
      pendingSync = file.datasync();
      // An error is thrown by the next `await pendingSync`.
      pendingSync.catch(() => undefined);
    }
    await pendingSync;
    await file.sync();
  } finally {
    await file.close();
  }
}
