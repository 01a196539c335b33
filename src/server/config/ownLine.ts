import { existsSync } from "node:fs";
import type { ConfigEntry } from "./applyKeys.ts";
import type { Settings } from "./typedValues.ts";
import { readPropertiesFile } from "./zooCfg.ts";

/**
 * Returns the server.N line of a server that is not in its ensemble's member list because it is about to join
 * or has been removed. The line specifies the server's listen addresses. It is taken from the superseded
 * member list, or from the backup of zoo.cfg made before the reconfiguration. Returns null if there is no
 * such line.
 *
 * @param replaced The lines of the superseded list.
 */
export function findOwnLine(
  settings: Settings,
  configFile: string,
  myid: bigint,
  replaced: readonly ConfigEntry[],
): ConfigEntry | null {
  const isOwn = ({ key }: ConfigEntry): boolean => key === `server.${myid}`;
  const own = replaced.find(isOwn);
  const backup = `${configFile}.bak`;
  if (own !== undefined || !existsSync(backup)) return own ?? null;
  return readPropertiesFile(backup, settings.environment).entries.find(isOwn) ?? null;
}
