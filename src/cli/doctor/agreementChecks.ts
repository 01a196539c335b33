import type { ReportedSettings } from "../../../protocol/records/settingsReport.ts";
import type { TlsOptions } from "../../client/node/tls.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { SrvrResponse } from "../../util/srvrResponse.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { groupByHistory } from "./historyComparison.ts";
import { queryConfLimits, querySrvr } from "./memberStatus.ts";
import { wildcardHosts } from "./peerChecks.ts";
import type { Finding } from "./reportFormat.ts";
import { querySession, type QueryResult } from "./serverQuery.ts";

/*
 * Compares running servers with each other. Two addresses can lead to one server, and one address to several,
 * so every check rests on values that cannot both occur in a healthy ensemble.
 */

/** A server's address, and the values that it has reported. */
type Observation = readonly [server: string, values: ReportedSettings];

const restartHint = "and restart the servers one at a time";
const memberListHint = `put the same server.N lines in every server's zoo.cfg or dynamicConfigFile, ${restartHint}`;

/** Compares the servers that have responded. `isSplit` is true if they do not form one ensemble. */
export async function compareServers(
  connectionArgs: ConnectionArgs,
  servers: readonly QueryResult[],
): Promise<{ readonly findings: Finding[]; readonly isSplit: boolean }> {
  if (servers.length < 2) return { findings: [], isSplit: false };
  const { groups, uncheckedServers } = await groupByHistory(connectionArgs, servers);
  const splitCauses = await findRoleConflicts(connectionArgs, servers);
  if (groups.length > 1)
    splitCauses.push(`the servers have separate histories: ${groups.map(formatServers).join("; ")}`);
  const findings = [
    ...splitCauses.slice(0, 1).map(() => createSplitFinding(splitCauses)),
    ...checkMemberLists(servers),
    ...(await checkSecuritySettings(connectionArgs, servers)),
    ...(await checkLimits(connectionArgs, servers)),
    ...createNote(
      uncheckedServers,
      "the history was not checked, because the server did not accept a session that can sync with a leader",
      "pass credentials if the server requires them, and list every member in --server",
    ),
    ...createNote(
      servers.filter(({ settings }) => settings === undefined),
      "the security settings and limits were not checked, except for required authentication and the limits " +
        "that conf prints if it is enabled. Only Zabra after 0.3.0 reports them, to a client that can read " +
        "the membership",
      "compare the configuration of these servers with that of the other members",
    ),
  ];
  return { findings, isSplit: splitCauses.length > 0 };
}

/** Returns a note about the servers, or nothing if there are none. */
export function createNote(servers: readonly QueryResult[], cause: string, next: string): Finding[] {
  if (servers.length === 0) return [];
  return [
    { kind: "server", weight: "note", cause: `${formatServers(servers)}: ${cause}`, loss: "none", next },
  ];
}

function formatServers(servers: readonly QueryResult[]): string {
  return servers.map(({ server }) => server).join(", ");
}

function createSplitFinding(causes: readonly string[]): Finding {
  return {
    kind: "member",
    weight: "refused",
    cause: causes.join(". Also, "),
    loss:
      "possible. Each side accepts writes that the other lacks, and joining them can erase the writes of " +
      "one side",
    next:
      "check that the addresses are meant to be one ensemble. If so, stop the clients of the wrong side, and " +
      `run: zabra export --server <a server on that side> -o other.jsonl. Then ${memberListHint}`,
  };
}

/** Finds conflicting roles, which need no session. */
async function findRoleConflicts(
  connectionArgs: ConnectionArgs,
  servers: readonly QueryResult[],
): Promise<string[]> {
  const filterByRole = (...roles: string[]): QueryResult[] =>
    servers.filter(({ status }) => roles.includes(status.row.role ?? ""));
  const causes: string[] = [];
  const standaloneServers = filterByRole("standalone");
  const members = filterByRole("leader", "follower", "observer");
  if (standaloneServers.length > 0 && members.length > 0)
    causes.push(
      `some servers run standalone (${formatServers(standaloneServers)}), and others in an ensemble ` +
        `(${formatServers(members)})`,
    );
  const { tls = false } = buildConnectOptions(connectionArgs);
  if (await hasSeveralServers(standaloneServers, "standalone", tls))
    causes.push(`there are several standalone servers: ${formatServers(standaloneServers)}`);
  const leaders = filterByRole("leader");
  if (await hasSeveralServers(leaders, "leader", tls))
    causes.push(`there are several leaders: ${formatServers(leaders)}`);
  return causes;
}

/**
 * Returns true unless the addresses lead to one server. A server counts each `srvr` as a received packet, so
 * only one server's count grows with every query while the queries alternate between two addresses.
 */
async function hasSeveralServers(
  servers: readonly QueryResult[],
  role: string,
  tls: TlsOptions | false,
): Promise<boolean> {
  for (const [index, a] of servers.entries())
    for (const b of servers.slice(index + 1)) {
      const responses: SrvrResponse[] = [];
      for (const { server } of [a, b, a, b, a, b]) responses.push(await querySrvr(server, tls));
      // An election between two queries also shows two leaders, but only once.
      if (role === "leader" && responses.some(({ mode }) => mode !== role)) continue;
      const counts = responses.map(({ fields }) => Number(fields["Received"]));
      if (!counts.slice(1).every((count, previous) => count > counts[previous])) return true;
    }
  return false;
}

/** Describes each name that has several values among the servers. An omitted value is no difference. */
function describeDifferences(observations: readonly Observation[]): string[] {
  const serversByValueByName = new Map<string, Map<string, string[]>>();
  for (const [server, values] of observations)
    for (const [name, value] of Object.entries(values)) {
      const serversByValue = serversByValueByName.get(name) ?? new Map<string, string[]>();
      serversByValue.set(value, [...(serversByValue.get(value) ?? []), server]);
      serversByValueByName.set(name, serversByValue);
    }
  return [...serversByValueByName]
    .filter(([, serversByValue]) => serversByValue.size > 1)
    .map(([name, serversByValue]) => {
      const parts = Array.from(serversByValue, ([value, servers]) => `${value} on ${servers.join(", ")}`);
      return `${name} is ${parts.join(", but ")}`;
    });
}

function checkMemberLists(servers: readonly QueryResult[]): Finding[] {
  const lists = servers.flatMap(({ server, members }) => (members === null ? [] : [{ server, members }]));
  const names = new Set(lists.flatMap(({ members }) => Object.keys(getMemberLines(members))));
  const missingLines = Object.fromEntries(Array.from(names, (name) => [name, "missing"]));
  const differences = describeDifferences(
    lists.map(({ server, members }) => {
      const lines = Object.entries({ ...missingLines, ...getMemberLines(members) });
      // A server can write its own host as a wildcard, which the other members cannot.
      const isOwnLine = (name: string): boolean =>
        [...members.servers.values()].some(
          ({ sid, addresses }) => name === `server.${sid}` && wildcardHosts.includes(addresses[0].host),
        );
      return [server, Object.fromEntries(lines.filter(([name]) => !isOwnLine(name)))];
    }),
  );
  if (differences.length === 0) return [];
  return [
    {
      kind: "member",
      weight: "todo",
      cause: `the servers disagree on the membership: ${differences.join("; ")}`,
      loss:
        "none from this alone, but conflicting member lists can cause a split brain in which two quorums " +
        "accept writes independently",
      next: `${memberListHint}. Add or remove only one voter per rolling restart`,
    },
  ];
}

/** Returns the server.N, group.N and weight.N lines. */
function getMemberLines(members: QuorumConfig): ReportedSettings {
  return Object.fromEntries(members.fileText.split("\n").map((line) => line.split("=", 2)));
}

async function checkSecuritySettings(
  connectionArgs: ConnectionArgs,
  servers: readonly QueryResult[],
): Promise<Finding[]> {
  const differences = describeDifferences(
    servers.map(({ server, settings }) => [server, settings?.security ?? {}]),
  );
  if (servers.some(({ settings }) => settings === undefined)) {
    const observations: Observation[] = [];
    for (const server of servers) {
      const isRequired = await isAuthRequired(connectionArgs, server);
      if (isRequired !== null)
        observations.push([server.server, { authentication: isRequired ? "required" : "not required" }]);
    }
    differences.push(...describeDifferences(observations));
  }
  if (differences.length === 0) return [];
  return [
    {
      kind: "configuration",
      weight: "todo",
      cause: `the servers have different security settings: ${differences.join("; ")}`,
      loss: "none detected, but the data is only as protected as it is on the least restrictive member",
      next: `give all members the same settings, ${restartHint}`,
    },
  ];
}

/**
 * Returns whether a server rejects a client that has no password, or null if that is unknown. Tries it only
 * if necessary, because the server logs the rejection.
 */
async function isAuthRequired(connectionArgs: ConnectionArgs, result: QueryResult): Promise<boolean | null> {
  if (result.wasRejected === true) return true;
  const { auth = [], sasl, kerberos, tls } = buildConnectOptions(connectionArgs);
  const hasCredentials = auth.length > 0 || sasl !== undefined || kerberos !== undefined;
  if (!result.isSpecified || !hasCredentials) return false;
  const schemes = result.settings?.security["enforce.auth.schemes"]?.split(",");
  if (schemes !== undefined && (tls === undefined || !schemes.includes("x509")))
    return !schemes.includes("none") && !schemes.includes("ip");
  const { error, wasRejected } = await querySession(connectionArgs, result.server, false);
  return error === null ? wasRejected === true : null;
}

async function checkLimits(
  connectionArgs: ConnectionArgs,
  servers: readonly QueryResult[],
): Promise<Finding[]> {
  const { tls = false } = buildConnectOptions(connectionArgs);
  const differences = describeDifferences(
    await Promise.all(
      servers.map(async ({ server, settings }): Promise<Observation> => [
        server,
        settings?.limits ?? (await queryConfLimits(server, tls)),
      ]),
    ),
  );
  if (differences.length === 0) return [];
  return [
    {
      kind: "configuration",
      weight: "note",
      cause: `the servers have different limits: ${differences.join("; ")}`,
      loss: "none, but what a client may do depends on its server, or on which member leads",
      next: `unless the difference is intended, give all members the same settings, ${restartHint}`,
    },
  ];
}
