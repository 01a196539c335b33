import { toPrefix } from "../admin/fourLetter/namesAndWhitelist.ts";

/** Non-ZooKeeper protocols that a misconfigured client may use on a ZooKeeper port. */
export type ForeignProtocol = "TLS" | "HTTP" | "PROXY" | "SSH";

/** The first four bytes of each protocol. */
const protocolByPrefix: ReadonlyMap<number, ForeignProtocol> = new Map([
  ...["GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI "].map(
    (methodPrefix): [number, ForeignProtocol] => [toPrefix(methodPrefix), "HTTP"],
  ),
  // Versions 1 and 2 of the PROXY protocol.
  [toPrefix("PROX"), "PROXY"],
  [toPrefix("\r\n\r\n"), "PROXY"],
  [toPrefix("SSH-"), "SSH"],
]);

/** Detects a non-ZooKeeper protocol from a connection's first four bytes. Returns null if none matches. */
export function detectForeignProtocol(prefix: number): ForeignProtocol | null {
  // A TLS handshake record starts with content type 0x16, followed by major version 3.
  if (prefix >>> 16 === 0x1603) return "TLS";
  return protocolByPrefix.get(prefix | 0) ?? null;
}

/** Returns a hint if the first four bytes, read as `length`, belong to another protocol such as TLS. */
export function describeForeignProtocol(length: number): string | null {
  switch (detectForeignProtocol(length)) {
    case "TLS":
      return (
        "received a TLS handshake on the plaintext client port; connect the client to " +
        "secureClientPort, or enable client.portUnification"
      );
    case "HTTP":
      return "received an HTTP request on the client port, which does not serve HTTP";
    case "PROXY":
      return (
        "received a PROXY protocol header, which ZooKeeper does not support; remove send-proxy " +
        "(HAProxy) or proxy_protocol (nginx) for this port"
      );
    case "SSH":
      return "received an SSH handshake on the client port, which does not serve SSH";
    default:
      return null;
  }
}
