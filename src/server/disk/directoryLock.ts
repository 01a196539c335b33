import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statSync,
} from "node:fs";
import { readdir } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { hostname } from "node:os";
import { basename, dirname, join, resolve as resolvePath } from "node:path";
import { checkCanLockDirectories, hasBrokenAbstractSockets } from "../../node/abstractSockets.ts";
import { readSystemFile, tryReadDir } from "../../node/fileQueries.ts";
import { delay } from "../../node/realTime.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** What a server expects of its files, with which `zabra doctor` detects deleted files. */
export interface ExpectedFiles {
  /** A zxid in hex that the files must reach. */
  readonly storedZxid?: string | undefined;
  /** The real path and the `findFileId` of dataLogDir when the server started. */
  readonly logDir?: { readonly path: string; readonly id: string | null } | undefined;
}

/** A process that holds the lock on a data directory. */
interface LockOwner extends ExpectedFiles {
  readonly pid: number;
  /** Host name of the process's machine or container. */
  readonly host: string;
}

/** Returns the PID and host name that this process reports to other servers while it holds the lock. */
function getProcessIdentity(): LockOwner {
  return { pid: process.pid, host: hostname() };
}

/** Parses a lock owner's response. Returns null if the owner has not identified itself. */
function parseOwner(response: string | null): LockOwner | null {
  if (response === null || !response.startsWith("{")) return null;
  const { pid, host, storedZxid, logDir }: Partial<LockOwner> = JSON.parse(response) as Partial<LockOwner>;
  if (typeof pid !== "number" || typeof host !== "string") return null;
  return /^0x[\da-f]+$/.test(String(storedZxid)) ? { pid, host, storedZxid, logDir } : { pid, host };
}

/** Formats the owner for an error message. Returns an empty string if the owner is unknown. */
export function formatOwner(owner: LockOwner | null): string {
  if (owner === null) return "";
  if (owner.host !== hostname()) return ` (process ${owner.pid} on ${owner.host})`;
  return owner.pid === process.pid ? " (the current process)" : ` (process ${owner.pid})`;
}

/**
 * Searches /proc for the process that has locked a directory. Returns null if that process is not visible,
 * for example from inside a container.
 * @param fileId Device and inode of the directory.
 * @param isOwnerFile Returns whether a process with this file open counts as the owner. Needed for
 * ZooKeeper, which takes no lock.
 */
function findLockHolder(
  fileId: { dev: bigint; ino: bigint },
  isOwnerFile: (file: string) => boolean,
): LockOwner | null {
  const lockPattern = new RegExp(`^lock:.* FLOCK .* ${formatDevice(fileId.dev)}:${fileId.ino} `, "m");
  for (const pid of tryReadDir("/proc")) {
    if (!/^\d+$/.test(pid) || Number(pid) === process.pid) continue;
    for (const fd of tryReadDir(`/proc/${pid}/fd`)) {
      const target = tryOr(() => readlinkSync(`/proc/${pid}/fd/${fd}`), "");
      if (!target.startsWith("/")) continue;
      if (isOwnerFile(target) || lockPattern.test(readSystemFile(`/proc/${pid}/fdinfo/${fd}`)))
        return { pid: Number(pid), host: hostname() };
    }
  }
  return null;
}

/**
 * Formats a device number as `major:minor` in hex, as the kernel prints it. `stat` splits the major (12 bits)
 * and minor (20 bits) numbers across four bit fields.
 */
function formatDevice(dev: bigint): string {
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xfffff000n);
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffffff00n);
  return [major, minor].map((deviceNumber) => deviceNumber.toString(16).padStart(2, "0")).join(":");
}

/** Prefix of the socket files. ZooKeeper ignores them, and the shell glob `*` does not match them. */
const socketFilePrefix = ".zabra-lock-";
/**
 * Maximum portable socket path length. The limit is 108 bytes on Linux and 104 on macOS, minus the
 * terminating NUL.
 */
const maxSocketPathBytes = 103;
const retryDelayMs = 10;
/** Maximum number of lock attempts while other servers are starting. Deliberately generous. */
const maxLockAttempts = 200;

/** A data directory and its open file descriptor. */
interface OpenDirectory {
  /** Path with symlinks resolved. */
  readonly path: string;
  /** The directory's file descriptor, or null on Windows. */
  readonly fd: number | null;
}

/** The result of querying the other lock sockets in a directory. */
interface SocketScan {
  /**
   * The lock owner's response, or null if there is no owner. A server that is listening but does not identify
   * itself counts as the owner.
   */
  readonly ownerResponse: string | null;
  readonly startingSockets: readonly string[];
  readonly staleSockets: readonly string[];
}

/**
 * Locks a directory by listening on a socket file in it. The kernel finds the listener by the file's inode,
 * so the lock is visible to a server in another container, even one with its own network namespace. The
 * socket file of a killed process refuses connections.
 *
 * A starting server first listens on its own socket file and then queries all other socket files. It acquires
 * the lock if none responds. If two servers start concurrently, the later server always finds the earlier
 * one. If they find each other, the server with the smaller socket file name wins.
 */
class SocketFileLock {
  readonly #dir: OpenDirectory;
  readonly #fileName = `${socketFilePrefix}${randomBytes(8).toString("hex")}`;
  #server: Server | null = null;
  #isHeld = false;

  private constructor(dir: OpenDirectory) {
    this.#dir = dir;
  }

  /**
   * Queries the directory's lock sockets and returns the owner's raw response (see `parseOwner`), or null if
   * there is no owner.
   */
  static async queryOwner(dir: OpenDirectory): Promise<string | null> {
    return (await new SocketFileLock(dir).#scanSockets()).ownerResponse;
  }

  /**
   * Acquires the lock. Returns null if another server holds it. Rejects if a socket cannot be created in the
   * directory.
   */
  static async acquire(dir: OpenDirectory): Promise<SocketFileLock | null> {
    let lock = await SocketFileLock.#listen(dir);
    for (let attempt = 1; attempt <= maxLockAttempts; attempt++) {
      const scan = await lock.#scanSockets();
      if (scan.ownerResponse !== null) break;
      // Another server may have removed this socket file as stale and then exited.
      const fileExists = existsSync(lock.#getFilePath(lock.#fileName));
      if (fileExists && scan.startingSockets.length === 0) {
        lock.#markHeld(scan.staleSockets);
        return lock;
      }
      if (fileExists && scan.startingSockets.every((name) => lock.#fileName < name)) {
        await delay(retryDelayMs);
        continue;
      }
      lock.release();
      await delay(3 * retryDelayMs);
      lock = await SocketFileLock.#listen(dir);
    }
    lock.release();
    return null;
  }

  static async #listen(dir: OpenDirectory): Promise<SocketFileLock> {
    const lock = new SocketFileLock(dir);
    lock.#server = await listenOnLocalSocket(lock.#getSocketPath(lock.#fileName), () =>
      lock.#isHeld ? JSON.stringify(getProcessIdentity()) : "starting",
    );
    return lock;
  }

  #markHeld(staleSockets: readonly string[]): void {
    this.#isHeld = true;
    for (const name of staleSockets) rmSync(this.#getFilePath(name), { force: true });
  }

  async #scanSockets(): Promise<SocketScan> {
    const startingSockets: string[] = [];
    const staleSockets: string[] = [];
    for (const name of await readdir(this.#dir.path)) {
      if (!name.startsWith(socketFilePrefix) || name === this.#fileName) continue;
      const response = await queryLocalSocket(this.#getSocketPath(name));
      if (response === null) staleSockets.push(name);
      else if (response === "starting") startingSockets.push(name);
      else return { ownerResponse: response, startingSockets, staleSockets };
    }
    return { ownerResponse: null, startingSockets, staleSockets };
  }

  #getFilePath(name: string): string {
    return join(this.#dir.path, name);
  }

  /** Returns the path to bind or connect to. Socket paths have a much lower length limit than file paths. */
  #getSocketPath(name: string): string {
    const { path, fd } = this.#dir;
    if (Buffer.byteLength(join(path, name)) <= maxSocketPathBytes) return join(path, name);
    if (process.platform !== "linux" || fd === null)
      throw new Error("the path exceeds the maximum length of a Unix socket path");
    return `/proc/self/fd/${fd}/${name}`;
  }

  /** Releases the lock and deletes the socket file. The directory must still be open. */
  release(): void {
    this.#server?.close();
    this.#server = null;
  }
}

/**
 * Response timeout. A process that does not respond, such as a suspended one, still counts as the socket's
 * owner.
 */
const responseTimeoutMs = 1000;
const timeoutResponse = "silent";
/** Connection error codes that mean no process is listening on the socket. */
const noListenerCodes = new Set(["ECONNREFUSED", "ENOENT", "ENOTSOCK"]);
/**
 * Maximum number of query attempts. A query is retried if the owner closes the connection without responding,
 * as it does while exiting.
 */
const maxQueryAttempts = 3;

/**
 * Listens on a local socket, identified by file path or name, and sends a response to each client. The kernel
 * releases the socket regardless of how the process exits. Does not keep the process alive. Rejects with the
 * errors of `net.Server`.
 */
function listenOnLocalSocket(path: string, getResponse: () => string): Promise<Server> {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.end(getResponse());
  });
  server.unref();
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // Any user may connect to a socket file, because the second server may run as another user.
    const isSocketFile = path.startsWith("/");
    // Without `exclusive`, node:cluster workers would share the socket.
    server.listen({ path, exclusive: true, readableAll: isSocketFile, writableAll: isSocketFile }, () => {
      server.off("error", reject);
      // Ignore accept errors: the client treats an unresponsive owner as still holding the lock.
      server.on("error", () => undefined);
      resolve(server);
    });
  });
}

/**
 * Returns the response of a socket's owner, or null if the socket has no owner. The response is empty if the
 * owner sent nothing, or "silent" on timeout.
 */
async function queryLocalSocket(path: string): Promise<string | null> {
  if (path.startsWith("\0") && hasBrokenAbstractSockets()) return null;
  for (let attempt = 1; ; attempt++) {
    const response = await queryOnce(path);
    if (response !== "" || attempt === maxQueryAttempts) return response;
  }
}

function queryOnce(path: string): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect(path);
    let response = "";
    socket.setEncoding("utf8");
    socket.setTimeout(responseTimeoutMs, () => {
      response = timeoutResponse;
      socket.destroy();
    });
    socket.on("data", (chunk: string) => (response += chunk));
    socket.on("error", (error) => {
      if ("code" in error && noListenerCodes.has(String(error.code))) resolve(null);
    });
    socket.on("close", () => resolve(response));
  });
}

/**
 * Prevents other servers from using a data directory. Their recovery would truncate and delete files that
 * this server is using. The lock has several parts, all of which are released when the process exits for any
 * reason:
 *
 * - An flock on the directory itself, which is also visible to servers in other containers on this machine.
 *   If flock is unavailable, a socket file in the directory is used instead. That is only a fallback, because
 *   some programs cannot copy socket files.
 * - On Linux, an abstract socket named after the directory's device and inode, in case the socket file is
 *   deleted or cannot be created.
 * - A socket named after the directory's path, in case the directory is deleted and recreated.
 */
export class DirectoryLock {
  readonly #dirs: OpenDirectory[] = [];
  readonly #socketLocks: SocketFileLock[] = [];
  readonly #namedSockets: Server[] = [];
  /** Supplies the details that `findDirectoryOwner` reports on Linux and Windows. */
  getExpectedFiles: () => ExpectedFiles = () => ({});
  logDir: ExpectedFiles["logDir"];

  private constructor() {}

  /**
   * Locks the directories, which may be identical. Missing directories are skipped. Throws ZabraError (exit
   * code 3) if a directory is in use, and also if Node is too old. Calls `warn` if a lock file cannot be
   * created in a directory.
   */
  static async acquire(paths: readonly string[], warn: (message: string) => void): Promise<DirectoryLock> {
    checkCanLockDirectories();
    const lock = new DirectoryLock();
    try {
      const lockedDirIds = new Set<string>();
      for (const path of paths) {
        const dir = openDirectory(path);
        if (dir === null) continue;
        lock.#dirs.push(dir);
        const id = getDirectoryId(dir);
        if (!lockedDirIds.has(id)) await lock.#lockDirectory(dir, id, warn);
        lockedDirIds.add(id);
      }
    } catch (error) {
      lock.release();
      throw error;
    }
    return lock;
  }

  async #lockDirectory(dir: OpenDirectory, id: string, warn: (message: string) => void): Promise<void> {
    if (process.platform === "win32") return this.#lockPipe(dir);
    const isLocked = await this.#tryFlock(dir);
    // A server without flock(1) holds only a socket file lock, so check for that lock too.
    if (isLocked === false || (isLocked && (await SocketFileLock.queryOwner(dir)) !== null))
      throw createInUseError(dir, await queryOwner(dir, id));
    if (isLocked === null) {
      // Even without flock(1), another server's flock is visible in /proc.
      const owner = findOwnerProcess(dir, () => false);
      if (owner !== null) throw createInUseError(dir, owner);
      await this.#lockSocketFile(dir, warn);
    }
    if (process.platform !== "linux") return;
    await this.#lockNamedSocket(dir, `\0zabra-${id}`);
    await this.#lockNamedSocket(dir, `\0zabra-${hashPath(dir.path)}`, { id, mounts: getMountNamespace() });
  }

  async #lockPipe(dir: OpenDirectory): Promise<void> {
    const name = getPipeName(dir);
    // Query the pipe first, because Wine, unlike Windows, allows a second listener on a pipe.
    const response = await queryLocalSocket(name);
    if (response !== null) throw createInUseError(dir, parseOwner(response));
    await this.#lockNamedSocket(dir, name);
  }

  /**
   * Returns true if the flock was acquired, false if another server holds it, or null if flock is not
   * supported.
   */
  async #tryFlock({ path, fd }: OpenDirectory): Promise<boolean | null> {
    if (fd === null) return null;
    if (process.platform === "darwin") {
      const lockedFd = openWithLock(path);
      if (typeof lockedFd !== "number") return lockedFd === null ? null : false;
      this.#dirs.push({ path, fd: lockedFd });
      return true;
    }
    return lockDescriptor(fd).catch(() => null);
  }

  async #lockSocketFile(dir: OpenDirectory, warn: (message: string) => void): Promise<void> {
    let socketLock: SocketFileLock | null;
    try {
      socketLock = await SocketFileLock.acquire(dir);
    } catch (error) {
      const reason = getErrorMessage(error);
      // On Linux, the abstract sockets still exclude servers in the same network namespace.
      const otherServer = process.platform === "linux" ? "a server in another container" : "another server";
      warn(
        `cannot create a lock file in data directory ${dir.path} (${reason}), so nothing prevents ` +
          `${otherServer} from using the same directory and corrupting the data`,
      );
      return;
    }
    if (socketLock === null) throw createInUseError(dir, await queryOwner(dir, getDirectoryId(dir)));
    this.#socketLocks.push(socketLock);
  }

  /**
   * Locks the directory by listening on a named socket. Rejects if another server holds the lock.
   * @param identity Distinguishes this directory from another directory with the same path.
   */
  async #lockNamedSocket(dir: OpenDirectory, name: string, identity?: DirectoryIdentity): Promise<void> {
    for (;;) {
      try {
        this.#namedSockets.push(
          await listenOnLocalSocket(name, () =>
            JSON.stringify({
              ...identity,
              ...getProcessIdentity(),
              ...this.getExpectedFiles(),
              logDir: this.logDir,
            }),
          ),
        );
        return;
      } catch (error) {
        const isInUse = getErrorCode(error) === "EADDRINUSE";
        if (!isInUse) throw createLockError(dir, error);
      }
      const response = await queryLocalSocket(name);
      if (response === null) continue;
      if (identity === undefined || !isDifferentDirectory(response, identity))
        throw createInUseError(dir, parseOwner(response) ?? findOwnerProcess(dir));
      return;
    }
  }

  release(): void {
    for (const socketLock of this.#socketLocks.splice(0)) socketLock.release();
    for (const server of this.#namedSockets.splice(0)) server.close();
    for (const { fd } of this.#dirs.splice(0)) if (fd !== null) closeSync(fd);
  }
}

/** Identifies the directory that a path resolves to. */
interface DirectoryIdentity {
  /** Device and inode of the directory. */
  readonly id: string;
  /** The mount namespace in which the process resolves paths. Each container has its own. */
  readonly mounts: string;
}

/**
 * Checks whether another server uses the same path for a different directory, for example in another
 * container. Returns false for a server in the same mount namespace, which would keep writing to the path
 * after the directory was deleted and recreated. Also returns false for a server that does not
 * respond.
 */
function isDifferentDirectory(response: string, identity: DirectoryIdentity): boolean {
  const { id, mounts }: Partial<DirectoryIdentity> = response.startsWith("{")
    ? (JSON.parse(response) as Partial<DirectoryIdentity>)
    : {};
  return id !== undefined && id !== identity.id && mounts !== identity.mounts;
}

function getMountNamespace(): string {
  return tryOr(() => readlinkSync("/proc/self/ns/mnt"), "");
}

/**
 * Opens the directory, so that its inode cannot be reused. Returns null if the directory cannot be opened.
 */
function openDirectory(path: string): OpenDirectory | null {
  try {
    const realPath = realpathSync(path);
    return { path: realPath, fd: process.platform === "win32" ? null : openSync(realPath, "r") };
  } catch {
    return null;
  }
}

function getDirectoryId({ path }: OpenDirectory): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}-${ino}`;
}

/** Returns the device and inode of a file, or null if the file does not exist. */
export function findFileId(path: string): string | null {
  return existsSync(path) ? getDirectoryId({ path, fd: null }) : null;
}

function hashPath(path: string): string {
  return createHash("sha256").update(path).digest("hex").slice(0, 40);
}

/** Returns the named pipe that locks a directory on Windows, where paths are case-insensitive. */
function getPipeName({ path }: OpenDirectory): string {
  return `\\\\.\\pipe\\zabra-${hashPath(realpathSync.native(path).toLowerCase())}`;
}

/**
 * Finds the server that is using a data directory, without locking or modifying anything. Returns null if
 * there is no such server or it is not visible to this process.
 */
export async function findDirectoryOwner(path: string): Promise<LockOwner | null> {
  const dir = openDirectory(path);
  if (dir === null) return null;
  try {
    if (process.platform !== "win32") return await queryOwner(dir, getDirectoryId(dir));
    return parseOwner(await queryLocalSocket(getPipeName(dir)));
  } finally {
    if (dir.fd !== null) closeSync(dir.fd);
  }
}

/** Finds a server on Linux that has locked this path, even if the directory has since been deleted. */
export async function findPathOwner(path: string): Promise<LockOwner | null> {
  if (process.platform !== "linux") return null;
  const response = await queryLocalSocket(`\0zabra-${hashPath(resolveExistingPart(path))}`);
  const isForeign = isDifferentDirectory(response ?? "", { id: "", mounts: getMountNamespace() });
  return isForeign ? null : parseOwner(response);
}

/** Resolves the symlinks in the part of a path that exists, and makes the path absolute. */
export function resolveExistingPart(path: string): string {
  return existsSync(path)
    ? realpathSync(path)
    : join(resolveExistingPart(dirname(resolvePath(path))), basename(resolvePath(path)));
}

/** Asks the lock owner for its identity. If there is no response, searches /proc for the process. */
async function queryOwner(dir: OpenDirectory, id: string): Promise<LockOwner | null> {
  const response = process.platform === "linux" ? await queryLocalSocket(`\0zabra-${id}`) : null;
  return parseOwner(response) ?? parseOwner(await SocketFileLock.queryOwner(dir)) ?? findOwnerProcess(dir);
}

function findOwnerProcess(
  { path }: OpenDirectory,
  isOwnerFile = (file: string): boolean => file.startsWith(`${path}/version-2/log.`),
): LockOwner | null {
  return process.platform === "linux" ? findLockHolder(statSync(path, { bigint: true }), isOwnerFile) : null;
}

function createInUseError({ path }: OpenDirectory, owner: LockOwner | null): ZabraError {
  return new ZabraError(
    `data folder ${path} is in use by another server on this machine${formatOwner(owner)}`,
    "stop that server, or give each server its own data directory",
    { code: "IN_USE" },
  );
}

function createLockError({ path }: OpenDirectory, error: unknown): ZabraError {
  const reason = `cannot lock data directory ${path}: ${getErrorMessage(error)}`;
  return new ZabraError(reason, "", { code: "IN_USE", cause: error });
}

/** Exit code of flock(1) when another process holds the lock. */
const conflictExitCode = 1;

/**
 * Locks an open file or directory like flock(2). Returns true on success, or false if another process holds
 * the lock. The kernel releases the lock when the descriptor is closed, regardless of how the process exits.
 * The lock is also visible to other containers on the same machine.
 *
 * Node has no flock API, so this runs flock(1) on a descriptor shared with this process. The lock belongs to
 * the open file, not to the process that acquired it. Rejects if flock(1) is not installed or the file system
 * does not support locks.
 */
export function lockDescriptor(fd: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const child = spawn("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "ignore", fd] });
    child.once("error", reject);
    child.once("close", (code) => {
      if (code === 0 || code === conflictExitCode) resolve(code === 0);
      else reject(new Error(`flock exited with code ${code}`));
    });
  });
}

/** The O_EXLOCK flag of open(2) on macOS, for which Node has no constant. */
const exclusiveLockFlag = 0x20;

/**
 * Opens and locks a directory in one call on macOS, with flock(2) semantics. macOS has no utility that could
 * acquire this lock for Node. Returns the descriptor that holds the lock, "taken" if another process holds
 * it, or null if the file system does not support locks.
 */
export function openWithLock(
  path: string,
  open: (path: string, flags: number) => number = openSync,
): number | "taken" | null {
  try {
    return open(path, constants.O_RDONLY | constants.O_NONBLOCK | exclusiveLockFlag);
  } catch (error) {
    return getErrorCode(error) === "EAGAIN" ? "taken" : null;
  }
}
