import { createHash } from "node:crypto";
import { closeSync, openSync, readlinkSync, realpathSync, statSync } from "node:fs";
import type { Server } from "node:net";
import { ZabraError } from "../../core/zabraError.ts";
import { errorCode, errorText } from "../../core/thrown.ts";
import { findLocker, ownerText, ownIdentity, parseOwner, type FolderOwner } from "./folderOwner.ts";
import { FolderSocket, askLocally, listenLocally, type OpenFolder } from "./folderSocket.ts";
import { openLocked } from "./flock.ts";

/**
 * Prevents other servers from using a data directory. Their recovery would truncate and delete files that
 * this server is using. The lock has several parts, all of which are released when the process exits for any
 * reason:
 *
 * - A lock on the directory itself, which is also visible to servers in other containers on this machine. If
 *   no locking utility is installed, a socket file in the directory is used instead. Some programs cannot
 *   copy socket files.
 * - On Linux, a socket name derived from the directory's device and inode, in case the socket file is deleted
 *   or cannot be created.
 * - A socket name derived from the directory's path, which an earlier release checks.
 */
export class FolderLock {
  readonly #folders: OpenFolder[] = [];
  readonly #files: FolderSocket[] = [];
  readonly #names: Server[] = [];

  private constructor() {}

  /**
   * Locks the directories, which may be identical. Missing directories are skipped. Throws ZabraError (exit
   * code 3) if a directory is in use. Calls `warn` if a lock file cannot be created in a directory.
   */
  static async take(paths: readonly string[], warn: (message: string) => void): Promise<FolderLock> {
    const lock = new FolderLock();
    try {
      const ids = new Set<string>();
      for (const path of paths) {
        const folder = openFolder(path);
        if (folder === null) continue;
        lock.#folders.push(folder);
        const id = idOf(folder);
        if (!ids.has(id)) await lock.#lock(folder, id, warn);
        ids.add(id);
      }
    } catch (error) {
      lock.release();
      throw error;
    }
    return lock;
  }

  async #lock(folder: OpenFolder, id: string, warn: (message: string) => void): Promise<void> {
    if (process.platform === "win32") return this.#lockPipes(folder);
    const isLocked = await this.#lockItself(folder);
    // A server without a locking utility holds only a socket file, so also check for that.
    if (isLocked === false || (isLocked && (await FolderSocket.heldBy(folder)) !== null))
      throw inUse(folder, await ownerOf(folder, id));
    if (isLocked === null) {
      // Even without a locking utility, this server can detect another server's lock.
      const locker = lockerOf(folder, () => false);
      if (locker !== null) throw inUse(folder, locker);
      await this.#lockFile(folder, warn);
    }
    if (process.platform !== "linux") return;
    await this.#lockName(folder, `\0zabra-${id}`);
    await this.#lockName(folder, `\0zabra-${hashOf(folder.path)}`, { id, mounts: mountsOf() });
  }

  /**
   * Windows paths are case-insensitive, so the pipe name is derived from the lowercased path. A second pipe
   * uses the path as written, because an earlier release checks that name.
   */
  async #lockPipes(folder: OpenFolder): Promise<void> {
    const paths = new Set([folder.path, realpathSync.native(folder.path).toLowerCase()]);
    for (const path of paths) {
      const name = `\\\\.\\pipe\\zabra-${hashOf(path)}`;
      // Windows rejects a second owner of a pipe, but Wine does not.
      const answer = await askLocally(name);
      if (answer !== null) throw inUse(folder, parseOwner(answer));
      await this.#lockName(folder, name);
    }
  }

  /** Returns false if another server holds the directory lock, or null if locking is unavailable. */
  async #lockItself({ path, descriptor }: OpenFolder): Promise<boolean | null> {
    if (descriptor === null) return null;
    if (process.platform === "darwin") {
      const locked = openLocked(path);
      if (typeof locked !== "number") return locked === null ? null : false;
      this.#folders.push({ path, descriptor: locked });
      return true;
    }
    const { lockDescriptor } = await import("./flock.ts");
    return lockDescriptor(descriptor).catch(() => null);
  }

  async #lockFile(folder: OpenFolder, warn: (message: string) => void): Promise<void> {
    let file: FolderSocket | null;
    try {
      file = await FolderSocket.take(folder);
    } catch (error) {
      const why = errorText(error);
      warn(
        `no lock file can be created in data folder ${folder.path} (${why}): a server that another container starts on it by mistake ` +
          "would not be noticed, and both would damage the data",
      );
      return;
    }
    if (file === null) throw inUse(folder, await ownerOf(folder, idOf(folder)));
    this.#files.push(file);
  }

  /** @param place Distinguishes this directory from others whose servers may use the same socket name. */
  async #lockName(folder: OpenFolder, name: string, place?: Place): Promise<void> {
    for (;;) {
      try {
        this.#names.push(await listenLocally(name, () => JSON.stringify({ ...place, ...ownIdentity() })));
        return;
      } catch (error) {
        const isTaken = errorCode(error) === "EADDRINUSE";
        if (!isTaken) throw notLocked(folder, error);
      }
      const answer = await askLocally(name);
      if (answer === null) continue;
      if (place === undefined || !isElsewhere(answer, place))
        throw inUse(folder, parseOwner(answer) ?? lockerOf(folder));
      return;
    }
  }

  release(): void {
    for (const file of this.#files.splice(0)) file.release();
    for (const name of this.#names.splice(0)) name.close();
    for (const { descriptor } of this.#folders.splice(0)) if (descriptor !== null) closeSync(descriptor);
  }
}

/** Identifies the directory that a path resolves to. */
interface Place {
  /** Device and inode of the directory. */
  readonly id: string;
  /** The mount namespace in which the process resolves paths. Each container has its own. */
  readonly mounts: string;
}

/**
 * Checks whether another server with the same path is using a different directory, for example in another
 * container. A server in the same mount namespace is not: its directory was deleted and recreated, and it
 * would keep writing to that path. An earlier release sends no response.
 */
function isElsewhere(answer: string, place: Place): boolean {
  const { id, mounts }: Partial<Place> = answer.startsWith("{") ? (JSON.parse(answer) as Partial<Place>) : {};
  return id !== undefined && id !== place.id && mounts !== place.mounts;
}

function mountsOf(): string {
  try {
    return readlinkSync("/proc/self/ns/mnt");
  } catch {
    return "";
  }
}

/** Opens the directory, which prevents its inode from being reused. Returns null if it cannot be opened. */
function openFolder(path: string): OpenFolder | null {
  try {
    const real = realpathSync(path);
    return { path: real, descriptor: process.platform === "win32" ? null : openSync(real, "r") };
  } catch {
    return null;
  }
}

function idOf({ path }: OpenFolder): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}-${ino}`;
}

function hashOf(path: string): string {
  return createHash("sha256").update(path).digest("hex").slice(0, 40);
}

/**
 * Finds the server that is using a data directory, without locking or modifying anything. Returns null if
 * there is no such server or it is not visible to this process.
 */
export async function userOfFolder(path: string): Promise<FolderOwner | null> {
  const folder = openFolder(path);
  if (folder === null) return null;
  try {
    if (process.platform !== "win32") return await ownerOf(folder, idOf(folder));
    const name = hashOf(realpathSync.native(folder.path).toLowerCase());
    return parseOwner(await askLocally(`\\\\.\\pipe\\zabra-${name}`));
  } finally {
    if (folder.descriptor !== null) closeSync(folder.descriptor);
  }
}

/**
 * Queries the identity of the server that holds the directory. If it does not respond, searches for the
 * process.
 */
async function ownerOf(folder: OpenFolder, id: string): Promise<FolderOwner | null> {
  const answer = process.platform === "linux" ? await askLocally(`\0zabra-${id}`) : null;
  return parseOwner(answer) ?? parseOwner(await FolderSocket.heldBy(folder)) ?? lockerOf(folder);
}

function lockerOf(
  { path }: OpenFolder,
  isOpen = (file: string): boolean => file.startsWith(`${path}/version-2/log.`),
): FolderOwner | null {
  return process.platform === "linux" ? findLocker(statSync(path, { bigint: true }), isOpen) : null;
}

function inUse({ path }: OpenFolder, owner: FolderOwner | null): ZabraError {
  return new ZabraError(
    `data folder ${path} is in use by another server of this machine${ownerText(owner)}`,
    "stop that one, or give each server a folder of its own",
    { code: "IN_USE" },
  );
}

function notLocked({ path }: OpenFolder, error: unknown): ZabraError {
  const reason = `data folder ${path} cannot be locked: ${errorText(error)}`;
  return new ZabraError(reason, "", { code: "IN_USE", cause: error });
}
