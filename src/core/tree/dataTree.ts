import { ErrorCode } from "../../../protocol/errors.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { assert } from "../assert.ts";
import type { SnapshotSource } from "../storage/storageInterfaces.ts";
import type { StoredNode } from "../storage/storedNode.ts";
import { isUncounted } from "../znode/nodeDigest.ts";
import { readInt64, statBytes, StatOffset, writeNewStat } from "../znode/statLayout.ts";
import { openAclId } from "./aclTable.ts";
import {
  noNode,
  type NodeRef,
  type DigestMismatch,
  type KnownDigests,
  type TreeListener,
  type TreeResult,
} from "./nodeRef.ts";
import { TreeLoad } from "./treeLoad.ts";
import { TreeReads, type TreeRules } from "./treeReads.ts";
import { TreeSnapshot } from "./treeSnapshot.ts";

/**
 * The in-memory data tree. Every mutation follows the rules of ZooKeeper's DataTree exactly, because
 * identical logs must produce identical trees and digests on all servers (spec/disk.md#apply-rules).
 */
export class DataTree extends TreeReads {
  /** The znode changed by the last `create`, `setData`, or `setAcl` call, or noNode if there was none. */
  lastChanged: NodeRef = noNode;
  /** Notified of every applied change. Null during log replay. */
  listener: TreeListener | null = null;
  readonly #load = new TreeLoad(this.nodes, this.digests);
  /** Snapshots in progress. Each is notified before a znode changes. */
  #snapshots: readonly TreeSnapshot[] = [];
  #dataSize = 0;

  /** @param pathSeed 32 random bits that make path hashes unpredictable. Tests can omit it. */
  constructor(rules: TreeRules, pathSeed = 0) {
    super(rules, pathSeed);
    this.reset();
  }

  /** Resets the tree to its initial state: the root, /zookeeper, and the two children of /zookeeper. */
  reset(): void {
    this.clear();
    const none = new Uint8Array(0);
    for (const path of ["", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]) {
      const parent = path === "" ? noNode : this.nodes.find(path, path.lastIndexOf("/"));
      const slot = this.nodes.add(path, parent, none, openAclId);
      this.nodes.block(slot).fill(0, this.nodes.statAt(slot), this.nodes.statAt(slot) + statBytes);
      this.#dataSize += path.length;
      this.digests.contentChanged(slot, path, none, null);
    }
    this.setAcl("/zookeeper/config", [{ perms: 1, id: { scheme: "world", id: "anyone" } }], -1);
  }

  /** Removes all znodes, including the root, before a snapshot is loaded. */
  clear(): void {
    this.nodes.clear();
    this.acls.clear();
    this.owned.clear();
    this.digests.clear();
    this.quotas.clear();
    this.#load.clear();
    this.#dataSize = 0;
  }

  /** Total length of all paths and data (approximate_data_size). */
  get approximateDataSize(): number {
    return this.#dataSize + 1;
  }

  /** Returns whether any znode's ACL contains this ID with the `digest` scheme. */
  hasDigestId(id: string): boolean {
    return this.acls.hasDigestId(id);
  }

  // ---- mutations

  /**
   * Creates a znode, reusing the values that prep has already computed for the znode and its parent.
   * `setData` reuses precomputed values in the same way.
   */
  create(
    path: string,
    data: Uint8Array | null,
    acl: readonly ACL[] | null,
    ephemeralOwner: bigint,
    parentCVersion: number,
    zxid: bigint,
    time: bigint,
    known: KnownDigests | null = null,
    knownParent: KnownDigests | null = null,
  ): TreeResult {
    const slash = path.lastIndexOf("/");
    const parent =
      knownParent === null ? this.nodes.find(path, slash) : this.nodes.findKnown(path, slash, knownParent);
    this.lastChanged = noNode;
    if (parent === noNode) return ErrorCode.NONODE;
    const aclId = this.acls.use(acl);
    const hash = known?.hash ?? this.nodes.hashOf(path, path.length);
    const existing = this.nodes.findHashed(path, path.length, hash);
    if (existing !== noNode) {
      this.lastChanged = existing;
      this.#changes(existing);
      this.acls.release(this.nodes.aclId.get(existing));
      this.nodes.aclId.set(existing, aclId);
      return ErrorCode.NODEEXISTS;
    }
    this.#touchParent(parent, !isUncounted(path, slash), parentCVersion, zxid, knownParent);
    const slot = this.nodes.add(path, parent, data, aclId, hash);
    this.lastChanged = slot;
    for (let i = 0; i < this.#snapshots.length; i++) this.#snapshots[i].created(slot);
    writeNewStat(this.nodes.statBlock(slot), this.nodes.statAt(slot), zxid, time, ephemeralOwner);
    this.digests.contentChanged(slot, path, data, known);
    this.#dataSize += path.length + (data?.length ?? 0);
    if (ephemeralOwner !== 0n) this.#addOwned(path, slot, ephemeralOwner);
    this.quotas.created(path, slash, data?.length ?? 0);
    this.listener?.created(path, data?.length ?? 0, this.acls.get(aclId), this.acl(parent), zxid);
    return ErrorCode.OK;
  }

  /**
   * Updates a parent's cversion and pzxid, which never decrease. During replay, the parent may be newer than
   * the transaction.
   */
  #touchParent(
    parent: NodeRef,
    isCounted: boolean,
    parentCVersion: number,
    zxid: bigint,
    known: KnownDigests | null,
  ): void {
    const stats = this.nodes.statBlock(parent);
    const at = this.nodes.statAt(parent);
    const stored = stats.int(at + StatOffset.cversion);
    const cversion = parentCVersion === -1 ? (stored + 1) | 0 : parentCVersion;
    if (cversion <= stored) return;
    this.#changes(parent);
    stats.setInt(at + StatOffset.cversion, cversion);
    stats.setLong(at + StatOffset.pzxid, zxid);
    if (isCounted) this.digests.statChanged(parent, known);
  }

  delete(path: string, zxid: bigint): TreeResult {
    const slash = path.lastIndexOf("/");
    const slot = this.nodes.find(path);
    const parent = slot === noNode ? this.nodes.find(path, slash) : this.nodes.names.parentOf(slot);
    if (parent === noNode) return ErrorCode.NONODE;
    if (slot !== noNode) this.#changes(slot);
    this.#raisePzxid(parent, !isUncounted(path, slash), zxid);
    if (slot === noNode) return ErrorCode.NONODE;
    const acl = this.acl(slot);
    if (this.nodes.childCount(slot) > 0) this.#dropBelow(slot);
    this.#drop(path, slot);
    this.listener?.deleted(path, acl, this.acl(parent), zxid);
    return ErrorCode.OK;
  }

  /**
   * Deletes all descendants of a znode. DIFFERS: replay after a fuzzy snapshot can delete a parent whose
   * children are newer than the deletion. Later transactions recreate those children. ZooKeeper keeps them,
   * but does not add them to the child list of the recreated parent.
   */
  #dropBelow(top: NodeRef): void {
    const below: NodeRef[] = [top];
    for (let i = 0; i < below.length; i++)
      this.nodes.forEachChild(below[i], (child) => void below.push(child));
    for (const slot of below.slice(1).reverse()) {
      this.#changes(slot);
      this.#drop(this.nodes.names.pathOf(slot), slot);
    }
  }

  #addOwned(path: string, slot: NodeRef, owner: bigint): void {
    const kind = this.ownerKind(slot);
    this.owned.add(path, kind, owner);
    if (kind === "ttl") this.listener?.ttlNodeChanged?.(true);
  }

  #drop(path: string, slot: NodeRef): void {
    const size = this.nodes.data.lengthOf(slot);
    const kind = this.ownerKind(slot);
    if (kind !== "void") this.owned.delete(path, kind, this.long(slot, StatOffset.ephemeralOwner));
    if (kind === "ttl") this.listener?.ttlNodeChanged?.(false);
    this.digests.deleted(slot);
    this.acls.release(this.nodes.aclId.get(slot));
    this.#dataSize -= path.length + size;
    this.nodes.remove(slot);
    this.quotas.deleted(path, path.lastIndexOf("/"), size);
  }

  #raisePzxid(ref: NodeRef, isCounted: boolean, zxid: bigint): void {
    const stats = this.nodes.statBlock(ref);
    const at = this.nodes.statAt(ref) + StatOffset.pzxid;
    if (zxid <= stats.long(at)) return;
    this.#changes(ref);
    stats.setLong(at, zxid);
    if (isCounted) this.digests.statChanged(ref, null);
  }

  setData(
    path: string,
    data: Uint8Array | null,
    version: number,
    zxid: bigint,
    time: bigint,
    known: KnownDigests | null = null,
  ): TreeResult {
    const slot = known === null ? this.find(path) : this.nodes.findKnown(path, path.length, known);
    this.lastChanged = slot;
    if (slot === noNode) return ErrorCode.NONODE;
    this.#changes(slot);
    const before = this.nodes.data.lengthOf(slot);
    const after = data?.length ?? 0;
    this.nodes.data.set(slot, data);
    const stats = this.nodes.statBlock(slot);
    const at = this.nodes.statAt(slot);
    stats.setLong(at + StatOffset.mtime, time);
    stats.setLong(at + StatOffset.mzxid, zxid);
    stats.setInt(at + StatOffset.version, version);
    this.digests.contentChanged(slot, path, data, known);
    this.#dataSize += after - before;
    this.quotas.dataChanged(path, after - before);
    this.listener?.dataChanged(path, after, this.acl(slot), zxid);
    return ErrorCode.OK;
  }

  setAcl(path: string, acl: readonly ACL[] | null, version: number): TreeResult {
    const slot = this.find(path);
    this.lastChanged = slot;
    if (slot === noNode) return ErrorCode.NONODE;
    this.#changes(slot);
    const before = this.nodes.aclId.get(slot);
    this.nodes.aclId.set(slot, this.acls.use(acl));
    this.acls.release(before);
    this.nodes.statBlock(slot).setInt(this.nodes.statAt(slot) + StatOffset.aversion, version);
    if (!isUncounted(path)) this.digests.statChanged(slot, null);
    return ErrorCode.OK;
  }

  /**
   * Advances a parent's cversion and pzxid if they are behind. Used when replaying a create for a znode that
   * already exists.
   */
  raiseCVersion(path: string, cversion: number, zxid: bigint): TreeResult {
    const slot = this.find(path);
    if (slot === noNode) return ErrorCode.NONODE;
    this.#touchParent(slot, !isUncounted(path), cversion, zxid, null);
    return ErrorCode.OK;
  }

  // ---- snapshots

  /** Must be called before a znode changes. */
  #changes(slot: NodeRef): void {
    assert(this.nodes.names.isUsed(slot), "a znode changes that is not there");
    this.digests.settle(slot);
    // A snapshot that aborts during this loop removes itself from the list.
    const snapshots = this.#snapshots;
    for (let i = 0; i < snapshots.length; i++) snapshots[i].beforeChange(slot);
  }

  /**
   * Returns a view of the state at `zxid`, which must be the last transaction applied to the tree. The caller
   * must call `end` when the snapshot completes or is aborted.
   *
   * @param canWait Whether the snapshot can be postponed. If so, it fails with `SnapshotGivenUp` instead of
   *   retaining more data than `snapshotsMayKeep` allows.
   */
  snapshot(zxid: bigint, sessions: Iterable<readonly [bigint, number]>, canWait = false): SnapshotSource {
    const snapshot = new TreeSnapshot(
      this.nodes,
      this.acls,
      { zxid, digest: this.digest(), canWait },
      sessions,
      () => {
        this.#snapshots = this.#snapshots.filter((each) => each !== snapshot);
      },
    );
    this.#snapshots = [...this.#snapshots, snapshot];
    return snapshot;
  }

  /** Sets the limit, in bytes, on the old data that each snapshot in progress retains for modified znodes. */
  snapshotsMayKeep(bytes: number): void {
    for (const snapshot of this.#snapshots) snapshot.mayKeep(bytes);
  }

  /** Preallocates capacity for loading approximately `nodes` znodes. */
  expect(nodes: number): void {
    this.nodes.expect(nodes);
  }

  /** Loads an ACL from a snapshot. ACLs are loaded before znodes. */
  loadAcl(id: bigint, acl: readonly ACL[] | null): void {
    this.acls.load(Number(id), acl);
  }

  /**
   * Loads one znode from a snapshot. Returns false if its parent is missing, which makes the snapshot
   * unusable. If `isLate` is true, computing the znode's digest is deferred, and the caller must call
   * `trustDigest` or `sumLate` after the last znode.
   */
  load(node: StoredNode, isLate = false): boolean {
    const slot = this.#load.add(node, isLate);
    if (slot === noNode) return false;
    this.acls.addUse(node.aclId);
    this.#dataSize += (node.isAscii ? node.pathLength : node.path.length) + Math.max(0, node.dataLength);
    const owner = readInt64(node.bytes, node.statAt + StatOffset.ephemeralOwner);
    if (owner !== 0n && node.pathLength > 0) this.owned.add(node.path, this.ownerKind(slot), owner);
    return true;
  }

  /** Uses the snapshot's digest until `sumLate` has verified it. */
  trustDigest(zxid: bigint, digest: bigint): void {
    this.digests.trust(zxid, digest);
  }

  /**
   * Computes the deferred digests of at most `nodes` znodes. Once all are computed, the tree digest is exact.
   * Returns the mismatch if the snapshot's digest turns out to be wrong.
   */
  sumLate(nodes = Infinity): DigestMismatch | null {
    return this.digests.sumLate(nodes);
  }

  /** Finishes loading a snapshot: recomputes quota usage and deletes unused ACLs. */
  finishLoad(): void {
    if (this.nodes.find("") === noNode) this.reset();
    this.quotas.rebuild();
    this.acls.purgeUnused();
  }
}
