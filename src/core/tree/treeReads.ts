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

/** The settings for reading owners, and whether digests are enabled. */
export interface TreeRules extends OwnerRules {
  readonly digestEnabled: boolean;
  /** Returns the charsets besides UTF-8 and US-ASCII in which a JVM may have computed a digest. */
  readonly legacyCharsets?: () => readonly JvmCharset[];
}

/** The data of the tree in memory, and all methods that read it. `DataTree` adds the changes. */
export class TreeReads {
  /** Only for this folder and the tests of the storage. */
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
   * Joins the gaps that deleted znodes have left, in parts of a fraction of a millisecond. Otherwise only
   * names and data of the same size could use them. The tree may change between two parts. Returns the number
   * of released blocks of 64 KiB.
   */
  compact(): Generator<undefined, number> {
    return this.nodes.compact();
  }

  // ---- one znode

  find(path: string): NodeRef {
    return this.nodes.find(path === "/" ? "" : path);
  }

  /** Finds a path, or its first `length` units, for prep. The result is valid until the next call. */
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
   * Appends the Stat that clients see, 68 bytes. It has the external cversion, and ephemeralOwner 0 for
   * containers and TTL nodes.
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

  /** Appends the data as a jute buffer. Null has the length -1. */
  writeData(ref: NodeRef, writer: JuteWriter): void {
    this.nodes.data.write(ref, writer);
  }

  /**
   * Appends the names of the children as a vector, in the order of a Java HashSet. Returns their total
   * length.
   */
  writeChildren(ref: NodeRef, writer: JuteWriter): number {
    return this.nodes.writeChildren(ref, writer);
  }

  /** Returns the block with the persisted stat, which begins at `statAt`. Only the tree writes to it. */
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

  /** `contentDigest` of path and data. Has no meaning if digests are disabled. */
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

  /** Returns a 64-bit field of the stat. `offset` is one of StatOffset. */
  protected long(ref: NodeRef, offset: number): bigint {
    return this.nodes.statBlock(ref).long(this.nodes.statAt(ref) + offset);
  }

  // ---- sets of znodes

  /** Number of znodes as Apache counts them: its map has the root under "" and "/". */
  get nodeCount(): number {
    return this.nodes.size + 1;
  }

  /** Counts the znodes with more than `limitBytes` of data and names the largest. Null if there are none. */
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

  /** Number of descendants at all depths, as getAllChildrenNumber counts them. */
  allChildrenNumber(path: string): number {
    // Apache's map has the root under "" and "/", so the result for "" includes "/"
    // (spec/client.md#get-all-children-number).
    if (path === "/") return this.nodes.size - 1;
    if (path === "") return this.nodes.size;
    const start = this.nodes.find(path);
    return start === noNode ? 0 : this.nodes.countBelow(start);
  }

  get ephemeralsCount(): number {
    return this.owned.ephemeralsCount;
  }

  /** The ephemerals of each session that has any. For walks that pause. */
  get ephemeralsBySession(): ReadonlyMap<bigint, Pick<JavaHashSet, "portions">> {
    return this.owned.bySession;
  }

  /** The sessions that own ephemerals. */
  ephemeralOwners(): Iterable<bigint> {
    return this.owned.bySession.keys();
  }

  /** Paths of a session's ephemerals, in the order of Apache's own set. */
  ephemeralsOf(sessionId: bigint): string[] {
    return this.owned.bySession.get(sessionId)?.toArray() ?? [];
  }

  /** The first `countMax` of them. */
  someEphemeralsOf(sessionId: bigint, countMax: number): string[] {
    return this.owned.bySession.get(sessionId)?.first(countMax) ?? [];
  }

  ephemeralCountOf(sessionId: bigint): number {
    return this.owned.bySession.get(sessionId)?.size ?? 0;
  }

  /** The same paths in the order that Apache's getEphemerals shows, which is that of a copy of the set. */
  ephemeralsAsShown(sessionId: bigint): string[] {
    return this.owned.bySession.get(sessionId)?.toArrayOfClone() ?? [];
  }

  /** That copy itself, for the caller to change. Apache also closes sessions in its order. */
  copyOfEphemerals(sessionId: bigint): JavaHashSet {
    return this.owned.bySession.get(sessionId)?.clone() ?? new JavaHashSet(16);
  }

  /**
   * Returns containers and TTL nodes that are due and have no children (ContainerManager.getCandidates).
   * Without `look` all of them are checked, otherwise the next `countMax` of the walk. `ageMs` tells how old
   * something is, for a clock that has jumped.
   */
  expiredContainers(
    nowWallMs: number,
    maxNeverUsedMs: number,
    look = this.lookAtContainers(),
    countMax = Infinity,
    ageMs = (timeMs: number): number => nowWallMs - timeMs,
  ): string[] {
    // The order of the deletions is visible in zxids and events, so it has to be Apache's.
    const due = new JavaHashSet(16);
    for (const path of this.owned.timed.expired(look, ageMs, maxNeverUsedMs, countMax)) due.add(path);
    return due.toArray();
  }

  /** Begins a walk that `expiredContainers` continues. */
  lookAtContainers(): TimedLook {
    return this.owned.timed.look();
  }

  /** The longest path with a quota that is `path` or above it; null if there is none. */
  quotaPrefix(path: string): string | null {
    return this.quotas.prefixOf(path);
  }

  /** Limits and running counts of the quota at `prefix`. Each one is null if its znode is missing. */
  quotaOf(prefix: string): ReturnType<QuotaBook["limitsAndStats"]> {
    return this.quotas.limitsAndStats(prefix);
  }

  /** Paths of the znodes that hold the limits and counts of quotas. */
  get quotaTextPaths(): ReadonlySet<string> {
    return this.quotas.textPaths;
  }

  // ---- digest

  /** The digest of the tree, version 2, as unsigned 64 bits. */
  digest(): bigint {
    return this.digests.sum.toBigInt();
  }

  /**
   * Whether a digest from a leader, a log or a snapshot is the digest of this tree, with paths in any known
   * default charset of a JVM. Every check of such a digest must use this method. `owesDigests` must be false.
   */
  matchesDigest(expected: bigint): boolean {
    return this.digests.matches(expected);
  }

  /** Returns 0 if `matchesDigest`, otherwise `expected` minus the digest in the charset that matched last. */
  digestGap(expected: bigint): bigint {
    return this.digests.gapTo(expected);
  }

  /** Returns the bits of a znode's digest that are flipped in the charset that matched last. */
  charsetMask(ref: NodeRef): number {
    return this.digests.charsetMask(ref);
  }

  /** Whether the digest depends on the charset. The first call scans the tree. */
  hasNonAsciiPaths(): boolean {
    return this.digests.hasNonAsciiPaths();
  }

  /** The running sum, from which `prep` predicts the digests of its transactions. */
  get digestSum(): DigestSum {
    return this.digests.sum;
  }

  /** Whether the digests of some znodes are still to be computed. */
  get owesDigests(): boolean {
    return this.digests.isOwed;
  }
}
