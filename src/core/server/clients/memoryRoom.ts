import { WatcherMode, type Watcher, type WatchPath } from "../../watches/watcher.ts";
import type { WatchManager } from "../../watches/watchManager.ts";
import type { RefusalReports } from "../telemetry/refusalReports.ts";

/**
 * How close the process is to its memory limit. "short": watches and writes that make the tree grow are
 * refused. "full": new sessions and everything else that grows are refused, too.
 */
export type MemoryLevel = "enough" | "short" | "full";

/** What the shell finds when it checks the memory of the process. */
export interface MemoryState {
  readonly level: MemoryLevel;
  /** The number of bytes by which the heap may still grow in one step. */
  readonly spareBytes: number;
  /** The number of bytes by which the process may grow before the system ends it. Infinity if absent. */
  readonly growthBytes?: number;
}

/**
 * Heap bytes that a table needs while it grows, for each entry that fits into it before. A Map is copied into
 * one of twice the size. The Set with the paths of a connection grows in the same way.
 */
const tableGrowthBytes = 72;
/**
 * Heap bytes that a watch may need for each byte of its path in setWatches. The factor is high because a path
 * may be one slash.
 */
const heapBytesPerWatchByte = 32;
/** While memory is short: maximum size, in bytes, of the setWatches of a client that has reconnected. */
const returningBytesMax = 64 * 1024;
/** Eight setWatches requests of the size at which the Java and Go clients split their watches. */
const watchHeadroomBytes = 8 * 128 * 1024;
/**
 * While memory is short: maximum length of all identities of one connection. Clients need less, and this much
 * cannot fill the heap.
 */
const authUnitsMax = 16 * 1024;
/**
 * While memory is full: maximum number of connections accepted between two memory checks. Operators must be
 * able to connect and find the cause.
 */
const acceptedMax = 10;

/**
 * Decides what clients may add, by the result of the last memory check. Reads, deletes and the end of a
 * session are always allowed.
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

  /** Whether a client may watch the path. A watch that is already set is always allowed. */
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
   * Whether a client that has reconnected may set its watches again. The request that lists them has `bytes`
   * bytes. `hasAdvanced`: the connection has already received a later zxid than the one in the request. A
   * rejection would have to take that zxid back, so the request is admitted unless memory is full.
   */
  admitsReturning(bytes: number, pathCount: number, hasAdvanced: boolean): boolean {
    const isAllowed =
      this.#level === "enough" || (this.#level === "short" && (hasAdvanced || bytes <= returningBytesMax));
    if (isAllowed && this.#fitsWatches(bytes, pathCount)) return true;
    const message = "memory is short: clients that come back with many watches are disconnected";
    this.#reports.report("setWatches", message);
    return false;
  }

  /** Whether memory is so plentiful that the next few setWatches requests will be admitted. */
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

  /** Whether a connection may have identities whose texts have `units` UTF-16 units in total. */
  admitsIdentities(units: number): boolean {
    if (this.#level === "enough" || units <= authUnitsMax) return true;
    this.#reports.report("auth", "memory is short: a client that adds many identities is disconnected");
    return false;
  }
}

/** Number of entries for which a Map with `count` entries has room: a power of two. */
function tableSize(count: number): number {
  return count < 2 ? count : 2 ** (32 - Math.clz32(count - 1));
}
