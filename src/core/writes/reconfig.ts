import { ErrorCode } from "../../../protocol/errors.ts";
import { Perms } from "../../../protocol/flags.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ReconfigRequest } from "../../../protocol/records/client.ts";
import { binsOfCopy } from "../java/javaMapOrder.ts";
import { configPath } from "../paths/paths.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";
import { doHostsOverlap } from "../quorum/hostOverlap.ts";
import { QuorumConfig, checkWeights } from "../quorum/quorumConfig.ts";
import { ZabraError } from "../zabraError.ts";
import { parseQuorumServer, sharedAddress, type QuorumServer } from "../quorum/quorumServer.ts";
import { StatOffset } from "../znode/statLayout.ts";

/**
 * Prepares a reconfig, which changes members, roles, or addresses. The transaction contains the complete new
 * configuration, and its zxid becomes the configuration version. The request is rejected unless a quorum of
 * the new voters is in sync, because the ensemble would otherwise stall. The checks run in the same order as
 * in PrepRequestProcessor in ZooKeeper 3.9.6 (spec/client.md#reconfig).
 */
export function prepareReconfig(
  context: PrepContext,
  request: Submission,
  asked: ReconfigRequest,
): PrepResult {
  const { ensemble, settings } = context;
  if (!settings.reconfigEnabled) return ErrorCode.RECONFIGDISABLED;
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  // A standalone server has no members to change (spec/client.md#reconfig).
  if (ensemble === null) return ErrorCode.UNIMPLEMENTED;
  const { committed, lastSeen } = ensemble;
  if (lastSeen.version !== committed.version) return ErrorCode.RECONFIGINPROGRESS;
  if (asked.curConfigId !== -1n && asked.curConfigId !== lastSeen.version) return ErrorCode.BADVERSION;
  const next = nextConfig(lastSeen, asked, request.zxid);
  if (!(next instanceof QuorumConfig)) return next;
  if (next.votingMembers.size < ensemble.votersMin) return ErrorCode.BADARGUMENTS;
  // DIFFERS: ZooKeeper commits a server entry with conflicting ports, even though that server cannot start.
  if ([...next.servers.values()].some(hasPortConflict)) return ErrorCode.BADARGUMENTS;
  const hasMany = [...next.servers.values()].some(({ addresses }) => addresses.length > 1);
  if (hasMany && settings.multiAddressEnabled !== true) return ErrorCode.BADARGUMENTS;
  if (!ensemble.isSynced(next)) return ErrorCode.NEWCONFIGNOQUORUM;
  const node = context.changes.find(configPath);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.allows(node.acl, Perms.WRITE, request.authIds)) return ErrorCode.NOAUTH;
  const text = new JuteWriter(next.text.length);
  text.writeText(next.text);
  const data = text.copy();
  context.changes.begin(node);
  context.changes.setData(node, data);
  node.setInt(StatOffset.version, -1);
  node.setLong(StatOffset.mtime, request.time);
  node.setLong(StatOffset.mzxid, request.zxid);
  context.changes.update(node);
  return { type: OpCode.reconfig, record: { path: configPath, data, version: -1 } };
}

/**
 * Returns whether a server's client port conflicts with another of its ports on the same address. As at
 * startup, port 0 and an observer's quorum port are ignored.
 */
function hasPortConflict(server: QuorumServer): boolean {
  const taken = server.addresses.flatMap(({ host, quorumPort, electionPort }) => [
    { host, port: server.isParticipant ? quorumPort : 0 },
    { host, port: electionPort },
  ]);
  for (const client of [server.clientAddress, server.secureClientAddress]) {
    if (!client || client.port === 0) continue;
    if (taken.some(({ host, port }) => doHostsOverlap(host, client.host) && port === client.port))
      return true;
    taken.push(client);
  }
  return false;
}

/** Returns the requested configuration, or an error code if the request is invalid. */
function nextConfig(before: QuorumConfig, asked: ReconfigRequest, zxid: bigint): QuorumConfig | ErrorCode {
  try {
    return asked.newMembers === null ? changed(before, asked, zxid) : whole(asked.newMembers, zxid);
  } catch (error) {
    if (error instanceof ZabraError) return ErrorCode.BADARGUMENTS;
    throw error;
  }
}

/** Builds a configuration from a complete, comma-separated member list. */
function whole(members: string, zxid: bigint): QuorumConfig | ErrorCode {
  const lines = members.replaceAll(",", "\n").split("\n");
  const entries = lines.map((line) => line.trim()).filter((line) => line !== "" && !/^[#!]/.test(line));
  for (const entry of entries)
    if (!/^(server\.|group|weight|version\b)/.test(entry)) return ErrorCode.BADARGUMENTS;
  // As in ZooKeeper, an invalid number in `server.N` causes MARSHALLINGERROR rather than BADARGUMENTS.
  if (entries.some((entry) => entry.startsWith("server.") && !/^server\.[+-]?\d+\s*[=:\s]/.test(entry)))
    return ErrorCode.MARSHALLINGERROR;
  return checkWeights(QuorumConfig.fromText(entries.join("\n"))).withVersion(zxid);
}

/**
 * Builds a configuration for an incremental reconfig, in which servers leave, join, or change. Supported only
 * with majority quorums.
 */
function changed(
  before: QuorumConfig,
  { leavingServers, joiningServers }: ReconfigRequest,
  zxid: bigint,
): QuorumConfig | ErrorCode {
  if (before.hierarchy !== null) return ErrorCode.BADARGUMENTS;
  const servers = new Map<bigint, QuorumServer>(before.servers);
  for (const word of wordsOf(leavingServers)) {
    if (!/^[+-]?\d+$/.test(word)) return ErrorCode.MARSHALLINGERROR;
    servers.delete(BigInt(word.replace("+", "")));
  }
  for (const word of wordsOf(joiningServers)) {
    const parts = word.split("=").map((part) => part.trim());
    if (parts.length !== 2) return ErrorCode.BADARGUMENTS;
    const number = parts[0].slice(parts[0].lastIndexOf(".") + 1);
    if (!/^[+-]?\d+$/.test(number)) return ErrorCode.MARSHALLINGERROR;
    const server = parseQuorumServer(BigInt(number.replace("+", "")), parts[1]);
    if (server.clientAddress === null && server.secureClientAddress === undefined)
      return ErrorCode.BADARGUMENTS;
    for (const other of servers.values())
      if (other.sid !== server.sid && sharedAddress(server, other) !== null) return ErrorCode.BADARGUMENTS;
    servers.delete(server.sid);
    servers.set(server.sid, server);
  }
  return new QuorumConfig(servers.values(), zxid, null, binsOfCopy(before.servers.size));
}

/** Splits a comma-separated list and drops empty entries. */
function wordsOf(text: string | null): string[] {
  return (text ?? "")
    .split(",")
    .map((word) => word.trim())
    .filter((word) => word !== "");
}
