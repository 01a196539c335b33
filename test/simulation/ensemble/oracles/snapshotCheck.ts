import type { ACL } from "../../../../protocol/records/client.ts";
import { SnapshotError } from "../../../../src/core/storage/errors.ts";
import type { SnapshotNode } from "../../../../src/core/storage/snapshotFormat.ts";
import { readSnapshotStream } from "../../../../src/core/storage/snapshotReader.ts";
import type { SnapshotSink } from "../../../../src/core/storage/types.ts";
import { openAclId } from "../../../../src/core/tree/aclTable.ts";
import { readInt32, readInt64, StatOffset } from "../../../../src/core/tree/znode/statLayout.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import { strayZnodePrefix } from "../faults/dataFaults.ts";
import { maxJuteLength } from "../settings.ts";
import { createInflater } from "../syncGzip.ts";
import type { History } from "./history.ts";
import { isServerOwned, type Znode } from "./referenceTree.ts";
import { toHex } from "./reporter.ts";

/**
 * Compares a snapshot file with the sessions and the reference tree as of the committed transaction `zxid`.
 * Returns the first difference, or null. Zabra's snapshots are not fuzzy, so they must match exactly.
 */
export async function findSnapshotMismatch(
  file: Uint8Array,
  zxid: bigint,
  history: History,
): Promise<string | null> {
  const missingSessions = history.getSessions(zxid);
  const aclById = new Map<number, readonly ACL[] | null>([[openAclId, openAcl]]);
  let missingZnodeCount = history.tree.get("/", zxid)?.numChildren ?? 0;
  const ignore = (): void => undefined;
  const sink: SnapshotSink = {
    addSession(id) {
      if (!missingSessions.delete(id)) throw new SnapshotError(`session ${toHex(id)} should not exist`);
    },
    addAcl: (id, acl) => void aclById.set(Number(id), acl),
    addNode(node) {
      const { path } = node;
      if (isServerOwned(path) || path.startsWith(strayZnodePrefix)) return;
      const expected = history.tree.get(path, zxid);
      if (expected === null) throw new SnapshotError(`${path} should not exist`);
      const field = findWrongField(node, aclById.get(node.aclId) ?? null, expected);
      if (field !== null) throw new SnapshotError(`${path} has the wrong ${field}`);
      missingZnodeCount += expected.numChildren - 1;
    },
    reset: ignore,
    setDigest: ignore,
    setLastProcessedZxid: ignore,
    finishSnapshot: ignore,
  };
  const chunks = [file];
  try {
    await readSnapshotStream(async () => chunks.pop() ?? null, maxJuteLength, sink, createInflater, 0);
  } catch (error) {
    if (error instanceof SnapshotError) return error.message;
    throw error;
  }
  if (missingSessions.size > 0) return `${missingSessions.size} sessions are missing`;
  return missingZnodeCount === 0 ? null : `${missingZnodeCount} znodes are missing`;
}

function findWrongField(
  { bytes, statOffset, data }: SnapshotNode,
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

function isSameData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  // Most values have a few bytes, for which a loop is faster than `Buffer.compare`.
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return a.length === b.length;
}

function isRequestedAcl(acl: readonly ACL[], requestedAcl: readonly ACL[]): boolean {
  // The server replaces an "auth" entry with the client's identities, which the reference tree does not know.
  if (requestedAcl.some(({ id }) => id.scheme === "auth")) return true;
  return (
    acl.length === requestedAcl.length &&
    requestedAcl.every(
      ({ perms, id }, i) =>
        perms === acl[i].perms && id.scheme === acl[i].id.scheme && id.id === acl[i].id.id,
    )
  );
}
