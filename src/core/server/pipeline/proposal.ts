import { assert } from "../../assert.ts";
import { errorOp, type TxnOp } from "../../writes/txnOp.ts";
import type { TxnPlace } from "../../writes/applyTxn.ts";
import type { ClientConnection, WriteUnderWay } from "../clients/clientConnection.ts";

const undecided = errorOp(0);

/** A write in flight: its transaction, its zxid, and the connection that waits for the reply. */
export class Proposal implements TxnPlace, WriteUnderWay {
  /** Distinguishes it from a HeldRequest. */
  readonly isHeld = false;
  zxid: bigint;
  /** Wall clock, ms. */
  time: bigint;
  /** Session that sent the request; 0 for the server's own requests. */
  readonly clientId: bigint;
  readonly cxid: number;
  /** The xid for the reply. It differs from `cxid` if this server has forwarded the write (`Cxids`). */
  xid: number;
  op: TxnOp;
  /** Type of the request. `op.type` is `error` if the request was refused. */
  readonly requestType: number;
  /** Null if no client waits: the request comes from expiry, container cleaning or a learner. */
  connection: ClientConnection | null;
  readonly receivedMs: number;
  /** When it was submitted, in ticks (`ticksOf`). Only set if latencies are measured. */
  startTicks = 0;
  /** Bytes of this request that count towards the limit of large requests. */
  readonly largeBytes: number;
  /** Number of entries in `OutstandingChanges` that this write has made. */
  changeCount = 0;
  /** The bytes that PROPOSAL carries. Null on a standalone server. */
  data: Uint8Array | null = null;
  /** The write was sent to the leader, which has not decided on it yet: zxid, time and op have no meaning. */
  isForwarded = false;
  /**
   * An error that the client gets whatever the transaction says, or 0. This server found it before it asked
   * the leader.
   */
  refusal = 0;

  /** Cost of this write if it ends a session (`SessionEnds`); 0 for any other write. */
  endCost = 0;

  constructor(
    zxid: bigint,
    time: bigint,
    clientId: bigint,
    cxid: number,
    op: TxnOp,
    requestType: number,
    connection: ClientConnection | null,
    receivedMs: number,
    largeBytes: number,
  ) {
    this.zxid = zxid;
    this.time = time;
    this.clientId = clientId;
    this.cxid = cxid;
    this.xid = cxid;
    this.op = op;
    this.requestType = requestType;
    this.connection = connection;
    this.receivedMs = receivedMs;
    this.largeBytes = largeBytes;
  }

  /** A client's write that is sent to the leader. */
  static forwarded(
    clientId: bigint,
    cxid: number,
    requestType: number,
    connection: ClientConnection,
    receivedMs: number,
    largeBytes: number,
  ): Proposal {
    const proposal = new Proposal(
      0n,
      0n,
      clientId,
      cxid,
      undecided,
      requestType,
      connection,
      receivedMs,
      largeBytes,
    );
    proposal.isForwarded = true;
    return proposal;
  }

  /** Takes over what the leader has decided. */
  decide(zxid: bigint, time: bigint, op: TxnOp): void {
    assert(this.isForwarded, "a forwarded write was decided twice");
    this.zxid = zxid;
    this.time = time;
    this.op = op;
    this.isForwarded = false;
  }
}
