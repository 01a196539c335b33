import { randomUUID } from "node:crypto";
import { createWriteStream, open } from "node:fs";
import { realpath, rm, stat } from "node:fs/promises";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { copyFileAccess } from "../../node/fileAccess.ts";
import { rename } from "../../server/disk/platformFileOps.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount, yieldWithProgress } from "../terminal/progress.ts";

/** Number of characters to buffer for each write to the output. */
const outputChunkLength = 64 * 1024;

/**
 * Writes the text for each znode to a file or to standard output. Resolves with false if the output pipe was
 * closed early.
 */
export async function writeOutput(
  texts: Iterable<string>,
  outputPath: string | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  async function* generateChunks(): AsyncGenerator<string, undefined> {
    let chunk = "";
    let writtenCount = 0;
    for (const text of texts) {
      chunk += text;
      writtenCount++;
      if (chunk.length < outputChunkLength) continue;
      // Writes to standard output are synchronous if it is a file.
      await yieldWithProgress(`wrote ${formatCount(writtenCount)} znodes`);
      yield chunk;
      chunk = "";
    }
    if (chunk !== "") yield chunk;
  }
  const source = Readable.from(generateChunks());
  try {
    if (outputPath === undefined) await pipeline(source, process.stdout, { end: false, signal });
    else await writeToFile(source, outputPath, signal);
    return true;
  } catch (error) {
    // It is not an error if the consumer closes the pipe early, as `| head` does.
    if (hasErrorCode(error, "EPIPE")) return false;
    throw error;
  }
}

/**
 * Writes to a temporary file and then renames it, so that a partial export never replaces the target.
 * Preserves symlinks, and the mode and owner of an existing file. A new file is readable only by its owner,
 * because ACLs do not protect its contents. Special files such as /dev/null are written directly and never
 * replaced.
 */
async function writeToFile(source: Readable, outputPath: string, signal: AbortSignal): Promise<void> {
  const existingStats = await stat(outputPath).catch(() => null);
  const shouldReplace = existingStats === null || existingStats.isFile();
  const targetPath = existingStats === null ? outputPath : await realpath(outputPath);
  // Use a random suffix, because processes in different containers often have the same PID.
  const tempPath = shouldReplace ? `${targetPath}.${randomUUID()}.tmp` : outputPath;
  try {
    const fd = await promisify(open)(tempPath, shouldReplace ? "wx" : "w", 0o600);
    if (shouldReplace && existingStats !== null) await copyFileAccess(fd, existingStats);
    await pipeline(source, createWriteStream(tempPath, { fd, flush: shouldReplace }), { signal });
    if (shouldReplace) await rename(tempPath, targetPath);
  } catch (error) {
    if (shouldReplace) await rm(tempPath, { force: true });
    if (signal.aborted) throw error;
    throw new ZabraError(`cannot write ${outputPath}: ${getErrorMessage(error)}`, "", {
      code: "FAILED",
      cause: error,
    });
  }
}
