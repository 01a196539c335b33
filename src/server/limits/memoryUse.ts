import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { getHeapStatistics, type HeapInfo } from "node:v8";
import { runGc } from "../../node/nodeInternals.ts";
import { steadyMs } from "../../node/realTime.ts";
import { readOldGenerationBytes } from "./heapLimit.ts";

/**
 * For each byte that the process grows despite having freed memory, this many freed bytes are considered
 * unusable.
 */
const doubtFactor = 8;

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
export class FreedMemory {
  /** Off-heap memory that is neither buffers nor freed. The lowest value seen so far is the best estimate. */
  #otherBytes = Infinity;
  /** Freed memory that is unusable because it is fragmented into small gaps between buffers. */
  #gapBytes = 0;
  #bufferBytes = 0;
  /** Peak off-heap memory of the process. */
  #outsideBytesMax = 0;

  /**
   * Returns the amount of usable freed memory, in bytes. If the process grows despite having freed memory,
   * some of that memory is in gaps too small to reuse. The gaps disappear when the surrounding buffers are
   * freed.
   *
   * @param outsideBytes Resident memory outside the heap.
   *
   * @param bufferBytes Total size of all buffers that are in use or not yet collected.
   */
  look(outsideBytes: number, bufferBytes: number): number {
    const beside = outsideBytes - bufferBytes;
    this.#otherBytes = Math.min(this.#otherBytes, beside);
    if (bufferBytes < this.#bufferBytes) this.#gapBytes *= bufferBytes / this.#bufferBytes;
    this.#bufferBytes = bufferBytes;
    const growthBytes = Math.max(outsideBytes - this.#outsideBytesMax, 0);
    this.#outsideBytesMax += growthBytes;
    this.#gapBytes = Math.min(this.#gapBytes + growthBytes * doubtFactor, beside - this.#otherBytes);
    return beside - this.#otherBytes - this.#gapBytes;
  }
}

/** The combined limit for the heap and off-heap znode data. */
export interface MemoryLimit {
  readonly bytes: number;
  /** The JVM option that sets the limit, and where it was specified. */
  readonly origin: string;
}

/** Usage against one memory limit, in bytes. */
export interface MemoryUse {
  /** Name of the limit for use in messages, including how to raise it. */
  readonly name: string;
  readonly used: number;
  readonly limit: number;
  /**
   * Memory is considered low when fewer bytes than this are free, even if that is a large fraction of the
   * limit.
   */
  readonly shortBelow?: number;
  /** If true, exceeding the limit only rejects growth. New sessions are still accepted. */
  readonly isSoft?: boolean;
  /** The part of `used` that new data can reuse without growing the process. */
  readonly freed?: number;
  /** The part of `used` that the operating system cannot reclaim. */
  readonly kept?: number;
}

const megabyte = 1024 * 1024;
/**
 * A small heap reserves a larger fraction, because a chunk of requests needs the same space regardless of
 * heap size.
 */
const heapSpareBytes = 40 * megabyte;
const heapSpareShare = 0.25;

/**
 * Returns a function that measures memory while excluding most young-generation garbage, which can exceed a
 * small limit. It runs a minor collection whenever usage has grown by a fifth of the remaining headroom. This
 * is cheap, because the cost depends only on the surviving objects.
 */
function createMeter(measure: (statistics: HeapInfo) => number): (limit: number) => number {
  let baseline = 0;
  return (limit) => {
    const used = measure(getHeapStatistics());
    baseline = Math.min(baseline, used);
    if (used < limit / 2 || used - baseline < Math.max((limit - used) / 5, limit / 50)) return used;
    runGc("minor");
    return (baseline = measure(getHeapStatistics()));
  };
}

const measureHeap = createMeter((heap) => heap.used_heap_size);
const measureHeapAndBuffers = createMeter((heap) => heap.used_heap_size + heap.external_memory);
let oldGenerationBytes: number | undefined;

/** Returns heap usage against the old generation limit, because young objects can be promoted at any time. */
export function heapUse(): MemoryUse {
  oldGenerationBytes ??= readOldGenerationBytes(getHeapStatistics().heap_size_limit, machineMemoryBytes());
  const limit = oldGenerationBytes;
  const used = measureHeap(limit);
  const name = "the heap (raise it by NODE_OPTIONS=--max-old-space-size=<MB>)";
  return { name, used, limit, shortBelow: Math.min(heapSpareBytes, limit * heapSpareShare) };
}

/** Interval for rereading the limit, which comes from system files and rarely changes. */
const limitAgeMsMax = 60_000;
let limit = 0;
let limitReadMs = -Infinity;

/** Returns the machine's total memory, or the container's limit if that is lower. */
export function machineMemoryBytes(): number {
  const constrained = process.constrainedMemory();
  const machine = totalmem();
  return constrained > 0 && constrained < machine ? constrained : machine;
}

/** Returns combined heap and off-heap usage against the limit set by JVM options. */
export function allowedUse({ bytes, origin }: MemoryLimit): MemoryUse {
  const used = measureHeapAndBuffers(bytes);
  return { name: `the limit ${origin}`, used, limit: bytes, isSoft: true };
}

/**
 * Returns the resident memory that the operating system cannot reclaim. The rest is file-backed, mostly the
 * program's code. Returns null if the platform does not report it.
 */
function keptBytes(): number | null {
  if (process.platform !== "linux") return null;
  const found = /^RssAnon:\s+(\d+) kB/m.exec(readFileSync("/proc/self/status", "latin1"));
  return found === null ? null : Number(found[1]) * 1024;
}

const freedMemory = new FreedMemory();

/**
 * Returns the memory usage of the whole process against the machine or container limit. Znode data is stored
 * off-heap, so heap usage alone does not reflect it. Returns null if usage cannot be determined.
 */
export function processUse(): MemoryUse | null {
  if (steadyMs() - limitReadMs > limitAgeMsMax) {
    limitReadMs = steadyMs();
    limit = machineMemoryBytes();
  }
  try {
    const { rss, arrayBuffers } = process.memoryUsage();
    const kept = keptBytes() ?? rss;
    const outsideBytes = kept - getHeapStatistics().total_physical_size;
    const freed = freedMemory.look(outsideBytes, arrayBuffers);
    return { name: "the machine or container", used: rss, limit, freed, kept };
  } catch {
    // The value is read from a file, which fails if the process has too many files open.
    return null;
  }
}

/** Runs a full garbage collection. This pauses the process for about one second per gigabyte of heap. */
export function collectGarbage(): void {
  runGc("major");
}
