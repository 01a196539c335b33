import { OpCode } from "../../../protocol/opcodes.ts";
import { txnPaths, type TxnOp } from "./txnOp.ts";

/**
 * Whether a transaction changes the root itself. ZooKeeper's leader has two names for the root, so it
 * mispredicts the digest while such a transaction and one that `isAtRoot` are in flight together.
 */
export function setsRoot(op: TxnOp): boolean {
  if (op.type === OpCode.multi) return op.record.some(setsRoot);
  return (op.type === OpCode.setData || op.type === OpCode.setACL) && op.record.path === "/";
}

/** Whether a transaction may change the root or its list of children. */
export function isAtRoot(op: TxnOp): boolean {
  return op.type === OpCode.closeSession || txnPaths(op).some((path) => path.lastIndexOf("/") === 0);
}
