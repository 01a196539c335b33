import type { ACL } from "../../../../protocol/records/client.ts";
import { SnapshotError } from "../../../../src/core/storage/errors.ts";
import { readSnapshotStream } from "../../../../src/core/storage/snapshotReader.ts";
import type { SnapshotSink } from "../../../../src/core/storage/types.ts";
import { openAclId } from "../../../../src/core/tree/aclTable.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import { strayZnodePrefix } from "../faults/dataFaults.ts";
import { maxJuteLength } from "../settings.ts";
import { createInflater } from "../syncGzip.ts";
import type { History } from "./history.ts";
import { isServerOwned } from "./referenceTree.ts";
import { toHex } from "./reporter.ts";
import { findWrongField } from "./znodeComparison.ts";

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
    addSession(id, timeoutMs) {
      if (missingSessions.get(id) !== timeoutMs)
        throw new SnapshotError(`session ${toHex(id)} with timeout ${timeoutMs} should not exist`);
      missingSessions.delete(id);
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
