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

/** Deletes a znode that had this mzxid when the scan found it expired. */
type Remove = (path: string, mzxid: bigint) => void;

/**
 * Maximum number of containers and TTL nodes that one tick examines, and that it removes. Each takes some
 * milliseconds of work.
 */
export const lookedAtPerTick = 5000;
const removedPerTick = 500;
/** Once this many expired nodes are found, they are removed before the scan continues. */
const dueMax = 10_000;

/**
 * Removes containers that have lost their last child, and TTL nodes whose time is over (ContainerManager). It
 * scans all of them at each interval and removes at most containersPerMinuteMax per minute. With 0 it removes
 * none; Apache fails there with a division by zero. With a negative value there is no limit. There may be a
 * million nodes, so clients are served between the parts of a scan.
 */
export class ContainerCleaner {
  readonly #tree: Tree;
  readonly #options: ContainerOptions;
  readonly #clock: Clock;
  /** DIFFERS: Apache deletes all TTL nodes when somebody sets the clock forward. */
  readonly #jumps: ClockJumps;
  readonly #remove: Remove;
  readonly #minIntervalMs: number;
  /** The scan in progress; null between two scans. */
  #look: TimedLook | null = null;
  /** The expired nodes that the scan has found, in the order in which Apache removes them. */
  #found = new JavaHashSet(16);
  /** The nodes to remove. The next one is the last. */
  #due: string[] = [];
  /** The mzxid of each node that is found or due. */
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

  /** Continues the scan, and begins a new one when it is time. */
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
