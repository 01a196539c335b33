import type { Socket } from "node:net";

/**
 * Log level of a failure: `debug` if harmless, `info` if the peer may be down, `warn` if one side rejected
 * the connection.
 */
export type FailureLevel = "debug" | "info" | "warn";

/** Receives the result of an outbound or inbound connection setup. Exactly one callback is called, once. */
export interface TransportEnd {
  ready(socket: Socket): void;
  failed(reason: string, level: FailureLevel): void;
}

/** Destroys a socket, ignoring late errors so that they cannot crash the process. */
export function discard(socket: Socket): void {
  socket.on("error", () => undefined);
  socket.destroy();
}
