import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { Fifo } from "../fifo.ts";
import type { SnapshotSource } from "../storage/storageInterfaces.ts";
import { SnapshotGivenUp } from "../storage/snapshotError.ts";
import type { AclTable } from "./aclTable.ts";
import { noNode, type NodeRef } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";
import { statBytes } from "../znode/statLayout.ts";

/**
 * Nodes serialized ahead of the scan are buffered in chunks of about this size. Under heavy deletion, a
 * single buffer that doubles would use three times as much memory, and the size of a slice would be
 * unbounded.
 */
const earlyPieceBytes = 48 * 1024;

/**
 * A point-in-time snapshot of the tree at one zxid, serialized incrementally while writes continue. Parents
 * precede their children. The scan visits slots in memory order, which is much faster than traversing by
 * path.
 *
 * If a node is about to change before the scan reaches it, its old state is serialized first, preceded by its
 * ancestors. New nodes are skipped. The snapshot is therefore consistent, whereas ZooKeeper's snapshots are
 * fuzzy. A ZooKeeper server that receives a fuzzy snapshot from its leader reports digest mismatches. Call
 * `end` when the snapshot completes or is aborted.
 */
export class TreeSnapshot implements SnapshotSource {
  readonly zxid: bigint;
  readonly #nodes: NodeTable;
  readonly #sessions: readonly (readonly [bigint, number])[];
  readonly #acls = new JuteWriter(1024);
  readonly #digest: bigint;
  readonly #canWait: boolean;
  readonly #onEnd: () => void;
  /** The next slot to scan. */
  #next: NodeRef = 0;
  /** Stack of nodes waiting to be written. Each entry is the parent of the previous one. */
  readonly #open: NodeRef[] = [];
  /**
   * Contains 1 for each slot whose node is already written or is newer than the snapshot. Slots past the end
   * of the array are also newer.
   */
  readonly #isDone: Uint8Array;
  /** Nodes serialized ahead of the scan, to be emitted with the next slices. */
  readonly #early = new JuteWriter(256);
  /** Full chunks of nodes serialized ahead of the scan. They precede the nodes in `#early`. */
  #earlyPieces = new Fifo<Uint8Array>();
  /** Remaining memory budget for `#earlyPieces`, in bytes. */
  #roomBytes = Infinity;
  #isGivenUp = false;

  /**
   * @param canWait Whether the snapshot can be aborted and retried later.
   *
   * @param onEnd Called when the snapshot stops needing change notifications.
   */
  constructor(
    nodes: NodeTable,
    acls: AclTable,
    { zxid, digest, canWait }: { readonly zxid: bigint; readonly digest: bigint; readonly canWait: boolean },
    sessions: Iterable<readonly [bigint, number]>,
    onEnd: () => void,
  ) {
    this.#nodes = nodes;
    this.zxid = zxid;
    this.#sessions = [...sessions];
    acls.write(this.#acls);
    this.#digest = digest;
    this.#canWait = canWait;
    this.#isDone = new Uint8Array(nodes.slotCount);
    this.#onEnd = onEnd;
  }

  end(): void {
    this.#onEnd();
  }

  writeSessions(writer: JuteWriter): void {
    writer.writeInt(this.#sessions.length);
    for (const [id, timeoutMs] of this.#sessions) {
      writer.writeLong(id);
      writer.writeInt(timeoutMs);
    }
  }

  writeAcls(writer: JuteWriter): void {
    writer.writeBytes(this.#acls.view());
  }

  /** @throws SnapshotGivenUp */
  writeNodes(writer: JuteWriter, maxBytes: number, maxNodes: number): boolean {
    if (this.#isGivenUp) throw new SnapshotGivenUp();
    const full = writer.length + maxBytes;
    const piece = this.#earlyPieces.shift();
    if (piece !== null) {
      writer.writeBytes(piece);
      return true;
    }
    writer.writeBytes(this.#early.view());
    this.#early.clear();
    const nodes = this.#nodes;
    const end = this.#isDone.length;
    for (let count = 0; count < maxNodes && writer.length < full && this.#next < end; count++) {
      const slot = this.#next++;
      if (!this.#has(slot) && nodes.names.isUsed(slot)) this.#writeBehindParents(writer, slot);
    }
    return this.#next < end;
  }

  /** Writes a node after its ancestors. Avoids recursion because clients control the depth of the tree. */
  #writeBehindParents(writer: JuteWriter, slot: NodeRef): void {
    const { names } = this.#nodes;
    const open = this.#open;
    for (let at = slot; at !== noNode && !this.#has(at); at = names.parentOf(at)) open.push(at);
    while (open.length > 0) this.#writeNode(writer, open.pop() ?? slot);
  }

  #has(slot: NodeRef): boolean {
    return slot >= this.#isDone.length || this.#isDone[slot] === 1;
  }

  #writeNode(writer: JuteWriter, slot: NodeRef): void {
    const nodes = this.#nodes;
    const parent = nodes.names.parentOf(slot);
    assert(parent === noNode || this.#has(parent), "a snapshot has a znode before its parent");
    this.#isDone[slot] = 1;
    nodes.names.writePath(slot, writer);
    nodes.data.write(slot, writer);
    const aclId = nodes.aclId.get(slot);
    writer.writeInt(Math.floor(aclId / 2 ** 32));
    writer.writeInt(aclId | 0);
    writer.writeWords(nodes.statBlock(slot).words, nodes.statAt(slot) >> 2, statBytes);
  }

  /** Writes the old state of a znode that is about to change. */
  beforeChange(slot: NodeRef): void {
    if (this.#has(slot)) return;
    this.#writeBehindParents(this.#early, slot);
    if (this.#early.length < earlyPieceBytes) return;
    this.#earlyPieces.push(this.#early.copy());
    this.#roomBytes -= this.#early.length;
    this.#early.clear();
    if (this.#roomBytes < 0) this.#giveUp();
  }

  /**
   * Sets how many more bytes the snapshot may buffer. A snapshot that can be postponed aborts if it exceeds
   * this budget.
   */
  mayKeep(bytes: number): void {
    if (this.#canWait) this.#roomBytes = bytes;
  }

  #giveUp(): void {
    this.#isGivenUp = true;
    this.#earlyPieces = new Fifo();
    this.end();
  }

  /** Excludes a new znode from the snapshot. */
  created(slot: NodeRef): void {
    if (slot < this.#isDone.length) this.#isDone[slot] = 1;
  }

  digestAtEnd(): { zxid: bigint; digest: bigint } {
    return { zxid: this.zxid, digest: this.#digest };
  }
}
