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
 * A view of the tree with all in-flight proposals applied. Used to validate new writes and to predict the
 * digest after each write.
 *
 *     queue:  /a  /a/b  /a  ...      one entry per change: applied from the left, appended on the right
 *     nodes:  /a (2 changes)  /a/b (1)       the state of each node after its latest change
 */
export class OutstandingChanges {
  readonly #tree: Tree;
  readonly #digestEnabled: boolean;
  readonly #nodes = new PendingNodeTable();
  readonly #queue = new Fifo<PendingNode>();
  readonly #cells = new StatCells();
  readonly #owned = new PendingEphemerals();
  readonly #undo = new UndoLog(this.#cells);
  /**
   * Number of changes queued, and removed after being applied, since the metrics last reset these counters.
   */
  queuedCount = 0;
  removedCount = 0;
  /** The predicted tree digest after all in-flight changes are applied. */
  readonly digest = new DigestSum();
  readonly #digestBeforeMulti = new DigestSum();
  #lengthBeforeMulti = 0;
  /** Number of changes applied to the tree. */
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
   * Returns a znode's state as the next proposal will see it, or null if the znode will not exist. Only the
   * first `length` code units of the path are used. The result may be modified only between `begin` and
   * `update`, and is valid until the next request.
   */
  find(path: string, length = path.length): PendingNode | null {
    const node = this.look(path, length);
    return node.isDeleted ? null : node;
  }

  /**
   * Like `find`, but for a path that may be created. If the znode does not exist, returns a placeholder with
   * `isDeleted` set, which can be passed to `make`.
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

  /** Prepares a node for modification. */
  begin(node: PendingNode): void {
    this.#undo.save(node);
    node.ownStat(this.#cells);
    node.digestBefore = node.digest;
  }

  /**
   * Turns a placeholder returned by `look` into a new znode. The caller must fill in the stat and data, and
   * then call `add`.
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
      // A node that is excluded from the tree digest always has a previous digest of 0.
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

  /** Records that a node was deleted. */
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

  /** Records that `count` more changes have been applied to the tree. */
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
    // With nothing in flight, the prediction must equal the tree digest. Resynchronize in case it has
    // drifted.
    this.digest.copyFrom(this.#tree.digestSum);
    this.#cells.shrink();
  }

  /** Decrements a node's pending change count, and releases the node when the count reaches zero. */
  #letGo(node: PendingNode): void {
    assert(node.changeCount > 0, "a change ends that was never made");
    if (--node.changeCount > 0) return;
    this.#nodes.delete(node);
    node.release(this.#cells);
  }

  /** Adjusts the predicted digest after the tree digest turned out to be too low by `missing`. */
  correctDigest(missing: bigint): void {
    this.digest.set(this.digest.toBigInt() + missing);
  }

  /** Begins a multi. The caller must call `endMulti` or `rollBack` before the next request. */
  beginMulti(): void {
    this.#undo.open();
    this.#digestBeforeMulti.copyFrom(this.digest);
    this.#lengthBeforeMulti = this.#queue.length;
  }

  endMulti(): void {
    this.#undo.close();
  }

  /** Rolls back all changes made by the multi and ends it. */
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
   * Returns the ephemeral nodes that the session will own once all in-flight changes are applied, in the
   * order ZooKeeper deletes them. The latest state of each path takes precedence.
   *
   * Other sessions' changes are not scanned, because thousands of sessions can close at the same time, each
   * queued behind the uncommitted deletions of all the earlier ones.
   */
  ephemeralsOf(sessionId: bigint): string[] {
    const owner = ownerOf(sessionId);
    const paths = this.#tree.copyOfEphemerals(sessionId);
    if (!this.#owned.hasChangesOf(owner)) return paths.toArray();
    this.#owned.applyTo(paths, owner);
    return paths.toArray().filter((path) => this.isEphemeralOf(path, sessionId));
  }

  /**
   * Returns whether the node will exist and be owned by the session once all in-flight changes are applied.
   */
  isEphemeralOf(path: string, sessionId: bigint): boolean {
    const node = this.find(path);
    return node !== null && isOwnedBy(node, ownerOf(sessionId));
  }
}
