import { withAbort } from "../../client/abort.ts";
import { parseConnectString } from "../../client/connectString.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { TlsOptions } from "../../client/node/tls.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import { queryMemberStatus } from "../doctor/memberStatus.ts";
import { wildcardHosts } from "../doctor/peerChecks.ts";
import { hasSizeScan } from "../doctor/serverQuery.ts";
import {
  createTargets,
  loadStatusConfig,
  queryMode,
  readStatusOptions,
  reportInvalidArguments,
  type StatusCommand,
} from "../health/statusCommand.ts";
import { formatTable } from "../terminal/table.ts";
import { closeConnection } from "../transfer/interruption.ts";

/** A line of the output. A field is null if it is unknown. */
interface Member {
  readonly address: string | null;
  readonly id: number | null;
  readonly role: string | null;
  readonly product: string | null;
  readonly version: string | null;
  readonly zxid: string | null;
  readonly znodes: number | null;
  readonly connections: number | null;
  /** Why the member has no role. */
  readonly error: string | null;
}

interface Identity extends Pick<Member, "address" | "id"> {
  /** The server's member list, which is empty on a standalone server, or null if it cannot be read. */
  readonly servers: readonly QuorumServer[] | null;
  readonly mayBeZabra: boolean;
}

type Tls = TlsOptions | undefined;

const unknownMember: Member = {
  address: null,
  id: null,
  role: null,
  product: null,
  version: null,
  zxid: null,
  znodes: null,
  connections: null,
  error: null,
};

/** Implements `zabra status --all` and `--json`. Exits with 1 unless every member is known and has a role. */
export async function runMemberStatus(command: StatusCommand): Promise<ExitCode> {
  let members: Member[];
  let isComplete: boolean;
  try {
    const { tls } = readStatusOptions(command);
    // Each session advances the zxid, so the members are queried after all sessions have closed.
    const { identities, hasMemberList } = await findMembers(command);
    members = await Promise.all(identities.map((identity) => queryMember(identity, tls)));
    isComplete = hasMemberList || members.every(({ role }) => role === "standalone");
  } catch (error) {
    return reportInvalidArguments(command, error, process.stderr);
  }
  members.sort((a, b) => (a.id ?? Number.MAX_VALUE) - (b.id ?? Number.MAX_VALUE));
  const lines =
    command.format === "json" ? members.map((row) => JSON.stringify(row)) : formatMembers(members);
  process.stdout.write(lines.map((line) => `${escapeInvisible(line)}\n`).join(""));
  for (const { error } of members) if (error !== null) process.stderr.write(`${escapeInvisible(error)}\n`);
  if (!isComplete) {
    const isServing = members.some(({ role }) => role !== null);
    const hint = isServing ? "; if the servers require authentication, check --auth or --auth-file" : "";
    process.stderr.write(`zabra status: cannot read the member list, so members may be missing${hint}\n`);
  }
  return isComplete && members.every(({ error }) => error === null)
    ? ExitCode.EXECUTION_FINISHED
    : ExitCode.UNEXPECTED_ERROR;
}

/** Resolves with the specified servers, followed by the members that are not among them. */
async function findMembers(
  command: StatusCommand,
): Promise<{ identities: Identity[]; hasMemberList: boolean }> {
  const { connectString, tls, args } = readStatusOptions(command);
  const options = buildConnectOptions(args);
  const local = command.positional.length > 0 ? await loadStatusConfig(command) : null;
  const targets = await createTargets(local?.hostPort ?? connectString, tls);
  const ensemble = local?.config.ensemble;
  const specified = await Promise.all(
    targets.map(({ hostPort }) =>
      identify(hostPort, ensemble ? Number(ensemble.sid) : null, options, args.timeoutMs),
    ),
  );
  const membership =
    specified.find(({ servers }) => servers !== null)?.servers ?? ensemble?.config.servers.values();
  const hasMemberList = membership !== undefined;
  const servers = [...(membership ?? [])];
  // The user's addresses may be the only ones that work here, as with forwarded ports.
  if (new Set(specified.map(({ id, address }) => id ?? address)).size >= servers.length)
    return { identities: specified, hasMemberList };
  const [{ port }] = parseConnectString(targets[0].hostPort).servers;
  const others = servers
    .map((server) => ({ id: Number(server.sid), address: getAddress(server, servers, port, tls) }))
    .filter(({ id, address }) => !specified.some((member) => member.id === id || member.address === address));
  // Credentials go only to the servers that the user has specified.
  const discovered = await Promise.all(
    others.map(({ id, address }) => identify(address, id, { tls: tls ?? false }, args.timeoutMs)),
  );
  return { identities: [...specified, ...discovered], hasMemberList };
}

/** Reads what only a session reveals. The server may reject the session. */
async function identify(
  address: string | null,
  id: number | null,
  options: ConnectOptions,
  sessionTimeoutMs: number,
): Promise<Identity> {
  const identity = { address, id, servers: null, mayBeZabra: true };
  if (address === null) return identity;
  let zk: ZooKeeper | undefined;
  try {
    zk = await connect(address, { ...options, sessionTimeoutMs, oneRound: true });
    const signal = AbortSignal.timeout(sessionTimeoutMs);
    const mayBeZabra = await withAbort(hasSizeScan(zk), signal);
    const lines = (await zk.getConfig({ signal }).catch(() => null))?.servers;
    const servers = lines === undefined ? null : parseServers(lines);
    // ZooKeeper reveals its ID only in the first byte of the session IDs that it assigns.
    const idByte = zk.session.id >> 56n;
    const sid = servers?.find((server) => BigInt.asUintN(8, server.sid - idByte) === 0n)?.sid;
    return { address, id: id ?? (sid === undefined ? null : Number(sid)), servers, mayBeZabra };
  } catch {
    return identity;
  } finally {
    if (zk !== undefined) await closeConnection(zk);
  }
}

function parseServers(lines: readonly string[]): QuorumServer[] {
  return lines.length === 0 ? [] : [...QuorumConfig.fromText(lines.join("\n")).servers.values()];
}

async function queryMember({ address, id, mayBeZabra }: Identity, tls: Tls): Promise<Member> {
  if (address === null) {
    const error = `the member list has no client port for server ${id}, so specify all members in --server`;
    return { ...unknownMember, id, error };
  }
  const result = await queryMode((await createTargets(address, tls))[0]);
  if ("failure" in result) return { ...unknownMember, address, id, error: result.failure.trim() };
  const { row } = await queryMemberStatus(address, tls ?? false, mayBeZabra);
  const { zxid = null, fields } = result.response;
  return {
    address,
    id: row.id ?? id,
    role: result.mode,
    product: row.product,
    version: row.version,
    zxid,
    znodes: Number(fields["Node count"]),
    connections: Number(fields["Connections"]),
    error: null,
  };
}

/**
 * Returns a member's client address. If the member list lacks the port, as with `clientPort` in zoo.cfg,
 * assumes `defaultPort` for a member that has a host to itself.
 */
function getAddress(
  server: QuorumServer,
  servers: readonly QuorumServer[],
  defaultPort: number,
  tls: Tls,
): string | null {
  const [{ host }] = server.addresses;
  const address = tls === undefined ? server.clientAddress : server.secureClientAddress;
  if (address)
    return formatHostPort(wildcardHosts.includes(address.host) ? host : address.host, address.port);
  if (servers.every((other) => other === server || other.addresses[0].host !== host))
    return formatHostPort(host, defaultPort);
  // A plaintext port also accepts TLS with port unification.
  return tls === undefined
    ? null
    : server.clientAddress && getAddress(server, servers, defaultPort, undefined);
}

function formatMembers(members: readonly Member[]): string[] {
  const columns = ["address", "id", "role", "product", "version", "zxid", "znodes", "connections"] as const;
  return formatTable([
    columns.map((name) => name.toUpperCase()),
    ...members.map((member) => columns.map((name) => member[name])),
  ]);
}
