import { bytesOf } from "./createForm.ts";
import { again, childOf, createFolder, newMark, remove, triesFor } from "./lostAnswers.ts";
import { multiOps, type MultiOp, type MultiResult } from "./multiForm.ts";
import { signal as signalKind, text, type OptionKinds } from "../core/optionKinds.ts";
import { checkRecipe, recipeAcl, type AclOptions } from "./recipeCall.ts";
import type { RequestOptions } from "./requestOptions.ts";
import { withRetries } from "./retryingClient.ts";
import { unless } from "./unless.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, NoNodeError } from "./zooKeeperErrors.ts";

/** `acl` applies to the receipt and its parents. A `create` operation has its own `acl`. */
export interface WriteOnceOptions extends RequestOptions, AclOptions {
  /** The folder for the receipt, by default `/zabra-receipts`. A missing one becomes a container. */
  readonly receipts?: string;
}

const onceKinds: OptionKinds<WriteOnceOptions> = { receipts: text, signal: signalKind, acl: recipeAcl };

/**
 * Does what `zk.multi` does, exactly once, also when connections are lost. The same transaction creates an
 * ephemeral receipt. After a lost answer, the receipt tells whether the write may be repeated.
 *
 * Resolves with the results, or with null if the write is done and its answer was lost. A
 * `ConnectionLossError` says that the servers do not take the write, so it is not done. Only the end of the
 * session or `signal` leaves open whether it is.
 */
export async function writeOnce(
  zk: ZooKeeper,
  ops: readonly MultiOp[],
  options: WriteOnceOptions = {},
): Promise<MultiResult[] | null> {
  checkRecipe("writeOnce", zk, options?.receipts ?? "/", options, onceKinds);
  multiOps(ops, (path) => path);
  const { receipts = "/zabra-receipts", acl, signal } = options;
  const receipt = childOf(receipts, `${newMark(zk)}-receipt`);
  // A repeated write has the data of the call, even if the caller uses its arrays again.
  const all: MultiOp[] = [...ops.map(copyOf), { create: receipt, mode: "ephemeral", acl }];
  // Unlike the receipt, the caller's own ephemeral znodes outlast this call.
  if (ops.some((op) => "create" in op && op.mode?.startsWith("ephemeral") === true))
    sessionOf(zk).acquisitions++;
  let mayExist = false;
  try {
    for (let tries = triesFor(ops.map((op) => (("data" in op) ? (op.data ?? "") : ""))); ;) {
      try {
        mayExist = true;
        return (await withRetries(zk).multi(all, { signal })).slice(0, -1);
      } catch (error) {
        if (error instanceof ConnectionLossError) {
          // This is a write, too, so the servers do it after the one in question.
          const found = await again(zk, () => zk.set(receipt, "", { signal }), signal).catch(
            unless(NoNodeError, null),
          );
          if (found !== null) return null;
          if (--tries > 0) continue;
        }
        mayExist = signal?.aborted === true;
        if (!(error instanceof NoNodeError) || error.path !== receipt) throw error;
        await createFolder(zk, receipts, "container", { acl, signal });
      }
    }
  } finally {
    if (mayExist) remove(zk, receipt).catch(() => {});
  }
}

function copyOf(op: MultiOp): MultiOp {
  if (!("data" in op) || op.data === undefined) return op;
  return { ...op, data: new Uint8Array(bytesOf(op.data)) };
}
