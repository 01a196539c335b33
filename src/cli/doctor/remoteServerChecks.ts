import { OpCode } from "../../../protocol/opcodes.ts";
import { formatSizeScanPath } from "../../../protocol/records/sizeScan.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { parseConnectString } from "../../client/connectString.ts";
import { NoAuthError, NoNodeError, SessionClosedRequireAuthError } from "../../client/errors.ts";
import { connect } from "../../client/node/nodeClient.ts";
import type { TlsOptions } from "../../client/node/tls.ts";
import { getConnectFailure } from "../../client/session/connectErrors.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { isReady } from "../../core/metrics/healthChecks.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { setProgress } from "../terminal/progress.ts";
import { checkHealthConditions } from "./healthChecks.ts";
import { queryMemberStatus, type MemberStatus } from "./memberStatus.ts";
import { createDuplicateIdFinding, createJoinFinding, findDuplicate, findServingPeer } from "./peerChecks.ts";
import { configPath, createNoLeaderFinding, parseMembers } from "./quorumChecks.ts";
import type { Diagnosis, Finding, MemberRow } from "./reportFormat.ts";

/** The result of querying one server. */
interface QueryResult {
  readonly server: string;
  readonly error: string | null;
  /** The membership that the server reported. Null if the server is standalone or the query failed. */
  readonly members: QuorumConfig | null;
  /** Whether the server responded, but wants credentials before it reveals the membership. */
  readonly needsCredentials?: boolean;
  /** Whether the server accepted the connection and then closed or reset it. */
  readonly wasClosed?: boolean;
  /** Whether the server closed the connection during the TLS handshake, or did not answer with TLS. */
  readonly mayBePlaintext?: boolean;
  /** False if the server is known to be ZooKeeper. */
  readonly mayReportHealth: boolean;
}

interface QueryResults {
  readonly results: readonly QueryResult[];
  /** The status of each server in `results`. */
  readonly statuses: readonly MemberStatus[];
  /** The members' plaintext ports that closed a TLS handshake, in an ensemble without port unification. */
  readonly portsWithoutTls: readonly QueryResult[];
}

/** Timeout for querying one server, in ms. */
const queryTimeoutMs = 10_000;
const closeErrorCodes = ["CLOSED_BY_SERVER", "ECONNRESET", "EPIPE"];

/**
 * Queries running servers one at a time to check that each is healthy and that all agree on the
 * membership. Also queries any other members that have a client address in the configuration.
 */
export async function diagnoseServers(connectionArgs: ConnectionArgs): Promise<Diagnosis> {
  const name = connectionArgs.server ?? "";
  const { tls = false } = buildConnectOptions(connectionArgs);
  const { results, statuses, portsWithoutTls } = await queryServers(connectionArgs, tls);
  const successfulResults = results.filter(({ error }) => error === null);
  const rows = statuses.map(({ row }) => row);
  const query = (address: string): Promise<MemberStatus> => queryMemberStatus(address, tls, true);
  const duplicates = await Promise.all(
    statuses.map(async ({ row: { id, address }, leaderless }) =>
      leaderless === undefined
        ? undefined
        : findDuplicate(id, statuses, query, async () => (await query(address)).leaderless !== undefined),
    ),
  );
  const findings = [
    ...results.flatMap((result, i) =>
      checkServer(result, statuses[i], statuses, duplicates[i], tls !== false),
    ),
    ...checkMembershipAgreement(
      successfulResults.filter(({ needsCredentials }) => needsCredentials !== true),
    ),
    ...noteSkippedChecks(results, statuses, portsWithoutTls),
    ...checkVersions(rows),
  ];
  const memberCount = Math.max(0, ...successfulResults.map(({ members }) => members?.servers.size ?? 0));
  const membersHint =
    memberCount > results.length && findings.every(({ weight }) => weight === "note")
      ? `; specify all ${memberCount} members to compare them`
      : "";
  const state = `${successfulResults.length} of ${results.length} servers responding${membersHint}`;
  const notChecked =
    "the configuration, the data files and the sequence counters; to check them, run zabra doctor " +
    "<zoo.cfg> on each server's host";
  return { name, findings, state, lockOwner: null, repair: null, members: rows, notChecked };
}

/** Queries the specified servers, and the other members that they name. */
async function queryServers(connectionArgs: ConnectionArgs, tls: TlsOptions | false): Promise<QueryResults> {
  const results: QueryResult[] = [];
  const specifiedServers = new Set(parseServerList(connectionArgs.server ?? ""));
  const servers = new Set(specifiedServers);
  const plaintextPorts = new Set<string>();
  for (const server of servers) {
    setProgress(`querying ${server}`);
    const result = await queryServer(connectionArgs, server, specifiedServers.has(server));
    results.push(result);
    if (result.members === null) continue;
    const mayLackMembers = specifiedServers.size < result.members.servers.size;
    for (const { address, isSecure } of getClientAddresses(result.members, tls !== false)) {
      // A plaintext port accepts TLS only with port unification, which the membership does not show.
      if (tls !== false && !isSecure) {
        if (!mayLackMembers) continue;
        plaintextPorts.add(address);
      }
      servers.add(address);
    }
  }
  const statuses = await Promise.all(
    results.map(({ server, mayReportHealth }) => queryMemberStatus(server, tls, mayReportHealth)),
  );
  // A unified port can also close a handshake, so if any of these ports accepts TLS, all of them must.
  const usesUnification = results.some(
    ({ server, error }, i) => plaintextPorts.has(server) && (error === null || statuses[i].row.role !== null),
  );
  const lacksTls = results.map(
    ({ server, mayBePlaintext }) =>
      !usesUnification &&
      plaintextPorts.has(server) &&
      !specifiedServers.has(server) &&
      mayBePlaintext === true,
  );
  return {
    results: results.filter((_, i) => !lacksTls[i]),
    statuses: statuses.filter((_, i) => !lacksTls[i]),
    portsWithoutTls: results.filter((_, i) => lacksTls[i]),
  };
}

function checkServer(
  { server, error, wasClosed }: QueryResult,
  status: MemberStatus,
  statuses: readonly MemberStatus[],
  duplicate: MemberRow | undefined,
  usesTls: boolean,
): Finding[] {
  const conditions = status.conditions ?? [];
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
  statuses: readonly MemberStatus[],
  portsWithoutTls: readonly QueryResult[],
): Finding[] {
  const createNote = (servers: readonly QueryResult[], cause: string, next: string): Finding[] =>
    servers.length === 0
      ? []
      : [
          {
            kind: "server",
            weight: "note",
            cause: `${servers.map(({ server }) => server).join(", ")}: ${cause}`,
            loss: "none",
            next,
          },
        ];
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
      results.filter(({ error }, i) => error === null && statuses[i].conditions === null),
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
function getClientAddresses(
  members: QuorumConfig,
  prefersTls: boolean,
): { address: string; isSecure: boolean }[] {
  return [...members.servers.values()].flatMap((server) => {
    const { addresses, secureClientAddress } = server;
    const clientAddress = (prefersTls ? secureClientAddress : undefined) ?? server.clientAddress;
    if (clientAddress === null || clientAddress.port === 0) return [];
    const isWildcard = ["0.0.0.0", "::", "0:0:0:0:0:0:0:0"].includes(clientAddress.host);
    const address = formatHostPort(isWildcard ? addresses[0].host : clientAddress.host, clientAddress.port);
    return [{ address, isSecure: clientAddress === secureClientAddress }];
  });
}

/**
 * Connects to one server and reads its membership.
 *
 * @param isSpecified Whether the user listed this server. Credentials are never sent to discovered servers.
 */
async function queryServer(
  connectionArgs: ConnectionArgs,
  server: string,
  isSpecified: boolean,
): Promise<QueryResult> {
  const options = buildConnectOptions(connectionArgs);
  const { tls } = options;
  const sessionTimeoutMs = Math.min(connectionArgs.timeoutMs, queryTimeoutMs);
  const effectiveOptions = isSpecified ? options : tls === undefined ? {} : { tls };
  try {
    const zk = await connect(server, { ...effectiveOptions, sessionTimeoutMs, readOnly: true });
    try {
      const { data } = await zk.get(configPath, { signal: AbortSignal.timeout(queryTimeoutMs) });
      return { server, error: null, members: parseMembers(data), mayReportHealth: await hasSizeScan(zk) };
    } finally {
      await zk.close();
    }
  } catch (error) {
    const hint = isSpecified ? "" : " (no credentials were sent; to send them, add this server to --server)";
    const needsCredentials = error instanceof SessionClosedRequireAuthError || error instanceof NoAuthError;
    const message = needsCredentials ? null : getErrorMessage(error) + hint;
    const codes = (getConnectFailure(error)?.reasons ?? []).map((reason) => getErrorCode(reason) ?? "");
    return {
      server,
      error: message,
      members: null,
      needsCredentials,
      wasClosed: codes.some((code) => closeErrorCodes.includes(code)),
      mayBePlaintext: codes.includes("PLAINTEXT_PORT"),
      mayReportHealth: true,
    };
  }
}

/** Returns false for ZooKeeper, which would log `hlth` as a malformed request. */
function hasSizeScan(zk: ZooKeeper): Promise<boolean> {
  const path = formatSizeScanPath({ root: "/", cursor: 2 ** 31 - 1 });
  const call = getSession(zk).request(OpCode.getData, "/", { path, watch: false });
  const timer = setTimeout(() => call.fail(new Error("timed out")), queryTimeoutMs);
  return call.reply
    .then(
      () => true,
      (error: unknown) => !(error instanceof NoNodeError),
    )
    .finally(() => clearTimeout(timer));
}

/**
 * Reports servers that disagree on the membership. Members on the same configuration version have identical
 * configuration text.
 */
function checkMembershipAgreement(results: readonly QueryResult[]): Finding[] {
  const resultsByConfig = new Map<string, QueryResult[]>();
  for (const result of results) {
    const configText = result.members?.text ?? "";
    resultsByConfig.set(configText, [...(resultsByConfig.get(configText) ?? []), result]);
  }
  if (resultsByConfig.size < 2) return [];
  const groupDescriptions = [...resultsByConfig.values()].map((group) => {
    const [{ members }] = group;
    const description =
      members === null
        ? "(standalone)"
        : `(${members.servers.size} members, version ${formatHex(members.version)})`;
    return `${group.map(({ server }) => server).join(", ")} ${description}`;
  });
  return [
    {
      kind: "member",
      weight: "todo",
      cause: `the servers disagree on the membership: ${groupDescriptions.join("; ")}`,
      loss:
        "none yet, but conflicting member lists can cause a split brain in which two quorums accept " +
        "writes independently",
      next:
        "put the same server.N lines in every server's zoo.cfg or dynamicConfigFile, and restart the " +
        "servers one at a time. Add or remove only one voter per rolling restart",
    },
  ];
}
