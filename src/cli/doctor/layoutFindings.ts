import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { isDataFile, logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { Finding } from "./diagnosis.ts";
import { makeFolder } from "./ownerFindings.ts";

const isData = (name: string): boolean => logZxid(name) !== null || snapshotZxid(name) !== null;
const namesShownMax = 3;

/**
 * Checks whether the directories contain any server data. If they do not, `isEmpty` is true, and a server
 * would start with an empty tree.
 */
export function layoutFindings({ dataDir, dataLogDir, folders }: DataPlace): {
  isEmpty: boolean;
  findings: Finding[];
} {
  const snapshots = namesIn(folders.snapshots);
  const logs = namesIn(folders.logs);
  if (snapshots === null || logs === null) return { isEmpty: false, findings: [] };
  const isEmpty = !snapshots.some(isData) && !logs.some(isData);
  const stray = [...new Set([dataDir, dataLogDir])].flatMap((folder) => strayFinding(folder) ?? []);
  if (stray.length > 0) return { isEmpty, findings: stray };
  if (isEmpty) return { isEmpty, findings: [emptyFinding(dataDir)] };
  const newest = snapshots.reduce((max, name) => {
    const zxid = snapshotZxid(name)?.zxid ?? 0n;
    return zxid > max ? zxid : max;
  }, 0n);
  if (logs.some((name) => logZxid(name) !== null) || newest === 0n) return { isEmpty: false, findings: [] };
  const isApart = dataDir !== dataLogDir;
  return {
    isEmpty: false,
    findings: [
      {
        kind: "folder",
        weight: "todo",
        cause: `${folders.snapshots} has snapshots, and there is no log in ${folders.logs}`,
        loss: "nothing, if a backup was put here; otherwise the logs are elsewhere, and the server would start without their transactions",
        next: isApart
          ? "mount or correct dataLogDir before a server starts"
          : "if zoo.cfg has a dataLogDir: zabra doctor <zoo.cfg>",
      },
    ],
  };
}

/**
 * Reports data files that are next to `version-2` instead of inside it, as happens when only its contents are
 * copied. Returns null if there are none.
 */
function strayFinding(folder: string): Finding | null {
  const data = (namesIn(folder) ?? []).filter(isData);
  if (data.length === 0 || (namesIn(join(folder, "version-2")) ?? []).some(isData)) return null;
  const made = makeFolder("version-2", folder);
  return {
    kind: "folder",
    weight: "todo",
    cause: `${data[0]} lies in ${folder} itself, and a server reads ${join(folder, "version-2")} only`,
    loss: "nothing, as long as no server starts here: it would begin without this data",
    next: `cd ${shellWord(folder)} && ${made} && mv -n ${data.map(shellWord).join(" ")} version-2/`,
  };
}

function emptyFinding(dataDir: string): Finding {
  const form = { kind: "folder", weight: "todo" } as const;
  const loss = "nothing here; a server would start without any znode";
  const elsewhere = "name the folder that zoo.cfg has as dataDir, or mount its disk";
  if (!existsSync(dataDir)) return { ...form, cause: `${dataDir} does not exist`, loss, next: elsewhere };
  const names = namesIn(dataDir) ?? [];
  const config = names.find((name) => /^zoo.*\.cfg$/.test(name));
  if (config !== undefined)
    return {
      ...form,
      cause: `${dataDir} has a configuration, and no data`,
      loss,
      next: `zabra doctor ${shellWord(join(dataDir, config))}`,
    };
  const others = names.filter((name) => !["version-2", "myid", "initialize"].includes(name));
  const shown = others.slice(0, namesShownMax).join(", ") + (others.length > namesShownMax ? ", …" : "");
  const content = others.length === 0 ? "is empty" : `has no logs or snapshots of a server, but ${shown}`;
  return { ...form, cause: `${dataDir} ${content}`, loss, next: elsewhere };
}

/**
 * Lists a directory, omitting subdirectories that are named like data files. Returns an empty list if the
 * directory is missing, and null if it is unreadable.
 */
export function namesIn(folder: string): string[] | null {
  if (!existsSync(folder)) return [];
  try {
    const entries = readdirSync(folder, { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() && isDataFile(entry.name) ? [] : [entry.name]));
  } catch {
    return null;
  }
}
