import type { ACL } from "../../../protocol/records/client.ts";
import { effectOfContent, effectOfField } from "../znode/digestEffects.ts";
import { ownerKindAt, type OwnerKind, type OwnerRules } from "../znode/ephemeralOwner.ts";
import { noNode, type NodeRef, type KnownDigests } from "../tree/nodeRef.ts";
import { StatBlock, StatOffset } from "../znode/statLayout.ts";
import { noStatCell, type StatCells } from "./statCells.ts";

const nobody: readonly ACL[] = [];
const noStat = new StatBlock(1);

/**
 * The state of a znode after all in-flight proposals are applied (the latest ChangeRecord for its path in
 * PrepRequestProcessor). Proposals modify it in place, under the control of `OutstandingChanges`.
 */
export class PendingNode {
  readonly path: string;
  /** See `PathLook.hash`. */
  readonly hash: number;
  /** See KnownDigests. */
  slot: NodeRef;
  isDeleted = false;
  childCount = 0;
  acl: readonly ACL[];
  dataLength = 0;
  /** `contentDigest` of the path and data. Meaningless if digests are disabled. */
  content = 0;
  /** The node's digest, or 0 if the node is deleted. Updated on every stat change. */
  digest = 0;
  /** The digest before the current operation. */
  digestBefore = 0;
  /** CRC-32 of the path, if already computed. */
  pathCrc: number | undefined = undefined;
  /**
   * True if the node was created with an ephemeral mode, regardless of the opcode. Creating children under it
   * is rejected while the create is in flight.
   */
  refusesChildren = false;
  /** Number of in-flight changes to this node. If 0, this object is just a copy of the tree's state. */
  changeCount = 0;
  /** Sequence number of the last multi that modified this node. */
  multi = 0;
  /** Used by PendingNodeTable. */
  nextInBucket: PendingNode | null = null;
  /**
   * The block that contains the stat, and the stat's offset. Refers to the tree's block until the stat is
   * modified.
   */
  stats: StatBlock;
  statAt: number;
  #cell = noStatCell;

  constructor(
    path: string,
    hash: number,
    slot: NodeRef,
    acl: readonly ACL[],
    stats: StatBlock,
    statAt: number,
  ) {
    this.path = path;
    this.hash = hash;
    this.slot = slot;
    this.acl = acl;
    this.stats = stats;
    this.statAt = statAt;
  }

  /**
   * Returns a placeholder for a nonexistent znode. `OutstandingChanges.make` can turn it into a new znode.
   */
  static missing(path: string, hash: number): PendingNode {
    const node = new PendingNode(path, hash, noNode, nobody, noStat, 0);
    node.isDeleted = true;
    return node;
  }

  /** Copies the stat into a private slot so that it can be modified. */
  ownStat(cells: StatCells): void {
    if (this.#cell !== noStatCell) return;
    this.#cell = cells.takeCopy(this.stats, this.statAt);
    this.stats = cells.blockOf(this.#cell);
    this.statAt = cells.offsetOf(this.#cell);
  }

  /** Frees the private stat slot after the last change is applied. */
  release(cells: StatCells): void {
    if (this.#cell !== noStatCell) cells.give(this.#cell);
    this.#cell = noStatCell;
  }

  /** Returns a 32-bit field of the stat. `offset` is a StatOffset value. */
  int(offset: number): number {
    return this.stats.int(this.statAt + offset);
  }

  setInt(offset: number, value: number): void {
    const at = this.statAt + offset;
    this.digest ^= effectOfField(offset, this.stats.int(at) ^ value);
    this.stats.setInt(at, value);
  }

  /** Sets a 64-bit field of the stat. */
  setLong(offset: number, value: bigint): void {
    const { stats } = this;
    const at = this.statAt + offset;
    const high = stats.int(at);
    const low = stats.int(at + 4);
    stats.setLong(at, value);
    this.digest ^=
      effectOfField(offset, high ^ stats.int(at)) ^ effectOfField(offset + 4, low ^ stats.int(at + 4));
  }

  /** Sets the `contentDigest` of the new data. */
  setContent(content: number): void {
    this.digest ^= effectOfContent(this.content ^ content);
    this.content = content;
  }

  ownerKind(rules: OwnerRules): OwnerKind {
    return ownerKindAt(this.stats, this.statAt + StatOffset.ephemeralOwner, rules);
  }

  /** Returns the values that the tree would otherwise recompute when it applies the current operation. */
  known(): KnownDigests {
    return { slot: this.slot, hash: this.hash, content: this.content, digest: this.digest };
  }
}
