import { existsSync } from "node:fs";
import { join } from "node:path";
import { formatLogName, parseLogName } from "../../core/storage/fileNames.ts";
import { lastMemberLogFileName } from "../../server/disk/lastMemberLog.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readOptionalFile, type ConfigFile } from "./configFile.ts";
import { findLastLogZxid, hasEpoch, hasLogs, wasUsed, type DataLocation } from "./dataLocation.ts";
import type { MemberList } from "./members.ts";

/*
 * An image that ignores a service's member list runs each member as a separate server. These checks keep such
 * servers from forming an ensemble, whose election would discard the data of all but one.
 */

/** The file with which the operator confirms that all members have the same data. */
export const joinMarker = "joinEnsemble";

const standaloneHint = "To keep the servers separate instead, remove the member list";

/**
 * Returns the steps that turn separate servers into an ensemble. Every member gets a copy, because emptied
 * members could form a quorum first, and their leader would then overwrite the remaining data.
 */
export function formatMergeHint(dataDir: string): string {
  const record = join(dataDir, lastMemberLogFileName);
  return (
    "if the containers ran as separate servers, their data cannot be merged. Stop all members, back up their " +
    "data, and choose the data to keep. Replace the version-2 directories of every other member with copies " +
    `of that data. On each member, ${existsSync(record) ? `delete ${record}, ` : ""}write its ID to ` +
    `${join(dataDir, "myid")}, and create the empty file ${join(dataDir, joinMarker)}. Start no member ` +
    "before all have the same data, because empty members can form a quorum and discard it. Then check your " +
    "znodes on each member with zkCli.sh"
  );
}

/** Throws if standalone data would join an ensemble whose member list the data's image did not read. */
export function assertCanJoin(
  { image, dataDir, dataLogDir }: DataLocation,
  list: MemberList | null,
  configFile: ConfigFile | null,
): void {
  // A server that had no clients leaves no logs. An emptied member differs from it by its myid file.
  const hadServer = hasLogs(dataLogDir) || (wasUsed(dataDir) && !existsSync(join(dataDir, "myid")));
  if (!hadServer || hasEpoch(dataDir) || existsSync(join(dataDir, joinMarker))) return;
  // /conf/zoo.cfg names its own data directory, whichever image that path resembles.
  if (configFile?.image === "official" || (configFile?.image ?? list?.image ?? "official") === image) return;
  const source = configFile?.path ?? list?.variable ?? "ZOO_CFG_EXTRA";
  throw new ZabraError(
    `${source} lists an ensemble, but ${dataDir} contains the data of a standalone server, whose image ` +
      "did not read that list",
    `${formatMergeHint(dataDir)}. ${standaloneHint}`,
  );
}

/**
 * Throws if a standalone server has continued a member's data, as after a rollback. The epoch files then
 * still look like a member's. Returns the file that the server updates for this check, if it is missing.
 *
 * @param list A list that the image of the data directory ignores.
 */
export function checkLastMemberLog(
  { image, dataDir, dataLogDir }: DataLocation,
  list: MemberList,
): { readonly path: string; readonly contents: Buffer }[] {
  const path = join(dataDir, lastMemberLogFileName);
  const recordedZxid = parseLogName(readOptionalFile(path) ?? "");
  const lastZxid = findLastLogZxid(dataLogDir);
  const lastName = formatLogName(lastZxid);
  if (recordedZxid === null) return [{ path, contents: Buffer.from(lastName) }];
  if (lastZxid <= recordedZxid) return [];
  throw new ZabraError(
    `${list.variable} lists an ensemble, but this member did not write ` +
      `${join(dataLogDir, "version-2", lastName)}. The ${image} image ignores that variable, so it may ` +
      "have run each member as a separate server",
    "if that image ran the members as an ensemble, or if the log comes from another member or from a " +
      `backup, delete ${path}. Otherwise, stop the other members now, because those that had no clients ` +
      `serve data without this server's writes; ${formatMergeHint(dataDir)}. ${standaloneHint}`,
  );
}
