import { assert } from "../assert.ts";
import { JavaHashSet } from "../java/javaHashSet.ts";
import { ttlMsAt, type OwnerKind } from "../znode/ephemeralOwner.ts";
import type { NodeTable } from "./nodeTable.ts";
import { noNode, type TimedLook } from "./nodeRef.ts";
import { StatOffset } from "../znode/statLayout.ts";

/** Tracks the paths of znodes that have an owner: ephemerals (by session), containers, and TTL nodes. */
export class OwnedNodes {
  readonly timed: TimedNodes;
  readonly bySession = new Map<bigint, JavaHashSet>();
  #ephemerals = 0;

  constructor(nodes: NodeTable) {
    this.timed = new TimedNodes(nodes);
  }

  get ephemeralsCount(): number {
    return this.#ephemerals;
  }

  clear(): void {
    this.timed.clear();
    this.bySession.clear();
    this.#ephemerals = 0;
  }

  add(path: string, kind: OwnerKind, owner: bigint): void {
    if (kind === "void") return;
    if (kind !== "normal") return this.timed.add(path, kind);
    let paths = this.bySession.get(owner);
    if (paths === undefined) this.bySession.set(owner, (paths = new JavaHashSet(16)));
    if (paths.add(path)) this.#ephemerals++;
  }

  delete(path: string, kind: Exclude<OwnerKind, "void">, owner: bigint): void {
    if (kind !== "normal") return this.timed.delete(path, kind);
    const paths = this.bySession.get(owner);
    if (paths === undefined || !paths.delete(path)) return;
    assert(this.#ephemerals > 0, "an ephemeral was deleted that was not counted");
    this.#ephemerals--;
    if (paths.size === 0) this.bySession.delete(owner);
  }
}

/** Tracks the paths of containers and TTL nodes to find expired ones (ContainerManager.getCandidates). */
export class TimedNodes {
  readonly #nodes: NodeTable;
  readonly #containers = new Set<string>();
  readonly #ttls = new Set<string>();

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  clear(): void {
    this.#containers.clear();
    this.#ttls.clear();
  }

  add(path: string, kind: "container" | "ttl"): void {
    (kind === "container" ? this.#containers : this.#ttls).add(path);
  }

  delete(path: string, kind: "container" | "ttl"): void {
    (kind === "container" ? this.#containers : this.#ttls).delete(path);
  }

  look(): TimedLook {
    return { containers: this.#containers.values(), ttls: this.#ttls.values(), isOver: false };
  }

  /** Advances the scan by up to `countMax` nodes and returns those that have expired. */
  expired(
    look: TimedLook,
    ageMs: (timeMs: number) => number,
    maxNeverUsedMs: number,
    countMax: number,
  ): string[] {
    const due: string[] = [];
    for (let count = 0; count < countMax; count++) {
      const container = look.containers.next();
      if (container.done !== true) {
        if (this.#isContainerDue(container.value, ageMs, maxNeverUsedMs)) due.push(container.value);
        continue;
      }
      const ttl = look.ttls.next();
      if (ttl.done === true) {
        look.isOver = true;
        break;
      }
      if (this.#isTtlOver(ttl.value, ageMs)) due.push(ttl.value);
    }
    return due;
  }

  #isContainerDue(path: string, ageMs: (timeMs: number) => number, maxNeverUsedMs: number): boolean {
    const slot = this.#nodes.find(path);
    if (slot === noNode || this.#nodes.childCount(slot) > 0) return false;
    const stats = this.#nodes.statBlock(slot);
    const at = this.#nodes.statAt(slot);
    if (stats.int(at + StatOffset.cversion) > 0) return true;
    return maxNeverUsedMs !== 0 && ageMs(Number(stats.long(at + StatOffset.mtime))) > maxNeverUsedMs;
  }

  #isTtlOver(path: string, ageMs: (timeMs: number) => number): boolean {
    const slot = this.#nodes.find(path);
    if (slot === noNode || this.#nodes.childCount(slot) > 0) return false;
    const stats = this.#nodes.statBlock(slot);
    const at = this.#nodes.statAt(slot);
    const ttlMs = ttlMsAt(stats, at + StatOffset.ephemeralOwner);
    return ttlMs !== 0 && ageMs(Number(stats.long(at + StatOffset.mtime))) > ttlMs;
  }
}
