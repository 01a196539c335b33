import { assert } from "../../util/assert.ts";
import { LargeMap, LargeSet } from "../../util/largeCollections.ts";
import { JavaHashSet } from "../jvm/hashSet.ts";
import { noNode, type ExpiryScan } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";
import { readTtlMs, type OwnerKind } from "./znode/ephemeralOwner.ts";
import { StatOffset } from "./znode/statLayout.ts";

/**
 * Indexes the paths of znodes with a nonzero ephemeralOwner: ephemerals (by session), containers and TTL
 * nodes.
 */
export class OwnerIndex {
  readonly expirableNodes: ExpirableNodes;
  readonly pathsBySession = new LargeMap<bigint, JavaHashSet>();
  #ephemeralCount = 0;

  constructor(nodes: NodeTable) {
    this.expirableNodes = new ExpirableNodes(nodes);
  }

  get ephemeralsCount(): number {
    return this.#ephemeralCount;
  }

  clear(): void {
    this.expirableNodes.clear();
    this.pathsBySession.clear();
    this.#ephemeralCount = 0;
  }

  add(path: string, kind: OwnerKind, owner: bigint): void {
    if (kind === "void") return;
    if (kind !== "normal") return this.expirableNodes.add(path, kind);
    let paths = this.pathsBySession.get(owner);
    if (paths === undefined) this.pathsBySession.set(owner, (paths = new JavaHashSet(16)));
    if (paths.add(path)) this.#ephemeralCount++;
  }

  delete(path: string, kind: Exclude<OwnerKind, "void">, owner: bigint): void {
    if (kind !== "normal") return this.expirableNodes.delete(path, kind);
    const paths = this.pathsBySession.get(owner);
    if (paths === undefined || !paths.delete(path)) return;
    assert(this.#ephemeralCount > 0, "ephemeral count underflow");
    this.#ephemeralCount--;
    if (paths.size === 0) this.pathsBySession.delete(owner);
  }
}

/** Tracks the paths of containers and TTL nodes to find expired ones (ContainerManager.getCandidates). */
export class ExpirableNodes {
  readonly #nodes: NodeTable;
  readonly #containers = new LargeSet<string>();
  readonly #ttlPaths = new LargeSet<string>();

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  clear(): void {
    this.#containers.clear();
    this.#ttlPaths.clear();
  }

  add(path: string, kind: "container" | "ttl"): void {
    (kind === "container" ? this.#containers : this.#ttlPaths).add(path);
  }

  delete(path: string, kind: "container" | "ttl"): void {
    (kind === "container" ? this.#containers : this.#ttlPaths).delete(path);
  }

  startScan(): ExpiryScan {
    return { containers: this.#containers.scan(), ttlPaths: this.#ttlPaths.scan(), isDone: false };
  }

  /** Advances the scan by up to `maxCount` nodes and returns those that have expired. */
  findExpired(
    scan: ExpiryScan,
    getAgeMs: (timeMs: number) => number,
    maxNeverUsedIntervalMs: number,
    maxCount: number,
  ): string[] {
    const expiredPaths: string[] = [];
    for (let count = 0; count < maxCount; count++) {
      const container = scan.containers.next();
      if (container.done !== true) {
        if (this.#isContainerExpired(container.value, getAgeMs, maxNeverUsedIntervalMs))
          expiredPaths.push(container.value);
        continue;
      }
      const ttl = scan.ttlPaths.next();
      if (ttl.done === true) {
        scan.isDone = true;
        break;
      }
      if (this.#isTtlExpired(ttl.value, getAgeMs)) expiredPaths.push(ttl.value);
    }
    return expiredPaths;
  }

  #isContainerExpired(
    path: string,
    getAgeMs: (timeMs: number) => number,
    maxNeverUsedIntervalMs: number,
  ): boolean {
    const slot = this.#nodes.find(path);
    if (slot === noNode || this.#nodes.getChildCount(slot) > 0) return false;
    const statBlock = this.#nodes.getStatBlock(slot);
    const offset = this.#nodes.getStatOffset(slot);
    if (statBlock.getInt(offset + StatOffset.cversion) > 0) return true;
    return (
      maxNeverUsedIntervalMs !== 0 &&
      getAgeMs(Number(statBlock.getLong(offset + StatOffset.mtime))) > maxNeverUsedIntervalMs
    );
  }

  #isTtlExpired(path: string, getAgeMs: (timeMs: number) => number): boolean {
    const slot = this.#nodes.find(path);
    if (slot === noNode || this.#nodes.getChildCount(slot) > 0) return false;
    const statBlock = this.#nodes.getStatBlock(slot);
    const offset = this.#nodes.getStatOffset(slot);
    const ttlMs = readTtlMs(statBlock, offset + StatOffset.ephemeralOwner);
    return ttlMs !== 0 && getAgeMs(Number(statBlock.getLong(offset + StatOffset.mtime))) > ttlMs;
  }
}
