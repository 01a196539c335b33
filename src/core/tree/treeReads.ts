import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { JavaHashSet } from "../java/javaHashSet.ts";
import type { JvmCharset } from "../java/jvmCharset.ts";
import { QuotaBook } from "./quota/quotaBook.ts";
import { ownerKindAt, type OwnerKind, type OwnerRules } from "../znode/ephemeralOwner.ts";
import type { DigestSum } from "../znode/nodeDigest.ts";
import { putWireStat, statBytes, StatOffset, wireStatBytes, type StatBlock } from "../znode/statLayout.ts";
import { AclTable } from "./aclTable.ts";
import { noNode, type NodeRef, type PathLook, type TimedLook } from "./nodeRef.ts";
import { NodeTable } from "./nodeTable.ts";
import { OwnedNodes } from "./ownedNodes.ts";
import { TreeDigest } from "./treeDigest.ts";

/** Settings that control how ephemeralOwner values are interpreted and whether digests are enabled. */
export interface TreeRules extends OwnerRules {
  readonly digestEnabled: boolean;
  /** Returns the charsets other than UTF-8 and US-ASCII that a JVM may have used to compute a digest. */
  readonly legacyCharsets?: () => readonly JvmCharset[];
}

/** The in-memory tree state and its read methods. `DataTree` adds the mutations. */
export class TreeReads {
  /** For use only within this directory and by storage tests. */
  readonly nodes: NodeTable;
  readonly acls = new AclTable();
  protected readonly owned: OwnedNodes;
  protected readonly quotas: QuotaBook;
  protected readonly digests: TreeDigest;
  readonly #rules: TreeRules;

  constructor(rules: TreeRules, pathSeed: number) {
    this.#rules = rules;
    this.nodes = new NodeTable(pathSeed);
    this.owned = new OwnedNodes(this.nodes);
    this.quotas = new QuotaBook(this.nodes);
    this.digests = new TreeDigest(this.nodes, rules.digestEnabled, rules.legacyCharsets ?? (() => []));
  }

  /**
   * Compacts the gaps left by deleted znodes, in steps that each take a fraction of a millisecond. Without
   * compaction, a gap can be reused only by a name or data of the same size. The tree can change between
   * steps. Returns the number of 64 KiB blocks freed.
   */
  compact(): Generator<undefined, number> {
    return this.nodes.compact();
  }

  // ---- single znode

  find(path: string): NodeRef {
    return this.nodes.find(path === "/" ? "" : path);
  }

  /** Looks up the first `length` code units of `path` for prep. The result is valid until the next call. */
  look(path: string, length: number): PathLook {
    return this.nodes.look(path, length);
  }

  /** Copies the 60 bytes of the persisted stat. */
  copyStat(ref: NodeRef, target: Uint8Array): void {
    const block = this.nodes.block(ref);
    const at = this.nodes.statAt(ref);
    for (let i = 0; i < statBytes; i++) target[i] = block[at + i];
  }

  /**
   * Appends the 68-byte Stat that clients see. It contains the client-visible cversion, and ephemeralOwner is
   * 0 for containers and TTL nodes.
   */
  writeStat(ref: NodeRef, writer: JuteWriter): void {
    const { nodes } = this;
    const start = writer.claim(wireStatBytes);
    const stats = nodes.statBlock(ref);
    putWireStat(
      stats,
      nodes.statAt(ref),
      nodes.data.lengthOf(ref),
      nodes.childCount(ref),
      writer.target,
      start,
    );
    const owner = this.ownerKind(ref);
    if (owner === "container" || owner === "ttl") writer.patchLong(start + StatOffset.ephemeralOwner, 0n);
  }

  /** Appends the data as a jute buffer. Null is encoded as length -1. */
  writeData(ref: NodeRef, writer: JuteWriter): void {
    this.nodes.data.write(ref, writer);
  }

  /** Appends the child names as a vector, in Java HashSet order. Returns their total length. */
  writeChildren(ref: NodeRef, writer: JuteWriter): number {
    return this.nodes.writeChildren(ref, writer);
  }

  /** Returns the block that contains the persisted stat, at offset `statAt`. Only the tree may modify it. */
  statBlock(ref: NodeRef): StatBlock {
    return this.nodes.statBlock(ref);
  }

  statAt(ref: NodeRef): number {
    return this.nodes.statAt(ref);
  }

  data(ref: NodeRef): Uint8Array | null {
    return this.nodes.data.get(ref);
  }

  dataLength(ref: NodeRef): number {
    return this.nodes.data.lengthOf(ref);
  }

  childCount(ref: NodeRef): number {
    return this.nodes.childCount(ref);
  }

  acl(ref: NodeRef): readonly ACL[] {
    return this.acls.get(this.nodes.aclId.get(ref));
  }

  /** Returns the `contentDigest` of the path and data. The value is meaningless if digests are disabled. */
  content(ref: NodeRef): number {
    this.digests.settle(ref);
    return this.nodes.content.get(ref);
  }

  nodeDigest(ref: NodeRef): number {
    this.digests.settle(ref);
    return this.nodes.digest.get(ref);
  }

  ownerKind(ref: NodeRef): OwnerKind {
    const at = this.nodes.statAt(ref) + StatOffset.ephemeralOwner;
    return ownerKindAt(this.nodes.statBlock(ref), at, this.#rules);
  }

  mzxid(ref: NodeRef): bigint {
    return this.long(ref, StatOffset.mzxid);
  }

  pzxid(ref: NodeRef): bigint {
    return this.long(ref, StatOffset.pzxid);
  }

  mtimeMs(ref: NodeRef): number {
    return Number(this.long(ref, StatOffset.mtime));
  }

  /** Returns a 64-bit field of the stat. `offset` is a StatOffset value. */
  protected long(ref: NodeRef, offset: number): bigint {
    return this.nodes.statBlock(ref).long(this.nodes.statAt(ref) + offset);
  }

  // ---- sets of znodes

  /** Number of znodes as reported by ZooKeeper, which counts the root twice, under "" and "/". */
  get nodeCount(): number {
    return this.nodes.size + 1;
  }

  /**
   * Returns the number of znodes with more than `limitBytes` of data, and the largest of them. Returns null
   * if there are none.
   */
  findDataAbove(limitBytes: number): { count: number; largestPath: string; largestBytes: number } | null {
    const { data, names, slotCount } = this.nodes;
    let count = 0;
    let largest = noNode;
    for (let slot = 0; slot < slotCount; slot++) {
      if (data.lengthOf(slot) <= limitBytes || !names.isUsed(slot)) continue;
      if (count++ === 0 || data.lengthOf(slot) > data.lengthOf(largest)) largest = slot;
    }
    if (count === 0) return null;
    return { count, largestPath: names.pathOf(largest) || "/", largestBytes: data.lengthOf(largest) };
  }

  /** Returns the total number of descendants, as reported by getAllChildrenNumber. */
  allChildrenNumber(path: string): number {
    // ZooKeeper stores the root under both "" and "/", so the count for "" includes "/"
    // (spec/client.md#get-all-children-number).
    if (path === "/") return this.nodes.size - 1;
    if (path === "") return this.nodes.size;
    const start = this.nodes.find(path);
    return start === noNode ? 0 : this.nodes.countBelow(start);
  }

  get ephemeralsCount(): number {
    return this.owned.ephemeralsCount;
  }

  /** The ephemeral nodes of each session that owns any. Intended for incremental iteration. */
  get ephemeralsBySession(): ReadonlyMap<bigint, Pick<JavaHashSet, "portions">> {
    return this.owned.bySession;
  }

  /** The sessions that own ephemerals. */
  ephemeralOwners(): Iterable<bigint> {
    return this.owned.bySession.keys();
  }

  /** Returns the paths of a session's ephemeral nodes, in the iteration order of ZooKeeper's internal set. */
  ephemeralsOf(sessionId: bigint): string[] {
    return this.owned.bySession.get(sessionId)?.toArray() ?? [];
  }

  /** Returns the first `countMax` paths of `ephemeralsOf`. */
  someEphemeralsOf(sessionId: bigint, countMax: number): string[] {
    return this.owned.bySession.get(sessionId)?.first(countMax) ?? [];
  }

  ephemeralCountOf(sessionId: bigint): number {
    return this.owned.bySession.get(sessionId)?.size ?? 0;
  }

  /**
   * Like `ephemeralsOf`, but in the order of ZooKeeper's getEphemerals, which iterates over a copy of the
   * set.
   */
  ephemeralsAsShown(sessionId: bigint): string[] {
    return this.owned.bySession.get(sessionId)?.toArrayOfClone() ?? [];
  }

  /**
   * Returns a mutable copy of a session's set of ephemeral nodes. ZooKeeper also uses the copy's iteration
   * order when it closes a session.
   */
  copyOfEphemerals(sessionId: bigint): JavaHashSet {
    return this.owned.bySession.get(sessionId)?.clone() ?? new JavaHashSet(16);
  }

  /**
   * Returns the expired containers and TTL nodes that have no children (ContainerManager.getCandidates).
   * Checks all nodes if `look` is omitted, or otherwise the next `countMax` nodes of that scan. `ageMs`
   * returns the age of a timestamp, which lets the caller compensate for clock jumps.
   */
  expiredContainers(
    nowWallMs: number,
    maxNeverUsedMs: number,
    look = this.lookAtContainers(),
    countMax = Infinity,
    ageMs = (timeMs: number): number => nowWallMs - timeMs,
  ): string[] {
    // The deletion order is visible in zxids and watch events, so it must match ZooKeeper's.
    const due = new JavaHashSet(16);
    for (const path of this.owned.timed.expired(look, ageMs, maxNeverUsedMs, countMax)) due.add(path);
    return due.toArray();
  }

  /** Starts an incremental scan to pass to `expiredContainers`. */
  lookAtContainers(): TimedLook {
    return this.owned.timed.look();
  }

  /**
   * Returns the nearest path with a quota, either `path` or one of its ancestors, or null if there is none.
   */
  quotaPrefix(path: string): string | null {
    return this.quotas.prefixOf(path);
  }

  /**
   * Returns the limits and usage of the quota at `prefix`, or null if the limits znode is missing. `stats` is
   * null if the stats znode is missing.
   */
  quotaOf(prefix: string): ReturnType<QuotaBook["limitsAndStats"]> {
    return this.quotas.limitsAndStats(prefix);
  }

  /** Paths of the znodes that store quota limits and usage. */
  get quotaTextPaths(): ReadonlySet<string> {
    return this.quotas.textPaths;
  }

  // ---- digest

  /** Returns the tree digest (version 2) as an unsigned 64-bit integer. */
  digest(): bigint {
    return this.digests.sum.toBigInt();
  }

  /**
   * Returns whether a digest from a leader, log, or snapshot matches this tree, with paths encoded in any
   * known JVM default charset. All comparisons against these digests must use this method. `owesDigests` must
   * be false.
   */
  matchesDigest(expected: bigint): boolean {
    return this.digests.matches(expected);
  }

  /**
   * Returns 0 if `matchesDigest` is true. Otherwise, returns `expected` minus the digest in the charset that
   * last matched.
   */
  digestGap(expected: bigint): bigint {
    return this.digests.gapTo(expected);
  }

  /** Returns a mask of the bits in a znode's digest that flip under the charset that last matched. */
  charsetMask(ref: NodeRef): number {
    return this.digests.charsetMask(ref);
  }

  /** Whether the digest depends on the charset. The first call scans the tree. */
  hasNonAsciiPaths(): boolean {
    return this.digests.hasNonAsciiPaths();
  }

  /** The running sum that `prep` uses to predict the digests of its transactions. */
  get digestSum(): DigestSum {
    return this.digests.sum;
  }

  /** Whether any deferred znode digests remain to be computed. */
  get owesDigests(): boolean {
    return this.digests.isOwed;
  }
}
