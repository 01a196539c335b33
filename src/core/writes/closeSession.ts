import { OpCode } from "../../../protocol/opcodes.ts";
import { assert } from "../assert.ts";
import type { OutstandingChanges } from "./outstandingChanges.ts";
import type { PrepContext, Submission } from "./prepContext.ts";
import type { TxnOp } from "./txnOp.ts";
import { StatOffset } from "../znode/statLayout.ts";

/**
 * Prepares a closeSession that a client or the expiry has asked for. The transaction lists all ephemerals of
 * the session, those of proposals in flight included (PrepRequestProcessor.pRequest2Txn).
 *
 * It is always one transaction, however long it takes to apply. The log has no way to mark a session as
 * closing, so after a partial close the next leader would let the client resume the session.
 */
export function prepareCloseSession(context: PrepContext, request: Submission): TxnOp {
  const { changes, settings } = context;
  const paths = changes.ephemeralsOf(request.sessionId);
  removeAll(changes, request.zxid, paths);
  if (!settings.closeSessionTxnEnabled) return { type: OpCode.closeSession, record: null };
  return { type: OpCode.closeSession, record: { paths2Delete: selectPaths(paths, settings.txnBytesMax) } };
}

/**
 * Returns the paths to list in the transaction. Every server also deletes the session's unlisted ephemerals
 * (DataTree.killSession). The list only corrects the pzxid of their parents in a replay over a fuzzy snapshot
 * (ZOOKEEPER-3145), so one path for each parent is enough if not all fit.
 *
 * DIFFERS: ZooKeeper always lists all of them. If the transaction is longer than jute.maxbuffer, no server
 * can read it again or start (ZOOKEEPER-4306).
 */
function selectPaths(paths: string[], bytesMax: number): string[] {
  if (countWithin(paths, bytesMax) === paths.length) return paths;
  const pathByParent = new Map<string, string>();
  for (const path of paths) pathByParent.set(path.slice(0, path.lastIndexOf("/")), path);
  const selected = [...pathByParent.values()];
  return selected.slice(0, countWithin(selected, bytesMax));
}

/**
 * Removes all paths and changes each parent only once. A session may have 100,000 ephemerals below a few
 * parents.
 */
function removeAll(changes: OutstandingChanges, zxid: bigint, paths: readonly string[]): void {
  const goneByParent = new Map<string, number>();
  for (const path of paths) {
    const node = changes.find(path);
    if (node === null) continue;
    changes.remove(node);
    const parent = path.slice(0, path.lastIndexOf("/"));
    goneByParent.set(parent, (goneByParent.get(parent) ?? 0) + 1);
  }
  for (const [path, gone] of goneByParent) {
    const parent = changes.find(path);
    if (parent === null) continue;
    changes.begin(parent);
    assert(parent.childCount >= gone, "a znode loses more children than it has");
    parent.childCount -= gone;
    parent.setLong(StatOffset.pzxid, zxid);
    changes.update(parent);
  }
}

/** Counts how many of the first paths fit into `bytesMax` in the list of a transaction. */
function countWithin(paths: readonly string[], bytesMax: number): number {
  let bytes = 0;
  for (let i = 0; i < paths.length; i++) {
    bytes += 4 + utf8Length(paths[i]);
    if (bytes > bytesMax) return i;
  }
  return paths.length;
}

/** Length of a string on the wire, where each half of a surrogate pair takes three bytes. */
function utf8Length(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7ff) bytes += 2;
    else if (unit > 0x7f) bytes++;
  }
  return bytes;
}
