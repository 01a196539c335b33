import dns from "node:dns";
import { promisify } from "node:util";
import { parseConnectString } from "../../client/connectString.ts";
import { isReady } from "../../core/metrics/healthChecks.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import type { HealthCondition } from "../health/healthcheckCommand.ts";
import { setProgress } from "../terminal/progress.ts";
import { compareServers, createNote } from "./agreementChecks.ts";
import { checkHealthConditions } from "./healthChecks.ts";
import { queryMemberStatus, type MemberStatus } from "./memberStatus.ts";
import {
  createDuplicateIdFinding,
  createJoinFinding,
  findDuplicate,
  findServingPeer,
  wildcardHosts,
} from "./peerChecks.ts";
import { createNoLeaderFinding } from "./quorumChecks.ts";
import type { Diagnosis, Finding, MemberRow } from "./reportFormat.ts";
import { queryServer, type QueryResult } from "./serverQuery.ts";

interface QueryResults {
  readonly results: readonly QueryResult[];
  /** The members' plaintext ports that closed a TLS handshake, in an ensemble without port unification. */
  readonly portsWithoutTls: readonly QueryResult[];
}

/** A client address in the membership. */
interface MemberAddress {
  readonly sid: bigint;
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
}

const readOnlyCondition: HealthCondition = {
  code: "read_only",
  text: "read-only mode: the server has no leader",
};

/**
 * Queries running servers one at a time to check that each is healthy and that all form one ensemble with the
 * same settings. Also queries any other members that have a client address in the configuration.
 */
export async function diagnoseServers(connectionArgs: ConnectionArgs): Promise<Diagnosis> {
  const name = connectionArgs.server ?? "";
  const { tls = false } = buildConnectOptions(connectionArgs);
  const { results, portsWithoutTls } = await queryServers(connectionArgs, tls !== false);
  const successfulResults = results.filter(({ error }) => error === null);
  const statuses = results.map(({ status }) => status);
  const rows = statuses.map(({ row }) => row);
  const query = (address: string): Promise<MemberStatus> => queryMemberStatus(address, tls, true);
  const duplicates = await Promise.all(
    statuses.map(async ({ row: { id, address }, leaderless }) =>
      leaderless === undefined
        ? undefined
        : findDuplicate(id, statuses, query, async () => (await query(address)).leaderless !== undefined),
    ),
  );
  setProgress("comparing the servers");
  const { findings: differences, isSplit } = await compareServers(connectionArgs, successfulResults);
  const findings = [
    ...differences,
    ...results.flatMap((result, i) => checkServer(result, statuses, duplicates[i], tls !== false)),
    ...noteSkippedChecks(results, portsWithoutTls),
    ...checkVersions(rows),
  ];
  const memberCount = Math.max(0, ...successfulResults.map(({ members }) => members?.servers.size ?? 0));
  const queriedCount = new Set(
    results.map(({ status, sessionServerId, server }) => status.row.id ?? sessionServerId ?? server),
  ).size;
  const membersHint =
    memberCount > queriedCount && findings.every(({ weight }) => weight === "note")
      ? `; specify all ${memberCount} members to compare them`
      : "";
  const state = `${successfulResults.length} of ${results.length} servers responding${membersHint}`;
  const notChecked =
    "whether the members have the same users, passwords and trust stores. To check the rest of the " +
    "configuration, the data files and the sequence counters, run zabra doctor <zoo.cfg> on each server's host";
  return { name, findings, state, lockOwner: null, repair: null, members: rows, isSplit, notChecked };
}

/** Queries the specified servers, and the other members that they name. */
async function queryServers(connectionArgs: ConnectionArgs, usesTls: boolean): Promise<QueryResults> {
  const results: QueryResult[] = [];
  const query = async (server: string, isSpecified: boolean): Promise<void> => {
    setProgress(`querying ${server}`);
    results.push(await queryServer(connectionArgs, server, isSpecified));
  };
  const specifiedServers = new Set(parseServerList(connectionArgs.server ?? ""));
  for (const server of specifiedServers) await query(server, true);
  const plaintextPorts = new Set<string>();
  for (const { members } of results) {
    if (members === null) continue;
    const addresses = getClientAddresses(members, usesTls);
    if (!(await canResolveAny(addresses))) continue;
    for (const { sid, host, port, isSecure } of addresses) {
      const address = formatHostPort(host, port);
      // A plaintext port accepts TLS only with port unification, which the membership does not show.
      if (usesTls && !isSecure) {
        if (specifiedServers.size >= members.servers.size) continue;
        plaintextPorts.add(address);
      }
      if (!results.some((result) => result.server === address || isFromMember(result, sid)))
        await query(address, false);
    }
  }
  // A unified port can also close a handshake, so if any of these ports accepts TLS, all of them must.
  const usesUnification = results.some(
    ({ server, error, status }) => plaintextPorts.has(server) && (error === null || status.row.role !== null),
  );
  const lacksTls = ({ server, isSpecified, mayBePlaintext }: QueryResult): boolean =>
    !usesUnification && plaintextPorts.has(server) && !isSpecified && mayBePlaintext === true;
  return {
    results: results.filter((result) => !lacksTls(result)),
    portsWithoutTls: results.filter(lacksTls),
  };
}

/** Returns whether member `sid` has responded. Its listed address need not work from this machine then. */
function isFromMember({ members, sessionServerId, status }: QueryResult, sid: bigint): boolean {
  return (
    members !== null && sessionServerId === Number(sid) && (status.row.id ?? sessionServerId) === Number(sid)
  );
}

/** Returns false if the members' names are meant for another network, such as that of their containers. */
function canResolveAny(addresses: readonly MemberAddress[]): Promise<boolean> {
  return Promise.any(addresses.map(({ host }) => promisify(dns.lookup)(host, { all: true }))).then(
    () => true,
    () => false,
  );
}

function checkServer(
  { server, error, wasClosed, status }: QueryResult,
  statuses: readonly MemberStatus[],
  duplicate: MemberRow | undefined,
  usesTls: boolean,
): Finding[] {
  // ZooKeeper reports no conditions, but accepts the doctor's session in read-only mode.
  const conditions = status.conditions ?? (status.row.role === "read-only" ? [readOnlyCondition] : []);
  const findings = checkHealthConditions(conditions);
  const { leaderless } = status;
  if (leaderless !== undefined) {
    const weight = error === null ? "todo" : "refused";
    if (duplicate !== undefined) return [{ ...createDuplicateIdFinding(server, duplicate), weight }];
    const nameServer = (finding: Finding): Finding => ({ ...finding, cause: `${server}: ${finding.cause}` });
    const otherFindings = checkHealthConditions(conditions, ["no_leader", "read_only"]).map(nameServer);
    if (conditions.some(({ code }) => code === "other_history")) return otherFindings;
    const peer = findServingPeer(status.row.id, statuses);
    // The server's own reasons assume that there is no leader, and can advise accepting a loss.
    if (peer !== undefined) return [{ ...createJoinFinding(server, peer), weight }, ...otherFindings];
    if (leaderless.possibleDataLoss)
      return [{ ...nameServer(createNoLeaderFinding(leaderless, [])), weight }, ...otherFindings];
  }
  const codes = conditions.map(({ code }) => code);
  const serverFindings = findings.map((finding) => ({ ...finding, cause: `${server}: ${finding.cause}` }));
  // A leader with leaderServes=no is meant to reject clients.
  if (error === null || (codes.includes("clients_not_served") && isReady(codes))) return serverFindings;
  // A server that has reported its role accepts this kind of connection.
  const closeHint =
    wasClosed === true && status.row.role === null
      ? "the cause is unknown, because the server closes new connections without a response. It may have " +
        "reached a connection limit or " +
        (usesTls ? "reject your client certificate; " : "require TLS. For a TLS port, add --tls; otherwise, ")
      : "";
  // Most warnings, such as slow fsyncs or another client's errors, do not explain a rejected connection.
  const isCause = (index: number): boolean =>
    conditions[index].isWarning !== true || conditions[index].code === "clients_rejected";
  const causes = findings.filter((_, index) => isCause(index));
  return [
    {
      kind: "server",
      weight: "refused",
      cause: `${server} does not accept clients: ${causes.map(({ cause }) => cause).join("; ") || error}`,
      loss: "none detected, but this server is unavailable to clients",
      next:
        causes[0]?.next ??
        closeHint +
          "run zabra doctor <zoo.cfg> on that server's host, and check the most recent entries in the server log",
    },
    ...serverFindings.filter((_, index) => !isCause(index)),
  ];
}

/** Names the servers that responded, but could not be checked completely. */
function noteSkippedChecks(
  results: readonly QueryResult[],
  portsWithoutTls: readonly QueryResult[],
): Finding[] {
  return [
    ...createNote(
      portsWithoutTls,
      "not checked, because the server closed the connection during the TLS handshake, as a plaintext port does",
      "pass the TLS addresses of all members, separated by commas",
    ),
    ...createNote(
      results.filter(({ needsCredentials }) => needsCredentials),
      "the membership was not checked, because reading it requires authentication",
      "pass credentials, and list every member in --server",
    ),
    ...createNote(
      results.filter(({ error, status }) => error === null && status.conditions === null),
      "memory, disks and certificates were not checked, because their state is not reported at this address",
      "check the server's log and metrics",
    ),
  ];
}

/** Reports an unfinished upgrade. The finding is only a note, because mixed ensembles work. */
function checkVersions(rows: readonly MemberRow[]): Finding[] {
  const labels = rows.flatMap(({ product, version, role }) =>
    // ZooKeeper does not report its version while it has no leader.
    product === null || role === "not serving" ? [] : [[product, version ?? []].flat().join(" ")],
  );
  if (new Set(labels).size < 2) return [];
  return [
    {
      kind: "member",
      weight: "note",
      cause: `the members run different software: ${[...new Set(labels)].join("; ")}`,
      loss:
        "none, but some guarantees hold only when all members run the current release of Zabra. Until then, " +
        "replacing a frozen leader can take syncLimit ticks",
      next: "finish the upgrade one member at a time, with the leader last",
    },
  ];
}

function parseServerList(connectString: string): string[] {
  try {
    return parseConnectString(connectString).servers.map(
      ({ host, port, url }) => url ?? formatHostPort(host, port),
    );
  } catch (error) {
    throw new ZabraError(getErrorMessage(error));
  }
}

/** Returns the members' client addresses. A wildcard address is replaced with the member's quorum host. */
function getClientAddresses(members: QuorumConfig, prefersTls: boolean): MemberAddress[] {
  return [...members.servers.values()].flatMap((server) => {
    const { sid, addresses, secureClientAddress } = server;
    const clientAddress = (prefersTls ? secureClientAddress : undefined) ?? server.clientAddress;
    if (clientAddress === null || clientAddress.port === 0) return [];
    const host = wildcardHosts.includes(clientAddress.host) ? addresses[0].host : clientAddress.host;
    if (wildcardHosts.includes(host)) return [];
    return [{ sid, host, port: clientAddress.port, isSecure: clientAddress === secureClientAddress }];
  });
}
