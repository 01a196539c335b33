import { connect as connectTcp, isIP } from "node:net";
import { connect as connectTls } from "node:tls";
import { NoAuthError, SessionClosedRequireAuthError } from "../../client/errors.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { createTlsSettings } from "../../client/node/tls.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import { isLoopback, isWildcardHost } from "../../server/config/hostNames.ts";
import { describeConnectError } from "../../server/net/addresses.ts";
import type { DialTarget } from "../../server/peers/transport.ts";
import { formatAddress, formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorCode, getErrorMessage, toError } from "../../util/errorInspection.ts";
import { parseSrvrResponse } from "../../util/srvrResponse.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { sendFourLetterCommand } from "../fourLetterClient.ts";
import { chooseObserverId } from "./observerId.ts";

/** A running ensemble, as discovered through its client ports. */
export interface DiscoveredEnsemble {
  /** The ZooKeeper version, such as 3.9.5. This is the leader's version if the leader responded. */
  readonly version: string;
  readonly members: readonly QuorumServer[];
  /** The client addresses that responded, as `host:port`. The leader's address is last. */
  readonly clientAddresses: readonly string[];
  /** Identifies the ensemble's transaction history. Null if no session could be established. */
  readonly fingerprint: HistoryFingerprint | null;
}

/** Values that distinguish one ensemble's history from another's. */
export interface HistoryFingerprint {
  /** An upper bound on the zxid that was last committed when discovery started. */
  readonly zxid: bigint;
  /** A sample of the root's children. */
  readonly znodes: readonly { readonly path: string; readonly czxid: bigint; readonly ctime: bigint }[];
}

/** A server's parsed `srvr` response. */
interface ServerStatus {
  readonly address: DialTarget;
  readonly version: string;
  readonly mode: string;
}

const responseTimeoutMs = 4000;
const maxResponseBytes = 1024 * 1024;
const maxSampledZnodes = 20;
const certificateHint = "the server probably rejected the client certificate; check --cert and --key";

/** Creates a `ZabraError` that results in exit code 1. */
export function createFailure(reason: string, hint: string): ZabraError {
  return new ZabraError(reason, hint, { code: "FAILED" });
}

/**
 * Discovers the ensemble's version and members through its client ports, using one short-lived session.
 * Rejects with a `ZabraError` if the ensemble cannot be observed.
 *
 * @param specifiedMembers Members specified by the user. They override the list that the servers report.
 */
export async function discoverEnsemble(
  addresses: readonly DialTarget[],
  specifiedMembers: readonly QuorumServer[],
  clientOptions: ConnectOptions,
): Promise<DiscoveredEnsemble> {
  const statuses = await queryServers(addresses, clientOptions);
  for (const status of statuses) assertObservable(status);
  const { version } = statuses[statuses.length - 1];
  const shouldReadConfigZnode = specifiedMembers.length === 0 && !isOlderVersion(version, [3, 5, 0]);
  let members =
    specifiedMembers.length > 0 || shouldReadConfigZnode
      ? specifiedMembers
      : await queryMembers(addresses, clientOptions);
  let fingerprint: HistoryFingerprint | null = null;
  let lastError = "no server has a member list in /zookeeper/config";
  let isAuthRejected = false;
  for (const { address } of statuses) {
    if (fingerprint !== null && members.length > 0) break;
    try {
      const zk = await connect(formatAddress(address), {
        ...clientOptions,
        sessionTimeoutMs: 10_000,
        oneRound: true,
      });
      try {
        fingerprint = await readFingerprint(zk, address, clientOptions);
        if (shouldReadConfigZnode) members = await readMembers(zk, address);
      } finally {
        await zk.close();
      }
    } catch (error) {
      lastError = `${formatAddress(address)}: ${getErrorMessage(error)}`;
      isAuthRejected ||= error instanceof SessionClosedRequireAuthError || error instanceof NoAuthError;
    }
  }
  if (members.length === 0 && shouldReadConfigZnode) members = await queryMembers(addresses, clientOptions);
  if (members.length === 0 && isAuthRejected)
    throw createFailure(
      `cannot read the member list from the servers (${lastError})`,
      "add credentials with --auth, --auth-file or --client-configuration",
    );
  if (members.length < (shouldReadConfigZnode || specifiedMembers.length > 0 ? 1 : 2))
    throw createFailure(
      shouldReadConfigZnode
        ? `cannot read the member list from the servers (${lastError})`
        : `ZooKeeper ${version} does not publish a member list, so each member must be queried with the ` +
            `conf command, but only ${members.length} responded`,
      `${shouldReadConfigZnode ? "" : "list the client addresses of all members, or "}specify each member, as in ` +
        "--server 1=zk1:2888:3888",
    );
  return {
    version,
    members,
    clientAddresses: statuses.map(({ address }) => formatAddress(address)),
    fingerprint,
  };
}

/** Resolves with the servers that are serving requests, with the leader last. Rejects if there are none. */
async function queryServers(
  addresses: readonly DialTarget[],
  clientOptions: ConnectOptions,
): Promise<ServerStatus[]> {
  const failures: string[] = [];
  let isAnyServerLooking = false;
  const isTls = (clientOptions.tls ?? false) !== false;
  const queryServer = async (address: DialTarget): Promise<ServerStatus[]> => {
    try {
      const text = await runFourLetterCommand(address, "srvr", clientOptions);
      const { version: fullVersion = "", mode, isNotServing } = parseSrvrResponse(text);
      const version = /^\d+\.\d+\.\d+/.exec(fullVersion)?.[0];
      if (version !== undefined && mode !== undefined && mode !== "read-only")
        return [{ address, version, mode }];
      if (text === "" && isTls)
        throw new Error(`connection closed after the TLS handshake; ${certificateHint}`);
      const isLooking = mode !== undefined || isNotServing;
      isAnyServerLooking ||= isLooking;
      failures.push(`${formatAddress(address)} (${isLooking ? "no leader" : "not a ZooKeeper response"})`);
    } catch (error) {
      failures.push(`${formatAddress(address)} (${describeConnectionFailure(error, isTls)})`);
    }
    return [];
  };
  const statuses = (await Promise.all(addresses.map(queryServer))).flat();
  if (statuses.length > 0)
    return statuses.sort((a, b) => Number(a.mode === "leader") - Number(b.mode === "leader"));
  throw createFailure(
    `no ensemble is available at ${failures.sort().join(", ")}`,
    isAnyServerLooking
      ? "try again once the ensemble has a leader"
      : "specify the servers' client addresses, " +
          `${isTls ? "with their TLS ports" : "and add --tls if they use TLS"}`,
  );
}

function describeConnectionFailure(error: unknown, isTls: boolean): string {
  const code = getErrorCode(error);
  // In TLS 1.3, a server checks the client's certificate only after the client has finished the handshake.
  const isCertificateRejected = isTls && /ALERT.*(CERTIFICATE|UNKNOWN_CA)|ECONNRESET|EPIPE/.test(code);
  if (isCertificateRejected) return `${code}; ${certificateHint}`;
  if (code === "ENOTFOUND" || code === "EAI_AGAIN") return `${code}: cannot resolve the host name`;
  return code || describeConnectError(toError(error));
}

function assertObservable({ address, version, mode }: ServerStatus): void {
  if (mode === "standalone")
    throw createFailure(
      `the server at ${formatAddress(address)} is standalone and does not accept observers`,
      "use zabra backup to copy its data",
    );
  if (
    isOlderVersion(version, [3, 4, 13]) ||
    (!isOlderVersion(version, [3, 5, 0]) && isOlderVersion(version, [3, 5, 4]))
  )
    throw createFailure(
      `the server at ${formatAddress(address)} runs version ${version}, which incorrectly counts ` +
        "observers toward a quorum (ZOOKEEPER-2959)",
      "upgrade the ensemble to 3.4.13, 3.5.4 or later",
    );
}

/** Returns whether a version such as 3.4.14 is older than `otherVersion`. */
export function isOlderVersion(version: string, otherVersion: readonly number[]): boolean {
  const componentDiffs = version.split(".").map((part, i) => Number(part) - otherVersion[i]);
  return (componentDiffs.find((diff) => diff !== 0) ?? 0) < 0;
}

/** Reads the members from /zookeeper/config. The znode may be missing on a server upgraded from 3.4. */
async function readMembers(zk: ZooKeeper, { host }: DialTarget): Promise<QuorumServer[]> {
  if ((await zk.exists("/zookeeper/config")) === null) return [];
  const { data } = await zk.get("/zookeeper/config");
  const { servers } = QuorumConfig.fromText(Buffer.from(data).toString());
  return Array.from(servers.values(), (server) => rewriteLocalAddresses(server, host));
}

/**
 * Queries each server for its ID and ports with the `conf` command. Omits servers that do not report them.
 */
export async function queryMembers(
  addresses: readonly DialTarget[],
  clientOptions: ConnectOptions,
): Promise<QuorumServer[]> {
  const queryMember = async (address: DialTarget): Promise<QuorumServer[]> => {
    const text = await runFourLetterCommand(address, "conf", clientOptions);
    const getValue = (key: string): string => new RegExp(`^${key}=(\\d+)$`, "m").exec(text)?.[1] ?? "";
    const role = getValue("peerType") === "1" ? "observer" : "participant";
    const line = `${formatHostPort(address.host, Number(getValue("quorumPort")))}:${getValue("electionPort")}:${role}`;
    return [parseQuorumServer(BigInt(getValue("serverId")), `${line};${formatAddress(address)}`)];
  };
  const results = await Promise.all(addresses.map((address) => queryMember(address).catch(() => [])));
  return [...new Map(results.flat().map((server) => [server.sid, server])).values()];
}

async function readFingerprint(
  zk: ZooKeeper,
  address: DialTarget,
  clientOptions: ConnectOptions,
): Promise<HistoryFingerprint> {
  await zk.sync();
  const { zxid } = parseSrvrResponse(await runFourLetterCommand(address, "srvr", clientOptions));
  if (zxid === undefined) throw createFailure("the server lost its leader", "");
  // ACLs may deny access to any of these znodes.
  const names = await zk.children("/").catch(() => []);
  const paths = names.filter((name) => name !== "zookeeper").map((name) => `/${name}`);
  const znodePromises = paths.slice(0, maxSampledZnodes).map(async (path) => {
    const stat = await zk.exists(path).catch(() => null);
    return stat === null ? [] : [{ path, czxid: stat.czxid, ctime: BigInt(stat.ctime) }];
  });
  return { zxid: BigInt(zxid), znodes: (await Promise.all(znodePromises)).flat() };
}

/** Sends a four-letter command and resolves with the complete response. */
async function runFourLetterCommand(
  { host, port }: DialTarget,
  command: string,
  clientOptions: ConnectOptions,
): Promise<string> {
  const { tls = false } = clientOptions;
  const servername = isIP(host) === 0 ? host : "";
  const socket =
    tls === false
      ? connectTcp({ host, port })
      : disableIssuerLookup(connectTls({ host, port, servername, ...createTlsSettings(tls) }));
  const { bytes, error } = await sendFourLetterCommand(socket, command, {
    timeoutMs: responseTimeoutMs,
    timeoutMessage: `no response within ${responseTimeoutMs / 1000} s`,
    maxBytes: maxResponseBytes,
  });
  if (bytes.length === 0 && error !== null) throw error;
  return bytes.toString("latin1");
}

/**
 * Returns whether a host is a wildcard or loopback address, which is only meaningful on the machine that uses
 * it.
 */
function isLocalAddress(host: string): boolean {
  return isWildcardHost(host) || isLoopback(host);
}

/**
 * Replaces a member's wildcard and loopback addresses with `host`, the host of the server that reported the
 * member, so that the member is reachable from this machine.
 */
export function rewriteLocalAddresses(server: QuorumServer, host: string): QuorumServer {
  const addresses = server.addresses.map((address) => {
    const shouldRewrite = isWildcardHost(address.host) || (isLoopback(address.host) && !isLoopback(host));
    return shouldRewrite ? { ...address, host } : address;
  });
  return { ...server, addresses };
}

/** The observer's view of the membership: the ensemble's members plus an entry for the observer itself. */
export class MemberList {
  readonly sid: bigint;
  /** Members specified by the user. Their addresses take precedence over those that the ensemble reports. */
  readonly #specifiedMembers: readonly QuorumServer[];
  #config: QuorumConfig;

  /** Throws a `ZabraError` if `id` is already used by a member or is lower than a voter's ID. */
  constructor(
    members: readonly QuorumServer[],
    specifiedMembers: readonly QuorumServer[],
    id: bigint | null = null,
  ) {
    const sid = id ?? chooseObserverId(members);
    const conflictingMember = members.find(
      (member) => member.sid === sid || (member.isParticipant && member.sid > sid),
    );
    if (conflictingMember !== undefined)
      throw new ZabraError(
        `--id ${sid} must be higher than the ID of member ${conflictingMember.sid}`,
        `use --id ${chooseObserverId(members)}`,
      );
    this.sid = sid;
    this.#specifiedMembers = specifiedMembers;
    this.#config = new QuorumConfig([...members, this.#selfEntry], 0n);
  }

  /**
   * The observer's configuration. Its version is always 0, so that no voter adopts it as a newer
   * configuration.
   */
  get config(): QuorumConfig {
    return this.#config;
  }

  get voters(): readonly QuorumServer[] {
    return [...this.#config.servers.values()].filter(({ isParticipant }) => isParticipant);
  }

  /** The observer's own entry. The two required ports are placeholders that are never bound or dialed. */
  get #selfEntry(): QuorumServer {
    const addresses = [{ host: "127.0.0.1", quorumPort: 1, electionPort: 2 }];
    return { sid: this.sid, addresses, isParticipant: false, clientAddress: null };
  }

  /**
   * Adopts a configuration received from the ensemble.
   *
   * @param host The host that sent the configuration, or null if unknown.
   */
  update({ servers, hierarchy }: QuorumConfig, host: string | null): QuorumConfig {
    const members = [...servers.values()]
      .filter(({ sid }) => sid !== this.sid)
      .map((server) => {
        const specifiedMember = this.#specifiedMembers.find(({ sid }) => sid === server.sid);
        if (specifiedMember !== undefined) return { ...server, addresses: specifiedMember.addresses };
        if (!server.addresses.some((address) => isLocalAddress(address.host))) return server;
        const knownHost = this.#config.servers.get(server.sid)?.addresses[0].host ?? host;
        return knownHost === null ? server : rewriteLocalAddresses(server, knownHost);
      });
    const config = new QuorumConfig([...members, this.#selfEntry], 0n, hierarchy);
    if (config.fileText !== this.#config.fileText) this.#config = config;
    return this.#config;
  }
}
