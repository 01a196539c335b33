import type { ACL } from "../../../../protocol/records/client.ts";
import type { SnapshotNode } from "../../../../src/core/storage/snapshotFormat.ts";
import { readInt32, readInt64, StatOffset } from "../../../../src/core/tree/znode/statLayout.ts";
import type { Znode } from "./referenceTree.ts";

/** A znode's persisted stat and data. */
export type StoredZnode = Pick<SnapshotNode, "bytes" | "statOffset" | "data">;

/** Returns the name of the first field that differs from the reference znode, or null. */
export function findWrongField(
  { bytes, statOffset, data }: StoredZnode,
  acl: readonly ACL[] | null,
  expected: Znode,
): string | null {
  if (readInt64(bytes, statOffset + StatOffset.czxid) !== expected.czxid) return "czxid";
  if (readInt64(bytes, statOffset + StatOffset.mzxid) !== expected.mzxid) return "mzxid";
  if (readInt64(bytes, statOffset + StatOffset.pzxid) !== expected.pzxid) return "pzxid";
  if (readInt32(bytes, statOffset + StatOffset.version) !== expected.version) return "version";
  if (readInt32(bytes, statOffset + StatOffset.cversion) !== expected.createdChildren) return "cversion";
  if (readInt32(bytes, statOffset + StatOffset.aversion) !== expected.aversion) return "aversion";
  if (
    expected.kind === "ephemeral" &&
    readInt64(bytes, statOffset + StatOffset.ephemeralOwner) !== expected.owner
  )
    return "ephemeralOwner";
  if (!isSameData(data, expected.data)) return "data";
  return acl !== null && isRequestedAcl(acl, expected.acl) ? null : "ACL";
}

export function isSameData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  // Most values have a few bytes, for which a loop is faster than `Buffer.compare`.
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return a.length === b.length;
}

export function isRequestedAcl(acl: readonly ACL[], requestedAcl: readonly ACL[]): boolean {
  // The server replaces an "auth" entry with the client's identities, which the reference tree may not know.
  if (requestedAcl.some(({ id }) => id.scheme === "auth")) return true;
  return (
    acl.length === requestedAcl.length &&
    requestedAcl.every(
      ({ perms, id }, i) =>
        perms === acl[i].perms && id.scheme === acl[i].id.scheme && id.id === acl[i].id.id,
    )
  );
}
