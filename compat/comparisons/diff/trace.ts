import type { Request, Step } from "./steps.ts";

/**
 * A frame that a connection received during a step, or a disconnect or timeout. Items are recorded in arrival
 * order.
 */
export type ReceivedItem =
  | { readonly kind: "connect"; readonly bytes: Buffer }
  | { readonly kind: "reply"; readonly request: Request; readonly bytes: Buffer }
  | { readonly kind: "event"; readonly bytes: Buffer }
  /** The reply to the sync request that every connection sends at the end of a step. */
  | { readonly kind: "fence"; readonly bytes: Buffer }
  | { readonly kind: "closed" }
  /** No response arrived before the timeout. */
  | { readonly kind: "silent" };

/** One server's responses to one step. */
export interface StepTrace {
  readonly step: Step;
  readonly byConn: Map<number, ReceivedItem[]>;
  /** Wall-clock time at the start and end of the step. */
  readonly startMs: number;
  endMs: number;
}
