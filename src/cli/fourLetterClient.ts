import type { Socket } from "node:net";
import type { Link, LinkListener } from "../client/platform.ts";
import { clearTimeout, setTimeout } from "../node/realTime.ts";

/** The server did not finish its response in time. */
export class ResponseTimeoutError extends Error {}

export interface FourLetterLimits {
  readonly timeoutMs: number;
  /** The error message for a server that does not finish its response in time. */
  readonly timeoutMessage: string;
  readonly maxBytes: number;
}

export interface FourLetterResponse {
  /**
   * The bytes received. They may be complete even if `error` is set, because some ZooKeeper versions reset
   * the connection after responding.
   */
  readonly bytes: Buffer;
  /** The error that ended the connection, or null if the socket closed normally. */
  readonly error: Error | null;
  /** Whether the response was cut short by the timeout or the size limit. */
  readonly isTruncated: boolean;
}

/**
 * Sends a four-letter command, collects the response, and closes the connection. Never rejects.
 *
 * @param connection A new socket, or a function that opens a client library `Link`.
 */
export function sendFourLetterCommand(
  connection: Socket | ((listener: LinkListener) => Link),
  command: string,
  { timeoutMs, timeoutMessage, maxBytes }: FourLetterLimits,
): Promise<FourLetterResponse> {
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    let bytesReceived = 0;
    const finish = (error: Error | null, isTruncated = false): void => {
      clearTimeout(timer);
      link.destroy();
      resolve({ bytes: Buffer.concat(chunks).subarray(0, maxBytes), error, isTruncated });
    };
    const onData = (chunk: Uint8Array): void => {
      chunks.push(chunk);
      bytesReceived += chunk.length;
      if (bytesReceived > maxBytes) finish(new Error(`the response exceeds ${maxBytes} bytes`), true);
    };
    const timer = setTimeout(() => finish(new ResponseTimeoutError(timeoutMessage), true), timeoutMs);
    let link: Link;
    if (typeof connection === "function")
      link = connection({ onBytes: onData, onFrame: () => undefined, onClose: finish });
    else {
      connection
        .on("data", onData)
        .on("error", finish)
        .on("close", () => finish(null));
      link = { send: (bytes) => void connection.write(bytes), destroy: () => void connection.destroy() };
    }
    link.send(Buffer.from(command));
  });
}
