import { createHash, timingSafeEqual } from "node:crypto";
import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";

/** Tells whether a Host header names the loopback. A page whose own name leads there has another one. */
export function isLoopbackHost(host: string | undefined): boolean {
  return /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i.test(host ?? "");
}

/** Compares in a time that tells nothing about the secret. */
export function isSecret(found: string, secret: string): boolean {
  const hash = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(hash(found), hash(secret));
}

/** Answers the request for a WebSocket with a status and a line of text, and closes its connection. */
export function refuseWebSocket(socket: Duplex, status: number, text: string): void {
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    "Content-Type: text/plain; charset=utf-8",
    "Connection: close",
    "X-Content-Type-Options: nosniff",
    `Content-Length: ${Buffer.byteLength(text) + 1}`,
  ];
  // The other end may never close its side.
  socket.once("finish", () => socket.destroy());
  socket.end(`${head.join("\r\n")}\r\n\r\n${text}\n`);
}
