import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigDraft } from "./configDraft.ts";
import { hasSnapshots } from "./dataLocation.ts";
import { getMemberIds, type MemberList } from "./members.ts";

interface ScalingInput {
  /** The value of ZABRA_MEMBER_ADDRESS. */
  readonly addressTemplate: string;
  readonly list: MemberList | null;
  readonly id: string;
  readonly dataDir: string;
}

/**
 * Adds the settings with which the membership follows the replica count. An empty server cannot vote, and a
 * server that is not in the initial list adds its own server.N line. Returns the marker files to create.
 */
export function applyScaling(
  { addressTemplate, list, id, dataDir }: ScalingInput,
  draft: ConfigDraft,
): string[] {
  if (list === null)
    throw new ZabraError("ZOO_SERVERS must list the initial members when ZABRA_MEMBER_ADDRESS is set");
  draft.addDefaults({ standaloneEnabled: "false", reconfigEnabled: "true", "db.autocreate": "false" });
  if (getMemberIds(list.lines).includes(id)) return [];
  const address = addressTemplate.replaceAll("{id}", id).replaceAll("{ordinal}", String(Number(id) - 1));
  draft.set(`server.${id}`, address);
  const markerName = "began-empty";
  if (!hasSnapshots(dataDir)) return [join(dataDir, markerName)];
  // Data without a member list comes from an ensemble with a different ZOO_SERVERS. Servers with different
  // lists could elect two leaders.
  if (!readdirSync(dataDir).some((name) => name === markerName || name.startsWith("zoo.cfg.dynamic.")))
    throw new ZabraError(
      `ZOO_SERVERS lacks server.${id}, and ${dataDir} contains data but no member list`,
      "set ZOO_SERVERS to the list that the ensemble last used. If this server was never a member, move " +
        "the contents of its volumes to a backup directory",
    );
  return [];
}
