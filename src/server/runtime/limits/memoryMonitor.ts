import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { getHeapStatistics, type HeapInfo } from "node:v8";
import { allocateUninitialized, type Bytes } from "../../../../protocol/jute/strings.ts";
import type { MemoryLevel, MemoryState } from "../../../core/requests/limits/lowMemory.ts";
import { clearTimeout, delay, monotonicMs, setTimeout } from "../../../node/realTime.ts";
import { runGc } from "../../../node/runtimeInternals.ts";
import { bytesPerMebibyte, toMebibytes } from "../../../util/byteSizes.ts";
import { readCgroupMemoryLimitBytes } from "./cgroupMemoryLimit.ts";
import { readOldGenerationBytes } from "./v8HeapLimit.ts";

/**
 * If the process grows even though it has freed memory, that memory is fragmented. Each byte of growth marks
 * this many freed bytes as unusable.
 */
const fragmentationFactor = 8;

/**
 * Estimates the memory that has been freed but is still resident. The allocator returns little to the
 * operating system and reuses this memory first for new data. Node has no API that reports its size, so it is
 * derived from off-heap usage:
 *
 *     resident memory outside the heap = buffers + program, stacks and so on + freed memory
 *
 * The first measurement must be taken before any data is loaded, because only then does it show the program's
 * own overhead.
 */
export class FreedMemoryEstimator {
  /** Off-heap memory other than buffers and freed memory, estimated as the lowest value seen so far. */
  #overheadBytes = Infinity;
  /** Freed memory that is unusable because it is fragmented into small gaps between buffers. */
  #fragmentedBytes = 0;
  #bufferBytes = 0;
  /** Peak off-heap memory of the process. */
  #peakOffHeapBytes = 0;

  /**
   * Returns the amount of usable freed memory, in bytes. If the process grows despite having freed memory,
   * some of that memory is in gaps too small to reuse. The gaps disappear when the surrounding buffers are
   * freed.
   *
   * @param offHeapBytes Resident memory outside the heap.
   *
   * @param bufferBytes Total size of all buffers that are in use or not yet collected.
   */
  update(offHeapBytes: number, bufferBytes: number): number {
    const nonBufferBytes = offHeapBytes - bufferBytes;
    this.#overheadBytes = Math.min(this.#overheadBytes, nonBufferBytes);
    if (bufferBytes < this.#bufferBytes) this.#fragmentedBytes *= bufferBytes / this.#bufferBytes;
    this.#bufferBytes = bufferBytes;
    const growthBytes = Math.max(offHeapBytes - this.#peakOffHeapBytes, 0);
    this.#peakOffHeapBytes += growthBytes;
    this.#fragmentedBytes = Math.min(
      this.#fragmentedBytes + growthBytes * fragmentationFactor,
      nonBufferBytes - this.#overheadBytes,
    );
    return nonBufferBytes - this.#overheadBytes - this.#fragmentedBytes;
  }
}

/** The combined limit for the heap and off-heap znode data. */
export interface MemoryLimit {
  readonly bytes: number;
  /** The JVM option that sets the limit, and where it was specified. */
  readonly origin: string;
}

/** Usage against one memory limit, in bytes. */
export interface MemoryUsage {
  /** Name of the limit for use in messages, including how to raise it. */
  readonly name: string;
  readonly used: number;
  readonly limit: number;
  /** Memory is low when fewer bytes than this are free, regardless of the fraction of the limit in use. */
  readonly lowThreshold?: number;
  /** If true, new watches and data are rejected above this limit, but new sessions are still accepted. */
  readonly isSoft?: boolean;
  /** The part of `used` that new data can reuse without growing the process. */
  readonly freed?: number;
  /** The part of `used` that the operating system cannot reclaim. */
  readonly unreclaimable?: number;
}

/** The bytes in use and the size of each limit in effect. See docs/reference/limits.md#memory-limits. */
export type UsageByLimit = ReadonlyMap<
  "machine" | "js_heap" | "java_heap",
  Pick<MemoryUsage, "used" | "limit">
>;

/**
 * Heap headroom: 40 MB, or a quarter of the heap if that is less. The amount is fixed because the memory
 * needed to process a chunk of requests does not depend on the heap size.
 */
const heapHeadroomBytes = 40 * bytesPerMebibyte;
const heapHeadroomFraction = 0.25;

/**
 * Returns a function that measures memory while excluding most young-generation garbage, which can exceed a
 * small limit. The function runs a minor collection whenever usage has grown by a fifth of the remaining
 * headroom. A minor collection is cheap, because its cost depends only on the surviving objects.
 */
function createMemoryMeter(measure: (statistics: HeapInfo) => number): (limitBytes: number) => number {
  let baselineBytes = 0;
  return (limitBytes) => {
    const usedBytes = measure(getHeapStatistics());
    baselineBytes = Math.min(baselineBytes, usedBytes);
    if (
      usedBytes < limitBytes / 2 ||
      usedBytes - baselineBytes < Math.max((limitBytes - usedBytes) / 5, limitBytes / 50)
    )
      return usedBytes;
    runGc("minor");
    return (baselineBytes = measure(getHeapStatistics()));
  };
}

let exemptBytes = 0;
const exemptBufferSizes = new Map<WeakRef<object>, number>();
const exemptBufferFinalizer = new FinalizationRegistry(forgetExemptBuffer);

function forgetExemptBuffer(reference: WeakRef<object>): void {
  exemptBytes -= exemptBufferSizes.get(reference) ?? 0;
  exemptBufferSizes.delete(reference);
}

/**
 * Allocates a buffer that does not count toward the limit set by JVM options. It is for temporary data with a
 * limit of its own, which must not make the server reject writes.
 */
export function allocateExemptBuffer(size: number): Bytes {
  const bytes = allocateUninitialized(size);
  const reference = new WeakRef(bytes.buffer);
  exemptBytes += size;
  exemptBufferSizes.set(reference, size);
  exemptBufferFinalizer.register(bytes.buffer, reference);
  return bytes;
}

/** Returns the part of V8's external memory that counts toward the limit set by JVM options. */
export function getCountedExternalBytes(heap: HeapInfo): number {
  return Math.max(heap.external_memory - exemptBytes, 0);
}

const measureHeap = createMemoryMeter((heap) => heap.used_heap_size);
const measureHeapAndBuffers = createMemoryMeter(
  (heap) => heap.used_heap_size + getCountedExternalBytes(heap),
);
let oldGenerationBytes: number | undefined;

/** Returns heap usage against the old generation limit, because young objects can be promoted at any time. */
export function getHeapUsage(): MemoryUsage {
  oldGenerationBytes ??= readOldGenerationBytes(getHeapStatistics().heap_size_limit);
  const limit = oldGenerationBytes;
  const used = measureHeap(limit);
  const name = "the heap (raise it with NODE_OPTIONS=--max-old-space-size=<MB>)";
  return { name, used, limit, lowThreshold: Math.min(heapHeadroomBytes, limit * heapHeadroomFraction) };
}

/** How often to reread the total memory limit, which comes from system files and rarely changes. */
const limitRefreshIntervalMs = 60_000;
let cachedTotalMemoryBytes = 0;
let limitReadAtMs = -Infinity;

/** Returns the machine's total memory, or the container's hard limit if that is lower. */
export function getTotalMemoryBytes(): number {
  if (monotonicMs() - limitReadAtMs > limitRefreshIntervalMs) {
    limitReadAtMs = monotonicMs();
    cachedTotalMemoryBytes = Math.min(totalmem(), readCgroupMemoryLimitBytes());
  }
  return cachedTotalMemoryBytes;
}

/** Returns combined heap and off-heap usage against the limit set by JVM options. */
function getConfiguredLimitUsage({ bytes, origin }: MemoryLimit): MemoryUsage {
  const used = measureHeapAndBuffers(bytes);
  return { name: `the limit ${origin}`, used, limit: bytes, isSoft: true };
}

/**
 * Returns the resident memory that the operating system cannot reclaim. The rest is file-backed, mostly the
 * program's code. Returns null if the platform does not report it.
 */
function readAnonymousRss(): number | null {
  if (process.platform !== "linux") return null;
  const match = /^RssAnon:\s+(\d+) kB/m.exec(readFileSync("/proc/self/status", "latin1"));
  return match === null ? null : Number(match[1]) * 1024;
}

const freedMemoryEstimator = new FreedMemoryEstimator();

/**
 * Returns the memory usage of the whole process against the machine or container limit. Znode data is stored
 * off-heap, so heap usage alone does not reflect it. Returns null if usage cannot be determined.
 */
export function getProcessUsage(): MemoryUsage | null {
  try {
    const { rss, arrayBuffers } = process.memoryUsage();
    const unreclaimable = readAnonymousRss() ?? rss;
    const offHeapBytes = unreclaimable - getHeapStatistics().total_physical_size;
    const freed = freedMemoryEstimator.update(offHeapBytes, arrayBuffers);
    return {
      name: "machine or container memory",
      used: rss,
      limit: getTotalMemoryBytes(),
      freed,
      unreclaimable,
    };
  } catch {
    // Measuring reads from /proc, which fails if the process has too many open files.
    return null;
  }
}

/** Runs a full garbage collection. This pauses the process for about one second per gigabyte of heap. */
export function collectGarbage(): void {
  runGc("major");
  // Callers measure at once, but finalizers run in a later iteration of the event loop.
  for (const reference of exemptBufferSizes.keys())
    if (reference.deref() === undefined) forgetExemptBuffer(reference);
}

/** Callbacks that the guard uses to query and notify the server. */
export interface MemoryGuardDeps {
  /** Called after each heap check. */
  onCheck(state: MemoryState): void;
  /** Called with a log message when the memory level changes to `short`, to `full`, or back to `enough`. */
  report(level: MemoryLevel, message: string): void;
  /**
   * Returns the number of objects allocated on behalf of clients, one count per kind. A decrease means that
   * there is garbage to collect.
   */
  getObjectCounts(): readonly number[];
  /** Called every half second while memory is low. Disconnects clients that are not reading their replies. */
  dropSlowClients(): void;
  /** Called on every check. Compacts the gaps left by deleted and resized values. */
  compact(isMemoryLow: boolean): void;
}

/** Access to process memory statistics. Replaced in tests. */
interface ProcessMemory {
  getHeapUsage(): MemoryUsage;
  getProcessUsage(): MemoryUsage | null;
  /** Returns usage against the configured limit, including garbage, or null if no limit is configured. */
  getConfiguredUsage(): MemoryUsage | null;
  collectGarbage(): void;
}

/**
 * The memory level is `short` when less than this fraction of a limit is free, and `full` below half this
 * fraction.
 */
const lowFreeFraction = 0.08;
/**
 * The level returns to `enough` once the memory pressure (the low-memory threshold divided by free memory)
 * falls below this value.
 */
const recoveryPressure = 8 / 15;
/** Small enough that filling the caches cannot take memory from `recoveryPressure` to `short`. */
const cacheFraction = 1 / 16;
/** A single allocation may never grow the heap beyond this fraction of its limit. */
const maxAllocationFraction = 0.95;
/**
 * Freed memory that is still resident counts as free, but total free memory is capped at this multiple of the
 * memory that is actually available. The cap prevents an OOM kill if the freed memory turns out to be
 * unusable.
 */
const maxReusableMemoryFactor = 4;
/** Memory that the operating system needs to keep the program's active code resident. */
const residentCodeBytes = 20 * 1024 * 1024;
/**
 * Once half of the memory is in use, usage is also polled between full checks, because clients can add tens
 * of megabytes per second.
 */
const pollIntervalMs = 100;
const pollsPerCheck = 5;
const checkIntervalMs = pollIntervalMs * pollsPerCheck;
/**
 * Check interval for an idle server with plenty of free memory. It is long because the checks dominate an
 * idle server's CPU time.
 */
const idleIntervalMs = 10_000;
/**
 * The configured limit is raised to at least this multiple of the memory in use after startup, so that
 * existing data never blocks clients.
 */
const startupUsageFactor = 1.5;
/** Bytes received between heap checks. Clients can set thousands of watches within milliseconds. */
const bytesPerPoll = 512 * 1024;
/** Garbage is collected early when any count from `getObjectCounts` drops by this fraction. */
const releasedObjectFraction = 1 / 8;
/**
 * Number of collections to run after objects are released. An object that V8 had already marked as live
 * survives the first.
 */
const collectionsAfterRelease = 2;
const minCollectIntervalMs = 10_000;
/** Above `earlyCollectPressure`, collect garbage each time usage grows by this fraction of the limit. */
const garbageFraction = 0.03;
const earlyCollectPressure = 0.75;
/** Limit garbage collection to 10% of the time after clients have released objects, and 1% otherwise. */
const releasedBackoffFactor = 10;
const collectBackoffFactor = 100;

/**
 * Monitors how close the process is to its memory limits, and rejects requests that need more memory before a
 * limit is reached. The server can then still serve reads and deletes and shut down gracefully, instead of
 * being killed by the runtime or the operating system.
 */
export class MemoryGuard {
  readonly #deps: MemoryGuardDeps;
  readonly #processMemory: ProcessMemory;
  #timer: NodeJS.Timeout | null = null;
  #pollCount = 0;
  #hasActivity = false;
  #isIdle = false;
  #level: MemoryLevel = "enough";
  #pressure = 0;
  #processUsage: MemoryUsage | null = null;
  #hasReportedFull = false;
  #receivedBytes = 0;
  /** Peak values of `getObjectCounts` since the last collection. */
  #peakObjectCounts: readonly number[] = [];
  #lastCollectionMs = -Infinity;
  #collectionDurationMs = 0;
  /** Number of collections pending because clients have released objects. */
  #pendingCollections = 0;
  #minConfiguredLimitBytes = 0;
  /** Lowest process memory usage since the last collection by `#collectEarly`. */
  #lowestUsedBytes = Infinity;
  state: MemoryState = { level: "enough", spareBytes: Infinity };

  constructor(deps: MemoryGuardDeps, processMemory: ProcessMemory) {
    this.#deps = deps;
    this.#processMemory = processMemory;
  }

  /** Measures the memory for monitoring. Memory that new data can reuse counts as free. */
  getUsageByLimit(): UsageByLimit {
    const usages = [
      ["machine", this.#processUsage ?? this.#processMemory.getProcessUsage()],
      ["js_heap", this.#processMemory.getHeapUsage()],
      ["java_heap", this.#getConfiguredUsage()],
    ] as const;
    return new Map(
      usages.flatMap(([name, usage]) =>
        usage === null ? [] : [[name, { used: usage.limit - getFreeBytes(usage), limit: usage.limit }]],
      ),
    );
  }

  /** Called once the data is loaded. */
  start(): void {
    this.#minConfiguredLimitBytes = (this.#measureConfiguredUsage()?.used ?? 0) * startupUsageFactor;
    this.#schedule(checkIntervalMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#isIdle = false;
  }

  /** Signals activity that may increase memory usage: a client sent data, or a transaction was logged. */
  recordActivity(): void {
    this.#hasActivity = true;
    if (this.#isIdle) this.#schedule(checkIntervalMs);
  }

  #schedule(delayMs: number): void {
    this.stop();
    this.#isIdle = delayMs === idleIntervalMs;
    this.#timer = setTimeout(() => this.#onTimer(), delayMs).unref();
  }

  #onTimer(): void {
    if (!this.#isHalfUsed() || ++this.#pollCount % pollsPerCheck === 0) this.check();
    else this.#pollProcessMemory();
    if (this.#timer === null) return;
    const isIdle = !this.#hasActivity && this.#pressure < recoveryPressure;
    this.#hasActivity = false;
    this.#schedule(this.#isHalfUsed() ? pollIntervalMs : isIdle ? idleIntervalMs : checkIntervalMs);
  }

  #isHalfUsed(): boolean {
    return this.#processUsage !== null && this.#processUsage.used > this.#processUsage.limit / 2;
  }

  /**
   * Called when a large amount of memory has become garbage. Schedules a collection, which runs only if
   * memory is low.
   */
  onReleased(): void {
    this.#pendingCollections = collectionsAfterRelease;
  }

  /**
   * Collects garbage if memory is low. Resolves when memory has recovered, or after `collectionsAfterRelease`
   * attempts.
   */
  async reclaim(): Promise<void> {
    for (let i = 0; i < collectionsAfterRelease && this.#level !== "enough"; i++) {
      this.#collectGarbage();
      await delay(pollIntervalMs);
      this.#pollProcessMemory();
    }
  }

  /**
   * Returns whether memory is low. Intended for operations that could fill the heap between periodic checks.
   * If this call is the first to detect low memory, it collects garbage and checks again.
   */
  isMemoryLow(): boolean {
    this.recordActivity();
    const hadEnoughMemory = this.#level === "enough";
    this.#updateLevel();
    if (hadEnoughMemory && this.#level !== "enough")
      this.#collectAndUpdateLevel(this.#deps.getObjectCounts());
    return this.#level !== "enough";
  }

  /**
   * Checks the heap if enough bytes have arrived since the last check. `totalBytes` is the cumulative total
   * for all clients.
   */
  onBytesReceived(totalBytes: number): void {
    this.recordActivity();
    if (Math.abs(totalBytes - this.#receivedBytes) < bytesPerPoll) return;
    this.#receivedBytes = totalBytes;
    this.#updateLevel();
  }

  /** Checks heap and process memory. Collects garbage if memory is low and a collection is likely to help. */
  check(): void {
    this.#pollProcessMemory();
    const objectCounts = this.#deps.getObjectCounts();
    this.#peakObjectCounts = objectCounts.map((count, i) => Math.max(count, this.#peakObjectCounts[i] ?? 0));
    const isMemoryLow = this.#pressure >= recoveryPressure;
    this.#deps.compact(isMemoryLow);
    if (!isMemoryLow) return;
    if (this.#level !== "enough") this.#deps.dropSlowClients();
    else if (this.#pendingCollections === 0) return;
    if (this.#shouldCollect(objectCounts)) this.#collectAndUpdateLevel(objectCounts);
  }

  #shouldCollect(objectCounts: readonly number[]): boolean {
    const elapsedMs = monotonicMs() - this.#lastCollectionMs;
    const hasReleased = objectCounts.some(
      (count, i) => count < (this.#peakObjectCounts[i] ?? 0) * (1 - releasedObjectFraction),
    );
    if (hasReleased) this.onReleased();
    if (this.#pendingCollections > 0) return elapsedMs > this.#collectionDurationMs * releasedBackoffFactor;
    return elapsedMs > Math.max(minCollectIntervalMs, this.#collectionDurationMs * collectBackoffFactor);
  }

  /**
   * Forces a collection. V8 does not collect a heap that is not growing, so the heap would otherwise stay
   * full indefinitely.
   */
  #collectAndUpdateLevel(objectCounts: readonly number[]): void {
    this.#collectGarbage();
    this.#peakObjectCounts = objectCounts;
    this.#updateLevel();
  }

  #collectGarbage(): void {
    this.#pendingCollections = Math.max(this.#pendingCollections - 1, 0);
    const startedMs = monotonicMs();
    this.#processMemory.collectGarbage();
    this.#lastCollectionMs = monotonicMs();
    this.#collectionDurationMs = this.#lastCollectionMs - startedMs;
  }

  /**
   * Measures usage against the configured limit. V8 is unaware of that limit and lets garbage grow past it,
   * so this collects garbage before reporting that memory is low.
   */
  #measureConfiguredUsage(): MemoryUsage | null {
    const usage = this.#getConfiguredUsage();
    const isDue = monotonicMs() - this.#lastCollectionMs > this.#collectionDurationMs * collectBackoffFactor;
    if (usage === null || this.#level !== "enough" || computePressure(usage) <= 1 || !isDue) return usage;
    this.#collectGarbage();
    return this.#getConfiguredUsage();
  }

  #getConfiguredUsage(): MemoryUsage | null {
    const usage = this.#processMemory.getConfiguredUsage();
    return usage && { ...usage, limit: Math.max(usage.limit, this.#minConfiguredLimitBytes) };
  }

  #pollProcessMemory(): void {
    this.#processUsage = this.#processMemory.getProcessUsage();
    if (this.#processUsage !== null) this.#collectEarly(this.#processUsage);
    this.#updateLevel();
  }

  /** Collects off-heap garbage before memory runs low, because V8 lets tens of megabytes of it accumulate. */
  #collectEarly(usage: MemoryUsage): void {
    const { used, limit, freed = 0 } = usage;
    this.#lowestUsedBytes = Math.min(this.#lowestUsedBytes, used - freed);
    const hasEnoughGarbage = used - freed - this.#lowestUsedBytes > limit * garbageFraction;
    const isDue = monotonicMs() - this.#lastCollectionMs > this.#collectionDurationMs * releasedBackoffFactor;
    if (computePressure(usage) < earlyCollectPressure || !hasEnoughGarbage || !isDue) return;
    this.#collectGarbage();
    this.#lowestUsedBytes = used - freed;
  }

  get #growthBytes(): number {
    if (this.#processUsage === null) return Infinity;
    const { limit, used, unreclaimable = used } = this.#processUsage;
    return Math.max(limit - unreclaimable - residentCodeBytes, 0);
  }

  #updateLevel(): void {
    const configuredUsage = this.#measureConfiguredUsage();
    const heapUsage = this.#processMemory.getHeapUsage();
    const usages = [heapUsage, this.#processUsage, configuredUsage].filter((usage) => usage !== null);
    const tightestUsage = usages.reduce((a, b) => (computePressure(b) > computePressure(a) ? b : a));
    this.#pressure = computePressure(tightestUsage);
    const level = computeLevel(this.#pressure, this.#level);
    const previousLevel = this.#level;
    this.#level = level;
    // Schedule a collection, because V8 is unaware of the machine or container limit.
    if (level === "full" && previousLevel !== "full" && tightestUsage === this.#processUsage)
      this.onReleased();
    this.state = {
      level,
      spareBytes: heapUsage.limit * maxAllocationFraction - heapUsage.used,
      growthBytes: this.#growthBytes,
      cacheBytes: this.#pressure < recoveryPressure ? tightestUsage.limit * cacheFraction : 0,
    };
    this.#deps.onCheck(this.state);
    if (level === "enough") this.#hasReportedFull = false;
    if (level === previousLevel || (previousLevel === "full" && level === "short")) return;
    if (level === "full" && this.#hasReportedFull) return;
    if (level === "full") this.#hasReportedFull = true;
    if (previousLevel === "enough") this.#lastCollectionMs = monotonicMs();
    this.#deps.report(level, formatMemoryUsage(tightestUsage, levelDescriptions[level]));
  }
}

/**
 * Returns the memory pressure: the low-memory threshold divided by free memory. The level is `short` above 1,
 * `full` above 2, and `enough` again below `recoveryPressure`.
 */
function computePressure(usage: MemoryUsage): number {
  const { limit, lowThreshold = 0, isSoft = false } = usage;
  const pressure = Math.max(limit * lowFreeFraction, lowThreshold) / Math.max(getFreeBytes(usage), 1);
  return isSoft ? Math.min(pressure, 2) : pressure;
}

function getFreeBytes({ used, limit, freed = 0, unreclaimable = used }: MemoryUsage): number {
  if (freed === 0) return limit - used;
  return Math.min(
    limit - used + freed,
    (limit - unreclaimable - residentCodeBytes) * maxReusableMemoryFactor,
  );
}

function computeLevel(pressure: number, previousLevel: MemoryLevel): MemoryLevel {
  if (pressure > 2) return "full";
  if (pressure > 1) return "short";
  return previousLevel !== "enough" && pressure > recoveryPressure ? "short" : "enough";
}

const levelDescriptions = {
  enough: "all requests are accepted again",
  short: "rejecting new watches and writes that grow the tree (error QuotaExceeded)",
  full: "also rejecting new sessions",
} as const;

function formatMemoryUsage({ name, used, limit, freed = 0 }: MemoryUsage, description: string): string {
  const reusableNote =
    toMebibytes(freed) === 0 ? "" : `, of which ${toMebibytes(freed)} MB can be reused for new data`;
  return `memory: ${toMebibytes(used)} of ${toMebibytes(limit)} MB of ${name} in use${reusableNote}; ${description}`;
}

/**
 * Returns the memory statistics source for this process. Must be called before data is loaded (see
 * `FreedMemoryEstimator`).
 */
export function createProcessMemory(configuredLimit: MemoryLimit | null): ProcessMemory {
  getProcessUsage();
  const getConfiguredUsage = (): MemoryUsage | null =>
    configuredLimit === null ? null : getConfiguredLimitUsage(configuredLimit);
  return { getHeapUsage, getProcessUsage, getConfiguredUsage, collectGarbage };
}
