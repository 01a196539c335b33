import { OpCode } from "../../../../protocol/opcodes.ts";
import { txnPaths, type TxnOp } from "../../writes/txnOp.ts";

/**
 * The create opcodes. A ZooKeeper leader predicts the owner from the request flags, whereas the tree derives
 * it from the opcode.
 */
export const createTypes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
]);

/** The result of checking a transaction's digest on a learner. */
export type Verdict =
  /** The digest matches, or there is none. */
  | "fits"
  /** An earlier misprediction may still affect the digest. */
  | "inherited"
  /** The leader is known to mispredict this type of transaction, by an arbitrary amount. */
  | "explained"
  /** The leader may have mispredicted a create or a multi, depending on the request. */
  | "possible"
  /** The learner's tree differs from the leader's. */
  | "differs";

/**
 * Decides whether to tolerate a digest mismatch. Used by ensemble members and by `zabra observe`.
 *
 * While any write is in flight, a ZooKeeper leader predicts each digest from the previous one, and it
 * mispredicts some transactions (spec/client.md#known-defects). All later digests are then wrong until the
 * leader becomes idle, which may never happen under load. The caller is responsible for detecting when the
 * leader is idle.
 */
export class DigestDoubt {
  /** Whether the next digest may inherit a misprediction. Set it after loading the leader's snapshot. */
  isOpen = false;
  /** Whether a change to the root node itself may be in flight. */
  isRootSet = false;

  /** Called when the leader has applied every transaction that it prepared. */
  onLeaderIdle(): void {
    this.isOpen = this.isRootSet = false;
  }

  /**
   * Classifies the digest check for an applied transaction. `fits` is null if there was nothing to compare.
   */
  applied(fits: boolean | null, op: TxnOp): Verdict {
    this.isRootSet ||= setsRoot(op);
    if (fits === true) this.isOpen = false;
    if (fits !== false) return "fits";
    if (this.isOpen) return "inherited";
    this.isOpen = true;
    // The leader may include the first operations of a failed multi in the digest. It also tracks the root
    // under two names, so pending changes to the root and to its children are not visible to each other.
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
