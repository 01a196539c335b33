import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { isLoopbackAddress } from "../../util/loopback.ts";
import { formatJavaAddress } from "../net/addresses.ts";

/** Maximum length of `Caller.forwardedFor`, in characters. Longer values are truncated. */
const maxForwardedForLength = 200;
/** The `clientAddress` of a remote client whose address is not known: the unspecified IPv4 address. */
const unknownAddress = "0.0.0.0";

/** The source of an HTTP request or a WebSocket. */
export interface Caller {
  /**
   * The address that `Authorization: ip` presents to an AdminServer command. As in ZooKeeper, it is the
   * proxy's address without `useXForwardedFor`, and can come from a forged header with it. It therefore
   * authorizes a remote client only with `admin.openToAnyone`.
   */
  readonly address: string;
  /**
   * The address for the ACL checks and limits of WebSockets, and for the audit log. A remote client cannot
   * choose it, and never gets the address of a local proxy.
   */
  readonly clientAddress: string;
  /** `clientAddress` for log messages and throttling, or `proxy at <address>` if that is unknown. */
  readonly name: string;
  /** Client addresses reported by a proxy, exactly as sent, or null if there are none. */
  readonly forwardedFor: string | null;
  /** Whether the connection comes from this machine, possibly from a local proxy. */
  readonly isLoopbackConnection: boolean;
  /** Whether the request originated on this machine. */
  readonly isLocal: boolean;
}

/**
 * Identifies the sender of a request. With `useXForwardedFor`, the address is the last X-Forwarded-For entry,
 * which the proxy appended. Earlier entries may be forged.
 *
 * A local proxy connects over loopback even for remote clients. A request whose forwarding headers name a
 * remote client is therefore not local, even if `useXForwardedFor` is off. The headers of a connection from
 * another machine never affect `clientAddress`, because any client can send them.
 */
export function identifyCaller(
  { headers, socket }: Pick<IncomingMessage, "headers" | "socket">,
  useXForwardedFor: boolean,
): Caller {
  const socketAddress = formatJavaAddress(socket.remoteAddress) ?? "";
  const forwardedChain = splitHeader(headers["x-forwarded-for"]);
  const lastForwardedAddress = forwardedChain.at(-1) ?? "";
  const address =
    useXForwardedFor && lastForwardedAddress !== ""
      ? (formatJavaAddress(lastForwardedAddress) ?? socketAddress)
      : socketAddress;
  const reportedAddresses = [...forwardedChain, ...splitHeader(headers["x-real-ip"])].filter(
    (part) => part !== "",
  );
  const isLoopbackConnection = isLoopbackAddress(socketAddress);
  const isForwardedLocally = reportedAddresses.every((part) =>
    isLoopbackAddress(formatJavaAddress(part) ?? ""),
  );
  const isLocal = isLoopbackConnection && headers["forwarded"] === undefined && isForwardedLocally;
  // A remote client is reported with a loopback address if it passed two local proxies, or forged a header.
  const isAddressKnown = isIP(address) !== 0 && isLoopbackAddress(address) === isLocal;
  const clientAddress = !isLoopbackConnection ? socketAddress : isAddressKnown ? address : unknownAddress;
  return {
    address: useXForwardedFor && isLoopbackConnection ? clientAddress : address,
    clientAddress,
    name: clientAddress === unknownAddress ? `proxy at ${socketAddress}` : clientAddress,
    forwardedFor:
      reportedAddresses.length === 0 ? null : reportedAddresses.join(", ").slice(0, maxForwardedForLength),
    isLoopbackConnection,
    isLocal,
  };
}

function splitHeader(header: string | readonly string[] | undefined): string[] {
  const text = [header ?? []].flat().join(",");
  return text.split(",").map((part) => part.trim());
}
