import { PathTrie } from "./pathTrie.ts";
import { StatsTrack } from "./statsTrack.ts";
import {
  limitNodeName,
  limitsPath,
  quotaRoot,
  statNodeName,
  statsPath,
  trimQuotaPath,
} from "./quotaPaths.ts";
import { noNode } from "../nodeRef.ts";
import type { NodeTable } from "../nodeTable.ts";

/**
 * Tracks the subtrees that have a quota and maintains the usage counters in their zookeeper_stats nodes. Each
 * server computes usage locally. Usage updates are not logged, do not change the version or trigger watches,
 * and are not part of the digest (spec/client.md#quota).
 */
export class QuotaBook {
  readonly #nodes: NodeTable;
  readonly #trie = new PathTrie();
  readonly #textPaths = new Set<string>();

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  clear(): void {
    this.#trie.clear();
    this.#textPaths.clear();
  }

  /** Paths of all zookeeper_limits and zookeeper_stats znodes under /zookeeper/quota. */
  get textPaths(): ReadonlySet<string> {
    return this.#textPaths;
  }

  /**
   * Returns the nearest path with a quota, either `path` or one of its ancestors, or null if there is none.
   */
  prefixOf(path: string): string | null {
    if (this.#trie.size === 0) return null;
    const prefix = this.#trie.findMaxPrefix(path);
    return prefix === "/" || prefix === "" ? null : prefix;
  }

  /** Accounts for a new znode. `slash` is the index of the last slash in its path. */
  created(path: string, slash: number, size: number): void {
    if (slash >= quotaRoot.length && path.startsWith(quotaRoot)) {
      const name = path.slice(slash + 1);
      const parent = path.slice(0, slash);
      if (name === limitNodeName) this.#trie.addPath(trimQuotaPath(parent));
      if (name === statNodeName) this.#recount(trimQuotaPath(parent));
      if (isTextName(name) && path[quotaRoot.length] === "/") this.#textPaths.add(path);
    }
    this.#update(path, size, 1);
  }

  deleted(path: string, slash: number, size: number): void {
    if (path.startsWith("/zookeeper")) {
      if (path.slice(slash + 1) === limitNodeName) this.#trie.deletePath(trimQuotaPath(path.slice(0, slash)));
      this.#textPaths.delete(path);
    }
    this.#update(path, -size, -1);
  }

  dataChanged(path: string, growth: number): void {
    this.#update(path, growth, 0);
  }

  /** Registers all limits nodes and recomputes the usage of their subtrees after a snapshot is loaded. */
  rebuild(): void {
    this.clear();
    // Avoid recursion, because clients control the depth of the quota tree.
    const open = [this.#nodes.find(quotaRoot)];
    for (let node = open.pop(); node !== undefined; node = open.pop()) {
      if (node === noNode) continue;
      if (isTextName(this.#nodes.names.nameOf(node))) this.#textPaths.add(this.#nodes.names.pathOf(node));
      if (this.#nodes.childCount(node) === 0) this.#register(this.#nodes.names.pathOf(node));
      else this.#nodes.forEachChild(node, (child) => void open.push(child));
    }
  }

  /** Registers the subtree that a limits node applies to. Does nothing if `path` is not a limits node. */
  #register(path: string): void {
    const end = `/${limitNodeName}`;
    if (!path.endsWith(end)) return;
    const real = path.slice(quotaRoot.length, path.indexOf(end));
    this.#recount(real);
    this.#trie.addPath(real);
  }

  #update(path: string, bytes: number, count: number): void {
    if (this.#trie.size === 0) return;
    const prefix = this.prefixOf(path);
    if (prefix === null) return;
    const slot = this.#nodes.find(statsPath(prefix));
    if (slot === noNode) return;
    const stats = StatsTrack.parse(this.#nodes.data.get(slot));
    stats.count += BigInt(count);
    stats.bytes += BigInt(bytes);
    this.#nodes.data.set(slot, stats.toBytes());
  }

  #recount(path: string): void {
    const slot = this.#nodes.find(statsPath(path));
    if (slot === noNode) return;
    let count = 0;
    let bytes = 0;
    const top = this.#nodes.find(path);
    const open = top === noNode ? [] : [top];
    for (let at = open.pop(); at !== undefined; at = open.pop()) {
      count++;
      bytes += this.#nodes.data.lengthOf(at);
      this.#nodes.forEachChild(at, (child) => void open.push(child));
    }
    const stats = StatsTrack.parse(null);
    stats.count = BigInt(count);
    stats.bytes = BigInt(bytes);
    this.#nodes.data.set(slot, stats.toBytes());
  }

  /**
   * Returns a quota's limits and usage, or null if it has no limits node. `stats` is null if it has no stats
   * node.
   */
  limitsAndStats(prefix: string): { limits: StatsTrack; stats: StatsTrack | null } | null {
    const limits = this.#nodes.find(limitsPath(prefix));
    const stats = this.#nodes.find(statsPath(prefix));
    if (limits === noNode) return null;
    return {
      limits: StatsTrack.parse(this.#nodes.data.get(limits)),
      stats: stats === noNode ? null : StatsTrack.parse(this.#nodes.data.get(stats)),
    };
  }
}

function isTextName(name: string): boolean {
  return name === limitNodeName || name === statNodeName;
}
