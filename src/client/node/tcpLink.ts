import { connect, isIP } from "node:net";
import { connect as connectTls } from "node:tls";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import type { Link, LinkListener, ServerAddress } from "../platform.ts";
import { classifyLinkError } from "../session/serverConnection.ts";
import { createStreamLink } from "./platform.ts";
import { detectPlaintextPort, type TlsSettings } from "./tls.ts";

/** Opens a TCP connection, using TLS if `tls` is given. */
export function openTcpLink(
  { host, port }: ServerAddress,
  listener: LinkListener,
  tls: TlsSettings | undefined,
): Link {
  // IP addresses are not allowed in SNI.
  const servername = isIP(host) === 0 ? host : "";
  const socket =
    tls === undefined
      ? connect({ host, port })
      : disableIssuerLookup(connectTls({ host, port, servername, ...tls }));
  socket.setNoDelay(true);
  return createStreamLink(
    socket,
    listener,
    (error) => detectPlaintextPort(error) ?? classifyLinkError(error),
  );
}
