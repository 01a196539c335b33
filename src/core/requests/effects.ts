import type { GssStep } from "../auth/sasl/gssapi.ts";
import type { LogMessage } from "../logMessage.ts";
import type { ClientConnection } from "./clients/clientConnection.ts";

/**
 * All side effects that the core can request, other than transaction log operations. The core calls these
 * methods while handling an input. Implementations must not call back into the core; results are delivered
 * later as separate inputs.
 */
export interface Effects {
  /**
   * Queues `connection.out` for writing. Called when the buffer becomes nonempty. Under load, the write can
   * happen several event-loop iterations later.
   */
  flush(connection: ClientConnection): void;
  /**
   * Flushes `connection.out`, then closes the socket. The core has already removed the connection from its
   * state.
   */
  close(connection: ClientConnection, reason: string): void;
  /** Stops delivering frames from this connection until `resume` is called. */
  pause(connection: ClientConnection): void;
  resume(connection: ClientConnection): void;
  /** Returns frames to a paused connection's input. After `resume`, they are delivered before any others. */
  unread(connection: ClientConnection, frames: readonly Uint8Array[]): void;
  /**
   * Makes a GSSAPI call for Kerberos authentication. The result is delivered through
   * `ZooKeeperServer.onGssResult`.
   */
  callGssapi(connection: ClientConnection, step: GssStep): void;
  /** Called after a large list was written. `bodyBytes` is the size of the reply without its header. */
  onLargeList?(connection: ClientConnection, type: number, path: string, bodyBytes: number): void;
  report(report: LogMessage): void;
}
