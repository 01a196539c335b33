import type { Duplex } from "node:stream";
import type { ConnectionOrigin } from "../../core/server/clients/clientConnection.ts";

/**
 * The subset of the socket interface that the server uses. A test server wraps the socket in its own stream.
 */
export interface ClientStream extends Duplex {
  readonly bytesWritten: number;
  setTimeout(silentMs: number, then?: () => void): unknown;
  destroySoon(): void;
}

/** An accepted connection that is ready for input, and the client's origin. */
export interface AcceptedClient {
  readonly socket: ClientStream;
  readonly secure: boolean;
  readonly origin: ConnectionOrigin;
}
