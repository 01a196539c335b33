/** The current time. The server sets it before each input, and the core reads no other clock. */
export interface Clock {
  /** Monotonic time in milliseconds, for sessions and latencies. */
  monotonicMs: number;
  /** Monotonic time with sub-millisecond precision. If absent, measurements use whole milliseconds. */
  readonly exactMs?: number;
  /** Milliseconds since 1970, for transaction timestamps. */
  wallMs: number;
  /** Returns the milliseconds elapsed since the current input started, for logging. Tests may omit it. */
  elapsedMs?(): number;
}
