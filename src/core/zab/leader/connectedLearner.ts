import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { assert } from "../../assert.ts";
import { LearnerQueue } from "./learnerQueue.ts";

export type LearnerPhase =
  "new" | "waiting" | "called" | "informed" | "acked" | "syncing" | "told" | "synced" | "serving" | "closed";

/** The phases of a learner's connection in their order, each with the phases that may follow. */
const phasesAfter: Readonly<Record<LearnerPhase, readonly LearnerPhase[]>> = {
  // It is connected and has not introduced itself.
  new: ["waiting", "called", "closed"],
  // It has the id of a learner that is connected. Its first packet is handled again when the old connection
  // is gone.
  waiting: ["new", "closed"],
  // FOLLOWERINFO or OBSERVERINFO has arrived.
  called: ["informed", "closed"],
  // LEADERINFO is sent.
  informed: ["acked", "closed"],
  // ACKEPOCH has arrived.
  acked: ["syncing", "closed"],
  // It is brought up to date: the disk is being read, or the missing transactions are being sent.
  syncing: ["told", "closed"],
  // NEWLEADER is sent.
  told: ["synced", "closed"],
  // The ACK of NEWLEADER has arrived.
  synced: ["serving", "closed"],
  // UPTODATE is sent.
  serving: ["closed"],
  closed: [],
};

/** How a learner is brought up to date, for the metrics. TRUNC counts as DIFF. */
export type SyncKind = "SNAP" | "DIFF";

/** Counts of one learner's packets, which the AdminServer's command `observers` shows. */
export class LearnerTraffic {
  /** When the learner connected, in ms of the monotonic clock. */
  connectedMs = 0;
  packetsReceived = 0;
  packetsSent = 0;
  /** Requests of its clients that it has passed on. */
  requests = 0;
  /** The last valid zxid that it was sent; -1 if there is none. */
  lastZxid = -1n;
  /** Value of `packetsSent` when the first of the packets was sent that are not written yet. */
  #writtenPackets = 0;

  /** @param isFirst Whether everything before this packet is written. */
  sent(zxid: bigint, isFirst: boolean): void {
    if (isFirst) this.#writtenPackets = this.packetsSent;
    this.packetsSent++;
    if (zxid > 0n) this.lastZxid = zxid;
  }

  /** Packets that are not written yet. They only count while the learner is `flushing`. */
  get unwrittenPackets(): number {
    return this.packetsSent - this.#writtenPackets;
  }

  /** Does what `observer_connection_stat_reset` does (LearnerHandler.resetObserverConnectionStats). */
  reset(): void {
    this.packetsReceived = 0;
    this.packetsSent = 0;
    this.requests = 0;
    this.lastZxid = -1n;
    this.#writtenPackets = 0;
  }
}

/** Pairs the PINGs that a learner gets after UPTODATE with its answers, which come in the same order. */
export class LearnerPings {
  /** The newest ticket of `QuorumPings` after which it has answered a PING. */
  provenTicket = 0;
  #unanswered = 0;
  /** Number of answers that must come until that of the awaited PING is there; 0 if none is awaited. */
  #untilAwaited = 0;
  #awaitedTicket = 0;

  get isAwaited(): boolean {
    return this.#untilAwaited > 0;
  }

  sent(): void {
    this.#unanswered++;
  }

  /** The answer to the last PING will prove `ticket`. */
  awaitLast(ticket: number): void {
    this.#untilAwaited = this.#unanswered;
    this.#awaitedTicket = ticket;
  }

  /** Counts an answer. Returns whether it is the awaited one. */
  answered(): boolean {
    if (this.#unanswered > 0) this.#unanswered--;
    if (this.#untilAwaited === 0 || --this.#untilAwaited > 0) return false;
    this.provenTicket = this.#awaitedTicket;
    return true;
  }
}

/** A learner's connection to this server, which leads or is an observer master. */
export class ConnectedLearner {
  /** The remote address, for messages. */
  readonly remote: string;
  /**
   * Packets that are not written yet. The shell writes them out and empties it, except while a DIFF or a
   * snapshot is being sent.
   */
  readonly out = new JuteWriter(4096);
  readonly queue = new LearnerQueue();
  readonly pings = new LearnerPings();
  /** Number of bytes that were taken from `out` and are being sent in pieces. */
  streamedBytes = 0;
  /** Belongs to the shell; the core never reads it. */
  transport: object | null = null;
  sid = -1n;
  isParticipant = false;
  /** Whether it serves clients: it has acknowledged UPTODATE. */
  servesClients = false;
  /** Whether it disconnects its clients before their sessions can expire: it has sent a LEASE request. */
  keepsLeases = false;
  /** How it is being brought up to date; null before and after that. */
  syncKind: SyncKind | null = null;
  /** The last zxid in its log, from ACKEPOCH. */
  peerZxid = 0n;
  /** Whether it gets proposals and commits. */
  isForwarding = false;
  /** True from the call of `LearnersEffects.flush` until the shell has written `out`. */
  flushing = false;
  /** When its last packet arrived, in ms of the monotonic clock. */
  heardMs = 0;
  /** By when it has to send something, in ms of the monotonic clock. */
  deadlineMs: number;
  /** Size of its newest packet that exceeds the default of jute.maxbuffer; 0 if there was none. */
  largeBytes = 0;
  /** When that packet was sent, in ms of the monotonic clock. */
  largeMs = 0;
  /** Counts for operators. */
  readonly traffic = new LearnerTraffic();
  #phase: LearnerPhase = "new";
  #phaseSinceMs = 0;
  #lastSentZxid = -1n;
  #unackedSinceMs: number | null = null;
  #unackedZxid = -1n;

  constructor(remote: string, deadlineMs: number) {
    this.remote = remote;
    this.deadlineMs = deadlineMs;
  }

  get phase(): LearnerPhase {
    return this.#phase;
  }

  /** When its phase began, in ms of the monotonic clock. */
  get phaseSinceMs(): number {
    return this.#phaseSinceMs;
  }

  get isClosed(): boolean {
    return this.#phase === "closed";
  }

  /**
   * Whether it must answer: with ACKEPOCH, or to each PING. In other phases a learner may be silent for good
   * reasons.
   */
  get owesAnswer(): boolean {
    return this.#phase === "informed" || this.#phase === "serving";
  }

  /**
   * When its oldest unacknowledged proposal was sent, in ms of the monotonic clock; null if there is none.
   */
  get unackedSinceMs(): number | null {
    return this.#unackedSinceMs;
  }

  /** The newest proposal that it had been sent at `unackedSinceMs`. */
  get unackedZxid(): bigint {
    return this.#unackedZxid;
  }

  become(phase: LearnerPhase, nowMs: number): void {
    if (!phasesAfter[this.#phase].includes(phase))
      assert(false, `server ${this.sid} is ${this.#phase}, and cannot become ${phase}`);
    this.#phase = phase;
    this.#phaseSinceMs = nowMs;
    if (phase === "closed") this.isForwarding = false;
    // It acknowledges proposals only after UPTODATE, also those that were sent earlier.
    if (phase === "serving" && this.#unackedSinceMs !== null) this.#unackedSinceMs = nowMs;
  }

  /** Records a proposal that is sent to it. */
  proposed(zxid: bigint, nowMs: number): void {
    if (zxid <= this.#lastSentZxid)
      assert(false, `server ${this.sid} is sent ${formatHex(zxid)} after ${formatHex(this.#lastSentZxid)}`);
    this.#lastSentZxid = zxid;
    if (this.#unackedSinceMs !== null) return;
    this.#unackedSinceMs = nowMs;
    this.#unackedZxid = zxid;
  }

  /** Records that it has everything up to `zxid` on disk. */
  acked(zxid: bigint, nowMs: number): void {
    if (this.#unackedSinceMs === null || zxid < this.#unackedZxid) return;
    this.#unackedSinceMs = zxid < this.#lastSentZxid ? nowMs : null;
    this.#unackedZxid = this.#lastSentZxid;
  }
}
