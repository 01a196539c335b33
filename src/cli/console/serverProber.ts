import { lookup } from "node:dns/promises";
import type { ClientPlatform, ServerAddress } from "../../client/platform.ts";
import { detectForeignProtocol } from "../../client/session/serverConnection.ts";
import type { ProbedServer, ProbeResult } from "../../console/messages/probe.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { wallMs } from "../../node/realTime.ts";
import { isWildcardHost } from "../../server/config/hostNames.ts";
import { formatAddress } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage, isCausedBy } from "../../util/errorInspection.ts";
import { parseSrvrResponse } from "../../util/srvrResponse.ts";
import { tryOr } from "../../util/tryOr.ts";
import { sendFourLetterCommand } from "../fourLetterClient.ts";

/** A server to probe, and its entry in /zookeeper/config, if known. */
interface ProbeTarget {
  readonly server: ServerAddress;
  readonly member: QuorumServer | undefined;
}

/** Parses `server.N=…` lines, skipping any that are invalid. */
export function parseMemberLines(lines: readonly string[]): QuorumServer[] {
  return lines.flatMap((line) => {
    const [, sid = "", text = ""] = /^server\.(\d+)=(.*)$/.exec(line) ?? [];
    return tryOr(() => [parseQuorumServer(BigInt(sid), text)], []);
  });
}

/**
 * Returns the servers to probe: the seed servers from the connect string, followed by the other members that
 * have a client port. The other members are added only if every seed matches a configured address exactly.
 * Behind a tunnel or a load balancer the addresses differ, so a server would be counted twice.
 */
export async function matchMembers(
  seedServers: readonly ServerAddress[],
  members: readonly QuorumServer[],
): Promise<ProbeTarget[]> {
  const [plaintextResult, secureResult] = await Promise.all(
    [false, true].map((isSecure) => matchAddresses(seedServers, members, isSecure)),
  );
  // Use the members' TLS ports if they match more of the connect string than their plaintext ports do.
  return (secureResult.exactCount > plaintextResult.exactCount ? secureResult : plaintextResult).targets;
}

async function matchAddresses(
  seedServers: readonly ServerAddress[],
  members: readonly QuorumServer[],
  isSecure: boolean,
): Promise<{ targets: ProbeTarget[]; exactCount: number }> {
  const endpoints = await Promise.all(
    members.map(async (member) => {
      const address = isSecure ? member.secureClientAddress : member.clientAddress;
      const host = !address || isWildcardHost(address.host) ? member.addresses[0].host : address.host;
      return { member, host, ips: await resolveHost(host), port: address?.port };
    }),
  );
  const matches = await Promise.all(
    seedServers.map(async (server) => {
      const ips = await resolveHost(server.host);
      const sameHostEndpoints = endpoints.filter((endpoint) => endpoint.ips.some((ip) => ips.includes(ip)));
      // Fall back to matching by host alone, because the client port is optional in a `server.N` line.
      const exactMatch = sameHostEndpoints.find(({ port }) => port === server.port);
      const match = exactMatch ?? (sameHostEndpoints.length === 1 ? sameHostEndpoints[0] : undefined);
      return { server, member: match?.member, isExact: exactMatch !== undefined };
    }),
  );
  const exactCount = matches.filter(({ isExact }) => isExact).length;
  if (exactCount < matches.length) return { targets: matches, exactCount };
  const otherMembers = endpoints.flatMap(({ member, host, port }) =>
    port === undefined || matches.some((match) => match.member === member)
      ? []
      : [{ server: { host, port }, member }],
  );
  return { targets: [...matches, ...otherMembers], exactCount };
}

/** Returns the lowercase hostname, followed by the IP addresses that it resolves to. */
async function resolveHost(host: string): Promise<string[]> {
  const records = await lookup(host, { all: true }).catch(() => []);
  return [host.toLowerCase(), ...records.map(({ address }) => address)];
}

/** How long a probe result is cached, so that multiple browser tabs share one round of probes. */
const cacheTtlMs = 1000;
/**
 * Maximum age of the previous probe result for its outage start times to be reused. After a longer gap, the
 * outage may have ended and a new outage may have begun.
 */
const maxProbeAgeMs = 120_000;
const servingRoles = ["leader", "follower", "observer", "standalone"] as const;

/** Returns whether the server's role accepts writes. */
export function isServing({ role }: ProbedServer): boolean {
  return servingRoles.some((servingRole) => servingRole === role);
}

/** Probes the servers of one ensemble with `srvr`, which every ZooKeeper version supports. */
export class ServerProber {
  /** The most recent probe result. */
  lastResult: ProbeResult | null = null;
  readonly #seedServers: readonly ServerAddress[];
  readonly #openLink: ClientPlatform["open"];
  #targets: readonly ProbeTarget[];
  #membership: Pick<ProbeResult, "members" | "voters" | "needed"> = { members: [] };
  #pendingProbe: Promise<ProbeResult> | null = null;

  constructor(seedServers: readonly ServerAddress[], openLink: ClientPlatform["open"]) {
    this.#seedServers = seedServers;
    this.#openLink = openLink;
    this.#targets = seedServers.map((server) => ({ server, member: undefined }));
  }

  /** Updates the membership from the contents of /zookeeper/config. */
  async updateMembership(config: string): Promise<void> {
    const lines = config.split("\n");
    const members = lines.filter((line) => line.startsWith("server."));
    const parsedMembers = parseMemberLines(members);
    const voterCount = parsedMembers.filter(({ isParticipant }) => isParticipant).length;
    const isMembershipKnown = voterCount > 0 && parsedMembers.length === members.length;
    const hasGroups = lines.some((line) => line.startsWith("group."));
    this.#targets = await matchMembers(this.#seedServers, parsedMembers);
    this.#membership = {
      members,
      ...(isMembershipKnown ? { voters: voterCount } : {}),
      ...(isMembershipKnown && !hasGroups ? { needed: Math.floor(voterCount / 2) + 1 } : {}),
    };
  }

  /** Resolves with the status of the servers, which may come from a recent cached probe. */
  probe(): Promise<ProbeResult> {
    if (this.lastResult !== null && Math.abs(wallMs() - this.lastResult.at) < cacheTtlMs)
      return Promise.resolve(this.lastResult);
    return (this.#pendingProbe ??= this.#probeAll().finally(() => (this.#pendingProbe = null)));
  }

  /**
   * Sends a four-letter command to one of the probed servers. Resolves with the response, or with an error
   * description if the command fails. Resolves with null if the address is unknown.
   */
  async runCommand(address: string, command: string): Promise<string | null> {
    const target = this.#targets.find(({ server }) => formatAddress(server) === address);
    if (target === undefined) return null;
    return this.#sendCommand(target.server, command).catch((error: unknown) => describeProbeError(error));
  }

  /**
   * Sends a four-letter command. Resolves with the response, with a note appended if it was truncated.
   * Rejects if the connection fails before any data arrives.
   */
  async #sendCommand(server: ServerAddress, command: string): Promise<string> {
    const { bytes, error, isTruncated } = await sendFourLetterCommand(
      (listener) => this.#openLink(server, listener),
      command,
      // Allow a large response, because `cons` prints one line per client.
      { timeoutMs: 2000, timeoutMessage: "no response within 2 s", maxBytes: 128 * 1024 },
    );
    // Treat a TLS alert record (content type 0x15) as an error.
    if (bytes[0] === 0x15) throw new Error(detectForeignProtocol(bytes)?.message);
    if (bytes.length === 0 && error !== null) throw error;
    return `${bytes.toString()}${isTruncated ? `\n(truncated: ${error?.message})` : ""}`;
  }

  async #probeAll(): Promise<ProbeResult> {
    const startMs = wallMs();
    const previousResult =
      this.lastResult !== null && startMs - this.lastResult.at < maxProbeAgeMs ? this.lastResult : null;
    const servers = await Promise.all(
      this.#targets.map((target) => this.#probeServer(target, previousResult, startMs)),
    );
    const mayHaveLeader = servers.some((server) => isServing(server) || server.role === "unknown");
    const leaderlessFields = mayHaveLeader ? {} : { leaderlessAt: previousResult?.leaderlessAt ?? startMs };
    return (this.lastResult = { at: wallMs(), servers, ...this.#membership, ...leaderlessFields });
  }

  async #probeServer(
    { server, member }: ProbeTarget,
    previousResult: ProbeResult | null,
    nowMs: number,
  ): Promise<ProbedServer> {
    const address = formatAddress(server);
    const identity = {
      address,
      ...(member === undefined ? {} : { id: String(member.sid) }),
      ...(member?.isParticipant === false ? { isObserver: true as const } : {}),
    };
    try {
      return { ...identity, ...describeServer(await this.#sendCommand(server, "srvr")) };
    } catch (error) {
      const previousOutage = previousResult?.servers.find((entry) => entry.address === address)?.silence;
      return {
        ...identity,
        role: "gone",
        silence: { why: describeProbeError(error), at: previousOutage?.at ?? nowMs },
        facts: {},
      };
    }
  }
}

/** Describes a server by its `srvr` response. Throws if it is not a ZooKeeper server. */
function describeServer(text: string): Pick<ProbedServer, "role" | "facts"> {
  const { fields, mode, isNotServing, isRejected } = parseSrvrResponse(text);
  if (isNotServing) return { role: "looking", facts: {} };
  if (isRejected) return { role: "unknown", facts: {} };
  if (mode === undefined)
    throw new Error(`not a ZooKeeper server: the response begins with ${JSON.stringify(text.slice(0, 20))}`);
  return {
    role: [...servingRoles, "read-only" as const].find((role) => role === mode) ?? "unknown",
    facts: fields,
  };
}

function describeProbeError(error: unknown): string {
  const text = getErrorMessage(error);
  // Node's error has an empty message if the hostname resolves to multiple addresses.
  return text === "" || isCausedBy(error, "ECONNREFUSED") ? "connection refused" : text;
}
