import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { ElectionProtocol, InitialMessage } from "../../../protocol/records/election.ts";
import {
  nextIsQuorumAuth,
  quorumAuthMagic,
  QuorumAuthPacket,
  QuorumAuthStatus,
} from "../../../protocol/records/quorum.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import type { ElectionFailure } from "../../server/peers/electionDialer.ts";
import type { DialTarget } from "../../server/peers/transport.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import type { ZabraError } from "../../util/zabraError.ts";
import { setProgress } from "../terminal/progress.ts";
import { createFailure } from "./discoverEnsemble.ts";
import type { ObserverLog } from "./logFile.ts";
import type { Observer } from "./observer.ts";

const probeTimeoutMs = 3000;

/**
 * Diagnoses why voters do not respond on their election ports. The voters log these probes as errors, so call
 * this only when startup is already failing. Resolves with null if no cause is found.
 *
 * @param errorsBySid The last connection error that the server logged for each voter.
 */
async function diagnoseElectionPorts(
  ports: readonly (DialTarget & { readonly sid: bigint })[],
  { sid, tls, sasl }: EnsembleConfig,
  errorsBySid: ReadonlyMap<bigint, ElectionFailure>,
): Promise<ZabraError | null> {
  const closedPorts = await findClosedPorts(ports);
  const openPort = ports.find((port) => !closedPorts.has(port));
  if (openPort === undefined) return createUnreachableError("election", closedPorts);
  const address = formatHostPort(openPort.host, openPort.port);
  if (tls === null && (await usesTls(openPort)))
    return createFailure(
      `the servers require TLS for quorum connections (${address})`,
      "use --config to pass a file with sslQuorum=true and the ssl.quorum.* settings",
    );
  if (tls === null && sasl === null && (await requiresSasl(openPort, sid)))
    return createFailure(
      `the servers require SASL authentication for quorum connections (${address})`,
      "use --config to pass a file with the quorum.auth.* and java.security.auth.login.config settings",
    );
  // Use the error of a reachable voter, so that a member that is down is not blamed for the failure.
  const error = errorsBySid.get(openPort.sid);
  if (error === undefined || (tls === null && sasl === null))
    return closedPorts.size > 0 ? createUnreachableError("election", closedPorts) : null;
  // In TLS 1.3, a server checks the certificate only after the connecting side has finished the handshake.
  if (tls !== null && error.closeReason !== undefined)
    return createFailure(
      `server ${openPort.sid} at ${address} closed the connection after the TLS handshake, probably ` +
        `because it rejected this observer's certificate (${error.closeReason})`,
      "in the --config file, set ssl.quorum.keyStore to a key store whose certificate is valid for " +
        "this host and trusted by the members",
    );
  return createFailure(
    error.message,
    "check that the TLS and SASL settings in the --config file match those of the members",
  );
}

/** Returns an error if none of the given quorum or observer master ports is reachable, or null otherwise. */
async function diagnoseLearnerPorts(
  portKind: string,
  ports: readonly DialTarget[],
): Promise<ZabraError | null> {
  const closedPorts = await findClosedPorts(ports);
  return closedPorts.size === ports.length ? createUnreachableError(portKind, closedPorts) : null;
}

function createUnreachableError(portKind: string, closedPorts: ReadonlyMap<DialTarget, string>): ZabraError {
  const ports = [...closedPorts.keys()];
  const unresolvedPorts = ports.filter((port) => /^(ENOTFOUND|EAI_)/.test(closedPorts.get(port) ?? ""));
  if (unresolvedPorts.length > 0)
    return createFailure(
      `cannot resolve the member host name ${[...new Set(unresolvedPorts.map(({ host }) => host))].join(", ")}`,
      "add the name to DNS or /etc/hosts, or specify each member by IP address, as in --server " +
        "1=10.0.0.1:2888:3888",
    );
  const addressList = ports.map(({ host, port }) => formatHostPort(host, port)).join(", ");
  return createFailure(
    `the ${portKind} ${ports.length === 1 ? `port ${addressList} is` : `ports ${addressList} are`} unreachable from ` +
      "this machine",
    "allow this machine to connect to the quorum and election ports, or specify other addresses, as in " +
      "--server 1=zk1:2888:3888",
  );
}

/** Returns the ports that cannot be reached, each with its error code. */
async function findClosedPorts(ports: readonly DialTarget[]): Promise<Map<DialTarget, string>> {
  const results = await Promise.all(ports.map((port) => waitForEventAndClose(connect(port), "connect")));
  return new Map(
    ports.flatMap((port, i) =>
      Array.isArray(results[i]) ? [] : [[port, getErrorCode(results[i])] as const],
    ),
  );
}

async function usesTls(port: DialTarget): Promise<boolean> {
  // No application data is sent, so the peer's certificate does not need to be verified.
  const result = await waitForEventAndClose(
    disableIssuerLookup(connectTls({ ...port, rejectUnauthorized: false })),
    "secureConnect",
  );
  return Array.isArray(result) || getErrorCode(result).includes("ALERT");
}

async function requiresSasl(port: DialTarget, sid: bigint): Promise<boolean> {
  const socket = connect(port);
  const token = new Uint8Array(0);
  socket.write(
    InitialMessage.encode({ protocolVersion: ElectionProtocol.V1, sid, addresses: ["127.0.0.1:2"] }),
  );
  socket.write(
    QuorumAuthPacket.encode({ magic: quorumAuthMagic, status: QuorumAuthStatus.IN_PROGRESS, token }),
  );
  const result = await waitForEventAndClose(socket, "data");
  const response: unknown = Array.isArray(result) ? result[0] : null;
  return Buffer.isBuffer(response) && response.length >= 8 && nextIsQuorumAuth(new JuteReader(response));
}

/** Waits for an event and closes the socket. Resolves with the arguments of the event, or with the error. */
async function waitForEventAndClose(socket: Socket, event: string): Promise<unknown> {
  socket.on("end", () => socket.destroy(new Error("closed")));
  try {
    return await once(socket, event, { signal: AbortSignal.timeout(probeTimeoutMs) });
  } catch (error) {
    return error;
  } finally {
    socket.on("error", () => undefined).destroy();
  }
}

const pollIntervalMs = 20;
/**
 * How long to wait for the leader's first response before running diagnostics (`diagnosisDelayMs`) and before
 * giving up (`joinTimeoutMs`).
 */
const diagnosisDelayMs = 3000;
const joinTimeoutMs = 30_000;
/**
 * Maximum number of connections that the leader may close without responding. A few such disconnects are
 * normal during an election.
 */
const maxClosedConnections = 4;
/**
 * Maximum time to delay the startup line until a sync confirms that the leader is idle. Until then, digest
 * mismatches are tolerated, because the leader may have mispredicted an earlier digest.
 */
const idleWaitTimeoutMs = 500;

/**
 * Resolves when the observer has the complete tree, or when `signal` is aborted. If no leader responds,
 * rejects with a `ZabraError` that explains why. Once any leader has responded, there is no timeout.
 */
export async function waitForInitialSync(
  observer: Observer,
  log: ObserverLog,
  signal: AbortSignal,
): Promise<void> {
  const { stateMachines } = observer.server.context;
  const startMs = monotonicMs();
  let lastDiagnosisMs = startMs;
  setProgress("looking for the leader");
  while (stateMachines.core === null && !signal.aborted) {
    await delay(pollIntervalMs);
    if (observer.leaderLink.hasReceivedData || monotonicMs() - lastDiagnosisMs < diagnosisDelayMs) continue;
    const hasTimedOut = monotonicMs() - startMs >= joinTimeoutMs;
    const error = await diagnoseJoinFailure(observer);
    lastDiagnosisMs = monotonicMs() + diagnosisDelayMs;
    if (hasLeaderResponded(observer)) continue;
    if (error !== null) throw error;
    if (hasTimedOut)
      throw createFailure(
        `no leader has accepted this observer within ${joinTimeoutMs / 1000} ` +
          `s${log.lastWarning === "" ? "" : ` (${log.lastWarning})`}`,
        "check the voters' logs for details, and use --config to pass any required quorum TLS and SASL " +
          "settings",
      );
  }
  const idleDeadlineMs = monotonicMs() + idleWaitTimeoutMs;
  const { verifier } = observer;
  while (
    verifier.verification.by === "digests" &&
    verifier.digestVerifier.isAwaitingIdleLeader &&
    monotonicMs() < idleDeadlineMs
  )
    await delay(pollIntervalMs);
}

function hasLeaderResponded({ leaderLink }: Observer): boolean {
  return leaderLink.hasReceivedData;
}

async function diagnoseJoinFailure(observer: Observer): Promise<ZabraError | null> {
  const { context, member } = observer.server;
  const { ensemble } = context.config;
  const { lastDialed } = observer.leaderLink;
  if (ensemble === null) return null;
  const voters = [...member.peer.config.servers.values()].filter(({ isParticipant }) => isParticipant);
  if (lastDialed === null && observer.unknownLeader !== null)
    return createFailure(
      `server ${observer.unknownLeader} is the leader, but it is not among the specified members`,
      "list the client addresses of all members, or specify each member, as in --server 1=zk1:2888:3888",
    );
  if (lastDialed === null) {
    const unresponsiveVoters = voters.filter(({ sid }) => !observer.responsiveVoters.has(sid));
    const ports = unresponsiveVoters.flatMap(({ sid, addresses }) =>
      addresses.map(({ host, electionPort }) => ({ sid, host, port: electionPort })),
    );
    const responseCount = observer.responsiveVoters.size;
    const error =
      ports.length === 0 ? null : await diagnoseElectionPorts(ports, ensemble, observer.electionFailures);
    // Discard the diagnosis if a voter responded in the meantime, because that voter was merely slow.
    return observer.responsiveVoters.size === responseCount && observer.leaderLink.lastDialed === null
      ? error
      : null;
  }
  if (observer.leaderLink.connectionCount > maxClosedConnections)
    return createFailure(
      `server ${lastDialed.sid} keeps closing the connection without responding; with a Zabra leader, ` +
        `this happens if another observer already uses ID ${ensemble.sid}`,
      `stop the other observer, or use --id ${ensemble.sid - 1n}`,
    );
  const { observerMasterPort } = ensemble;
  const addresses = voters
    .filter(({ sid }) => observerMasterPort !== null || sid === lastDialed.sid)
    .flatMap((server) => server.addresses);
  const ports = addresses.map(({ host, quorumPort }) => ({ host, port: observerMasterPort ?? quorumPort }));
  return diagnoseLearnerPorts(observerMasterPort === null ? "leader's quorum" : "observer master", ports);
}
