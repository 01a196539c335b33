/** The interface through which oracles report their findings. */
export interface ViolationReporter {
  /** Reports a violated guarantee and fails the run. */
  reportViolation(message: string): void;
  /**
   * Reports a loss of committed data or availability, and ends the run. The run fails unless injected faults
   * destroyed more data than the fault model allows.
   */
  reportDataLoss(message: string): void;
  /**
   * Counts one occurrence of a named case, such as "locks acquired", to show that the run exercised that
   * case.
   */
  recordCase(caseName: string): void;
}

export function toHex(value: bigint): string {
  return `0x${value.toString(16)}`;
}
