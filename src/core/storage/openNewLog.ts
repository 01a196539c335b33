import { hasCode, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { logHeaderBytes, recordHeadBytes } from "./txnLogFormat.ts";

/** Offset of the length field in a record header, after the checksum. */
const lengthAt = 8;

/**
 * Opens an empty log file. The file may already exist if a crash interrupted its first write, in which case
 * it contains no transactions. If it does contain transactions, it was not visible at startup and the
 * recovered state is incomplete. The promise then rejects and the file is left untouched.
 */
export async function openNewLog(fileSystem: FileSystem, path: string): Promise<FileHandle> {
  try {
    return await fileSystem.open(path, "wx");
  } catch (error) {
    if (!hasCode(error, "EEXIST")) throw error;
  }
  const file = await fileSystem.open(path, "r+");
  try {
    const head = new Uint8Array(logHeaderBytes + recordHeadBytes);
    await file.read(head, head.length, 0);
    if (new DataView(head.buffer).getInt32(logHeaderBytes + lengthAt) !== 0)
      throw new Error(
        `${path} holds transactions, and could not be seen when this server started; it is left as it is, and the next start reads it`,
      );
    await file.truncate(0);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}
