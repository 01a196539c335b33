/** The interface through which oracles report their findings. */
export interface Verdicts {
  /** Reports a violated guarantee and fails the run. */
  violated(text: string): void;
  /**
   * Reports a violated guarantee, unless `excuse` gives a reason why the outcome is outside the fault model.
   * In that case, the violation is only counted and the run continues.
   */
  violatedUnless(excuse: string | null, text: string): void;
  /**
   * Reports a loss of committed data or availability, and ends the run. The run fails unless injected faults
   * destroyed more data than the fault model allows. If `isKnownInLastRelease` is set, the loss is also
   * tolerated when a server ran the previous release.
   */
  lostData(text: string, isKnownInLastRelease?: boolean): void;
  /**
   * Counts an occurrence of a scenario that a check covers. A check whose scenario never occurs proves
   * nothing.
   */
  met(what: string): void;
}

export function hex(value: bigint): string {
  return `0x${value.toString(16)}`;
}
