import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ReconfigRequest } from "../../../../protocol/records/client.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { configPath } from "../../../util/znodePaths.ts";
import { computeCopyBinCount } from "../../jvm/iterationOrder.ts";
import { StatOffset } from "../../tree/znode/statLayout.ts";
import { QuorumConfig, validateWeights } from "../../zab/quorum/quorumConfig.ts";
import {
  findSharedAddress,
  hasHostOverlap,
  parseQuorumServer,
  type QuorumServer,
} from "../../zab/quorum/quorumServer.ts";
import type { PrepContext, PrepResult, Submission } from "./prepContext.ts";

/**
 * Prepares a reconfig, which changes members, roles, or addresses. The transaction contains the complete new
 * configuration, and its zxid becomes the configuration version. The request is rejected unless a quorum of
 * the new voters is in sync, because the ensemble would otherwise stall. The checks run in the same order as
 * in PrepRequestProcessor in ZooKeeper 3.9.6 (spec/client.md#reconfig).
 */
export function prepareReconfig(
  context: PrepContext,
  request: Submission,
  reconfigRequest: ReconfigRequest,
): PrepResult {
  const { ensemble, settings } = context;
  if (!settings.reconfigEnabled) return ErrorCode.RECONFIGDISABLED;
  if (request.sessionError !== 0) return request.sessionError as ErrorCode;
  // A standalone server has no members to change (spec/client.md#reconfig).
  if (ensemble === null) return ErrorCode.UNIMPLEMENTED;
  const { committed, lastSeen } = ensemble;
  if (lastSeen.version !== committed.version) return ErrorCode.RECONFIGINPROGRESS;
  if (reconfigRequest.curConfigId !== -1n && reconfigRequest.curConfigId !== lastSeen.version)
    return ErrorCode.BADVERSION;
  const newConfig = buildNextConfig(lastSeen, reconfigRequest, request.zxid);
  if (!(newConfig instanceof QuorumConfig)) return newConfig;
  if (newConfig.votingMembers.size < ensemble.minVoters) return ErrorCode.BADARGUMENTS;
  // DIFFERS: reject a server entry with conflicting ports. ZooKeeper commits it, even though that server
  // cannot start.
  if ([...newConfig.servers.values()].some(hasPortConflict)) return ErrorCode.BADARGUMENTS;
  const hasMultipleAddresses = [...newConfig.servers.values()].some(({ addresses }) => addresses.length > 1);
  if (hasMultipleAddresses && !settings.multiAddressEnabled) return ErrorCode.BADARGUMENTS;
  if (!ensemble.hasSyncedQuorum(newConfig)) return ErrorCode.NEWCONFIGNOQUORUM;
  const node = context.changes.find(configPath);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.isAllowed(node.acl, Perms.WRITE, request.authIds)) return ErrorCode.NOAUTH;
  const writer = new JuteWriter(newConfig.text.length);
  writer.writeText(newConfig.text);
  const data = writer.copy();
  context.changes.beginUpdate(node);
  context.changes.setData(node, data);
  node.setInt(StatOffset.version, -1);
  node.setLong(StatOffset.mtime, request.time);
  node.setLong(StatOffset.mzxid, request.zxid);
  context.changes.update(node);
  return { type: OpCode.reconfig, record: { path: configPath, data, version: -1 } };
}

/**
 * Returns whether a server's client port conflicts with another of its ports on the same address. As in the
 * configuration check at startup, port 0 and an observer's quorum port are ignored.
 */
function hasPortConflict(server: QuorumServer): boolean {
  const usedEndpoints = server.addresses.flatMap(({ host, quorumPort, electionPort }) => [
    { host, port: server.isParticipant ? quorumPort : 0 },
    { host, port: electionPort },
  ]);
  for (const clientAddress of [server.clientAddress, server.secureClientAddress]) {
    if (!clientAddress || clientAddress.port === 0) continue;
    if (
      usedEndpoints.some(
        ({ host, port }) => hasHostOverlap(host, clientAddress.host) && port === clientAddress.port,
      )
    )
      return true;
    usedEndpoints.push(clientAddress);
  }
  return false;
}

/** Returns the requested configuration, or an error code if the request is invalid. */
function buildNextConfig(
  currentConfig: QuorumConfig,
  reconfigRequest: ReconfigRequest,
  zxid: bigint,
): QuorumConfig | ErrorCode {
  try {
    return reconfigRequest.newMembers === null
      ? applyIncrementalChange(currentConfig, reconfigRequest, zxid)
      : parseFullConfig(reconfigRequest.newMembers, zxid);
  } catch (error) {
    if (error instanceof ZabraError) return ErrorCode.BADARGUMENTS;
    throw error;
  }
}

/** Builds a configuration from a complete, comma-separated member list. */
function parseFullConfig(members: string, zxid: bigint): QuorumConfig | ErrorCode {
  const lines = members.replaceAll(",", "\n").split("\n");
  const entries = lines.map((line) => line.trim()).filter((line) => line !== "" && !/^[#!]/.test(line));
  for (const entry of entries)
    if (!/^(server\.|group|weight|version\b)/.test(entry)) return ErrorCode.BADARGUMENTS;
  // As in ZooKeeper, an invalid number in `server.N` causes MARSHALLINGERROR rather than BADARGUMENTS.
  if (entries.some((entry) => entry.startsWith("server.") && !/^server\.[+-]?\d+\s*[=:\s]/.test(entry)))
    return ErrorCode.MARSHALLINGERROR;
  return validateWeights(QuorumConfig.fromText(entries.join("\n"))).withVersion(zxid);
}

/**
 * Builds a configuration for an incremental reconfig, in which servers leave, join, or change. Supported only
 * with majority quorums.
 */
function applyIncrementalChange(
  currentConfig: QuorumConfig,
  { leavingServers, joiningServers }: ReconfigRequest,
  zxid: bigint,
): QuorumConfig | ErrorCode {
  if (currentConfig.hierarchy !== null) return ErrorCode.BADARGUMENTS;
  const servers = new Map<bigint, QuorumServer>(currentConfig.servers);
  for (const entry of splitCommaList(leavingServers)) {
    if (!/^[+-]?\d+$/.test(entry)) return ErrorCode.MARSHALLINGERROR;
    servers.delete(BigInt(entry.replace("+", "")));
  }
  for (const entry of splitCommaList(joiningServers)) {
    const parts = entry.split("=").map((part) => part.trim());
    if (parts.length !== 2) return ErrorCode.BADARGUMENTS;
    const idText = parts[0].slice(parts[0].lastIndexOf(".") + 1);
    if (!/^[+-]?\d+$/.test(idText)) return ErrorCode.MARSHALLINGERROR;
    const server = parseQuorumServer(BigInt(idText.replace("+", "")), parts[1]);
    if (server.clientAddress === null && server.secureClientAddress === undefined)
      return ErrorCode.BADARGUMENTS;
    for (const other of servers.values())
      if (other.sid !== server.sid && findSharedAddress(server, other) !== null)
        return ErrorCode.BADARGUMENTS;
    servers.delete(server.sid);
    servers.set(server.sid, server);
  }
  return new QuorumConfig(servers.values(), zxid, null, computeCopyBinCount(currentConfig.servers.size));
}

/** Splits a comma-separated list and drops empty entries. */
function splitCommaList(list: string | null): string[] {
  return (list ?? "")
    .split(",")
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "");
}
