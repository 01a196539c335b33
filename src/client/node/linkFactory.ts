import type { ClientPlatform } from "../platform.ts";
import { openWebSocketLink } from "../session/webSocketLink.ts";
import { openTcpLink } from "./tcpLink.ts";
import { createTlsSettings, type TlsOptions } from "./tls.ts";

/** Returns the function that connects to the servers of a connect string, over TCP, TLS or WebSocket. */
export async function createLinkFactory(
  connectString: string,
  tls: TlsOptions | false,
): Promise<ClientPlatform["open"]> {
  const tlsSettings = tls === false ? undefined : createTlsSettings(tls);
  if (!/^[\s,]*wss?:/i.test(connectString))
    return (server, listener) => openTcpLink(server, listener, tlsSettings);
  if (tls !== false && !/^[\s,]*wss:/i.test(connectString))
    throw new TypeError(`the tls option requires wss:// URLs, got ${connectString}`);
  const { openNodeWebSocket } = await import("./webSocket.ts");
  return ({ url = "" }, listener) =>
    openWebSocketLink(url, listener, () => openNodeWebSocket(url, tlsSettings));
}
