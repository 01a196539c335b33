import type { Clock } from "../../clock.ts";
import { ClockJumps } from "./clockJumps.ts";
import { JavaHashSet } from "../../java/javaHashSet.ts";
import type { TimedLook } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";

/** The options that the cleaner needs. */
interface ContainerOptions {
  readonly containerCheckIntervalMs: number;
  readonly containersPerMinuteMax: number;
  readonly containerMaxNeverUsedMs: number;
}

/** Deletes an expired znode. `mzxid` is the value that the znode had when the scan found it. */
type Remove = (path: string, mzxid: bigint) => void;

/**
 * Maximum number of containers and TTL nodes examined per tick, and removed per tick. Each limit corresponds
 * to a few milliseconds of work.
 */
export const lookedAtPerTick = 5000;
const removedPerTick = 500;
/** Once this many expired nodes are found, they are removed before the scan continues. */
const dueMax = 10_000;

/**
 * Removes containers whose last child has been deleted, and expired TTL nodes (ContainerManager). Scans all
 * of them once per interval and removes at most containersPerMinuteMax per minute. A value of 0 disables
 * removal (ZooKeeper fails with a division by zero), and a negative value means no limit. There may be a
 * million nodes, so the scan runs in batches and clients are served in between.
 */
export class ContainerCleaner {
  readonly #tree: Tree;
  readonly #options: ContainerOptions;
  readonly #clock: Clock;
  /** DIFFERS: ZooKeeper deletes all TTL nodes when the clock jumps forward. */
  readonly #jumps: ClockJumps;
  readonly #remove: Remove;
  readonly #minIntervalMs: number;
  /** The scan in progress, or null between scans. */
  #look: TimedLook | null = null;
  /** Expired nodes found by the scan, in the order in which ZooKeeper removes them. */
  #found = new JavaHashSet(16);
  /** Nodes to remove, starting from the end of the array. */
  #due: string[] = [];
  /** The mzxid of each node in `#found` or `#due`. */
  readonly #mzxidByPath = new Map<string, bigint>();
  #nextCheckMs: number;
  #nextRemovalMs = 0;

  constructor(tree: Tree, options: ContainerOptions, clock: Clock, remove: Remove) {
    this.#tree = tree;
    this.#options = options;
    this.#clock = clock;
    this.#jumps = new ClockJumps(clock);
    this.#remove = remove;
    this.#minIntervalMs = Math.max(0, 60_000 / options.containersPerMinuteMax);
    const never = options.containersPerMinuteMax === 0;
    this.#nextCheckMs = never ? Infinity : clock.monotonicMs + options.containerCheckIntervalMs;
  }

  get nextDueMs(): number {
    if (this.#due.length > 0) return this.#nextRemovalMs;
    return this.#look === null ? this.#nextCheckMs : 0;
  }

  tick(): void {
    const now = this.#clock.monotonicMs;
    if (this.#due.length === 0) this.#lookOn(now);
    for (let i = 0; i < removedPerTick && now >= this.#nextRemovalMs; i++) {
      const path = this.#due.pop();
      if (path === undefined) return;
      this.#remove(path, this.#mzxidByPath.get(path) ?? 0n);
      this.#mzxidByPath.delete(path);
      this.#nextRemovalMs += this.#minIntervalMs;
    }
  }

  /** Continues the current scan, or starts a new one if it is due. */
  #lookOn(now: number): void {
    if (this.#look === null) {
      if (now < this.#nextCheckMs) return;
      this.#nextCheckMs = now + this.#options.containerCheckIntervalMs;
      this.#look = this.#tree.lookAtContainers();
    }
    this.#jumps.look();
    const { containerMaxNeverUsedMs } = this.#options;
    const { wallMs } = this.#clock;
    for (const path of this.#tree.expiredContainers(
      wallMs,
      containerMaxNeverUsedMs,
      this.#look,
      lookedAtPerTick,
      (timeMs) => this.#jumps.ageMs(timeMs),
    )) {
      this.#found.add(path);
      this.#mzxidByPath.set(path, this.#tree.mzxid(this.#tree.find(path)));
    }
    if (!this.#look.isOver && this.#found.size < dueMax) return;
    if (this.#look.isOver) this.#look = null;
    this.#due = this.#found.toArray().reverse();
    this.#found = new JavaHashSet(16);
    this.#nextRemovalMs = now;
  }
}
