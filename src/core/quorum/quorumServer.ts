import { ZabraError } from "../zabraError.ts";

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
  /** Null if the address is specified only in the server's own config file. */
  readonly clientAddress: ClientAddress | null;
  /**
   * The TLS client address, if the entry specifies one. Only ZooKeeper 3.10 and later can parse such an
   * entry.
   */
  readonly secureClientAddress?: ClientAddress;
}

/** The client addresses in a server.N entry. */
export type ClientAddresses = Pick<QuorumServer, "clientAddress" | "secureClientAddress">;

const shape =
  "host:quorumPort:electionPort[:participant|:observer][;[clientHost:]clientPort][;[clientHost:]secureClientPort]";
const portMax = 65535;

/**
 * Parses the value of a server.N entry (QuorumPeer.QuorumServer in ZooKeeper 3.10.0). Multiple addresses are
 * separated by `|`, and IPv6 hosts are enclosed in brackets. Throws a ZabraError if the value is invalid.
 */
export function parseQuorumServer(sid: bigint, text: string): QuorumServer {
  const fail = (what: string): never => {
    throw new ZabraError(`server.${sid}=${text}: ${what}`, `write ${shape}`, {
      code: "MEMBERS",
      key: `server.${sid}`,
    });
  };
  const [servers, client = "", secureClient, ...more] = javaSplit(text, ";");
  // DIFFERS: ZooKeeper 3.10 accepts extra parts and then silently ignores the secure address.
  if (more.length > 0) return fail("more than two ';'");
  const addresses: ServerAddress[] = [];
  let role: boolean | null = null;
  for (const address of javaSplit(servers ?? "", "|")) {
    const parts = hostAndPorts(address) ?? fail(`'${address}' has an IPv6 host that does not end in ']:'`);
    if (parts.length < 3 || parts.length > 4) return fail(`'${address}' has ${parts.length} parts`);
    const [host, quorum, election, type] = parts;
    const quorumPort = portOf(quorum) ?? fail(`'${quorum}' is no port`);
    const electionPort = portOf(election) ?? fail(`'${election}' is no port`);
    if (quorumPort === electionPort) return fail(`both ports are ${quorumPort}, they must differ`);
    addresses.push({ host, quorumPort, electionPort });
    if (type === undefined) continue;
    const isParticipant = roleOf(type) ?? fail(`'${type}' is neither participant nor observer`);
    if (role !== null && role !== isParticipant) return fail("its addresses name different roles");
    role = isParticipant;
  }
  if (addresses.length === 0) return fail("no address");
  return {
    sid,
    addresses: sortedByHost(addresses),
    isParticipant: role ?? true,
    clientAddress: client === "" ? null : clientOf(client, fail),
    ...(secureClient === undefined ? {} : { secureClientAddress: clientOf(secureClient, fail) }),
  };
}

/** Returns the text that ZooKeeper writes after `server.N=`. */
export function quorumServerText(server: QuorumServer): string {
  const { addresses, isParticipant, clientAddress, secureClientAddress } = server;
  const places = addresses.map(
    ({ host, quorumPort, electionPort }) => `${delimited(host)}:${quorumPort}:${electionPort}`,
  );
  const client = [clientAddress, secureClientAddress]
    .map((address) => (address ? `;${delimited(address.host)}:${address.port}` : ";"))
    .join("")
    .replace(/(?<!;);+$/, "");
  return `${places.join("|")}:${isParticipant ? "participant" : "observer"}${client}`;
}

/** Returns whether the two servers have the same hosts and quorum ports. */
export function hasQuorumAddressesOf(one: QuorumServer, other: QuorumServer): boolean {
  const placesOf = ({ addresses }: QuorumServer): string =>
    addresses.map(({ host, quorumPort }) => `${host}:${quorumPort}`).join("|");
  return placesOf(one) === placesOf(other);
}

/**
 * Returns an address that both servers would listen on, formatted for an error message, or null if there is
 * none. Loopback and wildcard addresses exist on every machine and are ignored
 * (QuorumServer.checkAddressDuplicate).
 */
export function sharedAddress(one: QuorumServer, other: QuorumServer): string | null {
  const taken = new Set(placesOf(other));
  return placesOf(one).find((place) => taken.has(place)) ?? null;
}

function placesOf({ addresses, clientAddress, secureClientAddress }: QuorumServer): string[] {
  const places = addresses.flatMap(({ host, quorumPort, electionPort }) => [
    { host, port: quorumPort },
    { host, port: electionPort },
  ]);
  if (clientAddress !== null) places.push(clientAddress);
  if (secureClientAddress !== undefined) places.push(secureClientAddress);
  return places
    .filter(({ host }) => !isEverywhere(host))
    .map(({ host, port }) => `${delimited(host)}:${port}`);
}

function isEverywhere(host: string): boolean {
  return /^(localhost|127\.[\d.]+|0\.0\.0\.0|::1?|0:0:0:0:0:0:0:[01])$/i.test(host);
}

function clientOf(text: string, fail: (what: string) => never): ClientAddress {
  const parts = hostAndPorts(text) ?? fail(`'${text}' has an IPv6 host that does not end in ']:'`);
  if (parts.length > 2 || parts.length === 0) return fail(`'${text}' is no client address`);
  const port = portOf(parts[parts.length - 1]) ?? fail(`'${parts[parts.length - 1]}' is no port`);
  return { host: parts.length === 2 ? parts[0] : "0.0.0.0", port };
}

/**
 * Sorts by host, as ZooKeeper 3.6 and later do when serializing a configuration. Addresses with the same host
 * keep their order.
 */
function sortedByHost(addresses: readonly ServerAddress[]): ServerAddress[] {
  return [...addresses].sort((a, b) => (a.host < b.host ? -1 : a.host > b.host ? 1 : 0));
}

/**
 * Splits an address into its host and the remaining parts. Returns null if the closing bracket is missing or
 * is followed by anything other than `:`.
 */
function hostAndPorts(text: string): string[] | null {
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

function portOf(text: string): number | null {
  if (!/^\+?\d{1,9}$/.test(text)) return null;
  const port = Number(text);
  return port <= portMax ? port : null;
}

function roleOf(text: string): boolean | null {
  const word = text.trim().toLowerCase();
  return word === "participant" ? true : word === "observer" ? false : null;
}

function delimited(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}
