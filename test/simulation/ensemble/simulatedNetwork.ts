import { pooledCopy } from "../pooledCopy.ts";
import type { SeededRandom } from "../random.ts";
import type { VirtualTime } from "./virtualTime.ts";

/** Events that a connection delivers to the process at one of its ends. */
export interface StreamListener {
  bytes(bytes: Uint8Array): void;
  closed(): void;
}

/** The process at one end of a connection. It may be dead or paused. */
export interface Endpoint {
  readonly sid: bigint;
  readonly isAlive: boolean;
  /** Nothing is delivered to the process before this time. */
  readonly pausedUntilMs: number;
}

/** Delay before the network retries a message that could not be delivered. */
const retryMs = 25;
/** Delay before a lost message is retransmitted. */
const resendMs = 600;

/**
 * Simulates the links between servers, with seeded delays, slowdowns, and one-way or two-way partitions.
 * Connections preserve byte order.
 */
export class SimulatedNetwork {
  readonly time: VirtualTime;
  readonly #random: SeededRandom;
  readonly #cut = new Set<string>();
  readonly #extraMs = new Map<string, number>();
  /** Sequence number of the last message on each link. */
  readonly #newest = new Map<string, number>();
  /** Number of in-flight messages on each link. */
  readonly #underWay = new Map<string, number>();
  readonly #last = new Map<
    string,
    {
      readonly from: Endpoint;
      readonly to: () => Endpoint | null;
      readonly toSid: bigint;
      readonly run: () => void;
    }
  >();
  readonly #connected = new Map<string, ReadonlySet<Endpoint>>();
  /** Maximum extra delay added to all traffic, in ms. */
  slowMs = 0;
  /** Fraction of datagrams that are lost. Does not apply to streams. */
  lossRate = 0;
  /** Whether connections break in the middle of a snapshot. */
  breaksSnapshots = false;

  constructor(time: VirtualTime, random: SeededRandom) {
    this.time = time;
    this.#random = random;
  }

  cut(from: bigint, to: bigint): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(from: bigint, to: bigint): void {
    this.#cut.delete(`${from}>${to}`);
  }

  /** Adds `ms` of latency to this link. Pass 0 to remove it. */
  delay(from: bigint, to: bigint, ms: number): void {
    if (ms > 0) this.#extraMs.set(`${from}>${to}`, ms);
    else this.#extraMs.delete(`${from}>${to}`);
  }

  delayMsOf(from: bigint, to: bigint): number {
    return this.delayMs + (this.#extraMs.size === 0 ? 0 : (this.#extraMs.get(`${from}>${to}`) ?? 0));
  }

  healAll(): void {
    this.#extraMs.clear();
    this.#cut.clear();
    this.slowMs = 0;
    this.lossRate = 0;
    this.breaksSnapshots = false;
  }

  get hasCuts(): boolean {
    return this.#cut.size > 0;
  }

  isCut(from: bigint, to: bigint): boolean {
    return this.#cut.size > 0 && this.#cut.has(`${from}>${to}`);
  }

  get delayMs(): number {
    return 0.2 + this.#random.next() * 2 + this.slowMs * this.#random.next();
  }

  /**
   * Sends a message over the persistent connection between two servers. If the link is partitioned or drops
   * the message, it is retransmitted, as TCP would do, or as a new connection does with the last message. A
   * newer message to the same server supersedes it.
   */
  datagram(from: Endpoint, to: () => Endpoint | null, toSid: bigint, run: () => void): void {
    const target = to();
    if (target !== null) this.#connect(from, target);
    this.#last.set(`${from.sid}>${toSid}`, { from, to, toSid, run });
    this.#send(from, to, toSid, run);
  }

  underWay(from: bigint, to: bigint): number {
    return this.#underWay.get(`${from}>${to}`) ?? 0;
  }

  /**
   * On first contact between two server processes, the other side resends its last message
   * (QuorumCnxManager).
   */
  #connect(from: Endpoint, target: Endpoint): void {
    const pair = from.sid < target.sid ? `${from.sid}-${target.sid}` : `${target.sid}-${from.sid}`;
    const ends = new Set([from, target]);
    const known = this.#connected.get(pair);
    if (known !== undefined && known.has(from) && known.has(target)) return;
    this.#connected.set(pair, ends);
    const last = this.#last.get(`${target.sid}>${from.sid}`);
    if (last?.from === target) this.#send(last.from, last.to, last.toSid, last.run);
  }

  #send(from: Endpoint, to: () => Endpoint | null, toSid: bigint, run: () => void): void {
    const link = `${from.sid}>${toSid}`;
    const number = (this.#newest.get(link) ?? 0) + 1;
    this.#newest.set(link, number);
    this.#underWay.set(link, this.underWay(from.sid, toSid) + 1);
    const deliver = (): void => {
      if (isOver()) this.#underWay.set(link, this.underWay(from.sid, toSid) - 1);
    };
    /** Attempts delivery. Returns true if the message was delivered or can never be delivered. */
    const isOver = (): boolean => {
      const target = to();
      if (this.#newest.get(link) !== number && this.isCut(from.sid, toSid)) return true;
      if (target === null || !target.isAlive || !from.isAlive) return true;
      const waitMs = this.isCut(from.sid, toSid) ? retryMs : target.pausedUntilMs - this.time.nowMs;
      if (waitMs > 0) this.time.after(waitMs, deliver);
      else run();
      return waitMs <= 0;
    };
    const isLost = this.lossRate > 0 && this.#random.chance(this.lossRate);
    this.time.after(this.delayMs + (isLost ? resendMs : 0), deliver);
  }

  /** Creates a connection and returns both of its ends. */
  stream(from: Endpoint, to: Endpoint): [StreamEnd, StreamEnd] {
    const near = new StreamEnd(this, from);
    const far = new StreamEnd(this, to);
    near.other = far;
    far.other = near;
    return [near, far];
  }
}

/** One end of a connection. */
export class StreamEnd {
  readonly owner: Endpoint;
  other: StreamEnd | null = null;
  listener: StreamListener | null = null;
  isClosed = false;
  /** True while reading is paused. Incoming data stays in flight. */
  isHeld = false;
  /** Number of bytes sent but not yet delivered. */
  unsentBytes = 0;
  /** Called once all sent data has been delivered. */
  whenDrained: (() => void) | null = null;
  readonly #network: SimulatedNetwork;
  /** Arrival time of the latest delivery. To preserve ordering, later data never arrives before it. */
  #lastMs = 0;
  /**
   * Incremented each time all in-flight data is dropped. Data sent before the increment is never delivered.
   */
  #losses = 0;
  readonly #arriving: (() => void)[] = [];
  #isRetrying = false;

  constructor(network: SimulatedNetwork, owner: Endpoint) {
    this.#network = network;
    this.owner = owner;
  }

  send(bytes: Uint8Array): void {
    if (this.isClosed) return;
    const copy = pooledCopy(bytes);
    this.unsentBytes += copy.length;
    this.other?.arrive(this, () => {
      this.#arrived(copy.length);
      this.other?.listener?.bytes(copy);
    });
  }

  #arrived(length: number): void {
    this.unsentBytes -= length;
    if (this.unsentBytes > 0) return;
    const run = this.whenDrained;
    this.whenDrained = null;
    run?.();
  }

  /** Drops all data that was sent from this end and is still in flight. */
  vanish(): void {
    if (!this.isClosed) this.other?.lose();
  }

  lose(): void {
    this.#losses++;
    this.#arriving.length = 0;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.other?.arrive(this, () => {
      const far = this.other;
      if (far === null || far.isClosed) return;
      far.isClosed = true;
      far.listener?.closed();
    });
  }

  arrive(from: StreamEnd, run: () => void): void {
    const { time } = this.#network;
    const atMs = Math.max(this.#lastMs, time.nowMs + this.#network.delayMsOf(from.owner.sid, this.owner.sid));
    this.#lastMs = atMs;
    const losses = this.#losses;
    time.after(atMs - time.nowMs, () => {
      if (losses !== this.#losses) return;
      this.#arriving.push(run);
      if (!this.#isRetrying) this.#drain(from);
    });
  }

  #drain(from: StreamEnd): void {
    this.#isRetrying = false;
    const { time } = this.#network;
    while (this.#arriving.length > 0) {
      if (this.isClosed || !this.owner.isAlive) return;
      const isStuck =
        this.isHeld ||
        this.#network.isCut(from.owner.sid, this.owner.sid) ||
        this.owner.pausedUntilMs > time.nowMs;
      if (isStuck) {
        this.#isRetrying = true;
        time.after(retryMs, () => this.#drain(from));
        return;
      }
      this.#arriving.shift()?.();
    }
  }
}
