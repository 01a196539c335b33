import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeTxn } from "../../../../protocol/records/txnCodec.ts";
import { getCounter } from "../../../../protocol/zxidAndHex.ts";
import type { SeededRandom } from "../../random.ts";

/** A transaction that replaces the data of the root znode, or the start of an epoch. */
export interface GraphNode {
  readonly zxid: bigint;
  readonly parent: GraphNode | null;
  /** The encoded transaction, or null at the start of an epoch. */
  readonly txn: Uint8Array | null;
  /** The data of the root znode at this zxid. */
  readonly data: Uint8Array;
}

/** Every transaction that a leader has proposed, including the branches that were never committed. */
export class TxnGraph {
  readonly root: GraphNode = { zxid: 0n, parent: null, txn: null, data: new Uint8Array(0) };
  readonly #nodes = new Map([[0n, this.root]]);
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  get(zxid: bigint): GraphNode | undefined {
    return this.#nodes.get(zxid);
  }

  list(): GraphNode[] {
    return [...this.#nodes.values()];
  }

  add(parent: GraphNode, zxid: bigint): GraphNode {
    const node = getCounter(zxid) === 0 ? { ...parent, zxid, parent, txn: null } : this.#create(parent, zxid);
    this.#nodes.set(zxid, node);
    return node;
  }

  #create(parent: GraphNode, zxid: bigint): GraphNode {
    const random = this.#random;
    // Zeros in the data look like a lost sector.
    const data = new Uint8Array(8 + random.nextInt(random.chance(0.2) ? 1500 : 90));
    data.fill(random.chance(0.2) ? 0 : 1 + random.nextInt(255));
    new DataView(data.buffer).setBigInt64(0, zxid);
    const txn = encodeTxn({
      header: { clientId: 1n, cxid: 1, zxid, time: 1n, type: OpCode.setData },
      op: { type: OpCode.setData, record: { path: "/", data, version: this.#nodes.size } },
      digest: null,
    });
    return { zxid, parent, txn, data };
  }
}

/** Returns the nodes after `from` up to `to`, oldest first, or null if `to` does not continue `from`. */
export function findPath(from: GraphNode, to: GraphNode): GraphNode[] | null {
  const path: GraphNode[] = [];
  for (let node: GraphNode | null = to; node !== from; node = node.parent) {
    if (node === null) return null;
    path.push(node);
  }
  return path.reverse();
}

/** Returns the node itself, or the last transaction before the start of an epoch. */
export function getLastTxn(node: GraphNode): GraphNode {
  return node.txn !== null || node.parent === null ? node : getLastTxn(node.parent);
}
