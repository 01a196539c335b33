import { WebSocket } from "ws";
import type { WebSocketLike } from "../webSocketLink.ts";
import type { TlsSettings } from "./tcpLink.ts";

/** Maximum size of a response, in bytes. */
const messageBytesMax = 256 * 1024 * 1024;

/** Starts opening a WebSocket. Throws if the URL is invalid. */
export function openNodeWebSocket(url: string, tls: TlsSettings | undefined): WebSocketLike {
  // The `ws` typings declare checkServerIdentity with a different signature than the one Node calls it with.
  const settings: object = tls ?? {};
  return new WebSocket(url, {
    ...settings,
    perMessageDeflate: false,
    maxPayload: messageBytesMax,
  });
}
