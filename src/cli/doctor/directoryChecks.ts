import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from "node:fs";
import { access, constants, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  isDataFile,
  isLogDirectoryExpected,
  parseLogName,
  parseSnapshotName,
} from "../../core/storage/fileNames.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { createFileError } from "../../node/textFile.ts";
import { findFileId, resolveExistingPart, type ExpectedFiles } from "../../server/disk/directoryLock.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import type { DataLocation } from "./dataLocation.ts";
import type { Remedy } from "./remedy.ts";
import type { Finding } from "./reportFormat.ts";

/** The owner and permissions of a file, as returned by `stat`. */
interface FilePermissions {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** The file system calls that the checks use. Injectable because tests cannot run as a second user. */
export interface PermissionChecker {
  stat(path: string): Promise<FilePermissions>;
  /**
   * Returns whether the current user has the given permissions on the file. `mode` is an `fs.access()` mode.
   */
  canAccess(path: string, mode: number): Promise<boolean>;
}

const nodePermissionChecker: PermissionChecker = {
  stat,
  canAccess: (path, mode) =>
    access(path, mode).then(
      () => true,
      () => false,
    ),
};

/**
 * Finds files that the server's user, assumed to be the owner of the data directory, cannot read or write.
 * Such files are often left by starting the server as root. Checks the mode bits, because `zabra doctor`
 * itself often runs as root and would bypass permission checks.
 */
export async function checkOwnership(
  { dirs, dataDir, doctorArgs }: DataLocation,
  listFiles: (dir: string) => Promise<readonly string[]>,
  checker: PermissionChecker = nodePermissionChecker,
): Promise<Finding[]> {
  if (process.platform === "win32") return [];
  const owner = await checker.stat(dataDir).catch((error: unknown) => {
    if (getErrorCode(error) === "ENOENT") return null;
    throw error;
  });
  if (owner === null) return [];
  const pathsDeniedToOwner: string[] = [];
  const pathsDeniedToCurrentUser: string[] = [];
  for (const dir of new Set([dirs.snapshots, dirs.logs])) {
    const names = await listFiles(dir);
    const latestLogName = names
      .filter((name) => parseLogName(name) !== null)
      .toSorted((a, b) => ((parseLogName(a) ?? 0n) < (parseLogName(b) ?? 0n) ? -1 : 1))
      .at(-1);
    for (const name of ["", ...names.filter(isDataFile)]) {
      const path = name === "" ? dir : `${dir}/${name}`;
      // Only the directory and the latest log must be writable: startup creates new files and may truncate
      // the latest log, but never appends to existing files.
      const needsWriteAccess = name === "" || name === latestLogName;
      const permissions = await checker.stat(path).catch(() => null);
      if (permissions === null) continue;
      if (!canOwnerAccess(owner, permissions, needsWriteAccess)) pathsDeniedToOwner.push(path);
      else if (
        !(await checker.canAccess(path, needsWriteAccess ? constants.R_OK | constants.W_OK : constants.R_OK))
      )
        pathsDeniedToCurrentUser.push(path);
    }
  }
  const dirList = [...new Set([dirs.snapshots, dirs.logs])].map(quoteShellArg).join(" ");
  const findings: Finding[] = [];
  if (pathsDeniedToOwner.length > 0)
    findings.push({
      kind: "owner",
      weight: "todo",
      cause:
        `${formatPathsWithVerb(pathsDeniedToOwner)} not accessible to user ${owner.uid}, the owner of ${dataDir}; the server was ` +
        "probably started as another user",
      loss: "none, but the server cannot start when run as the directory's owner",
      next: `sudo chown -R ${owner.uid}:${owner.gid} ${dirList}`,
    });
  if (pathsDeniedToCurrentUser.length > 0)
    findings.push({
      kind: "owner",
      weight: "todo",
      cause: `${formatPathsWithVerb(pathsDeniedToCurrentUser)} not accessible to the current user`,
      loss: "none, but the current user cannot start the server or read all of its data",
      next:
        `run zabra doctor and the server as the owner of ${dataDir}: sudo -u '#${owner.uid}' zabra ` +
        `doctor ${doctorArgs}`,
    });
  return findings;
}

/**
 * Returns whether the owner of the data directory can read the file, and also write it if `needsWriteAccess`
 * is set.
 */
function canOwnerAccess(
  owner: FilePermissions,
  { uid, gid, mode }: FilePermissions,
  needsWriteAccess: boolean,
): boolean {
  if (owner.uid === 0) return true;
  const requiredBits = needsWriteAccess ? 0o6 : 0o4;
  const permissions = uid === owner.uid ? mode >> 6 : gid === owner.gid ? mode >> 3 : mode;
  return (permissions & requiredBits) === requiredBits;
}

function formatPathsWithVerb(paths: readonly string[]): string {
  return paths.length === 1 ? `${paths[0]} is` : `${paths[0]} and ${paths.length - 1} more are`;
}

/**
 * Returns the `sudo` prefix that runs a command as the owner of the data directory, or "" if none is needed.
 * A server run as root would create files that the owner cannot access.
 */
export function getSudoPrefix({ dataDir }: Pick<DataLocation, "dataDir">): string {
  const uid = statSync(dataDir, { throwIfNoEntry: false })?.uid;
  return uid === undefined || uid === process.getuid?.() || process.platform === "win32"
    ? ""
    : `sudo -u '#${uid}' `;
}

/** Reports that only a dataDir was given, although it records that the logs are elsewhere. */
export function checkAssumedLogDir({ dataDir, dirs, isLogDirAssumed }: DataLocation): Finding[] {
  const names = listDir(dirs.snapshots) ?? [];
  const hasLogs = names.some((name) => parseLogName(name) !== null);
  if (isLogDirAssumed !== true || hasLogs || !isLogDirectoryExpected((name) => names.includes(name)))
    return [];
  const cause = `the server has a separate dataLogDir, so the logs are not in ${dataDir}`;
  const next =
    "unless the logs are lost, run zabra doctor <zoo.cfg> or add --logs <dataLogDir>, and ignore any other advice";
  return [{ kind: "folder", weight: "todo", cause, loss: "none", next }];
}

/** Reports that the running server uses another log directory than the one that is being checked. */
export function checkRunningLogDir(location: DataLocation, actual: ExpectedFiles["logDir"]): Finding | null {
  const actualDir = actual?.path;
  const { dataDir, dataLogDir, isLogDirAssumed } = location;
  if (typeof actualDir !== "string") return null;
  if (actualDir === resolveExistingPart(dataLogDir)) return null;
  // A bind mount, a linked `version-2` or a rename gives the same directory another path.
  const logsId = findFileId(location.dirs.logs);
  if (logsId !== null && findFileId(dataLogDir) === actual?.id) return null;
  if (logsId !== null && logsId === findFileId(join(actualDir, "version-2"))) return null;
  const command = `zabra doctor ${quoteShellArg(dataDir)} --logs ${quoteShellArg(actualDir)}`;
  return {
    kind: "missing-log",
    weight: "todo",
    cause: `the running server writes its logs to ${actualDir}, not to ${dataLogDir}`,
    loss:
      isLogDirAssumed === true
        ? "unknown"
        : `a start with ${dataLogDir} would lose the transactions in those logs`,
    next:
      isLogDirAssumed === true
        ? `to check the data, run: ${command}`
        : `before you stop the server, follow the advice of: ${command}. Then, if you are changing dataLogDir, ` +
          "stop the server and move the logs before you start it",
  };
}

/** Returns a shell command that creates `dir` with the same owner as the data directory. */
export function formatMkdirCommand(dir: string, dataDir: string): string {
  const { uid, gid } = statSync(dataDir);
  const quotedDir = quoteShellArg(dir);
  return `mkdir -p ${quotedDir}${process.getuid?.() === 0 && uid !== 0 ? ` && chown ${uid}:${gid} ${quotedDir}` : ""}`;
}

const isLogOrSnapshot = (name: string): boolean =>
  parseLogName(name) !== null || parseSnapshotName(name) !== null;
const maxListedNames = 3;

/**
 * Checks whether the directories contain any server data. If they do not, `isEmpty` is true, and a server
 * would start with an empty tree.
 */
export function checkLayout(
  { dataDir, dataLogDir, dirs, isLogDirAssumed }: DataLocation,
  isRunning: boolean,
): {
  isEmpty: boolean;
  findings: Finding[];
} {
  const snapshots = listDir(dirs.snapshots);
  const logs = listDir(dirs.logs);
  if (snapshots === null || logs === null) return { isEmpty: false, findings: [] };
  const isEmpty = !snapshots.some(isLogOrSnapshot) && !logs.some(isLogOrSnapshot);
  const strayFileFindings = [...new Set([dataDir, dataLogDir])].flatMap((dir) => checkStrayFiles(dir) ?? []);
  if (strayFileFindings.length > 0) return { isEmpty, findings: strayFileFindings };
  if (isEmpty) return { isEmpty, findings: [createEmptyDirFinding(dataDir)] };
  const latestSnapshotZxid = snapshots.reduce((max, name) => {
    const zxid = parseSnapshotName(name)?.zxid ?? 0n;
    return zxid > max ? zxid : max;
  }, 0n);
  const hasLogs = logs.some((name) => parseLogName(name) !== null);
  // A running server creates its first log after a restore or a SNAP with the next write.
  if (isRunning || hasLogs || (latestSnapshotZxid === 0n && isLogDirAssumed !== true))
    return { isEmpty: false, findings: [] };
  const hasSeparateLogDir = dataDir !== dataLogDir;
  // The dry run explains a member's replaced log directory.
  if (hasSeparateLogDir && isLogDirectoryExpected((name) => snapshots.includes(name)) && logs.length === 0)
    return { isEmpty: false, findings: [] };
  return {
    isEmpty: false,
    findings: [
      {
        kind: "folder",
        // An election causes a snapshot at the start of the epoch, even if no client has ever connected.
        weight: BigInt.asUintN(32, latestSnapshotZxid) === 0n ? "note" : "todo",
        cause: `${dirs.snapshots} contains snapshots, but there are no transaction logs in ${dirs.logs}`,
        loss:
          "none if this is a restored backup, or if no client has connected since the snapshot; otherwise, the logs are in another directory, and " +
          "starting the server without them would lose their transactions",
        next: {
          type: "mountLogs",
          hint: hasSeparateLogDir
            ? "mount the log volume or correct dataLogDir before you start the server"
            : "if zoo.cfg sets dataLogDir, run: zabra doctor <zoo.cfg>",
        },
      },
    ],
  };
}

/**
 * Reports data files that are next to `version-2` instead of inside it, which happens when files are copied
 * without their directory. Returns null if there are none.
 */
function checkStrayFiles(dir: string): Finding | null {
  const dataFiles = (listDir(dir) ?? []).filter(isLogOrSnapshot);
  if (dataFiles.length === 0 || (listDir(join(dir, "version-2")) ?? []).some(isLogOrSnapshot)) return null;
  const mkdirCommand = formatMkdirCommand("version-2", dir);
  return {
    kind: "folder",
    weight: "todo",
    cause: `${dataFiles[0]} is directly in ${dir}, but the server reads only ${join(dir, "version-2")}`,
    loss: "none yet, but the server would ignore these files at startup",
    next: {
      type: "shell",
      command: `cd ${quoteShellArg(dir)} && ${mkdirCommand} && mv -n ${dataFiles.map(quoteShellArg).join(" ")} version-2/`,
    },
  };
}

function createEmptyDirFinding(dataDir: string): Finding {
  const baseFinding = { kind: "folder", weight: "todo" } as const;
  const loss = "none in this directory, but a server started on it would have an empty tree";
  const hint = "specify the dataDir from zoo.cfg, or mount the data volume";
  if (!existsSync(dataDir)) return { ...baseFinding, cause: `${dataDir} does not exist`, loss, next: hint };
  const names = listDir(dataDir) ?? [];
  const configFile = names.find((name) => /^zoo.*\.cfg$/.test(name));
  if (configFile !== undefined)
    return {
      ...baseFinding,
      cause: `${dataDir} contains a configuration file but no data`,
      loss,
      next: `zabra doctor ${quoteShellArg(join(dataDir, configFile))}`,
    };
  const otherFiles = names.filter((name) => !["version-2", "myid", "initialize"].includes(name));
  const fileList =
    otherFiles.slice(0, maxListedNames).join(", ") + (otherFiles.length > maxListedNames ? ", …" : "");
  const description =
    otherFiles.length === 0 ? "is empty" : `contains no transaction logs or snapshots, only ${fileList}`;
  return { ...baseFinding, cause: `${dataDir} ${description}`, loss, next: hint };
}

/**
 * Lists a directory, omitting subdirectories that are named like data files. Returns an empty list if the
 * directory is missing, and null if it is unreadable.
 */
export function listDir(dir: string): string[] | null {
  if (!existsSync(dir)) return [];
  try {
    const entries = readdirSync(dir, { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() && isDataFile(entry.name) ? [] : [entry.name]));
  } catch {
    return null;
  }
}

/**
 * Returns a finding for the first data directory that cannot be read, or null if all are readable. A missing
 * directory is not an error, because the server creates it.
 */
export function checkReadability({ dataDir, dataLogDir, dirs, doctorArgs }: DataLocation): Finding | null {
  for (const path of new Set([dataDir, dataLogDir, dirs.snapshots, dirs.logs]))
    try {
      readdirSync(path);
    } catch (error) {
      const code = getErrorCode(error);
      const danglingLink = code === "ENOENT" ? findDanglingLink(path) : null;
      if (danglingLink !== null)
        return createUnreadableFinding(
          `${danglingLink} is a symlink to ${readlinkSync(danglingLink)}, which does not exist`,
          "mount the target disk, or fix the symlink",
        );
      if (code === "ENOENT") continue;
      const cause =
        code === "ENOTDIR" && isFile(path)
          ? `${path} is a file, not a directory`
          : createFileError(`cannot read ${path}`, error).reason;
      return createUnreadableFinding(
        cause,
        code === "EACCES"
          ? getAccessHint(path, doctorArgs)
          : "specify the directory that contains the data, or correct the path",
      );
    }
  for (const name of ["acceptedEpoch", "currentEpoch"]) {
    const path = join(dirs.snapshots, name);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      return createUnreadableFinding(`${path} is a directory, not a file`, {
        type: "shell",
        command: `mv -n ${quoteShellArg(path)} ${quoteShellArg(join(dataDir, `${name}.folder`))}`,
      });
  }
  return null;
}

function createUnreadableFinding(cause: string, next: Remedy): Finding {
  return {
    kind: "folder",
    weight: "refused",
    cause,
    loss: "unknown, because the data could not be read",
    next,
  };
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the dangling symlink in a path, or null if the path simply does not exist. */
function findDanglingLink(path: string): string | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats !== undefined) return stats.isSymbolicLink() && !existsSync(path) ? path : null;
  return dirname(path) === path ? null : findDanglingLink(dirname(path));
}

/**
 * Returns a hint for gaining read access to a directory, for example by running `zabra doctor` as the
 * directory's owner.
 */
function getAccessHint(path: string, doctorArgs: string): Remedy {
  let currentPath = path;
  for (;;)
    try {
      const { uid } = statSync(currentPath);
      if (uid === process.getuid?.())
        return { type: "chmod", command: `chmod u+rwx ${quoteShellArg(currentPath)}` };
      return {
        type: "runAsOwner",
        hint: `run as the owner: sudo ${uid === 0 ? "" : `-u '#${uid}' `}zabra doctor ${doctorArgs}`,
      };
    } catch {
      if (dirname(currentPath) === currentPath) return `check that ${currentPath} is mounted and readable`;
      currentPath = dirname(currentPath);
    }
}
