/** Where oracles report. */
export interface Verdicts {
  /** A guarantee is broken, and the run fails. */
  violated(text: string): void;
  /**
   * A guarantee is broken, unless `excuse` names a reason that puts the outcome outside the fault model. That is counted,
   * and the run continues.
   */
  violatedUnless(excuse: string | null, text: string): void;
  /**
   * Committed data or availability is lost. The run ends. It fails unless the servers have lost more data to injected
   * faults than the fault model allows. `isKnownInLastRelease`: a server of the last release excuses it, too.
   */
  lostData(text: string, isKnownInLastRelease?: boolean): void;
  /** Counts a case that a check is about. A check whose case never occurs proves nothing. */
  met(what: string): void;
}

export function hex(value: bigint): string {
  return `0x${value.toString(16)}`;
}
