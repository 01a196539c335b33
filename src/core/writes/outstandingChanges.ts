import type { ACL } from "../../../protocol/records/client.ts";
import { assert } from "../assert.ts";
import { Fifo } from "../fifo.ts";
import { contentDigest, DigestSum, isUncounted, pathDigest, statDigest } from "../znode/nodeDigest.ts";
import { noNode } from "../tree/nodeRef.ts";
import type { Tree } from "../tree/tree.ts";
import { isOwnedBy, PendingEphemerals, ownerOf } from "./pendingEphemerals.ts";
import { PendingNode } from "./pendingNode.ts";
import { PendingNodeTable } from "./pendingNodeTable.ts";
import { StatCells } from "./statCells.ts";
import { UndoLog } from "./undoLog.ts";

/**
 * The tree as it will be when every proposal in flight is applied. New writes are checked against it, and it
 * predicts the digest after each of them.
 *
 *     queue:  /a  /a/b  /a  ...      one entry for each change: applied from the left, added on the right
 *     nodes:  /a (2 changes)  /a/b (1)       each in its state after the last change
 */
export class OutstandingChanges {
  readonly #tree: Tree;
  readonly #digestEnabled: boolean;
  readonly #nodes = new PendingNodeTable();
  readonly #queue = new Fifo<PendingNode>();
  readonly #cells = new StatCells();
  readonly #owned = new PendingEphemerals();
  readonly #undo = new UndoLog(this.#cells);
  /** Number of changes added, and removed after they were applied, since the last reset by the metrics. */
  queuedCount = 0;
  removedCount = 0;
  /** The digest of the tree after everything in flight is applied. */
  readonly digest = new DigestSum();
  readonly #digestBeforeMulti = new DigestSum();
  #lengthBeforeMulti = 0;
  /** Number of changes that the tree has applied. */
  #appliedCount = 0;

  constructor(tree: Tree, digestEnabled: boolean) {
    this.#tree = tree;
    this.#digestEnabled = digestEnabled;
    this.digest.copyFrom(tree.digestSum);
  }

  /** Number of changes in flight. */
  get size(): number {
    return this.#queue.length;
  }

  /**
   * Returns the state of a znode as the next proposal will find it, or null if it will not exist. Only the
   * first `length` units of the path are used. The result may only be changed between `begin` and `update`,
   * and is valid until the next request.
   */
  find(path: string, length = path.length): PendingNode | null {
    const node = this.look(path, length);
    return node.isDeleted ? null : node;
  }

  /**
   * Does the same for a path at which a znode may be created. If there is none, the result has `isDeleted`,
   * and `make` creates it.
   */
  look(path: string, length = path.length): PendingNode {
    const end = length === 1 && path.startsWith("/") ? 0 : length;
    const tree = this.#tree;
    const { slot, hash, crc } = tree.look(path, end);
    const pending = this.#nodes.get(path, end, hash);
    if (pending !== null) return pending;
    if (slot === noNode) return PendingNode.missing(path.slice(0, end), hash);
    const node = new PendingNode(
      path.slice(0, end),
      hash,
      slot,
      tree.acl(slot),
      tree.statBlock(slot),
      tree.statAt(slot),
    );
    node.childCount = tree.childCount(slot);
    node.dataLength = tree.dataLength(slot);
    node.content = tree.content(slot);
    node.digest = tree.nodeDigest(slot);
    node.pathCrc = crc;
    return node;
  }

  /** Prepares a node for a change. */
  begin(node: PendingNode): void {
    this.#undo.save(node);
    node.ownStat(this.#cells);
    node.digestBefore = node.digest;
  }

  /**
   * Creates a znode where `look` has found none. The caller fills in its stat and data, and then calls `add`.
   */
  make(node: PendingNode, acl: readonly ACL[]): void {
    assert(node.isDeleted, "a znode is created where one is");
    this.begin(node);
    node.slot = noNode;
    node.acl = acl;
    node.childCount = 0;
  }

  /** Sets the data of a node. */
  setData(node: PendingNode, data: Uint8Array | null): void {
    node.dataLength = data?.length ?? 0;
    if (!this.#digestEnabled) return;
    node.pathCrc ??= pathDigest(node.path);
    node.setContent(contentDigest(node.path, data, node.pathCrc));
  }

  /** Records that a node was changed. */
  update(node: PendingNode): void {
    if (this.#digestEnabled) {
      // A node that is not part of the digest had 0 before.
      if (node.digestBefore === 0 && isUncounted(node.path)) node.digest = 0;
      this.digest.replace(node.digestBefore, node.digest);
    }
    this.#push(node);
  }

  /** Records that a node was created. */
  add(node: PendingNode): void {
    node.isDeleted = false;
    if (this.#digestEnabled) {
      node.digest = isUncounted(node.path) ? 0 : statDigest(node.content, node.stats, node.statAt);
      this.digest.add(node.digest);
    }
    this.#push(node);
    this.#owned.changed(node, this.#appliedCount + this.#queue.length);
  }

  /** Records that a node is deleted. */
  remove(node: PendingNode): void {
    this.#undo.save(node);
    if (this.#digestEnabled) this.digest.subtract(node.digest);
    node.isDeleted = true;
    node.digest = 0;
    this.#push(node);
    this.#owned.changed(node, this.#appliedCount + this.#queue.length);
  }

  #push(node: PendingNode): void {
    if (node.changeCount === 0) this.#nodes.add(node);
    node.changeCount++;
    this.#queue.push(node);
    this.queuedCount++;
  }

  /** The tree has applied `count` more changes. */
  applied(count: number): void {
    for (let i = 0; i < count; i++) {
      const node = this.#queue.shift();
      assert(node !== null, "more changes are applied than were proposed");
      this.#letGo(node);
    }
    this.removedCount += count;
    this.#appliedCount += count;
    this.#owned.applied(this.#appliedCount);
    if (this.#queue.length > 0) return;
    // Nothing is in flight, so the prediction must equal the tree's digest. If not, it is corrected here.
    this.digest.copyFrom(this.#tree.digestSum);
    this.#cells.shrink();
  }

  /** Counts one change less for a node. */
  #letGo(node: PendingNode): void {
    assert(node.changeCount > 0, "a change ends that was never made");
    if (--node.changeCount > 0) return;
    this.#nodes.delete(node);
    node.release(this.#cells);
  }

  /** Corrects the prediction, because the tree's digest was too small by `missing`. */
  correctDigest(missing: bigint): void {
    this.digest.set(this.digest.toBigInt() + missing);
  }

  /** Begins a multi. `endMulti` or `rollBack` must follow before the next request. */
  beginMulti(): void {
    this.#undo.open();
    this.#digestBeforeMulti.copyFrom(this.digest);
    this.#lengthBeforeMulti = this.#queue.length;
  }

  endMulti(): void {
    this.#undo.close();
  }

  /** Undoes all changes of the multi, and ends it. */
  rollBack(): void {
    this.#undo.restore();
    while (this.#queue.length > this.#lengthBeforeMulti) {
      const node = this.#queue.pop();
      assert(node !== null, "more changes are taken back than were proposed");
      this.#letGo(node);
    }
    this.#owned.cutBehind(this.#appliedCount + this.#queue.length);
    this.digest.copyFrom(this.#digestBeforeMulti);
    this.#undo.close();
  }

  /**
   * Returns the session's ephemerals after everything in flight is applied, in the order in which Apache
   * deletes them. The newest state of each path counts.
   *
   * Changes of other sessions are not visited. Thousands of sessions may end at once, each after the
   * uncommitted deletions of all earlier ones.
   */
  ephemeralsOf(sessionId: bigint): string[] {
    const owner = ownerOf(sessionId);
    const paths = this.#tree.copyOfEphemerals(sessionId);
    if (!this.#owned.hasChangesOf(owner)) return paths.toArray();
    this.#owned.applyTo(paths, owner);
    return paths.toArray().filter((path) => this.isEphemeralOf(path, sessionId));
  }

  /** Whether the node will exist and belong to the session after everything in flight is applied. */
  isEphemeralOf(path: string, sessionId: bigint): boolean {
    const node = this.find(path);
    return node !== null && isOwnedBy(node, ownerOf(sessionId));
  }
}
