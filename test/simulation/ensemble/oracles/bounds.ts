import { maxHeldRequests } from "../../../../src/core/requests/limits/outstandingAndLargeRequests.ts";
import { defaultElectionOptions, type ElectionOptions } from "../../../../src/core/zab/election/types.ts";
import type { SettingSampler } from "../settingSampler.ts";

/** The queue limits of the servers in a run, and the load that its clients generate. */
export interface Bounds {
  /** Maximum size, in bytes, to which clients pad znode data. 0 disables padding. */
  readonly dataBytesMax: number;
  /** Maximum number of requests that a client pipelines in an occasional burst. */
  readonly burstMax: number;
  /**
   * Maximum bytes queued for one learner (`maxOutboundBytes` of `LearnerConnections`). The socket can buffer
   * an additional `socketBytesMax` bytes.
   */
  readonly learnerBytesMax: number;
  readonly socketBytesMax: number;
  /** Maximum bytes of replies and events queued for one client (`maxOutboundBytes` of `ServerOptions`). */
  readonly clientBytesMax: number;
  /** The value of the globalOutstandingLimit setting. */
  readonly outstandingLimit: number;
  /** Whether each client writes under a quota that it sets and later removes. */
  readonly hasQuotas: boolean;
  /**
   * Maximum number of uncommitted proposals: globalOutstandingLimit for each server, plus a few per client.
   */
  readonly proposalsMax: number;
}

const defaultBounds: Omit<Bounds, "proposalsMax" | "hasQuotas"> = {
  dataBytesMax: 0,
  burstMax: 0,
  learnerBytesMax: 1 << 22,
  socketBytesMax: 1 << 20,
  clientBytesMax: 1 << 20,
  outstandingLimit: 1000,
};

/** Larger znodes and smaller buffers, so that the limits are actually reached. */
const tightBounds: typeof defaultBounds = {
  dataBytesMax: 16 * 1024,
  burstMax: 250,
  learnerBytesMax: 256 * 1024,
  socketBytesMax: 64 * 1024,
  clientBytesMax: (maxHeldRequests + 1) * 17 * 1024,
  outstandingLimit: 130,
};

/**
 * Maximum number of notifications in flight to one server. Matches the capacity of ZooKeeper's receive queue.
 */
const maxInFlightNotifications = 100;

/**
 * Scales that limit to a shorter finalize wait. A server that cannot reach the elected leader starts up to
 * one election per finalize wait, and the votes of all these elections accumulate at a paused server.
 */
export function getInFlightNotificationLimit({
  finalizeWaitMs = defaultElectionOptions.finalizeWaitMs,
}: ElectionOptions): number {
  return (maxInFlightNotifications * defaultElectionOptions.finalizeWaitMs) / finalizeWaitMs;
}

export function sampleBounds(sampler: SettingSampler, serverCount: number): Bounds {
  const bounds = sampler.pick("bounds", "wide", "wide", "tight") === "tight" ? tightBounds : defaultBounds;
  const outstandingLimit = sampler.pick("globalOutstandingLimit", bounds.outstandingLimit, 2);
  const hasQuotas = sampler.pickFlag("quotas", false);
  return {
    ...bounds,
    outstandingLimit,
    hasQuotas,
    proposalsMax: serverCount * (bounds.outstandingLimit + 40),
  };
}

/** Checks queue and buffer sizes against their limits, and tracks peak utilization. */
export class BoundsChecker {
  /** Peak utilization of each limit, as a fraction. */
  readonly peakUtilization = new Map<string, number>();
  readonly #onViolation: (message: string) => void;

  constructor(onViolation: (message: string) => void) {
    this.#onViolation = onViolation;
  }

  check(sid: bigint, name: string, value: number, max: number): void {
    const utilization = value / max;
    if (utilization <= (this.peakUtilization.get(name) ?? 0)) return;
    this.peakUtilization.set(name, utilization);
    if (utilization > 1)
      this.#onViolation(`server ${sid} has ${value} ${name}, exceeding the limit of ${max}`);
  }
}
