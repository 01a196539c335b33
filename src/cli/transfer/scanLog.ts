import { logZxid } from "../../core/storage/fileNames.ts";
import { readLog, type LogScan } from "../../core/storage/logReader.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";

/** Lists the logs in a directory, oldest first, with the zxid from each file name. */
export async function logsIn(folder: string): Promise<{ name: string; path: string; zxid: bigint }[]> {
  const entries = (await nodeFileSystem.list(folder)) ?? [];
  return entries
    .flatMap(({ name }) => {
      const zxid = logZxid(name);
      return zxid === null ? [] : [{ name, path: `${folder}/${name}`, zxid }];
    })
    .toSorted((one, other) => (one.zxid < other.zxid ? -1 : 1));
}

/** Calls `take` for each intact transaction in a log. Resolves with a description of how the log ends. */
export async function scanLog(
  path: string,
  bodyBytesMax: number,
  take: (bytes: Uint8Array, start: number, end: number) => void,
): Promise<LogScan> {
  const file = await nodeFileSystem.open(path, "r");
  try {
    return await readLog(file, bodyBytesMax, take);
  } finally {
    await file.close();
  }
}
