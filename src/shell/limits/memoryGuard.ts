import type { MemoryLevel, MemoryState } from "../../core/server/clients/memoryRoom.ts";
import {
  allowedUse,
  collectGarbage,
  heapUse,
  processUse,
  type MemoryLimit,
  type MemoryUse,
} from "./memoryUse.ts";
import { clearTimeout, delay, setTimeout, steadyMs } from "../../node/realTime.ts";

/** Callbacks through which the guard reads and informs the server. */
export interface MemoryGuardHost {
  /** Called after each check of the heap. */
  looked(state: MemoryState): void;
  /** Called for the log when memory becomes short, becomes full, or is sufficient again. */
  report(level: MemoryLevel, text: string): void;
  /** Numbers of things that clients hold, one for each kind. A number that shrinks means garbage. */
  held(): readonly number[];
  /** Called every half second while memory is short. Disconnects clients that do not read replies. */
  relieve(): void;
  /** Called every half second while little memory is left. Joins the gaps that deleted znodes have left. */
  compact(): void;
}

/** The memory of a process. Tests replace it. */
export interface ProcessMemory {
  heap(): MemoryUse;
  process(): MemoryUse | null;
  /** Use of the limit that the configuration sets, garbage included. Null without one. */
  allowed(): MemoryUse | null;
  collectGarbage(): void;
}

/** Memory is short if less than this share of a limit is free, and full below half of it. */
const shortShare = 0.08;
/** Memory is sufficient again when this many times the short share is free: below this `scarcity`. */
const enoughScarcity = 8 / 15;
/** The heap never grows by more than this share of its limit in one step. */
const stepShareMax = 0.95;
/**
 * Freed memory that the process keeps counts as free, but all free memory together is at most this many times
 * what the system can still give. So the process is not killed if freed memory turns out to be of no use.
 */
const freedFactorMax = 4;
/** The system needs this much for the running parts of the program. */
const programBytes = 20 * 1024 * 1024;
/**
 * Clients can add tens of megabytes a second. So if half of the memory is in use, it is read more often than
 * the rest is done.
 */
const lookIntervalMs = 100;
const looksPerCheck = 5;
const checkIntervalMs = lookIntervalMs * looksPerCheck;
/** Pause while nothing happens and much memory is free. A check takes more time than all else then. */
const idleIntervalMs = 10_000;
/**
 * The configured limit is at least this many times the memory in use after the start. So data that is already
 * there never keeps clients from working.
 */
const loadedFactor = 1.5;
/** Received bytes between two heap checks. Clients can set thousands of watches in milliseconds. */
const lookBytes = 512 * 1024;
/** Garbage is collected when clients have released this share of a kind, or after an interval. */
const releasedShare = 1 / 8;
/** What V8 had already marked before the release survives the first collection after it. */
const collectionsAfterRelease = 2;
const collectIntervalMsMin = 10_000;
/** While memory is nearly short, garbage is collected after the process has used this much more of it. */
const garbageShare = 0.03;
const nearlyShort = 0.75;
/** Collections take at most 1/10 of the time if clients have released something, else 1/100. */
const releasedTimeShare = 10;
const collectTimeShare = 100;

/**
 * Watches how close the process is to its memory limits and refuses growth in time. A server that refuses
 * growth can still be read, emptied and stopped. One that runs out of memory is killed by the runtime or the
 * system.
 */
export class MemoryGuard {
  readonly #host: MemoryGuardHost;
  readonly #memory: ProcessMemory;
  #timer: NodeJS.Timeout | null = null;
  #lookCount = 0;
  #isStirred = false;
  #isIdle = false;
  #level: MemoryLevel = "enough";
  #scarcity = 0;
  #process: MemoryUse | null = null;
  #hasToldFull = false;
  #receivedBytes = 0;
  /** Highest numbers of things that clients have held since the last collection. */
  #heldMax: readonly number[] = [];
  #collectedMs = -Infinity;
  #collectionMs = 0;
  /** Number of collections that are due because clients have released something. */
  #collectionsDue = 0;
  #allowedMin = 0;
  /** The least that the process has used since the last collection of `#collectInTime`. */
  #inUseMin = Infinity;
  state: MemoryState = { level: "enough", spareBytes: Infinity };

  constructor(host: MemoryGuardHost, memory: ProcessMemory) {
    this.#host = host;
    this.#memory = memory;
  }

  /** Called when the data is loaded. */
  start(): void {
    this.#allowedMin = (this.#allowedUse()?.used ?? 0) * loadedFactor;
    this.#sleep(checkIntervalMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#isIdle = false;
  }

  /** Called when a client has sent something, or a transaction is logged. Memory may grow then. */
  stir(): void {
    this.#isStirred = true;
    if (this.#isIdle) this.#sleep(checkIntervalMs);
  }

  #sleep(ms: number): void {
    this.stop();
    this.#isIdle = ms === idleIntervalMs;
    this.#timer = setTimeout(() => this.#wake(), ms).unref();
  }

  #wake(): void {
    if (!this.#isHalfUsed() || ++this.#lookCount % looksPerCheck === 0) this.check();
    else this.#lookAtProcess();
    if (this.#timer === null) return;
    const isCalm = !this.#isStirred && this.#scarcity < enoughScarcity;
    this.#isStirred = false;
    this.#sleep(this.#isHalfUsed() ? lookIntervalMs : isCalm ? idleIntervalMs : checkIntervalMs);
  }

  #isHalfUsed(): boolean {
    return this.#process !== null && this.#process.used > this.#process.limit / 2;
  }

  /** Called when something large has become garbage. It is collected unless there is enough memory. */
  released(): void {
    this.#collectionsDue = collectionsAfterRelease;
  }

  /**
   * Collects what has just become garbage, if memory is short. Resolves when requests are accepted again, or
   * if that was no help.
   */
  async reclaim(): Promise<void> {
    for (let i = 0; i < collectionsAfterRelease && this.#level !== "enough"; i++) {
      this.#collectGarbage();
      await delay(lookIntervalMs);
      this.#lookAtProcess();
    }
  }

  /**
   * Checks the heap at once, for work that can fill it between two periodic checks. Garbage is collected
   * before a new shortage counts.
   */
  isShortNow(): boolean {
    this.stir();
    const wasEnough = this.#level === "enough";
    this.#look();
    if (wasEnough && this.#level !== "enough") this.#collect(this.#host.held());
    return this.#level !== "enough";
  }

  /** Checks the heap if enough bytes came in since the last check. `bytes` is the total of all clients. */
  received(bytes: number): void {
    this.stir();
    if (Math.abs(bytes - this.#receivedBytes) < lookBytes) return;
    this.#receivedBytes = bytes;
    this.#look();
  }

  /** Checks the heap and the process. If memory is short and garbage is likely, collects it. */
  check(): void {
    this.#lookAtProcess();
    const held = this.#host.held();
    this.#heldMax = held.map((count, i) => Math.max(count, this.#heldMax[i] ?? 0));
    if (this.#scarcity < enoughScarcity) return;
    this.#host.compact();
    if (this.#level !== "enough") this.#host.relieve();
    else if (this.#collectionsDue === 0) return;
    if (this.#mayCollect(held)) this.#collect(held);
  }

  #mayCollect(held: readonly number[]): boolean {
    const sinceMs = steadyMs() - this.#collectedMs;
    const hasReleased = held.some((count, i) => count < (this.#heldMax[i] ?? 0) * (1 - releasedShare));
    if (hasReleased) this.released();
    if (this.#collectionsDue > 0) return sinceMs > this.#collectionMs * releasedTimeShare;
    return sinceMs > Math.max(collectIntervalMsMin, this.#collectionMs * collectTimeShare);
  }

  /** Collects garbage. V8 leaves a heap alone that does not grow, so it would stay full for ever. */
  #collect(held: readonly number[]): void {
    this.#collectGarbage();
    this.#heldMax = held;
    this.#look();
  }

  #collectGarbage(): void {
    this.#collectionsDue = Math.max(this.#collectionsDue - 1, 0);
    const startedMs = steadyMs();
    this.#memory.collectGarbage();
    this.#collectedMs = steadyMs();
    this.#collectionMs = this.#collectedMs - startedMs;
  }

  /**
   * V8 does not know this limit, and lets garbage grow beyond it. So garbage is collected before memory
   * counts as short.
   */
  #allowedUse(): MemoryUse | null {
    const use = this.#allowed();
    const isDue = steadyMs() - this.#collectedMs > this.#collectionMs * collectTimeShare;
    if (use === null || this.#level !== "enough" || scarcity(use) <= 1 || !isDue) return use;
    this.#collectGarbage();
    return this.#allowed();
  }

  #allowed(): MemoryUse | null {
    const use = this.#memory.allowed();
    return use && { ...use, limit: Math.max(use.limit, this.#allowedMin) };
  }

  #lookAtProcess(): void {
    this.#process = this.#memory.process();
    if (this.#process !== null) this.#collectInTime(this.#process);
    this.#look();
  }

  /** Collects garbage outside the heap before it makes memory short. V8 lets tens of megabytes gather. */
  #collectInTime(use: MemoryUse): void {
    const { used, limit, freed = 0 } = use;
    this.#inUseMin = Math.min(this.#inUseMin, used - freed);
    const isWorthIt = used - freed - this.#inUseMin > limit * garbageShare;
    const isDue = steadyMs() - this.#collectedMs > this.#collectionMs * releasedTimeShare;
    if (scarcity(use) < nearlyShort || !isWorthIt || !isDue) return;
    this.#collectGarbage();
    this.#inUseMin = used - freed;
  }

  get #growthBytes(): number {
    if (this.#process === null) return Infinity;
    const { limit, used, kept = used } = this.#process;
    return Math.max(limit - kept - programBytes, 0);
  }

  #look(): void {
    const allowed = this.#allowedUse();
    const heap = this.#memory.heap();
    const uses = [heap, this.#process, allowed].filter((use) => use !== null);
    const fullest = uses.reduce((one, other) => (scarcity(other) > scarcity(one) ? other : one));
    this.#scarcity = scarcity(fullest);
    const level = levelOf(this.#scarcity, this.#level);
    const before = this.#level;
    this.#level = level;
    // V8 does not know this limit either.
    if (level === "full" && before !== "full" && fullest === this.#process) this.released();
    this.state = { level, spareBytes: heap.limit * stepShareMax - heap.used, growthBytes: this.#growthBytes };
    this.#host.looked(this.state);
    if (level === "enough") this.#hasToldFull = false;
    if (level === before || (before === "full" && level === "short")) return;
    if (level === "full" && this.#hasToldFull) return;
    if (level === "full") this.#hasToldFull = true;
    if (before === "enough") this.#collectedMs = steadyMs();
    this.#host.report(level, memoryText(fullest, consequences[level]));
  }
}

/** Returns how scarce memory is: over 1 it is short, over 2 full, and below 8/15 sufficient again. */
function scarcity(use: MemoryUse): number {
  const { limit, shortBelow = 0, isSoft = false } = use;
  const scarce = Math.max(limit * shortShare, shortBelow) / Math.max(freeBytes(use), 1);
  return isSoft ? Math.min(scarce, 2) : scarce;
}

function freeBytes({ used, limit, freed = 0, kept = used }: MemoryUse): number {
  if (freed === 0) return limit - used;
  return Math.min(limit - used + freed, (limit - kept - programBytes) * freedFactorMax);
}

function levelOf(scarce: number, before: MemoryLevel): MemoryLevel {
  if (scarce > 2) return "full";
  if (scarce > 1) return "short";
  return before !== "enough" && scarce > enoughScarcity ? "short" : "enough";
}

const consequences = {
  enough: "all requests are accepted again",
  short: "new watches, and writes that grow the tree, are refused with QuotaExceeded",
  full: "new sessions are refused as well",
} as const;

function memoryText({ name, used, limit, freed = 0 }: MemoryUse, consequence: string): string {
  const megabytes = (bytes: number): number => Math.round(bytes / 1024 / 1024);
  const again = megabytes(freed) === 0 ? "" : `, ${megabytes(freed)} MB of them free for new data`;
  return `memory: ${megabytes(used)} of ${megabytes(limit)} MB of ${name} in use${again}; ${consequence}`;
}

/** Returns the memory of this process. Must be called before data is loaded (see `FreedMemory`). */
export function processMemory(limit: MemoryLimit | null): ProcessMemory {
  processUse();
  const allowed = (): MemoryUse | null => (limit === null ? null : allowedUse(limit));
  return { heap: heapUse, process: processUse, allowed, collectGarbage };
}
