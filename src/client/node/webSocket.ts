import { WebSocket } from "ws";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import type { WebSocketLike } from "../session/webSocketLink.ts";
import type { TlsSettings } from "./tls.ts";

/** Maximum size of a response, in bytes. */
const maxMessageBytes = 256 * 1024 * 1024;

/** Starts opening a WebSocket. Throws if the URL is invalid. */
export function openNodeWebSocket(url: string, tls: TlsSettings | undefined): WebSocketLike {
  // Widen the type, because the `ws` typings declare the wrong signature for checkServerIdentity.
  const tlsOptions: object = tls ?? {};
  return new WebSocket(url, {
    ...tlsOptions,
    finishRequest: (request) => void request.on("socket", disableIssuerLookup).end(),
    perMessageDeflate: false,
    maxPayload: maxMessageBytes,
  });
}
