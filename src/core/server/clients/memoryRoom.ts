import { WatcherMode, type Watcher, type WatchPath } from "../../watches/watcher.ts";
import type { WatchManager } from "../../watches/watchManager.ts";
import type { RefusalReports } from "../telemetry/refusalReports.ts";

/**
 * How close the process is to its memory limit. At "short", new watches and writes that grow the tree are
 * rejected. At "full", new sessions and everything else that increases memory usage are rejected as well.
 */
export type MemoryLevel = "enough" | "short" | "full";

/** The result of a process memory check by the I/O layer. */
export interface MemoryState {
  readonly level: MemoryLevel;
  /** Number of bytes by which the heap can still grow in a single step. */
  readonly spareBytes: number;
  /**
   * Number of bytes by which the process can grow before the operating system kills it. Defaults to Infinity.
   */
  readonly growthBytes?: number;
}

/**
 * Heap bytes needed to resize a table, per entry of its current capacity. A Map grows by being copied into a
 * table of twice the size. The Set of a connection's watched paths grows in the same way.
 */
const tableGrowthBytes = 72;
/**
 * Worst-case heap bytes that a watch needs per byte of its path in a setWatches request. The factor is high
 * because a path can be a single slash.
 */
const heapBytesPerWatchByte = 32;
/** Maximum size, in bytes, of a reconnecting client's setWatches request while memory is low. */
const returningBytesMax = 64 * 1024;
/** Enough for eight setWatches requests of the batch size that the Java and Go clients use. */
const watchHeadroomBytes = 8 * 128 * 1024;
/**
 * Maximum combined length of one connection's identities while memory is low. This is more than clients need,
 * but too little to exhaust the heap.
 */
const authUnitsMax = 16 * 1024;
/**
 * Maximum number of connections accepted between two memory checks while memory is full. Operators must still
 * be able to connect and diagnose the problem.
 */
const acceptedMax = 10;

/**
 * Admission control based on the most recent memory check. Reads, deletes and closing a session are always
 * allowed.
 */
export class MemoryRoom {
  readonly #reports: RefusalReports;
  #level: MemoryLevel = "enough";
  #spareBytes = Infinity;
  #accepted = 0;

  constructor(reports: RefusalReports) {
    this.#reports = reports;
  }

  get level(): MemoryLevel {
    return this.#level;
  }

  is({ level, spareBytes }: MemoryState): void {
    this.#level = level;
    this.#spareBytes = spareBytes;
    this.#accepted = 0;
  }

  /** Returns whether a client may watch the path. A watch that is already set is always allowed. */
  admitsWatch<W extends Watcher>(
    table: WatchManager<W>,
    path: WatchPath,
    watcher: W,
    mode: WatcherMode = WatcherMode.STANDARD,
  ): boolean {
    if (this.#level === "enough" && this.#fits(table.pathCount)) return true;
    if (table.contains(path, watcher, mode)) return true;
    this.#reports.report(
      "watches",
      `memory is short: new watches are refused, ${table.watchCount} are set. The word wchs tells who has them; ` +
        "NODE_OPTIONS=--max-old-space-size=<MB> raises the heap",
    );
    return false;
  }

  #fits(pathCount: number): boolean {
    return this.#spareBytes === Infinity || tableGrowthBytes * tableSize(pathCount) < this.#spareBytes;
  }

  /**
   * Returns whether a reconnecting client may restore its watches.
   * @param bytes Size of the setWatches request.
   * @param hasAdvanced Whether the connection has already been sent a later zxid than the one in the request.
   *   A rejection would need to roll that zxid back, so the request is admitted unless memory is full.
   */
  admitsReturning(bytes: number, pathCount: number, hasAdvanced: boolean): boolean {
    const isAllowed =
      this.#level === "enough" || (this.#level === "short" && (hasAdvanced || bytes <= returningBytesMax));
    if (isAllowed && this.#fitsWatches(bytes, pathCount)) return true;
    const message = "memory is short: clients that come back with many watches are disconnected";
    this.#reports.report("setWatches", message);
    return false;
  }

  /** Returns whether there is enough free memory to admit the next few setWatches requests. */
  hasWatchHeadroom(pathCount: number): boolean {
    return this.#level === "enough" && this.#fitsWatches(watchHeadroomBytes, 2 * pathCount);
  }

  #fitsWatches(bytes: number, pathCount: number): boolean {
    return bytes * heapBytesPerWatchByte < this.#spareBytes && this.#fits(pathCount);
  }

  admitsConnection(): boolean {
    if (this.#level !== "full" || this.#accepted++ < acceptedMax) return true;
    this.#reports.report("connections", "memory is full: most new connections are refused");
    return false;
  }

  admitsSession(): boolean {
    if (this.#level !== "full") return true;
    this.#reports.report("sessions", "memory is full: new sessions are refused");
    return false;
  }

  /** Returns whether a connection may have identities with a combined length of `units` UTF-16 code units. */
  admitsIdentities(units: number): boolean {
    if (this.#level === "enough" || units <= authUnitsMax) return true;
    this.#reports.report("auth", "memory is short: a client that adds many identities is disconnected");
    return false;
  }
}

/** Returns the capacity of a Map with `count` entries, which is a power of two. */
function tableSize(count: number): number {
  return count < 2 ? count : 2 ** (32 - Math.clz32(count - 1));
}
