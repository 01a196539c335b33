import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { isReady } from "../../core/metrics/healthChecks.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import type { LeaseDisconnect } from "../../server/admin/status/health.ts";
import { haveCommonAddress, parseFileVersion } from "../../server/config/dynamicConfigFile.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import { createTransport, type PeerTransport } from "../../server/peers/transport.ts";
import { destroySocket } from "../../server/peers/unidentifiedConnections.ts";
import { findCertificateProblem, type CertificateProblem } from "../../server/tls/handshakeErrors.ts";
import { overrideLimitHint, repairFirstHint } from "../../util/recoveryAdvice.ts";
import { checkHealth, type LeaderlessState } from "../health/healthcheckCommand.ts";
import { checkVolumes } from "../scaling/copiedVolumes.ts";
import { checkCertificate } from "./certificateChecks.ts";
import { checkHealthConditions, createUnresponsiveFinding, type ConditionCodes } from "./healthChecks.ts";
import { explainLeaderlessMember } from "./peerChecks.ts";
import type { Finding } from "./reportFormat.ts";

/** The znode that stores the ensemble's configuration. */
export const configPath = "/zookeeper/config";

const copiedDataWarning =
  ". If this data is a copy, skip the next step, because it would make this server join the original " +
  "ensemble";

const outdatedListRisk = "none detected, but an outdated member list can lead to two leaders";

/** Parses an ensemble configuration. Returns null if the data does not contain one. */
export function parseMembers(data: Uint8Array | null): QuorumConfig | null {
  try {
    const config = QuorumConfig.fromText(new TextDecoder().decode(data ?? new Uint8Array(0)));
    return config.servers.size === 0 ? null : config;
  } catch {
    return null;
  }
}

/**
 * Compares the members in zoo.cfg with the committed membership, as recorded in the data tree and in the
 * dynamic configuration files next to zoo.cfg.
 */
export function checkMembership({ ensemble, source }: ServerConfig, tree: Tree): Finding[] {
  const nodeRef = tree.find(configPath);
  const storedConfig = nodeRef === noNode ? null : parseMembers(tree.getData(nodeRef));
  const findings: Finding[] = [];
  const file = source.file ?? "the configuration";
  if (ensemble === null) {
    if (storedConfig !== null && storedConfig.votingMembers.size > 1)
      findings.push({
        kind: "member",
        weight: "todo",
        cause:
          `${file} configures a standalone server, but the data belongs to an ensemble of ` +
          `${storedConfig.servers.size} servers${copiedDataWarning}`,
        loss:
          "none yet, but with this configuration the server would accept writes that are never " +
          "replicated to the other members",
        next: {
          type: "editMembers",
          hint: `add the members to ${file}: printf '%s\\n' '' ${formatServerLines(storedConfig)} >> ${quoteShellArg(file)}`,
        },
      });
    return findings;
  }
  const { version } = ensemble.config;
  if (storedConfig !== null && storedConfig.version > version)
    findings.push({
      kind: "member",
      weight: "todo",
      cause:
        `${file} has membership version ${formatHex(version)}, but the ensemble has committed version ` +
        `${formatHex(storedConfig.version)}${haveCommonAddress(storedConfig, ensemble.config) ? "" : copiedDataWarning}`,
      loss: outdatedListRisk,
      next: {
        type: "editMembers",
        hint: `replace the server.N lines with these entries, one per line: ${formatServerLines(storedConfig)}`,
      },
    });
  const dynamicFile = source.file === null ? null : findLatestDynamicFile(source.file);
  if (dynamicFile !== null && dynamicFile.version > version)
    findings.push({
      kind: "member",
      weight: "todo",
      cause: `${file} does not refer to the latest member list, ${dynamicFile.path}`,
      loss: outdatedListRisk,
      next: {
        type: "editMembers",
        hint: `set dynamicConfigFile=${dynamicFile.path} in ${file}, replacing the outdated member list`,
      },
    });
  return findings;
}

function formatServerLines(config: QuorumConfig): string {
  return config.text
    .split("\n")
    .filter((line) => line.startsWith("server."))
    .map(quoteShellArg)
    .join(" ");
}

function findLatestDynamicFile(configFile: string): { path: string; version: bigint } | null {
  const prefix = `${basename(configFile)}.dynamic.`;
  let latestFile: { path: string; version: bigint } | null = null;
  for (const name of readdirSync(dirname(configFile))) {
    const version = name.startsWith(prefix) ? parseFileVersion(name) : null;
    if (version !== null && (latestFile === null || version > latestFile.version))
      latestFile = { path: join(dirname(configFile), name), version };
  }
  return latestFile;
}

/** Timeout for connecting to a peer, in ms. */
const dialTimeoutMs = 3000;
/** How long to wait for a peer to close the connection, which indicates that it rejected the certificate. */
const rejectionTimeoutMs = 1000;
/** How long a peer may take to close its side of the connection after the probe has closed its own. */
const closeTimeoutMs = 3000;
const frozenPeerError =
  `the port accepts connections, but the server did not respond within ${closeTimeoutMs / 1000} s; ` +
  "it may be paused or overloaded";

/** The result of connecting to a peer's election port. */
interface PeerProbeResult {
  readonly sid: bigint;
  readonly address: string;
  /** The error, or null if the peer kept the connection open until the probe closed it. */
  readonly error: string | null;
  /** Whether the peer was reachable, but either side rejected the other. */
  readonly isRejected: boolean;
  /** `closed` means that the peer closed the connection after the handshake, without giving a reason. */
  readonly problem: CertificateProblem | "closed" | "unresolved" | "timeout" | undefined;
}

/**
 * Finds problems that prevent leader election: certificates that members reject and, if the server is running
 * without a leader, peers that do not respond. Also reports the server's other health conditions, and a
 * recent disconnect caused by a lease.
 */
export async function checkQuorum(
  config: ServerConfig,
  isRunning: boolean,
  countedCodes: ConditionCodes = [],
): Promise<Finding[]> {
  const { ensemble } = config;
  // Do not contact the members listed on a copied volume. Until a server first starts on that volume, they
  // are the members of the original ensemble.
  if (ensemble === null || checkVolumes(config, process.env) !== null) return [];
  const certificateFinding = await checkCertificate(ensemble);
  const results = await probePeers(config, ensemble);
  const rejectionFindings = results.flatMap(({ sid, address, error, isRejected, problem }): Finding[] =>
    error === null ||
    !isRejected ||
    (certificateFinding !== null && (problem === "rejectedByPeer" || problem === "closed"))
      ? []
      : [
          {
            kind: "certificate",
            weight: "refused",
            cause: `server ${sid} at ${address}: ${error}`,
            loss: "none, but these two members cannot communicate, so leader election may fail",
            next:
              problem === "rejectedByPeer" || problem === "other"
                ? "fix the certificate or store named in the error, and then run zabra doctor on each member"
                : `check the log of server ${sid} for recent warnings; all members must set sslQuorum=true ` +
                  "and trust each other's certificates",
          },
        ],
  );
  const findings = [...(certificateFinding === null ? [] : [certificateFinding]), ...rejectionFindings];
  return isRunning ? [...findings, ...(await checkRunningServer(config, countedCodes, results))] : findings;
}

/** Reports the conditions that a running server lists in /readyz, or that it does not respond. */
export async function checkRunningServer(
  config: ServerConfig,
  countedCodes: ConditionCodes = [],
  peerResults: readonly PeerProbeResult[] = [],
): Promise<Finding[]> {
  const { leaderless, lastLeaseDisconnect, conditions, hasTimedOut, message } = await checkHealth(config);
  if (hasTimedOut === true) return [createUnresponsiveFinding(message)];
  const codes = conditions?.map(({ code }) => code) ?? [];
  if (codes.includes("other_history")) return checkHealthConditions(conditions, ["no_leader"], countedCodes);
  const servesReads = codes.includes("read_only") && isReady(codes);
  return [
    ...checkHealthConditions(
      conditions,
      leaderless === undefined ? [] : ["no_leader", "damaged", "read_only"],
      countedCodes,
    ),
    ...checkLeaseDisconnect(lastLeaseDisconnect),
    ...(leaderless === undefined || config.ensemble === null
      ? noteUnreachablePeers(peerResults)
      : [
          {
            ...((await explainLeaderlessMember(config)) ?? createNoLeaderFinding(leaderless, peerResults)),
            weight: servesReads ? "todo" : "refused",
          } as const,
        ]),
  ];
}

/** Reports the members that a server with a leader cannot reach. */
export function noteUnreachablePeers(results: readonly PeerProbeResult[]): Finding[] {
  return results
    .filter(({ error, isRejected }) => error !== null && !isRejected)
    .map(({ sid, address, error, problem }) => ({
      kind: "member",
      weight: "note",
      cause: `the election port of server ${sid} at ${address} is unreachable: ${error}`,
      loss: "none detected, but the ensemble may tolerate fewer failures",
      next:
        problem === "unresolved"
          ? `check the name in server.${sid}, and start that server if it is down. Otherwise, restore DNS, ` +
            "or add the name to the hosts file of each member"
          : `run zabra doctor <zoo.cfg> on the host of server ${sid}, and check the network`,
    }));
}

/** How long a disconnect caused by a lease is reported. */
const maxLeaseDisconnectAgeMs = 3_600_000;

/** Explains a recent disconnect. The finding is only a note, because the cause may have passed. */
export function checkLeaseDisconnect(disconnect: LeaseDisconnect | undefined): Finding[] {
  if (disconnect === undefined || disconnect.ageMs > maxLeaseDisconnectAgeMs) return [];
  const [cause, suspects] =
    disconnect.cause === "quorum"
      ? ["a quorum did not renew its lease in time", "the members and the network between them"]
      : ["its client sent nothing for most of the session timeout", "the client and its network"];
  return [
    {
      kind: "server",
      weight: "note",
      cause:
        `a session with ephemeral znodes was disconnected ${Math.round(disconnect.ageMs / 1000)} s ago, ` +
        `because ${cause}`,
      loss: "none, unless the session expired before its client reconnected",
      next:
        `if zk_lease_disconnects keeps rising, check ${suspects} for stalls, or use a session timeout ` +
        "of at least five times the longest stall",
    },
  ];
}

/** Explains why a running server has no leader. */
export function createNoLeaderFinding(state: LeaderlessState, results: readonly PeerProbeResult[]): Finding {
  const { detail, possibleDataLoss } = state;
  const unreachablePeers = results.filter(({ error }) => error !== null);
  const descriptions = unreachablePeers.map(
    ({ sid, address, error }) => `server ${sid} at ${address} (${error})`,
  );
  const unresolvedAddresses = results
    .filter(({ problem }) => problem === "unresolved")
    .map(({ address }) => address);
  const hasDnsFailure = unresolvedAddresses.length > 0;
  const dnsDetail = hasDnsFailure ? `; DNS does not resolve ${unresolvedAddresses.join(", ")}` : "";
  return {
    kind: "server",
    weight: "refused",
    cause: `the server is running without a leader: ${detail}${dnsDetail}`,
    loss: possibleDataLoss
      ? "unknown, because acknowledged writes may exist only in the missing or corrupt data"
      : "none detected, but the clients of this server cannot write until it has a leader" +
        (unreachablePeers.length > 1 ? ". The unreachable members may still have a quorum" : ""),
    next:
      unreachablePeers.length > 0
        ? {
            type: "startPeers",
            firstSid: unreachablePeers[0].sid,
            peerList: descriptions.join(", "),
            hasDnsFailure,
          }
        : getNoLeaderHint(state),
  };
}

/** Returns the next step for a server that has no leader although all members are reachable. */
function getNoLeaderHint({ possibleDataLoss, isCorrupt }: LeaderlessState): string {
  if (isCorrupt)
    return (
      "members with corrupt data wait for the other members to elect a leader. If the intact " +
      "members cannot form a quorum, run zabra doctor on each corrupt member, and start by " +
      "repairing the member that would lose the least data"
    );
  if (possibleDataLoss)
    return (
      "too few members have their data. Run zabra doctor on each member, and mount any missing volume. " +
      `If the data is gone, ${repairFirstHint}. Only if there is still no leader, accept the ` +
      "loss: create a file named initialize in the dataDir of one member that has lost data, and restart " +
      `that member. ${overrideLimitHint}`
    );
  // Without the AdminServer, or on a member that is not itself waiting, the reason is unknown.
  return (
    "run zabra doctor on each member and check its log, because a member that withholds its vote logs " +
    "the reason and the fix. Otherwise, check the network between the members in both directions, and that " +
    "all members have the same server.N lines and quorum.auth.* settings and a unique myid"
  );
}

/** Connects to each peer's election port as a server would, but sends no messages. */
async function probePeers({ disk }: ServerConfig, ensemble: EnsembleConfig): Promise<PeerProbeResult[]> {
  const { config, sid: ownSid } = ensemble;
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined };
  const hosts = [...config.servers.values()].flatMap(({ addresses }) => addresses.map(({ host }) => host));
  // Skip SASL. Authenticating would identify this probe as a member, and the peer would then drop its
  // connection to the real member.
  const transport = await createTransport({ ...ensemble, sasl: null }, log, () => hosts, disk);
  try {
    const peers = [...config.servers.values()].filter(({ sid }) => sid !== ownSid);
    return await Promise.all(
      peers.map(async ({ sid, addresses: [{ host, electionPort }] }) => {
        const address = `${host}:${electionPort}`;
        const { error, isRejected, problem } = await probePeer(
          transport,
          host,
          electionPort,
          ensemble.handshakeTimeoutMs,
        );
        // Without TLS, a closed connection does not imply rejection, because a proxy may have failed to reach
        // the peer.
        return {
          sid,
          address,
          error,
          problem,
          isRejected: isRejected && ensemble.tls?.isOutboundTls === true,
        };
      }),
    );
  } finally {
    transport.close();
  }
}

function probePeer(
  transport: PeerTransport,
  host: string,
  port: number,
  handshakeTimeoutMs: number,
): Promise<Pick<PeerProbeResult, "error" | "isRejected" | "problem">> {
  return new Promise((resolve) => {
    transport.dial({ host, port }, dialTimeoutMs, {
      onError: (error, level, problem) =>
        resolve(
          problem === "timeout"
            ? { error: `${error}; the server may be paused or overloaded`, problem, isRejected: false }
            : { error, problem, isRejected: level === "warn" },
        ),
      onReady: (socket) => {
        let hasEnded = false;
        const finish = (error: string | null, problem?: PeerProbeResult["problem"]): void => {
          clearTimeout(timer);
          destroySocket(socket);
          resolve({ error, isRejected: error !== null && !hasEnded, problem });
        };
        // The kernel accepts connections for a frozen process, but only the process itself closes them.
        const endConnection = (): void => {
          hasEnded = true;
          socket.end();
          timer = setTimeout(() => finish(frozenPeerError), closeTimeoutMs);
        };
        let timer = setTimeout(endConnection, Math.min(rejectionTimeoutMs, handshakeTimeoutMs / 2));
        socket.on("error", (error) =>
          hasEnded ? finish(null) : finish(`TLS: ${error.message}`, findCertificateProblem(error)),
        );
        socket.on("close", () =>
          hasEnded
            ? finish(null)
            : finish("connection closed by the peer, probably because it rejected this server", "closed"),
        );
        socket.resume();
      },
    });
  });
}
