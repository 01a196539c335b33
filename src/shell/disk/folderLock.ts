import { createHash } from "node:crypto";
import { closeSync, openSync, readlinkSync, realpathSync, statSync } from "node:fs";
import type { Server } from "node:net";
import { ZabraError } from "../../core/zabraError.ts";
import { errorCode, errorText } from "../../core/thrown.ts";
import { findLocker, ownerText, ownIdentity, parseOwner, type FolderOwner } from "./folderOwner.ts";
import { FolderSocket, askLocally, listenLocally, type OpenFolder } from "./folderSocket.ts";
import { openLocked } from "./flock.ts";

/**
 * Keeps other servers away from a data folder. Their recovery would cut and delete files that this server
 * uses. The lock has several parts, which all end with their process, for whatever reason:
 *
 * - A lock on the folder itself, which servers in other containers on this machine notice, too. If the system
 *   has no program for it, a socket file in the folder replaces it. Some programs cannot copy such a file.
 * - On Linux, a name made from the folder's device and inode, in case the file is deleted or cannot be
 *   created.
 * - A name made from the folder's path, which an earlier release checks.
 */
export class FolderLock {
  readonly #folders: OpenFolder[] = [];
  readonly #files: FolderSocket[] = [];
  readonly #names: Server[] = [];

  private constructor() {}

  /**
   * Locks the folders, which may be the same. Missing ones are skipped. Throws ZabraError (exit code 3) if
   * one is in use. Calls `warn` for a folder in which no lock file can be created.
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
    // A server without a program for locks only has a socket.
    if (isLocked === false || (isLocked && (await FolderSocket.heldBy(folder)) !== null))
      throw inUse(folder, await ownerOf(folder, id));
    if (isLocked === null) {
      // Without a program for locks this server can still see the lock of another one.
      const locker = lockerOf(folder, () => false);
      if (locker !== null) throw inUse(folder, locker);
      await this.#lockFile(folder, warn);
    }
    if (process.platform !== "linux") return;
    await this.#lockName(folder, `\0zabra-${id}`);
    await this.#lockName(folder, `\0zabra-${hashOf(folder.path)}`, { id, mounts: mountsOf() });
  }

  /**
   * Windows ignores the case of a path, so the name of the pipe does, too. A second pipe has the path as it
   * is written, where an earlier release looks for it.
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

  /** Returns false if another server has the folder, and null if it cannot be locked. */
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

  /** @param place Tells this folder from others whose servers may use the same name. */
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

/** The folder that a path leads to. */
interface Place {
  /** Device and inode of the folder. */
  readonly id: string;
  /** The set of mounts through which a process sees paths. Each container has its own. */
  readonly mounts: string;
}

/**
 * Whether another server with the same path uses another folder, for example in another container. With the
 * same mounts, it does not: its folder was deleted and created again, and it would continue to write by the
 * path. An earlier release sends no answer.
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

/** Opens the folder. While it is open, no other folder can get its inode. Null if it cannot be opened. */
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
 * Looks for a server that uses a data folder, without a lock or any other change. Null if there is none, or
 * if this process cannot see it.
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

/** Asks the server that has the folder who it is, and looks for it where it does not answer. */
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
