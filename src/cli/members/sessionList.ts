import type { RequestOptions } from "node:https";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { redactSource } from "../storedData/downloadSnapshot.ts";
import { queryAdminServer, toArray, toObject, type AdminObject } from "./adminQuery.ts";

/** A session. The connection's fields are null unless it is connected to a member that responded. */
export interface Session {
  /** In hexadecimal. */
  readonly id: string;
  readonly address: string | null;
  /** The ID of the member that the session is connected to, or 0 for a standalone server. */
  readonly server: number | null;
  readonly timeoutMs: number | null;
  readonly ephemerals: readonly string[];
}

export interface SessionList {
  readonly sessions: readonly Session[];
  /** One message for each of the specified servers that did not respond. */
  readonly failures: readonly string[];
  /** The IDs of the voters whose connections are unknown. */
  readonly missingIds: readonly string[];
  /** Whether a server has left out protected paths. */
  readonly hasOmittedPaths: boolean;
}

interface MemberReport {
  readonly id: string;
  readonly connections: readonly AdminObject[];
  /** The response to `dump`, which only the specified servers are asked for. */
  readonly dump?: AdminObject;
}

/** Other members' AdminServers are often behind a firewall, which must not delay the result for long. */
const discoveryTimeoutMs = 5000;

/** Merges what the AdminServers report. Each member knows all ephemerals, but only its own connections. */
export async function listSessions(urls: readonly string[], options: RequestOptions): Promise<SessionList> {
  const results = await Promise.allSettled(urls.map((url) => querySpecifiedMember(url, options)));
  const failures = results.flatMap((result, index) =>
    result.status === "rejected" ? [`${redactSource(urls[index])} ${getErrorMessage(result.reason)}`] : [],
  );
  const members = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const otherVoters = Object.entries(members.at(0)?.voters ?? {}).filter(
    ([id]) => !members.some((member) => member.id === id),
  );
  const others = await Promise.all(
    otherVoters.map(([id, voter]) =>
      queryOtherVoter(id, toObject(voter), members[0].url, options).catch(() => null),
    ),
  );
  return {
    sessions: mergeReports([...members, ...others.filter((report) => report !== null)]),
    failures,
    hasOmittedPaths: members.some(({ dump }) => dump?.["has_omitted_paths"] === true),
    missingIds: otherVoters.filter((_, index) => others[index] === null).map(([id]) => id),
  };
}

async function querySpecifiedMember(
  url: string,
  options: RequestOptions,
): Promise<MemberReport & { url: string; voters: AdminObject }> {
  const id = await queryServerId(url, options);
  const dump = await queryAdminServer(url, "dump", options);
  const view = id === "0" ? {} : await queryAdminServer(url, "voting_view", options);
  const connections = await queryConnections(url, options);
  return { url, id, dump, connections, voters: toObject(view["current_config"]) };
}

/**
 * Servers do not advertise their AdminServer, so this tries the port and path of `knownUrl` on the voter's
 * host. That port may belong to another program, so it gets no credentials and must report the voter's ID.
 */
async function queryOtherVoter(
  id: string,
  voter: AdminObject,
  knownUrl: string,
  options: RequestOptions,
): Promise<MemberReport | null> {
  const { protocol, port, pathname } = new URL(knownUrl);
  const host = String(toArray(voter["server_addresses"]).at(0)).replace(/:\d+$/, "");
  const url = `${protocol}//${host}:${port}${pathname === "/" ? "" : pathname}`;
  const anonymousOptions = { ...options, headers: {} };
  if ((await queryServerId(url, anonymousOptions, discoveryTimeoutMs)) !== id) return null;
  return { id, connections: await queryConnections(url, anonymousOptions) };
}

async function queryServerId(url: string, options: RequestOptions, limitMs?: number): Promise<string> {
  return String((await queryAdminServer(url, "configuration", options, limitMs))["server_id"]);
}

async function queryConnections(url: string, options: RequestOptions): Promise<AdminObject[]> {
  const response = await queryAdminServer(url, "connections", options);
  return [...toArray(response["connections"]), ...toArray(response["secure_connections"])].map(toObject);
}

function mergeReports(reports: readonly MemberReport[]): Session[] {
  const pathsById = new Map<string, Set<string>>();
  const getPaths = (id: string): Set<string> => {
    const paths = pathsById.get(id) ?? new Set();
    pathsById.set(id, paths);
    return paths;
  };
  const connectionById = new Map<string, { server: string; fields: AdminObject }>();
  for (const { id: server, dump = {}, connections } of reports) {
    // The leader also lists the sessions that have neither a connection nor an ephemeral znode.
    for (const id of Object.values(toObject(dump["expiry_time_to_session_ids"])).flatMap(toArray))
      getPaths(String(id));
    for (const [id, paths] of Object.entries(toObject(dump["session_id_to_ephemeral_paths"])))
      for (const path of toArray(paths)) getPaths(id).add(String(path));
    for (const fields of connections) {
      const id = String(fields["session_id"]);
      getPaths(id);
      // After a session has moved, its previous member may still list the old connection.
      if (!(Number(connectionById.get(id)?.fields["established"]) > Number(fields["established"])))
        connectionById.set(id, { server, fields });
    }
  }
  // A connection has the session ID 0 until its handshake is complete.
  const ids = [...pathsById.keys()].filter((id) => /^-?[1-9]\d*$/.test(id));
  return ids.map((id) => {
    const { server, fields } = connectionById.get(id) ?? {};
    return {
      id: formatHex(BigInt(id)),
      address: fields === undefined ? null : String(fields["remote_socket_address"]),
      server: server === undefined ? null : Number(server),
      timeoutMs: fields === undefined ? null : Number(fields["session_timeout"]),
      ephemerals: [...getPaths(id)].sort(),
    };
  });
}
