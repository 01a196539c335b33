import { WatcherMode, type Watcher, type WatchManager, type WatchPath } from "../watches/watchManager.ts";
import { RejectionLog } from "./connectionLimits.ts";

/**
 * How close the process is to its memory limit. At "short", new watches and writes that grow the tree are
 * rejected. At "full", new sessions and everything else that increases memory usage are rejected as well.
 */
export type MemoryLevel = "enough" | "short" | "full";

/** The result of a process memory check by the I/O layer. */
export interface MemoryState {
  readonly level: MemoryLevel;
  /** Size, in bytes, of the largest allocation that the heap can still accommodate. */
  readonly spareBytes: number;
  /**
   * Number of bytes by which the process can grow before the operating system kills it. Defaults to Infinity.
   */
  readonly growthBytes?: number;
  /** Number of bytes that caches may use. Defaults to Infinity. */
  readonly cacheBytes?: number;
}

/**
 * Heap bytes needed to grow a watch table, per entry of its current capacity. V8 grows a Map or Set by
 * copying it into a table of twice the size.
 */
const resizeBytesPerEntry = 72;
/**
 * Worst-case heap bytes per byte of a setWatches request. The factor is high because a watch has a fixed
 * overhead and its path can be a single slash.
 */
const heapBytesPerWatchByte = 32;
/** Maximum size, in bytes, of a reconnecting client's setWatches request while memory is low. */
const maxSetWatchesBytes = 64 * 1024;
/**
 * Memory headroom for eight setWatches requests of 128 KiB each, the batch size that the Java and Go clients
 * use.
 */
const watchHeadroomBytes = 8 * 128 * 1024;
/**
 * Maximum combined length of one connection's identities while memory is low. Large enough for legitimate
 * clients, but too small to exhaust the heap.
 */
const maxIdentityLength = 16 * 1024;
/**
 * Maximum number of connections accepted between memory checks while the memory level is "full". Accepting a
 * few lets operators diagnose the problem.
 */
const maxAcceptsPerCheck = 10;

/**
 * Admission control based on the most recent memory check. Reads, deletes and closing a session are always
 * allowed.
 */
export class MemoryAdmission {
  readonly #rejectionLog: RejectionLog;
  #level: MemoryLevel = "enough";
  #spareBytes = Infinity;
  #acceptedCount = 0;

  constructor(rejectionLog: RejectionLog) {
    this.#rejectionLog = rejectionLog;
  }

  get level(): MemoryLevel {
    return this.#level;
  }

  update({ level, spareBytes }: MemoryState): void {
    this.#level = level;
    this.#spareBytes = spareBytes;
    this.#acceptedCount = 0;
  }

  /** Returns whether a client may watch the path. A watch that is already set is always allowed. */
  admitWatch<W extends Watcher>(
    table: WatchManager<W>,
    path: WatchPath,
    watcher: W,
    mode: WatcherMode = WatcherMode.STANDARD,
  ): boolean {
    if (this.#level === "enough" && this.#canGrowTable(table.pathCount)) return true;
    if (table.contains(path, watcher, mode)) return true;
    this.#rejectionLog.report(
      "watches",
      `low memory: rejecting new watches (${table.watchCount} currently set). Find their clients with ` +
        "the AdminServer command top_clients, or raise the memory limit: -Xmx if you have set it, otherwise " +
        "NODE_OPTIONS=--max-old-space-size=<MB> or the memory of the machine or container",
    );
    return false;
  }

  #canGrowTable(pathCount: number): boolean {
    return (
      this.#spareBytes === Infinity || resizeBytesPerEntry * getTableCapacity(pathCount) < this.#spareBytes
    );
  }

  /**
   * Returns whether a reconnecting client may restore its watches.
   * @param bytes Size of the setWatches request.
   * @param hasZxidAdvanced Whether the client has already received a zxid later than the request's
   * `relativeZxid`. A rejection would have to roll the client's zxid back, so the request is admitted unless
   * memory is full.
   */
  admitSetWatches(bytes: number, pathCount: number, hasZxidAdvanced: boolean): boolean {
    const isAllowed =
      this.#level === "enough" ||
      (this.#level === "short" && (hasZxidAdvanced || bytes <= maxSetWatchesBytes));
    if (isAllowed && this.#canFitWatches(bytes, pathCount)) return true;
    const message = "low memory: disconnecting clients that reconnect with many watches";
    this.#rejectionLog.report("setWatches", message);
    return false;
  }

  /** Returns whether there is enough free memory to admit the next few setWatches requests. */
  hasWatchHeadroom(pathCount: number): boolean {
    return this.#level === "enough" && this.#canFitWatches(watchHeadroomBytes, 2 * pathCount);
  }

  #canFitWatches(bytes: number, pathCount: number): boolean {
    return bytes * heapBytesPerWatchByte < this.#spareBytes && this.#canGrowTable(pathCount);
  }

  admitConnection(): boolean {
    if (this.#level !== "full" || this.#acceptedCount++ < maxAcceptsPerCheck) return true;
    this.#rejectionLog.report("connections", "memory limit reached: rejecting most new connections");
    return false;
  }

  admitSession(): boolean {
    if (this.#level !== "full") return true;
    this.#rejectionLog.report("sessions", "memory limit reached: rejecting new sessions");
    return false;
  }

  /**
   * Returns whether there is enough memory for a connection's identities, whose total `length` is in UTF-16
   * code units.
   */
  admitIdentities(length: number): boolean {
    if (this.#level === "enough" || length <= maxIdentityLength) return true;
    this.#rejectionLog.report("auth", "low memory: disconnecting a client that added too many identities");
    return false;
  }
}

/** Returns the capacity of a Map with `count` entries, which is a power of two. */
function getTableCapacity(count: number): number {
  return count < 2 ? count : 2 ** (32 - Math.clz32(count - 1));
}
