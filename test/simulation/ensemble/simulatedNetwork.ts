import { copyToPool } from "../bufferPool.ts";
import type { SeededRandom } from "../random.ts";
import type { LinkOutages } from "./linkOutages.ts";
import type { VirtualTime } from "./virtualTime.ts";

/** Callbacks for the events on one end of a connection. */
export interface StreamListener {
  onData(bytes: Uint8Array): void;
  onClose(): void;
}

/** The process at one end of a connection. It may be dead or paused. */
export interface Endpoint {
  readonly sid: bigint;
  readonly isAlive: boolean;
  /** Nothing is delivered to the process before this time. */
  readonly pausedUntilMs: number;
  /** Set if the work of the process takes time. What it sends leaves after the work so far. */
  readonly cpu?: { readonly remainingMs: number } | null;
}

/** Delay before the network retries a message that could not be delivered. */
const retryDelayMs = 25;
/** Delay before a lost message is retransmitted. */
const retransmitDelayMs = 600;

/**
 * Simulates the links between servers, with seeded delays, slowdowns, and one-way or two-way partitions.
 * Connections preserve byte order.
 */
export class SimulatedNetwork {
  readonly time: VirtualTime;
  readonly #random: SeededRandom;
  readonly #partitionedLinks = new Set<string>();
  readonly #persistentPartitions = new Set<string>();
  readonly #extraDelayMsByLink = new Map<string, number>();
  /** Sequence number of the last message on each link. */
  readonly #lastSequenceByLink = new Map<string, number>();
  /** Number of in-flight messages on each link. */
  readonly #inFlightCounts = new Map<string, number>();
  readonly #lastMessages = new Map<
    string,
    {
      readonly from: Endpoint;
      readonly getTarget: () => Endpoint | null;
      readonly toSid: bigint;
      readonly onDeliver: () => void;
    }
  >();
  readonly #connections = new Map<string, ReadonlySet<Endpoint>>();
  /** Maximum extra delay added to all traffic, in ms. */
  maxExtraDelayMs = 0;
  /** Fraction of datagrams that are lost. Does not apply to streams. */
  lossRate = 0;
  /** Whether connections break in the middle of a snapshot. */
  shouldBreakSnapshots = false;
  /** Null unless the run has outages of all links. */
  outages: LinkOutages | null = null;
  /** Called with everything that a server sends or writes, if the run records its output. */
  recordOutput: ((label: string, bytes: Uint8Array | null) => void) | null = null;
  /** Called with both ends of each new connection. */
  onStream: ((localSocket: SimulatedSocket, remoteSocket: SimulatedSocket) => void) | null = null;

  constructor(time: VirtualTime, random: SeededRandom) {
    this.time = time;
    this.#random = random;
  }

  partition(from: bigint, to: bigint): void {
    this.#partitionedLinks.add(`${from}>${to}`);
  }

  /** Partitions a link until `healAll()` is called. */
  partitionPersistently(from: bigint, to: bigint): void {
    this.partition(from, to);
    this.#persistentPartitions.add(`${from}>${to}`);
  }

  heal(from: bigint, to: bigint): void {
    if (!this.#persistentPartitions.has(`${from}>${to}`)) this.#partitionedLinks.delete(`${from}>${to}`);
  }

  /** Sets the extra latency of this link. Pass 0 to remove the extra latency. */
  setDelay(from: bigint, to: bigint, delayMs: number): void {
    if (delayMs > 0) this.#extraDelayMsByLink.set(`${from}>${to}`, delayMs);
    else this.#extraDelayMsByLink.delete(`${from}>${to}`);
  }

  getLinkDelayMs(from: bigint, to: bigint): number {
    return (
      this.delayMs +
      (this.#extraDelayMsByLink.size === 0 ? 0 : (this.#extraDelayMsByLink.get(`${from}>${to}`) ?? 0))
    );
  }

  /** Returns how long a message waits for its sender's CPU and for a retransmission after an outage. */
  getSendDelayMs(from: Endpoint, flow: unknown): number {
    return Math.max(from.cpu?.remainingMs ?? 0, this.outages?.getDelayMs(flow, from.sid) ?? 0);
  }

  healAll(): void {
    this.#extraDelayMsByLink.clear();
    this.#partitionedLinks.clear();
    this.#persistentPartitions.clear();
    this.maxExtraDelayMs = 0;
    this.lossRate = 0;
    this.shouldBreakSnapshots = false;
  }

  get hasPartitions(): boolean {
    return this.#partitionedLinks.size > 0;
  }

  /** Whether any link is partitioned, slow or lossy. */
  get hasFaults(): boolean {
    const isSlow = this.#extraDelayMsByLink.size > 0 || this.maxExtraDelayMs > 0;
    return this.hasPartitions || isSlow || this.lossRate > 0 || this.outages?.isActive === true;
  }

  isPartitioned(from: bigint, to: bigint): boolean {
    return this.#partitionedLinks.size > 0 && this.#partitionedLinks.has(`${from}>${to}`);
  }

  get delayMs(): number {
    return 0.2 + this.#random.next() * 2 + this.maxExtraDelayMs * this.#random.next();
  }

  /**
   * Sends an election message between two servers. A message that is lost or blocked by a partition is
   * retransmitted, which models both TCP and the resend after a reconnect. A newer message to the same server
   * supersedes a blocked message.
   */
  sendDatagram(from: Endpoint, getTarget: () => Endpoint | null, toSid: bigint, onDeliver: () => void): void {
    const target = getTarget();
    if (target !== null) this.#connect(from, target);
    this.#lastMessages.set(`${from.sid}>${toSid}`, { from, getTarget, toSid, onDeliver });
    this.#send(from, getTarget, toSid, onDeliver);
  }

  countInFlight(from: bigint, to: bigint): number {
    return this.#inFlightCounts.get(`${from}>${to}`) ?? 0;
  }

  /**
   * Records a connection between two processes. If the connection is new, the target resends its last
   * message, as in QuorumCnxManager.
   */
  #connect(from: Endpoint, target: Endpoint): void {
    const pairKey = from.sid < target.sid ? `${from.sid}-${target.sid}` : `${target.sid}-${from.sid}`;
    const endpoints = new Set([from, target]);
    const existingEndpoints = this.#connections.get(pairKey);
    if (existingEndpoints !== undefined && existingEndpoints.has(from) && existingEndpoints.has(target))
      return;
    this.#connections.set(pairKey, endpoints);
    const lastMessage = this.#lastMessages.get(`${target.sid}>${from.sid}`);
    if (lastMessage?.from === target)
      this.#send(lastMessage.from, lastMessage.getTarget, lastMessage.toSid, lastMessage.onDeliver);
  }

  #send(from: Endpoint, getTarget: () => Endpoint | null, toSid: bigint, onDeliver: () => void): void {
    const linkKey = `${from.sid}>${toSid}`;
    const sequence = (this.#lastSequenceByLink.get(linkKey) ?? 0) + 1;
    this.#lastSequenceByLink.set(linkKey, sequence);
    this.#inFlightCounts.set(linkKey, this.countInFlight(from.sid, toSid) + 1);
    const deliver = (): void => {
      if (tryDeliver()) this.#inFlightCounts.set(linkKey, this.countInFlight(from.sid, toSid) - 1);
    };
    /** The paused process in whose socket buffer the message waits. The message is lost with that process. */
    let holder: Endpoint | null = null;
    /** Attempts delivery. Returns true if the message was delivered or can never be delivered. */
    const tryDeliver = (): boolean => {
      const target = getTarget();
      if (this.#lastSequenceByLink.get(linkKey) !== sequence && this.isPartitioned(from.sid, toSid))
        return true;
      if (target === null || !target.isAlive || !from.isAlive) return true;
      if (holder !== null && holder !== target) return true;
      const isBlocked = this.isPartitioned(from.sid, toSid);
      const waitMs = isBlocked ? retryDelayMs : target.pausedUntilMs - this.time.nowMs;
      if (!isBlocked) holder = target;
      if (waitMs > 0) this.time.schedule(waitMs, deliver);
      else onDeliver();
      return waitMs <= 0;
    };
    const isLost = this.lossRate > 0 && this.#random.chance(this.lossRate);
    const waitMs = isLost ? retransmitDelayMs : this.getSendDelayMs(from, linkKey);
    this.time.schedule(this.delayMs + waitMs, deliver);
  }

  /** Creates a connection and returns both of its ends. */
  createStream(from: Endpoint, to: Endpoint): [SimulatedSocket, SimulatedSocket] {
    const localSocket = new SimulatedSocket(this, from);
    const remoteSocket = new SimulatedSocket(this, to);
    localSocket.peer = remoteSocket;
    remoteSocket.peer = localSocket;
    this.onStream?.(localSocket, remoteSocket);
    return [localSocket, remoteSocket];
  }
}

/** One end of a connection. */
export class SimulatedSocket {
  readonly owner: Endpoint;
  peer: SimulatedSocket | null = null;
  listener: StreamListener | null = null;
  isClosed = false;
  /** True while reading is paused. Incoming data stays in flight. */
  isPaused = false;
  /** Number of bytes sent but not yet delivered. */
  unsentBytes = 0;
  /** Called once all sent data has been delivered. */
  onDrain: (() => void) | null = null;
  /** Called with the data that this end sends. */
  onSend: ((bytes: Uint8Array) => void) | null = null;
  readonly #network: SimulatedNetwork;
  /**
   * Arrival time of the most recently scheduled delivery. To preserve ordering, later data never arrives
   * earlier.
   */
  #lastArrivalMs = 0;
  /**
   * Incremented each time all in-flight data is dropped. Data sent before the increment is never delivered.
   */
  #generation = 0;
  readonly #pendingDeliveries: (() => void)[] = [];
  #isRetrying = false;

  constructor(network: SimulatedNetwork, owner: Endpoint) {
    this.#network = network;
    this.owner = owner;
  }

  send(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.#network.recordOutput?.(`packets ${this.owner.sid}>${this.peer?.owner.sid}`, bytes);
    const copy = copyToPool(bytes);
    this.onSend?.(copy);
    this.unsentBytes += copy.length;
    this.peer?.scheduleDelivery(this, () => {
      this.#onDelivered(copy.length);
      this.peer?.listener?.onData(copy);
    });
  }

  #onDelivered(length: number): void {
    this.unsentBytes -= length;
    if (this.unsentBytes > 0) return;
    const callback = this.onDrain;
    this.onDrain = null;
    callback?.();
  }

  /** Drops all data that was sent from this end and is still in flight. */
  dropOutgoing(): void {
    if (!this.isClosed) this.peer?.dropIncoming();
  }

  dropIncoming(): void {
    this.#generation++;
    this.#pendingDeliveries.length = 0;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#network.recordOutput?.(`packets ${this.owner.sid}>${this.peer?.owner.sid}`, null);
    this.peer?.scheduleDelivery(this, () => {
      const remoteSocket = this.peer;
      if (remoteSocket === null || remoteSocket.isClosed) return;
      remoteSocket.isClosed = true;
      remoteSocket.listener?.onClose();
    });
  }

  scheduleDelivery(sender: SimulatedSocket, onDeliver: () => void): void {
    const { time } = this.#network;
    const arrivalMs = Math.max(
      this.#lastArrivalMs,
      time.nowMs +
        this.#network.getSendDelayMs(sender.owner, sender) +
        this.#network.getLinkDelayMs(sender.owner.sid, this.owner.sid),
    );
    this.#lastArrivalMs = arrivalMs;
    const generation = this.#generation;
    time.schedule(arrivalMs - time.nowMs, () => {
      if (generation !== this.#generation) return;
      this.#pendingDeliveries.push(onDeliver);
      if (!this.#isRetrying) this.#drain(sender);
    });
  }

  #drain(sender: SimulatedSocket): void {
    this.#isRetrying = false;
    const { time } = this.#network;
    while (this.#pendingDeliveries.length > 0) {
      if (this.isClosed || !this.owner.isAlive) return;
      const isBlocked =
        this.isPaused ||
        this.#network.isPartitioned(sender.owner.sid, this.owner.sid) ||
        this.owner.pausedUntilMs > time.nowMs;
      if (isBlocked) {
        this.#isRetrying = true;
        // A busy process must read its sockets in turn with its other inputs, or they could starve.
        const busyMs = (this.owner.cpu ?? null) === null ? 0 : this.owner.pausedUntilMs - time.nowMs;
        time.schedule(busyMs > 0 ? busyMs : retryDelayMs, () => this.#drain(sender));
        return;
      }
      this.#pendingDeliveries.shift()?.();
    }
  }
}
