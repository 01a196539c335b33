import { createHash, timingSafeEqual } from "node:crypto";
import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { isLoopbackHost } from "../../../util/loopback.ts";

/**
 * Returns true if a Host header names a loopback host. This prevents DNS rebinding, because a page whose
 * domain resolves to loopback still sends that domain in the Host header.
 */
export function isLoopbackHostHeader(header = ""): boolean {
  const [, host = ""] = /^([^:[]+|\[::1\])(?::\d+)?$/.exec(header.toLowerCase()) ?? [];
  return isLoopbackHost(host);
}

/** Compares `candidate` with `secret` in constant time to prevent timing attacks. */
export function matchesSecret(candidate: string, secret: string): boolean {
  const hash = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(hash(candidate), hash(secret));
}

/** Rejects a WebSocket upgrade with an HTTP status and a one-line message, and closes the connection. */
export function rejectWebSocket(socket: Duplex, status: number, text: string): void {
  const headerLines = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    "Content-Type: text/plain; charset=utf-8",
    "Connection: close",
    "X-Content-Type-Options: nosniff",
    `Content-Length: ${Buffer.byteLength(text) + 1}`,
  ];
  // The client may never close its side of the connection.
  socket.once("finish", () => socket.destroy());
  socket.end(`${headerLines.join("\r\n")}\r\n\r\n${text}\n`);
}
