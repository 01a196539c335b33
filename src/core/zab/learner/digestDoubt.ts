import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnPaths, type TxnOp } from "../../writes/txnOp.ts";

/** ZooKeeper's leader predicts the owner from the request's flags, but the tree takes it from the opcode. */
export const createTypes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
]);

/** What a learner concludes from the digest in a transaction. */
export type Verdict =
  /** The digest matches, or there is none. */
  | "fits"
  /** An earlier misprediction may still affect the digest. */
  | "inherited"
  /** The leader is known to mispredict such a transaction, by any amount. */
  | "explained"
  /** The leader may have mispredicted a create or a multi, depending on the request. */
  | "possible"
  /** The learner's tree differs from the leader's. */
  | "differs";

/**
 * Decides whether a digest mismatch is tolerated, for members and for `zabra observe`.
 *
 * ZooKeeper's leader predicts each digest from the previous one while any write is in flight, and mispredicts
 * some transactions (spec/client.md#known-defects). All later digests are then wrong until the leader is
 * idle, which may never happen under load. The caller detects that the leader is idle.
 */
export class DigestDoubt {
  /** Whether the next digest may inherit a misprediction. Set it after loading the leader's snapshot. */
  isOpen = false;
  /** Whether a change of the root itself may be in flight. */
  isRootSet = false;

  /** The leader has applied every transaction that it has prepared. */
  onLeaderIdle(): void {
    this.isOpen = this.isRootSet = false;
  }

  /** Judges the digest of an applied transaction. `fits` is null if there was nothing to compare. */
  applied(fits: boolean | null, op: TxnOp): Verdict {
    this.isRootSet ||= setsRoot(op);
    if (fits === true) this.isOpen = false;
    if (fits !== false) return "fits";
    if (this.isOpen) return "inherited";
    this.isOpen = true;
    // The leader may count the first operations of a rejected multi. It also has two names for the root, so a
    // change of the root and a change of its children miss each other.
    if (op.type === OpCode.error || (this.isRootSet && isAtRoot(op))) return "explained";
    return op.type === OpCode.multi || createTypes.has(op.type) ? "possible" : "differs";
  }
}

function setsRoot(op: TxnOp): boolean {
  if (op.type === OpCode.multi) return op.record.some(setsRoot);
  return (op.type === OpCode.setData || op.type === OpCode.setACL) && op.record.path === "/";
}

/** Whether a transaction may change the root or its list of children. */
function isAtRoot(op: TxnOp): boolean {
  return op.type === OpCode.closeSession || txnPaths(op).some((path) => path.lastIndexOf("/") === 0);
}
