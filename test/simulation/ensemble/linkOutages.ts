import type { VirtualTime } from "./virtualTime.ts";

/** Exceeds the variation of the network's delay, so that retransmitted election messages keep their order. */
const messageIntervalMs = 2.5;

/**
 * Outages of all links between servers. As with TCP, each direction of a connection retransmits at doubling
 * intervals from its first lost message, and resumes with the first retransmission after the outage. An idle
 * or new connection is usable at once.
 */
export class LinkOutages {
  readonly #time: VirtualTime;
  readonly #getRetransmitMs: (senderSid: bigint) => number;
  readonly #resumeMsByFlow = new Map<unknown, number>();
  #endMs = 0;
  #lastResumeMs = 0;

  /** @param getRetransmitMs Returns the first retransmission timeout of a connection. */
  constructor(time: VirtualTime, getRetransmitMs: (senderSid: bigint) => number) {
    this.#time = time;
    this.#getRetransmitMs = getRetransmitMs;
  }

  /** Whether the links are down, or a connection has not resumed yet. */
  get isActive(): boolean {
    return this.#time.nowMs < Math.max(this.#endMs, this.#lastResumeMs);
  }

  start(durationMs: number): void {
    this.#endMs = Math.max(this.#endMs, this.#time.nowMs + durationMs);
  }

  /** Returns the delay of a message that is sent now. `flow` identifies one direction of a connection. */
  getDelayMs(flow: unknown, senderSid: bigint): number {
    if (!this.isActive) return 0;
    const { nowMs } = this.#time;
    let resumeMs = this.#resumeMsByFlow.get(flow) ?? 0;
    if (resumeMs > nowMs) resumeMs += messageIntervalMs;
    else {
      resumeMs = nowMs;
      for (let waitMs = this.#getRetransmitMs(senderSid); resumeMs < this.#endMs; waitMs *= 2)
        resumeMs += waitMs;
    }
    this.#resumeMsByFlow.set(flow, resumeMs);
    this.#lastResumeMs = Math.max(this.#lastResumeMs, resumeMs);
    return resumeMs - nowMs;
  }
}
