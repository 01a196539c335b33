import { heldRequestsMax } from "../../../../src/core/server/clients/waitingRequests.ts";
import type { Draws } from "../draws.ts";

/** What may wait where in the servers of a run, and how much its clients ask for. */
export interface Bounds {
  /** Data of the largest znodes, bytes; 0: just a number. */
  readonly dataBytesMax: number;
  /** Requests that a client sends without waiting for an answer, now and then. */
  readonly burstMax: number;
  /** Packets for one learner, bytes (`outboundBytesMax` of `LearnerConnections`), and what its socket takes besides. */
  readonly learnerBytesMax: number;
  readonly socketBytesMax: number;
  /** Replies and events for one client, bytes (`outboundBytesMax` of `ServerOptions`). */
  readonly clientBytesMax: number;
  /** globalOutstandingLimit. */
  readonly outstandingLimit: number;
  /** Whether what each client writes lies below a quota, which it sets and takes away again. */
  readonly hasQuotas: boolean;
  /** Proposals that are not committed: what all servers let through, and a few more for each client. */
  readonly proposalsMax: number;
}

const wide: Omit<Bounds, "proposalsMax" | "hasQuotas"> = {
  dataBytesMax: 0,
  burstMax: 0,
  learnerBytesMax: 1 << 22,
  socketBytesMax: 1 << 20,
  clientBytesMax: 1 << 20,
  outstandingLimit: 1000,
};

/** Larger znodes and less room: here the bounds are met. */
const tight: typeof wide = {
  dataBytesMax: 16 * 1024,
  burstMax: 250,
  learnerBytesMax: 256 * 1024,
  socketBytesMax: 64 * 1024,
  clientBytesMax: (heldRequestsMax + 1) * 17 * 1024,
  outstandingLimit: 130,
};

/** Notifications for one server that have not arrived: as many as Apache's receiving queue takes. */
export const notificationsMax = 100;

export function boundsOf(draws: Draws, servers: number): Bounds {
  const bounds = draws.pick("bounds", "wide", "wide", "tight") === "tight" ? tight : wide;
  const outstandingLimit = draws.pick("globalOutstandingLimit", bounds.outstandingLimit, 2);
  const hasQuotas = draws.flag("quotas", false);
  return { ...bounds, outstandingLimit, hasQuotas, proposalsMax: servers * (bounds.outstandingLimit + 40) };
}

/** What is looked at whenever something may have grown, with the most that may be there. */
export class BoundsCheck {
  /** The highest share of each bound that was seen. */
  readonly highest = new Map<string, number>();
  readonly #violated: (text: string, sid: bigint) => void;

  constructor(violated: (text: string, sid: bigint) => void) {
    this.#violated = violated;
  }

  see(sid: bigint, what: string, value: number, max: number): void {
    const share = value / max;
    if (share <= (this.highest.get(what) ?? 0)) return;
    this.highest.set(what, share);
    if (share > 1) this.#violated(`server ${sid} keeps ${value} ${what}; ${max} are the most`, sid);
  }
}
