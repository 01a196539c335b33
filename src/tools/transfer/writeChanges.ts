import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { throwRefusal } from "../../client/multiForm.ts";
import { opBatches } from "../../core/changes/opBatches.ts";
import { opsOf, requestBytesMax, type Change, type Lock } from "../../core/changes/treeChanges.ts";
import type { AclChange } from "./changeTally.ts";
import { ask, isSuperUser } from "./readServer.ts";
import { countText, sayProgress } from "./progressLine.ts";

/** Transactions on their way at the same time. The server does them in their order. */
const transactionsMax = 4;
const aclsMax = 256;

/**
 * Writes changes by ordinary transactions, as few as servers accept. Rejects with the `ZooKeeperError` of the
 * first one that is refused, when those on their way have their answers.
 * ACLs come last, because they may forbid what comes before.
 *
 * @param interimAcls Are set before anything else is written.
 */
export async function writeChanges(
  zk: ZooKeeper,
  changes: Iterable<Change>,
  signal?: AbortSignal,
  interimAcls: readonly AclChange[] = [],
): Promise<void> {
  const versions = new Map<string, number>();
  const setAcl = async ({ path, acl, version }: AclChange): Promise<void> => {
    await ask(zk, OpCode.setACL, path, { path, acl: [...acl], version: versions.get(path) ?? version });
    versions.set(path, (version + 1) | 0);
  };
  await inLanes(interimAcls, aclsMax, signal, setAcl);
  let written = 0;
  const acls: AclChange[] = [];
  function* withoutAcls(): Generator<Change, undefined> {
    for (const change of changes)
      if (change.kind === "acl") acls.push(change);
      else yield change;
  }
  const isSuper = await isSuperUser(zk);
  const lock: Lock = (path, acl) => void acls.push({ kind: "acl", path, acl, version: -1 });
  const batches = opBatches(opsOf(withoutAcls(), isSuper ? lock : null), requestBytesMax);
  await inLanes(batches, transactionsMax, signal, async (ops) => {
    await write(zk, ops);
    written += ops.length;
    sayProgress(`${countText(written)} operations done`);
  });
  await inLanes(acls, aclsMax, signal, setAcl);
}

async function write(zk: ZooKeeper, ops: MultiRequestOp[]): Promise<void> {
  const [{ type, record }] = ops;
  const path = record.path ?? "";
  // A request of its own may have as much data as a client's. A check has to stand in a multi.
  if (ops.length === 1 && type !== OpCode.check) return void (await ask(zk, type, path, record));
  throwRefusal(await ask(zk, OpCode.multi, path, ops), (i) => ops[i].record.path ?? "");
}

/**
 * Runs a job for each item: the first one alone, because a refusal mostly concerns it, then several at the
 * same time. After a failure no further one begins.
 */
async function inLanes<T>(
  items: Iterable<T>,
  lanes: number,
  signal: AbortSignal | undefined,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]();
  signal?.throwIfAborted();
  const first = iterator.next();
  if (first.done === true) return;
  await run(first.value);
  let failure: { readonly error: unknown } | null = null;
  const lane = async (): Promise<void> => {
    while (failure === null) {
      signal?.throwIfAborted();
      const next = iterator.next();
      if (next.done === true) return;
      await run(next.value).catch((error: unknown) => {
        failure ??= { error };
      });
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  // The assignment is in a callback, which the compiler does not follow.
  const found = failure as { readonly error: unknown } | null;
  if (found !== null) throw found.error;
}
