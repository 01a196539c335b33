import { fchmod, fchmodSync, fchown, fchownSync, fstat, fstatSync } from "node:fs";
import { promisify } from "node:util";

/*
 * Data files contain every znode regardless of its ACL, so other users get no access. The umask, or the
 * directory's default ACL, decides about the group. The umask itself stays as it is, because the process may
 * belong to a program that embeds the server.
 */
export const dataFileMode = 0o660;
export const dataDirMode = 0o770;

/** The mode, owner and group of a file, as `stat` reports them. */
export interface FileAccess {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** The argument of `chown` for an ID that must not change. */
const unchangedId = -1;

/** A file that could not keep its group gives the new group only what all other users have. */
function getPermissions(mode: number, hasSameGroup: boolean): number {
  return hasSameGroup ? mode & 0o777 : (mode & 0o707) | (mode & (mode << 3) & 0o070);
}

/**
 * Gives a new file the access of the file that it replaces, as far as possible: only root can change the
 * owner, and some file systems reject every change. The owner comes last, because changing the mode of
 * another user's file takes one more privilege. The systemd unit blocks `fchown`, so it is called only for an
 * ID that differs.
 */
export async function copyFileAccess(fd: number, { mode, uid, gid }: FileAccess): Promise<void> {
  if (process.platform === "win32") return;
  const file = await promisify(fstat)(fd);
  const hasSameGroup = file.gid === gid || (await hasSucceeded(promisify(fchown)(fd, unchangedId, gid)));
  await hasSucceeded(promisify(fchmod)(fd, getPermissions(mode, hasSameGroup)));
  if (file.uid !== uid) await hasSucceeded(promisify(fchown)(fd, uid, unchangedId));
}

/** Synchronous version of {@link copyFileAccess}. */
export function copyFileAccessSync(fd: number, { mode, uid, gid }: FileAccess): void {
  if (process.platform === "win32") return;
  const file = fstatSync(fd);
  const hasSameGroup = file.gid === gid || tryOperation(() => fchownSync(fd, unchangedId, gid));
  tryOperation(() => fchmodSync(fd, getPermissions(mode, hasSameGroup)));
  if (file.uid !== uid) tryOperation(() => fchownSync(fd, uid, unchangedId));
}

function hasSucceeded(operation: Promise<void>): Promise<boolean> {
  return operation.then(
    () => true,
    () => false,
  );
}

function tryOperation(operation: () => void): boolean {
  try {
    operation();
    return true;
  } catch {
    return false;
  }
}
