import { signalRule, stringRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { ConnectionLossError, NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { encodeMultiOps, toBytes, type MultiOp, type MultiResult } from "../operationCodec.ts";
import { getSession, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { checkRecipeArgs, recipeAclRule, type AclOptions } from "./options.ts";
import { getMaxAttempts, retryIdempotent, withRetries } from "./retry.ts";
import { createMarker, deleteIfExists, ensureParent } from "./znodeHelpers.ts";

/** Options for `writeOnce`. `acl` applies only to the receipt and its parents, not to `create` operations. */
export interface WriteOnceOptions extends RequestOptions, AclOptions {
  /**
   * The parent znode of the receipt. Defaults to `/zabra-receipts`. If missing, it is created as a container.
   */
  readonly receipts?: string;
}

const writeOnceRules: OptionRules<WriteOnceOptions> = {
  receipts: stringRule,
  signal: signalRule,
  acl: recipeAclRule,
};

/**
 * Like `zk.multi`, but applies the operations exactly once, even if connections are lost. The multi also
 * creates an ephemeral "receipt" znode. After a lost response, the receipt shows whether the write was
 * applied.
 *
 * Resolves with the results, or with null if the write was applied but its response was lost. A
 * `ConnectionLossError` means that every attempt failed and the write was not applied. The outcome is unknown
 * only if the session ends or `signal` is aborted.
 */
export async function writeOnce(
  zk: ZooKeeper,
  ops: readonly MultiOp[],
  options: WriteOnceOptions = {},
): Promise<MultiResult[] | null> {
  checkRecipeArgs("writeOnce", zk, options?.receipts ?? "/", options, writeOnceRules);
  encodeMultiOps(ops, (path) => path);
  const { receipts = "/zabra-receipts", acl, signal } = options;
  const receiptPath = getChildPath(receipts, `${createMarker(zk)}-receipt`);
  // Copy the data so that a retry sends the original bytes, even if the caller reuses its arrays.
  const allOps: MultiOp[] = [...ops.map(cloneOp), { create: receiptPath, mode: "ephemeral", acl }];
  // The caller's ephemeral znodes outlive this call, unlike the receipt, so record them in `acquisitions`.
  if (ops.some((op) => "create" in op && op.mode?.startsWith("ephemeral") === true))
    getSession(zk).acquisitions++;
  let shouldDeleteReceipt = false;
  try {
    for (let attemptsLeft = getMaxAttempts(ops.map((op) => (("data" in op) ? (op.data ?? "") : ""))); ;) {
      try {
        shouldDeleteReceipt = true;
        return (await withRetries(zk).multi(allOps, { signal })).slice(0, -1);
      } catch (error) {
        if (error instanceof ConnectionLossError) {
          // Check for the receipt with a write rather than a read, so that the servers order the check after
          // the unacknowledged multi.
          const receiptStat = await retryIdempotent(
            zk,
            () => zk.set(receiptPath, "", { signal }),
            signal,
          ).catch(ignoreError(NoNodeError, null));
          if (receiptStat !== null) return null;
          if (--attemptsLeft > 0) continue;
        }
        shouldDeleteReceipt = signal?.aborted === true;
        if (!(error instanceof NoNodeError) || error.path !== receiptPath) throw error;
        await ensureParent(zk, receipts, "container", { acl, signal });
      }
    }
  } finally {
    if (shouldDeleteReceipt) deleteIfExists(zk, receiptPath).catch(() => {});
  }
}

function cloneOp(op: MultiOp): MultiOp {
  if (!("data" in op) || op.data === undefined) return op;
  return { ...op, data: new Uint8Array(toBytes(op.data)) };
}
