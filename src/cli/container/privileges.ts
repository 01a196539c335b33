import { accessSync, closeSync, constants, lchownSync, lstatSync, openSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { isWritable } from "../../node/fileQueries.ts";
import { createFileError } from "../../node/textFile.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readOptionalFile } from "./configFile.ts";
import type { StartPlan } from "./startPlan.ts";

/** The bit numbers from linux/capability.h. */
const capabilityBits = { CHOWN: 0n, DAC_OVERRIDE: 1n, SETGID: 6n, SETUID: 7n };

const userHint = 'add user: "1000" to the service, or user: "1001" if it was written for Bitnami\'s image';

function hasCapabilities(...names: readonly (keyof typeof capabilityBits)[]): boolean {
  const mask = /^CapEff:\s*(\w+)/m.exec(readOptionalFile("/proc/self/status") ?? "")?.[1];
  return (
    mask === undefined || names.every((name) => ((BigInt(`0x${mask}`) >> capabilityBits[name]) & 1n) === 1n)
  );
}

/** Replaces the hint of a permission error that occurred because root's capabilities were dropped. */
export function explainPermissionError(error: ZabraError): ZabraError {
  const isPermissionError = ["EACCES", "EPERM"].includes(getErrorCode(error.cause));
  if (!isPermissionError || process.getuid?.() !== 0 || hasCapabilities("CHOWN", "DAC_OVERRIDE"))
    return error;
  return new ZabraError(`${error.reason}, because root's capabilities were dropped`, userHint, error.details);
}

/** @param tmpfsDir The directory that can be a tmpfs if the file system is read-only. */
export function runFileOperation(description: string, operation: () => void, tmpfsDir?: string): void {
  try {
    operation();
  } catch (error) {
    const fileError = createFileError(`cannot ${description}`, error);
    if (tmpfsDir === undefined || getErrorCode(error) !== "EROFS") throw fileError;
    throw new ZabraError(
      fileError.reason,
      `if the container is read-only, mount a tmpfs at ${tmpfsDir}, for example with --tmpfs ${tmpfsDir}`,
      fileError.details,
    );
  }
}

/**
 * Changes the owner of a tree where possible, without following symbolic links. A file such as myid can be a
 * read-only mount, and the bind mounts of a virtual machine or NFS can be writable but reject the change.
 */
function changeOwner(path: string, user: StartPlan["user"]): void {
  const stats = lstatSync(path);
  if (stats.isDirectory()) for (const name of readdirSync(path)) changeOwner(join(path, name), user);
  if (stats.uid !== user.uid) tryChangeOwner(path, user);
}

export function tryChangeOwner(path: string, { uid, gid }: StartPlan["user"]): void {
  // Only write access matters, and its absence is reported later.
  tryOr(() => lchownSync(path, uid, gid), undefined);
}

/** Opens the file, because access(2) ignores the effective user ID. */
function isReadable(path: string): boolean {
  try {
    closeSync(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/** Returns a file that root can read, but the server's user cannot. */
function findRootOnlyFile({ credentialFiles, user }: StartPlan): string | undefined {
  const paths = credentialFiles.filter(isReadable);
  const gid = process.getegid?.() ?? 0;
  process.setgroups?.([user.gid]);
  process.setegid?.(user.gid);
  process.seteuid?.(user.uid);
  const path = paths.find((candidate) => !isReadable(candidate));
  process.seteuid?.(0);
  process.setegid?.(gid);
  return path;
}

/** Returns the reason why the server must run as root, or null. Throws if root cannot run it either. */
export function findReasonToStayRoot(plan: StartPlan): string | null {
  if (hasCapabilities("SETUID", "SETGID")) {
    const path = findRootOnlyFile(plan);
    return path === undefined
      ? null
      : `user ${plan.user.uid} cannot read ${path}; make the file readable for that user`;
  }
  for (const dir of plan.dirs)
    for (const path of [dir, join(dir, "version-2")])
      runFileOperation(`write to ${path}`, () => {
        if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) accessSync(path, constants.W_OK);
      });
  return "the container lacks the capabilities to change the user";
}

/** Gives the directories to the server's user, and continues as that user. */
export function dropPrivileges({ dirs, files, user }: StartPlan): void {
  for (const dir of dirs) runFileOperation(`change the owner of ${dir}`, () => changeOwner(dir, user));
  // Docker creates a missing bind mount, such as an empty /conf, for root.
  for (const dir of files.map(({ path }) => dirname(path)))
    if (lstatSync(dir).uid === 0 && (lstatSync(dir).mode & constants.S_IWOTH) === 0)
      tryChangeOwner(dir, user);
  const unchangedDirs = dirs.filter((dir) => lstatSync(dir).uid !== user.uid);
  process.setgroups?.([user.gid]);
  process.setgid?.(user.gid);
  process.setuid?.(user.uid);
  for (const dir of unchangedDirs)
    if (!isWritable(dir))
      throw new ZabraError(
        `user ${user.uid} cannot write to ${dir}, and the container cannot change the directory's owner`,
        `mount the directory read-write, and make it writable for user ${user.uid} on the host`,
      );
}
