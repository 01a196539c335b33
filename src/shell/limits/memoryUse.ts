import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { getHeapStatistics, type HeapInfo } from "node:v8";
import { runGc } from "../../node/nodeInternals.ts";
import { steadyMs } from "../../node/realTime.ts";
import { readOldGenerationBytes } from "./heapLimit.ts";

/** Bytes that stop counting as free for each byte by which the process grows in spite of them. */
const doubtFactor = 8;

/**
 * The part of a process's memory that is free, although the process keeps it: the allocator gives little back
 * to the system, and new data gets this memory first. No interface of Node tells its size, so it is derived
 * from what a process has outside the heap:
 *
 *     resident memory outside the heap = buffers + program, stacks and so on + freed memory
 *
 * The first look must be at a process without data, because only its memory shows what the program needs.
 */
export class FreedMemory {
  /** What is neither a buffer nor freed. The smallest value seen so far is the nearest one. */
  #otherBytes = Infinity;
  /** Freed memory that is of no use, because it consists of small gaps between buffers. */
  #gapBytes = 0;
  #bufferBytes = 0;
  /** The most that the process has had outside the heap. */
  #outsideBytesMax = 0;

  /**
   * Returns the size of the freed memory, in bytes. If a process grows in spite of it, part of it is in gaps
   * that are too small. They disappear together with the buffers around them.
   *
   * @param outsideBytes Resident memory outside the heap.
   *
   * @param bufferBytes Size of all buffers that are in use, or not yet collected.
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

/** Memory that the heap and the znodes outside it may use together. */
export interface MemoryLimit {
  readonly bytes: number;
  /** The option of Java that sets it, and its place. */
  readonly origin: string;
}

/** Use of one memory limit, in bytes. */
export interface MemoryUse {
  /** Name of the limit for messages, with the way to raise it. */
  readonly name: string;
  readonly used: number;
  readonly limit: number;
  /** Memory is short if fewer bytes than this are free, even if they are a large share of the limit. */
  readonly shortBelow?: number;
  /** Whether only growth is refused beyond the limit. New sessions are still accepted. */
  readonly isSoft?: boolean;
  /** The part of `used` that new data can use without a growth of the process. */
  readonly freed?: number;
  /** The part of `used` that the system cannot take back. */
  readonly kept?: number;
}

const megabyte = 1024 * 1024;
/** A small heap keeps a larger share free, because one chunk of requests takes the same space in it. */
const heapSpareBytes = 40 * megabyte;
const heapSpareShare = 0.25;

/**
 * Returns a function that measures memory without much young garbage, which can exceed a small limit. It
 * collects the young generation after growth by a fifth of the remaining headroom. That costs little, because
 * the time depends only on the surviving objects.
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

/**
 * Returns the use of the heap, compared with the limit of the old generation, because young objects may move
 * there at any moment.
 */
export function heapUse(): MemoryUse {
  oldGenerationBytes ??= readOldGenerationBytes(getHeapStatistics().heap_size_limit, machineMemoryBytes());
  const limit = oldGenerationBytes;
  const used = measureHeap(limit);
  const name = "the heap (raise it by NODE_OPTIONS=--max-old-space-size=<MB>)";
  return { name, used, limit, shortBelow: Math.min(heapSpareBytes, limit * heapSpareShare) };
}

/** The limit comes from system files and hardly ever changes. It is read again after this time. */
const limitAgeMsMax = 60_000;
let limit = 0;
let limitReadMs = -Infinity;

/** Returns the memory of the machine, or of the container if that has less. */
export function machineMemoryBytes(): number {
  const constrained = process.constrainedMemory();
  const machine = totalmem();
  return constrained > 0 && constrained < machine ? constrained : machine;
}

/**
 * Returns the memory of the heap and of all data outside it, compared with the limit that Java's options set.
 */
export function allowedUse({ bytes, origin }: MemoryLimit): MemoryUse {
  const used = measureHeapAndBuffers(bytes);
  return { name: `the limit ${origin}`, used, limit: bytes, isSoft: true };
}

/**
 * Returns the resident memory that the system cannot take back. The rest mirrors files, mainly the program.
 * Null if the system does not tell.
 */
function keptBytes(): number | null {
  if (process.platform !== "linux") return null;
  const found = /^RssAnon:\s+(\d+) kB/m.exec(readFileSync("/proc/self/status", "latin1"));
  return found === null ? null : Number(found[1]) * 1024;
}

const freedMemory = new FreedMemory();

/**
 * Returns the memory of the whole process, compared with the limit of the machine or container. Data lies
 * outside the heap, so the heap alone does not show it. Null if the system does not tell.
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

/** Collects all garbage. The process stands still for about a second for each gigabyte in the heap. */
export function collectGarbage(): void {
  runGc("major");
}
