import { close, constants, fdatasync, fstat, ftruncate, open, read, stat, statfs, write } from "node:fs";
import { promisify } from "node:util";
import type { FileHandle } from "../../core/storage/fileSystem.ts";

const closeFd = promisify(close);

/**
 * A descriptor number that is never in use, so that operations after `close` fail with EBADF. The original
 * number may already have been reused for another file.
 */
const closedFd = 2 ** 31 - 1;
const truncateFd = promisify(ftruncate);
const statFd = promisify(fstat);
const readFd = promisify(read);

/**
 * The Linux file systems on which a write with O_DSYNC runs the same code as fdatasync, by their `statfs`
 * type. Others, such as FUSE and 9P, pass the flag to a program that may ignore it.
 */
const syncedWriteFileSystems: ReadonlySet<number> = new Set(
  Object.values({
    ext4: 0xef53,
    xfs: 0x58465342,
    btrfs: 0x9123683e,
    zfs: 0x2fc12fc1,
    overlay: 0x794c7630,
    tmpfs: 0x01021994,
  }),
);

/**
 * Opens a second descriptor for a file, on which a write returns only when its data is durable. Such a write
 * visits the thread pool once, where a write and an fdatasync visit it twice. Resolves to null if that is not
 * possible. On macOS, O_DSYNC does not flush the disk's cache, as Node's fdatasync does.
 */
export async function reopenForSyncedWrites(fd: number): Promise<number | null> {
  if (process.platform !== "linux") return null;
  // Unlike the file's name, this path cannot come to refer to another file.
  const path = `/proc/self/fd/${fd}`;
  try {
    if (!syncedWriteFileSystems.has((await promisify(statfs)(path)).type)) return null;
    // On Deno, the number is not the kernel's descriptor, so the path leads to an unrelated file.
    const [file, target] = await Promise.all([
      statFd(fd, { bigint: true }),
      promisify(stat)(path, { bigint: true }),
    ]);
    if (file.dev !== target.dev || file.ino !== target.ino) return null;
    return await promisify(open)(path, constants.O_WRONLY | constants.O_DSYNC);
  } catch {
    // For example, /proc is not mounted, or no descriptor is free.
    return null;
  }
}

/** All I/O runs on the thread pool, so that a stalled disk never blocks pings, reconnects or monitoring. */
export class NodeFileHandle implements FileHandle {
  readonly writeAndSync: FileHandle["writeAndSync"];
  /** `createTimedFileSystem` measures this for logs. */
  readonly isSlow = false;
  #fd: number;
  #syncedWriteFd: number;
  #writeFd = closedFd;
  #writeBuffer: Uint8Array = new Uint8Array(0);
  #bytesWritten = 0;
  #writePosition = 0;
  #writeCallback: (error: Error | null) => void = () => undefined;

  /** @param syncedWriteFd The result of `reopenForSyncedWrites`. */
  constructor(fd: number, syncedWriteFd: number | null) {
    this.#fd = fd;
    this.#syncedWriteFd = syncedWriteFd ?? closedFd;
    if (syncedWriteFd === null) return;
    this.writeAndSync = (bytes, position, callback) =>
      this.#writeAll(this.#syncedWriteFd, bytes, position, callback);
  }

  async read(target: Uint8Array, length: number, position: number): Promise<number> {
    let totalBytesRead = 0;
    while (totalBytesRead < length) {
      const { bytesRead } = await readFd(
        this.#fd,
        target,
        totalBytesRead,
        length - totalBytesRead,
        position + totalBytesRead,
      );
      if (bytesRead === 0) break;
      totalBytesRead += bytesRead;
    }
    return totalBytesRead;
  }

  /** Writes bytes; the previous write must be complete. */
  write(bytes: Uint8Array, position: number, callback: (error: Error | null) => void): void {
    this.#writeAll(this.#fd, bytes, position, callback);
  }

  #writeAll(fd: number, bytes: Uint8Array, position: number, callback: (error: Error | null) => void): void {
    this.#writeFd = fd;
    this.#writeBuffer = bytes;
    this.#bytesWritten = 0;
    this.#writePosition = position;
    this.#writeCallback = callback;
    write(fd, bytes, 0, bytes.length, position, this.#onWritten);
  }

  /** Continues after a partial write. On a nearly full disk, writing the remainder surfaces the error. */
  readonly #onWritten = (error: NodeJS.ErrnoException | null, bytesWritten: number): void => {
    if (error !== null) return this.#writeCallback(error);
    this.#bytesWritten += bytesWritten;
    if (this.#bytesWritten >= this.#writeBuffer.length) return this.#writeCallback(null);
    const remainingBytes = this.#writeBuffer.length - this.#bytesWritten;
    write(
      this.#writeFd,
      this.#writeBuffer,
      this.#bytesWritten,
      remainingBytes,
      this.#writePosition + this.#bytesWritten,
      this.#onWritten,
    );
  };

  datasync(callback: (error: Error | null) => void): void {
    fdatasync(this.#fd, callback);
  }

  async truncate(length: number): Promise<void> {
    await truncateFd(this.#fd, length);
  }

  async size(): Promise<number> {
    return (await statFd(this.#fd)).size;
  }

  async close(): Promise<void> {
    const fds = this.#syncedWriteFd === closedFd ? [this.#fd] : [this.#fd, this.#syncedWriteFd];
    this.#fd = this.#syncedWriteFd = this.#writeFd = closedFd;
    await Promise.all(fds.map((fd) => closeFd(fd)));
  }
}
