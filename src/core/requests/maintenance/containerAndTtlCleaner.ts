import type { Clock } from "../../clock.ts";
import { JavaHashSet } from "../../jvm/hashSet.ts";
import type { ExpiryScan } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";

/** Options for `ContainerCleaner`. */
interface ContainerCleanerOptions {
  readonly containerCheckIntervalMs: number;
  readonly maxContainersPerMinute: number;
  readonly containerMaxNeverUsedMs: number;
}

/** Deletes an expired znode. `mzxid` is the znode's mzxid at the time of the scan. */
type RemoveCallback = (path: string, mzxid: bigint) => void;

/**
 * Per-tick limits on scanning and on removing containers and TTL nodes. Each limit corresponds to a few
 * milliseconds of work.
 */
export const maxScansPerTick = 5000;
const maxRemovalsPerTick = 500;
/** Maximum number of expired nodes to collect before the scan pauses to remove them. */
const maxCandidates = 10_000;

/**
 * Removes expired TTL nodes and containers whose last child has been deleted (ContainerManager). Scans once
 * per interval and removes at most `maxContainersPerMinute` nodes per minute. A limit of 0 disables removal
 * (ZooKeeper fails with a division by zero), and a negative limit means unlimited. The scan runs in batches
 * so that a large tree does not block clients.
 */
export class ContainerCleaner {
  readonly #tree: Tree;
  readonly #options: ContainerCleanerOptions;
  readonly #clock: Clock;
  /** DIFFERS: ZooKeeper counts a forward clock jump as elapsed time, which can expire all TTL nodes. */
  readonly #jumpDetector: ClockJumpDetector;
  readonly #remove: RemoveCallback;
  readonly #minRemovalIntervalMs: number;
  /** The scan in progress, or null between scans. */
  #scan: ExpiryScan | null = null;
  /** Expired nodes found by the scan, in the order in which ZooKeeper removes them. */
  #candidates = new JavaHashSet(16);
  /** Paths of the expired nodes to remove, in reverse order of removal. */
  #removalQueue: string[] = [];
  /** The mzxid of each node in `#candidates` or `#removalQueue`. */
  readonly #mzxidByPath = new Map<string, bigint>();
  #nextCheckMs: number;
  #nextRemovalMs = 0;

  constructor(tree: Tree, options: ContainerCleanerOptions, clock: Clock, remove: RemoveCallback) {
    this.#tree = tree;
    this.#options = options;
    this.#clock = clock;
    this.#jumpDetector = new ClockJumpDetector(clock);
    this.#remove = remove;
    this.#minRemovalIntervalMs = Math.max(0, 60_000 / options.maxContainersPerMinute);
    const isDisabled = options.maxContainersPerMinute === 0;
    this.#nextCheckMs = isDisabled ? Infinity : clock.monotonicMs + options.containerCheckIntervalMs;
  }

  get nextDueMs(): number {
    if (this.#removalQueue.length > 0) return this.#nextRemovalMs;
    return this.#scan === null ? this.#nextCheckMs : 0;
  }

  tick(): void {
    const nowMs = this.#clock.monotonicMs;
    if (this.#removalQueue.length === 0) this.#advanceScan(nowMs);
    for (let i = 0; i < maxRemovalsPerTick && nowMs >= this.#nextRemovalMs; i++) {
      const path = this.#removalQueue.pop();
      if (path === undefined) return;
      this.#remove(path, this.#mzxidByPath.get(path) ?? 0n);
      this.#mzxidByPath.delete(path);
      this.#nextRemovalMs += this.#minRemovalIntervalMs;
    }
  }

  /** Continues the current scan, or starts a new one if it is due. */
  #advanceScan(nowMs: number): void {
    if (this.#scan === null) {
      if (nowMs < this.#nextCheckMs) return;
      this.#nextCheckMs = nowMs + this.#options.containerCheckIntervalMs;
      this.#scan = this.#tree.startContainerScan();
    }
    this.#jumpDetector.poll();
    const { containerMaxNeverUsedMs } = this.#options;
    const { wallMs } = this.#clock;
    for (const path of this.#tree.findExpiredContainers(
      wallMs,
      containerMaxNeverUsedMs,
      this.#scan,
      maxScansPerTick,
      (timeMs) => this.#jumpDetector.getAgeMs(timeMs),
    )) {
      this.#candidates.add(path);
      this.#mzxidByPath.set(path, this.#tree.getMzxid(this.#tree.find(path)));
    }
    if (!this.#scan.isDone && this.#candidates.size < maxCandidates) return;
    if (this.#scan.isDone) this.#scan = null;
    this.#removalQueue = this.#candidates.toArray().reverse();
    this.#candidates = new JavaHashSet(16);
    this.#nextRemovalMs = nowMs;
  }
}

/** Minimum wall-clock change that counts as a jump. Routine adjustments are only a few milliseconds. */
const minJumpMs = 5000;
/** Maximum number of clock jumps to track. Further jumps are merged into the last entry. */
const maxJumps = 16;

/**
 * A forward jump of the wall clock by `deltaMs`. `startWallMs` is an upper bound on the timestamps taken
 * before the jump.
 */
interface ClockJump {
  startWallMs: number;
  deltaMs: number;
}

/**
 * Computes the age of a wall-clock timestamp, ignoring forward clock jumps. Call `poll` periodically. A
 * backward jump discards all recorded jumps, because it is unknown whether the clock was correct before or
 * after it.
 */
export class ClockJumpDetector {
  readonly #clock: Clock;
  #lastWallMs: number;
  #lastMonotonicMs: number;
  #jumps: ClockJump[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lastWallMs = clock.wallMs;
    this.#lastMonotonicMs = clock.monotonicMs;
  }

  /**
   * Detects a jump by comparing how far the wall clock and the monotonic clock have advanced since the last
   * call.
   */
  poll(): void {
    const { wallMs, monotonicMs } = this.#clock;
    const deltaMs = wallMs - this.#lastWallMs - (monotonicMs - this.#lastMonotonicMs);
    this.#lastWallMs = wallMs;
    this.#lastMonotonicMs = monotonicMs;
    if (deltaMs <= -minJumpMs) this.#jumps = [];
    if (deltaMs < minJumpMs) return;
    const lastJump = this.#jumps.at(-1);
    if (lastJump === undefined || this.#jumps.length < maxJumps)
      this.#jumps.push({ startWallMs: wallMs - deltaMs, deltaMs });
    else {
      lastJump.startWallMs = wallMs - deltaMs;
      lastJump.deltaMs += deltaMs;
    }
  }

  /** Returns the time elapsed since a wall-clock timestamp, in ms. */
  getAgeMs(timeMs: number): number {
    let ageMs = this.#clock.wallMs - timeMs;
    for (const { startWallMs, deltaMs } of this.#jumps) if (timeMs <= startWallMs) ageMs -= deltaMs;
    return ageMs;
  }
}
