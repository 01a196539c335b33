import { noVote } from "../../../../protocol/records/election.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { parseIpAddress } from "../../auth/providers/ip.ts";

/** The address that other peers use to reach a server: a host, a quorum port and an election port. */
export interface ServerAddress {
  readonly host: string;
  readonly quorumPort: number;
  readonly electionPort: number;
}

/** The address that clients use to reach a server. */
export interface ClientAddress {
  readonly host: string;
  readonly port: number;
}

/** An ensemble member, as described by a server.N entry. */
export interface QuorumServer {
  readonly sid: bigint;
  /** At least one address, sorted by host as in ZooKeeper's serialized configurations. */
  readonly addresses: readonly ServerAddress[];
  readonly isParticipant: boolean;
  /** The client address, or null if it is specified only in the server's own config file. */
  readonly clientAddress: ClientAddress | null;
  /**
   * The TLS client address, if the entry specifies it. Only ZooKeeper 3.10 and later can parse this part of
   * an entry.
   */
  readonly secureClientAddress?: ClientAddress;
}

/** The client addresses in a server.N entry. */
export type ClientAddresses = Pick<QuorumServer, "clientAddress" | "secureClientAddress">;

const serverEntrySyntax =
  "host:quorumPort:electionPort[:participant|:observer][;[clientHost:]clientPort][;[clientHost:]secureClientPort]";
const maxPort = 65535;

/**
 * Parses the value of a server.N entry (QuorumPeer.QuorumServer in ZooKeeper 3.10.0). Multiple addresses are
 * separated by `|`, and IPv6 hosts are enclosed in brackets. Throws a ZabraError if the value is invalid.
 */
export function parseQuorumServer(sid: bigint, text: string): QuorumServer {
  const fail = (problem: string): never => {
    throw new ZabraError(`server.${sid}=${text}: ${problem}`, `use the format ${serverEntrySyntax}`, {
      code: "MEMBERS",
      key: `server.${sid}`,
    });
  };
  // DIFFERS: ZooKeeper accepts this ID. An election could then count an empty proposal as a vote, and loop.
  if (BigInt.asIntN(64, sid) === noVote)
    throw new ZabraError(
      `server.${sid}: in an election, this ID stands for no server, so use another ID`,
      "",
      {
        code: "MEMBERS",
        key: `server.${sid}`,
      },
    );
  const [addressList, clientText = "", secureClientText, ...extraParts] = javaSplit(text, ";");
  // DIFFERS: ZooKeeper 3.10 accepts extra parts and then silently ignores the secure address.
  if (extraParts.length > 0) return fail("too many ';' separators, expected at most two");
  const addresses: ServerAddress[] = [];
  let role: boolean | null = null;
  for (const address of javaSplit(addressList ?? "", "|")) {
    const parts = splitHostAndPorts(address) ?? fail(`IPv6 host in '${address}' must be followed by ']:'`);
    if (parts.length < 3 || parts.length > 4)
      return fail(`'${address}' has ${parts.length} parts, expected 3 or 4`);
    const [host, quorumPortText, electionPortText, type] = parts;
    const quorumPort = parsePort(quorumPortText) ?? fail(`'${quorumPortText}' is not a valid port`);
    const electionPort = parsePort(electionPortText) ?? fail(`'${electionPortText}' is not a valid port`);
    if (quorumPort === electionPort)
      return fail(`the quorum and election ports must differ, but both are ${quorumPort}`);
    addresses.push({ host, quorumPort, electionPort });
    if (type === undefined) continue;
    const isParticipant = parseRole(type) ?? fail(`role '${type}' must be participant or observer`);
    if (role !== null && role !== isParticipant) return fail("all addresses must specify the same role");
    role = isParticipant;
  }
  if (addresses.length === 0) return fail("missing address");
  return {
    sid,
    addresses: sortByHost(addresses),
    isParticipant: role ?? true,
    clientAddress: clientText === "" ? null : parseClientAddress(clientText, fail),
    ...(secureClientText === undefined
      ? {}
      : { secureClientAddress: parseClientAddress(secureClientText, fail) }),
  };
}

/** Returns the text that ZooKeeper writes after `server.N=`. */
export function formatQuorumServer(server: QuorumServer): string {
  const { addresses, isParticipant, clientAddress, secureClientAddress } = server;
  const endpoints = addresses.map(
    ({ host, quorumPort, electionPort }) => `${formatHost(host)}:${quorumPort}:${electionPort}`,
  );
  const clientText = [clientAddress, secureClientAddress]
    .map((address) => (address ? `;${formatHost(address.host)}:${address.port}` : ";"))
    .join("")
    .replace(/(?<!;);+$/, "");
  return `${endpoints.join("|")}:${isParticipant ? "participant" : "observer"}${clientText}`;
}

/** Returns whether the two servers have the same hosts and quorum ports. */
export function hasSameQuorumAddresses(a: QuorumServer, b: QuorumServer): boolean {
  const formatAddresses = ({ addresses }: QuorumServer): string =>
    addresses.map(({ host, quorumPort }) => `${host}:${quorumPort}`).join("|");
  return formatAddresses(a) === formatAddresses(b);
}

/**
 * Returns an address that both servers would listen on, formatted for an error message, or null if there is
 * none. Loopback and wildcard addresses exist on every machine and are ignored
 * (QuorumServer.checkAddressDuplicate).
 */
export function findSharedAddress(a: QuorumServer, b: QuorumServer): string | null {
  const usedEndpoints = new Set(listEndpoints(b));
  return listEndpoints(a).find((endpoint) => usedEndpoints.has(endpoint)) ?? null;
}

function listEndpoints({ addresses, clientAddress, secureClientAddress }: QuorumServer): string[] {
  const endpoints = addresses.flatMap(({ host, quorumPort, electionPort }) => [
    { host, port: quorumPort },
    { host, port: electionPort },
  ]);
  if (clientAddress !== null) endpoints.push(clientAddress);
  if (secureClientAddress !== undefined) endpoints.push(secureClientAddress);
  return endpoints
    .filter(({ host }) => !isLoopbackOrWildcard(host))
    .map(({ host, port }) => `${formatHost(host)}:${port}`);
}

/** Unlike `isLoopbackHost`, which guards access, this also accepts spellings such as 127.1 and LOCALHOST. */
function isLoopbackOrWildcard(host: string): boolean {
  return /^(localhost|127\.[\d.]+|0\.0\.0\.0|::1?|0:0:0:0:0:0:0:[01])$/i.test(host);
}

function parseClientAddress(text: string, fail: (problem: string) => never): ClientAddress {
  const parts = splitHostAndPorts(text) ?? fail(`IPv6 host in '${text}' must be followed by ']:'`);
  if (parts.length > 2 || parts.length === 0) return fail(`'${text}' is not a valid client address`);
  const port = parsePort(parts[parts.length - 1]) ?? fail(`'${parts[parts.length - 1]}' is not a valid port`);
  return { host: parts.length === 2 ? parts[0] : "0.0.0.0", port };
}

/**
 * Sorts by host, as ZooKeeper 3.6 and later do when serializing a configuration. Addresses with the same host
 * keep their order.
 */
function sortByHost(addresses: readonly ServerAddress[]): ServerAddress[] {
  return [...addresses].sort((a, b) => (a.host < b.host ? -1 : a.host > b.host ? 1 : 0));
}

/**
 * Splits an address into its host and the remaining parts. Returns null if the closing bracket is missing or
 * is followed by anything other than `:`.
 */
function splitHostAndPorts(text: string): string[] | null {
  if (!text.startsWith("[")) return javaSplit(text, ":");
  const end = text.indexOf("]");
  if (end < 0) return null;
  const host = text.slice(1, end);
  const rest = text.slice(end + 1);
  if (rest === "") return [host];
  return rest.startsWith(":") ? [host, ...javaSplit(rest.slice(1), ":")] : null;
}

/** Splits a string like Java's String.split, which drops trailing empty strings. */
function javaSplit(text: string, separator: string): string[] {
  const parts = text.split(separator);
  while (parts.length > 1 && parts[parts.length - 1] === "") parts.pop();
  return parts;
}

function parsePort(text: string): number | null {
  if (!/^\+?\d{1,9}$/.test(text)) return null;
  const port = Number(text);
  return port <= maxPort ? port : null;
}

function parseRole(text: string): boolean | null {
  const roleName = text.trim().toLowerCase();
  return roleName === "participant" ? true : roleName === "observer" ? false : null;
}

export function formatHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/**
 * Returns whether two listeners on these hosts would conflict if they used the same port. A null host means
 * all addresses. Does not resolve host names. Used by both the startup check and dynamic reconfiguration.
 */
export function hasHostOverlap(a: string | null, b: string | null): boolean {
  const [addressesA, addressesB] = [normalizeHost(a), normalizeHost(b)];
  return (
    addressesA === null || addressesB === null || addressesA.some((address) => addressesB.includes(address))
  );
}

/** Returns the host's addresses or name in canonical form, or null for a wildcard address. */
function normalizeHost(host: string | null): readonly string[] | null {
  if (host === null || /^[0.:]+$/.test(host)) return null;
  // As in Java, an empty host means loopback. An IPv4-mapped address is treated as its IPv4 address.
  const text = (host || "127.0.0.1").toLowerCase().replace(/^::ffff:(?=\d+\.)/, "");
  const addresses = text === "localhost" ? ["127.0.0.1", "::1"] : [text];
  const bytes = new Uint8Array(16);
  return addresses.map((address) => {
    const length = parseIpAddress(address, 0, address.length, bytes);
    return length === 0 ? address : bytes.subarray(0, length).join();
  });
}
