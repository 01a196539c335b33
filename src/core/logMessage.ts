/** A message that the core passes to the I/O layer for logging. The core never writes to the log itself. */
export interface LogMessage {
  readonly level: "trace" | "debug" | "info" | "warn" | "error";
  readonly message: string;
  readonly details?: Readonly<Record<string, string | number | boolean>>;
}

/** Identifies a peer's log message for code that reacts to the event, such as the simulator. */
export type PeerLogCode = "DIGEST_MISMATCH";

/** The messages for a session that has timed out. Test servers track expirations through them. */
export const sessionExpiryMessages = { global: "session expired", local: "local session expired" };
