/** Number of bytes that weigh as much as one request when paths and clients are ranked by load. */
const bytesPerRequest = 4096;

/** Request and byte counts for a path or a client, estimated from samples. */
export class LoadCounts {
  reads = 0;
  writes = 0;
  /** Total size of read replies. */
  readBytes = 0;
  /** Total size of write requests. */
  writtenBytes = 0;
  /** The client's address. Only set in per-session counts. */
  address: string | null = null;
  /** Number of error replies, in total and by the name of their code. The map is null without errors. */
  errorCount = 0;
  countByError: Map<string, number> | null = null;

  add(isWrite: boolean, requests: number, bytes: number): void {
    if (isWrite) {
      this.writes += requests;
      this.writtenBytes += bytes;
    } else {
      this.reads += requests;
      this.readBytes += bytes;
    }
  }

  addErrors(name: string, count: number): void {
    this.errorCount += count;
    this.countByError ??= new Map();
    this.countByError.set(name, (this.countByError.get(name) ?? 0) + count);
  }

  merge(other: LoadCounts): void {
    this.add(false, other.reads, other.readBytes);
    this.add(true, other.writes, other.writtenBytes);
    this.address ??= other.address;
    other.countByError?.forEach((count, name) => this.addErrors(name, count));
  }

  /**
   * The score used to rank entries: the number of requests plus the number of bytes in units of 4 KiB. A
   * failed request counts twice. Errors are sampled separately, so an entry may have only errors.
   */
  get load(): number {
    return (
      this.reads + this.writes + this.errorCount + (this.readBytes + this.writtenBytes) / bytesPerRequest
    );
  }
}

/**
 * Tracks the keys that cause the most load, using bounded memory. When the table is full, the least loaded
 * half is evicted. An evicted key that reappears restarts at 0, so its load is underreported.
 */
export class HeavyHitters<Key> {
  readonly #capacity: number;
  readonly #countsByKey = new Map<Key, LoadCounts>();

  /** @param capacity Number of keys retained after an eviction. Up to twice as many are held in memory. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get size(): number {
    return this.#countsByKey.size;
  }

  getOrCreate(key: Key): LoadCounts {
    const existing = this.#countsByKey.get(key);
    if (existing !== undefined) return existing;
    if (this.#countsByKey.size >= 2 * this.#capacity) this.#evictHalf();
    const counts = new LoadCounts();
    this.#countsByKey.set(key, counts);
    return counts;
  }

  /** Returns the `count` entries with the highest load, in descending order. */
  getTop(count: number): [key: Key, counts: LoadCounts][] {
    return [...this.#countsByKey].sort(([, a], [, b]) => b.load - a.load).slice(0, count);
  }

  mergeInto(target: HeavyHitters<Key>): void {
    for (const [key, counts] of this.#countsByKey) target.getOrCreate(key).merge(counts);
  }

  #evictHalf(): void {
    const retained = this.getTop(this.#capacity);
    this.#countsByKey.clear();
    for (const [key, counts] of retained) this.#countsByKey.set(key, counts);
  }
}

/** Counts are kept in one-minute slots, covering the current minute and the previous four. */
const slotMs = 60_000;
const maxSlots = 5;

/**
 * Capacity of each `HeavyHitters` table in a slot. With maximum-length paths, all slots use about 10 MB in
 * total.
 */
const maxKeys = 256;
/**
 * Maximum length of a tracked path. Requests for longer paths count toward their client, but not toward any
 * path.
 */
const maxPathLength = 512;
/** Maximum depth of an ancestor that is tracked as a subtree. */
const maxSubtreeDepth = 6;

/**
 * The mean sampling interval doubles after every `samplesPerDoubling` samples within a second, up to
 * `maxSampleInterval` requests. As a result, a quiet server samples every request, and a busy server takes
 * about 400 samples per second.
 */
const samplesPerDoubling = 32;
const maxSampleInterval = 1024;

/** A countdown value large enough to suspend sampling. It fits in a V8 small integer. */
const suspendedCountdown = 1_000_000_000;

/** The client of a sampled request. */
export interface TrafficClient {
  readonly sessionId: bigint;
  readonly origin: { readonly remoteAddress: string };
}

/** Traffic counts for a single minute, or aggregated over all retained minutes. */
class TrafficCounts {
  readonly total = new LoadCounts();
  readonly paths = new HeavyHitters<string>(maxKeys);
  /** Requests for the descendants of a path, keyed by that path. */
  readonly subtrees = new HeavyHitters<string>(maxKeys);
  readonly addresses = new HeavyHitters<string>(maxKeys);
  readonly sessions = new HeavyHitters<bigint>(maxKeys);

  mergeInto(target: TrafficCounts): void {
    target.total.merge(this.total);
    this.paths.mergeInto(target.paths);
    this.subtrees.mergeInto(target.subtrees);
    this.addresses.mergeInto(target.addresses);
    this.sessions.mergeInto(target.sessions);
  }
}

/** The result of `TrafficSampler.getView`: the counts and the period they cover, in ms. */
export interface TrafficView {
  readonly durationMs: number;
  readonly counts: TrafficCounts;
}

/**
 * Selects the requests to sample. Each sample represents all requests since the previous sample. An unsampled
 * request costs a single decrement of `countdown`.
 */
export class SampleSchedule {
  /** Number of requests until the next sample. */
  countdown = 1;
  #sampleInterval = 1;
  #secondEndMs = 0;
  #samplesInSecond = 0;
  #seed = 0x2545f491;

  /**
   * Starts a sample and returns its weight, the number of requests that it represents. Sampling is suspended
   * until `endSample` is called.
   */
  beginSample(): number {
    this.countdown = suspendedCountdown;
    return this.#sampleInterval;
  }

  /** Ends a sample and schedules the next one. If `shouldSampleNext` is true, the next request is sampled. */
  endSample(nowMs: number, shouldSampleNext = false): void {
    this.countdown = this.#sampleInterval = 1;
    if (shouldSampleNext) return;
    if (nowMs >= this.#secondEndMs) {
      this.#secondEndMs = nowMs + 1000;
      this.#samplesInSecond = 0;
    }
    const doublingCount = Math.trunc(this.#samplesInSecond++ / samplesPerDoubling);
    const meanInterval = doublingCount >= 10 ? maxSampleInterval : 1 << doublingCount;
    this.countdown = this.#sampleInterval = 1 + (this.#nextRandom() % (2 * meanInterval - 1));
  }

  /**
   * Returns the next xorshift value. Sampling has its own generator so that it does not consume the server's
   * random numbers.
   */
  #nextRandom(): number {
    this.#seed ^= this.#seed << 13;
    this.#seed ^= this.#seed >>> 17;
    this.#seed ^= this.#seed << 5;
    return this.#seed >>> 0;
  }
}

/** Samples requests to estimate the load and the errors by path and by client. */
export class TrafficSampler extends SampleSchedule {
  readonly #startMs: number;
  readonly #slots: { readonly startMs: number; readonly counts: TrafficCounts }[] = [];

  constructor(startMs: number) {
    super();
    this.#startMs = startMs;
  }

  /**
   * Records a sample. For a multi, the bytes are divided among its paths. A request without a path is
   * attributed only to its client.
   */
  add(
    client: TrafficClient,
    paths: readonly string[],
    isWrite: boolean,
    weight: number,
    requestBytes: number,
    nowMs: number,
  ): void {
    const counts = this.#getCurrentCounts(nowMs);
    const bytes = requestBytes * weight;
    for (const clientCounts of getClientCounts(counts, client)) clientCounts.add(isWrite, weight, bytes);
    const bytesPerPath = Math.round(bytes / paths.length);
    for (const path of paths)
      updatePathCounts(counts, path, (pathCounts) => pathCounts.add(isWrite, weight, bytesPerPath));
  }

  /** Records a sample of the replies with the error code `name`. */
  addError(
    client: TrafficClient,
    path: string | undefined,
    name: string,
    weight: number,
    nowMs: number,
  ): void {
    const counts = this.#getCurrentCounts(nowMs);
    for (const clientCounts of getClientCounts(counts, client)) clientCounts.addErrors(name, weight);
    if (path !== undefined)
      updatePathCounts(counts, path, (pathCounts) => pathCounts.addErrors(name, weight));
  }

  /** Returns the aggregated counts for the last few minutes. */
  getView(nowMs: number): TrafficView {
    this.#getCurrentCounts(nowMs);
    const counts = new TrafficCounts();
    for (const slot of this.#slots) slot.counts.mergeInto(counts);
    return { counts, durationMs: nowMs - Math.max(this.#startMs, this.#slots[0].startMs) };
  }

  #getCurrentCounts(nowMs: number): TrafficCounts {
    const startMs = nowMs - (nowMs % slotMs);
    const last = this.#slots.at(-1);
    if (last !== undefined && last.startMs === startMs) return last.counts;
    const counts = new TrafficCounts();
    this.#slots.push({ startMs, counts });
    while (this.#slots[0].startMs <= startMs - maxSlots * slotMs) this.#slots.shift();
    return counts;
  }
}

function getClientCounts(
  { total, addresses, sessions }: TrafficCounts,
  { sessionId, origin: { remoteAddress } }: TrafficClient,
): LoadCounts[] {
  const session = sessions.getOrCreate(sessionId);
  session.address = remoteAddress;
  return [total, addresses.getOrCreate(remoteAddress), session];
}

/** Calls `update` with the counts of a path, and with those of each subtree that contains it. */
function updatePathCounts(
  { paths, subtrees }: TrafficCounts,
  path: string,
  update: (counts: LoadCounts) => void,
): void {
  if (path.length > maxPathLength) return;
  update(paths.getOrCreate(path));
  let end = path.indexOf("/", 1);
  for (let depth = 1; end > 0 && depth <= maxSubtreeDepth; depth++) {
    update(subtrees.getOrCreate(path.slice(0, end)));
    end = path.indexOf("/", end + 1);
  }
}
