import { HeavyHitters, Tally } from "./heavyHitters.ts";

/** The counts cover the current minute and the four before it. */
const slotMs = 60_000;
const slotsMax = 5;

/**
 * Number of keys of each kind retained per slot. With maximum-length paths, all slots together use about 10
 * MB.
 */
const keysMax = 256;
/** Requests for longer paths are attributed only to the client, not to the path. */
const pathUnitsMax = 512;
/** Maximum depth of an ancestor that is tracked as a subtree. */
const subtreeDepthMax = 6;

/**
 * The mean sampling interval doubles after every `samplesPerStep` samples within a second, up to
 * `distanceMax` requests. As a result, a quiet server samples every request, and a busy server takes about
 * 400 samples per second.
 */
const samplesPerStep = 32;
const distanceMax = 1024;

/**
 * A countdown value that cannot run out while one request is being sampled. It fits in a V8 small integer.
 */
const never = 1_000_000_000;

/** The client of a sampled request. */
export interface TrafficClient {
  readonly sessionId: bigint;
  readonly origin: { readonly remoteAddress: string };
}

/** Counts for a single minute, or aggregated over all minutes. */
export class TrafficCounts {
  readonly total = new Tally();
  readonly paths = new HeavyHitters<string>(keysMax);
  /** Requests for the descendants of a path, keyed by that path. */
  readonly subtrees = new HeavyHitters<string>(keysMax);
  readonly addresses = new HeavyHitters<string>(keysMax);
  readonly sessions = new HeavyHitters<bigint>(keysMax);

  mergeInto(sum: TrafficCounts): void {
    sum.total.merge(this.total);
    this.paths.mergeInto(sum.paths);
    this.subtrees.mergeInto(sum.subtrees);
    this.addresses.mergeInto(sum.addresses);
    this.sessions.mergeInto(sum.sessions);
  }
}

/** The result of `Traffic.look`: the counts and the period they cover, in ms. */
export interface TrafficView {
  readonly spanMs: number;
  readonly counts: TrafficCounts;
}

/**
 * Samples requests to estimate which paths and clients cause the load. Each sample represents all requests
 * since the previous sample. The overhead on the request path is a single decrement:
 *
 *     if (--traffic.untilSample === 0) ...
 */
export class Traffic {
  /** Number of requests until the next sample. */
  untilSample = 1;
  readonly #startMs: number;
  readonly #slots: { readonly startMs: number; readonly counts: TrafficCounts }[] = [];
  #distance = 1;
  #secondEndMs = 0;
  #samplesInSecond = 0;
  #seed = 0x2545f491;

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  /**
   * Starts a sample and returns the number of requests it represents. No other request is sampled until `end`
   * is called.
   */
  begin(): number {
    this.untilSample = never;
    return this.#distance;
  }

  /** Ends a sample and schedules the next one. If `everyOne` is true, the next request is sampled. */
  end(nowMs: number, everyOne = false): void {
    this.untilSample = this.#distance = 1;
    if (everyOne) return;
    if (nowMs >= this.#secondEndMs) {
      this.#secondEndMs = nowMs + 1000;
      this.#samplesInSecond = 0;
    }
    const doublings = Math.trunc(this.#samplesInSecond++ / samplesPerStep);
    const mean = doublings >= 10 ? distanceMax : 1 << doublings;
    this.untilSample = this.#distance = 1 + (this.#random() % (2 * mean - 1));
  }

  /**
   * Records a sample. For a multi, the bytes are divided among its paths. A request without a path is
   * attributed only to its client.
   */
  add(
    client: TrafficClient,
    paths: readonly string[],
    isWrite: boolean,
    stoodFor: number,
    requestBytes: number,
    nowMs: number,
  ): void {
    const counts = this.#slot(nowMs);
    const { total, addresses, sessions } = counts;
    const { remoteAddress } = client.origin;
    const bytes = requestBytes * stoodFor;
    total.add(isWrite, stoodFor, bytes);
    addresses.of(remoteAddress).add(isWrite, stoodFor, bytes);
    const session = sessions.of(client.sessionId);
    session.address = remoteAddress;
    session.add(isWrite, stoodFor, bytes);
    const share = Math.round(bytes / paths.length);
    for (const path of paths) countPath(counts, path, isWrite, stoodFor, share);
  }

  /** Returns the aggregated counts for the last few minutes. */
  look(nowMs: number): TrafficView {
    this.#slot(nowMs);
    const counts = new TrafficCounts();
    for (const slot of this.#slots) slot.counts.mergeInto(counts);
    return { counts, spanMs: nowMs - Math.max(this.#startMs, this.#slots[0].startMs) };
  }

  #slot(nowMs: number): TrafficCounts {
    const startMs = nowMs - (nowMs % slotMs);
    const last = this.#slots.at(-1);
    if (last !== undefined && last.startMs === startMs) return last.counts;
    const counts = new TrafficCounts();
    this.#slots.push({ startMs, counts });
    while (this.#slots[0].startMs <= startMs - slotsMax * slotMs) this.#slots.shift();
    return counts;
  }

  /** A private xorshift generator, so that sampling does not affect the server's own random sequence. */
  #random(): number {
    this.#seed ^= this.#seed << 13;
    this.#seed ^= this.#seed >>> 17;
    this.#seed ^= this.#seed << 5;
    return this.#seed >>> 0;
  }
}

function countPath(
  { paths, subtrees }: TrafficCounts,
  path: string,
  isWrite: boolean,
  requests: number,
  bytes: number,
): void {
  if (path.length > pathUnitsMax) return;
  paths.of(path).add(isWrite, requests, bytes);
  let end = path.indexOf("/", 1);
  for (let depth = 1; end > 0 && depth <= subtreeDepthMax; depth++) {
    subtrees.of(path.slice(0, end)).add(isWrite, requests, bytes);
    end = path.indexOf("/", end + 1);
  }
}
