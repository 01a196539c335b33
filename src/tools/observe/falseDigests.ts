import { OpCode } from "../../../protocol/opcodes.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import type { DecodedTxn, TxnOp } from "../../core/writes/txnOp.ts";
import { createTypes } from "../../core/zab/learner/digestDoubt.ts";
import { containerOwner } from "../../core/znode/ephemeralOwner.ts";
import { nodeDigest } from "../../core/znode/nodeDigest.ts";
import { statBytes, StatOffset } from "../../core/znode/statLayout.ts";

/** Most creates of a multi whose owners are tried in all combinations. More explain any digest. */
const createsMax = 6;
const intMin = -(2 ** 31);

/**
 * Returns whether a known fault of ZooKeeper's leader yields this gap for a create or a multi that the tree
 * has just applied (spec/client.md#known-defects). The leader predicts the digest:
 * - For a refused multi, it may count operations that never happen.
 * - For a create, it takes the owner from the flags, while the tree takes it from the type of the request.
 * - It counts on where the cversion of a parent stands still at its highest value.
 *
 * @param gap The leader's digest less that of the tree, as unsigned 64 bits.
 */
export function explainsGap(tree: Tree, { header, op }: DecodedTxn, gap: bigint): boolean {
  const ops: readonly TxnOp[] = op.type === OpCode.multi ? op.record : [op];
  if (ops.some(({ type }) => type === OpCode.error)) return true;
  if (
    ops.some(
      ({ record }) => record !== null && "parentCVersion" in record && record.parentCVersion === intMin,
    )
  )
    return true;
  const paths = new Set(
    ops.flatMap(({ type, record }) =>
      createTypes.has(type) && record !== null && "path" in record ? (record.path ?? []) : [],
    ),
  );
  if (paths.size > createsMax) return true;
  let gaps = [0n];
  for (const path of paths) {
    const steps = gapsByOwner(tree, path, [0n, containerOwner, header.clientId]);
    gaps = gaps.flatMap((sum) => steps.map((step) => sum + step));
  }
  return gaps.some((sum) => BigInt.asUintN(64, sum) === gap);
}

/** Returns by how much the digest of a znode would differ with each owner, and 0 for its own. */
function gapsByOwner(tree: Tree, path: string, owners: readonly bigint[]): bigint[] {
  const ref = tree.find(path);
  if (ref === noNode) return [0n];
  const stat = new Uint8Array(statBytes);
  tree.copyStat(ref, stat);
  const mask = tree.charsetMask(ref);
  const digest = (): bigint => BigInt((nodeDigest(path, tree.data(ref), stat, 0) ^ mask) >>> 0);
  const own = digest();
  const others = owners.map((owner) => {
    new DataView(stat.buffer).setBigInt64(StatOffset.ephemeralOwner, owner);
    return digest() - own;
  });
  return [...new Set([0n, ...others])];
}
