// A backup or export of an older server can contain quota znodes that ZooKeeper rejects since 3.9.7. Zabra
// accepts them from a restore. For a server that does not, they are corrected so that they limit the same.
import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { ZooKeeperError } from "../../client/errors.ts";
import type { Change } from "../../client/subtree/diff.ts";
import { isInvalidQuotaWrite, StatsTrack } from "../../core/tree/quota/statsTrack.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";

/** The quota znodes that belong to no subtree, and their descendants. */
const ownerlessQuotaPattern = /^\/zookeeper\/quota\/zookeeper_(?:limits|stats)(?:\/|$)/;

export function isQuotaDataRejected(error: unknown): error is ZooKeeperError {
  // Null data is invalid for every quota znode, and for no other znode.
  return (
    error instanceof ZooKeeperError &&
    error.code === ErrorCode.BADARGUMENTS &&
    isInvalidQuotaWrite(error.path, null)
  );
}

export function formatQuotaWarning({ path }: ZooKeeperError): string {
  return (
    `warning: the server rejects the invalid quota znode ${escapeInvisible(path)}; continuing without the ` +
    "malformed entries of all quotas, and without quota znodes directly under /zookeeper/quota"
  );
}

/** Drops the entries of quota data that servers ignore, and the quota znodes that belong to no subtree. */
export function* correctQuotaData(changes: Iterable<Change>): Generator<Change, undefined> {
  for (const change of changes) {
    if ("path" in change && ownerlessQuotaPattern.test(change.path)) continue;
    if (change.kind !== "create" && change.kind !== "set") {
      yield change;
      continue;
    }
    const storedData = change.kind === "set" ? change.data : change.znode.data;
    if (!isInvalidQuotaWrite(change.path, storedData)) {
      yield change;
      continue;
    }
    const data = StatsTrack.parse(storedData).toBytes();
    yield change.kind === "set" ? { ...change, data } : { ...change, znode: { ...change.znode, data } };
  }
}
