import { OpCode } from "../../../protocol/opcodes.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import type { DecodedTxn, TxnOp } from "../../core/writes/txnOp.ts";
import { createTypes } from "../../core/zab/learner/digestDoubt.ts";
import { containerOwner } from "../../core/znode/ephemeralOwner.ts";
import { nodeDigest } from "../../core/znode/nodeDigest.ts";
import { statBytes, StatOffset } from "../../core/znode/statLayout.ts";

/**
 * Maximum number of creates in a multi for which all owner combinations are tried. A multi with more creates
 * is assumed to explain any digest.
 */
const createsMax = 6;
const intMin = -(2 ** 31);

/**
 * Returns whether a known bug in the ZooKeeper leader produces this gap for a create or a multi that the tree
 * has just applied (spec/client.md#known-defects). The leader predicts the digest, and can get it wrong in
 * these cases:
 * - For a failed multi, it may include operations that are never applied.
 * - For a create, it derives the owner from the flags, while the tree derives it from the request type.
 * - It keeps incrementing a parent's cversion, while the tree leaves the cversion at its maximum value.
 *
 * @param gap The leader's digest minus the tree's, as an unsigned 64-bit integer.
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

/**
 * Returns how much a znode's digest would change with each of the given owners, including 0 for its actual
 * owner.
 */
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
