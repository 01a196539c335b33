import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { ElectionProtocol, InitialMessage } from "../../../protocol/records/election.ts";
import {
  nextIsQuorumAuth,
  QuorumAuthPacket,
  quorumAuthMagic,
  QuorumAuthStatus,
} from "../../../protocol/records/quorum.ts";
import { errorCode } from "../../core/thrown.ts";
import type { ZabraError } from "../../core/zabraError.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import type { DialTarget } from "../../server/peers/peerTransport.ts";
import { hostAndPort } from "../../server/runtime/serverAddress.ts";
import { impossible } from "./findEnsemble.ts";

const answerMsMax = 3000;

/**
 * Diagnoses why voters do not respond on their election ports. The voters log these probes as errors, so call
 * this only when startup is already failing. Resolves with null if no cause is found.
 *
 * @param errors The last connection error that the server logged for each voter.
 */
export async function electionFault(
  ports: readonly (DialTarget & { readonly sid: bigint })[],
  { sid, tls, sasl }: EnsembleConfig,
  errors: ReadonlyMap<bigint, string>,
): Promise<ZabraError | null> {
  const closed = await closedOf(ports);
  const open = ports.find((port) => !closed.has(port));
  if (open === undefined) return closedFault("election", closed);
  const place = hostAndPort(open.host, open.port);
  if (tls === null && (await speaksTls(open)))
    return impossible(
      `the servers want TLS from each other (${place})`,
      "name a file with sslQuorum=true and the keys ssl.quorum.* by --config",
    );
  if (tls === null && sasl === null && (await asksForLogin(open, sid)))
    return impossible(
      `the servers want a login from each other (SASL, ${place})`,
      "name a file with the keys quorum.auth.* and java.security.auth.login.config by --config",
    );
  // Use the error of a reachable voter, so that a member that is down is not blamed for the failure.
  const error = errors.get(open.sid);
  if (error === undefined || (tls === null && sasl === null))
    return closed.size > 0 ? closedFault("election", closed) : null;
  // In TLS 1.3, a server checks the certificate only after the connecting side has finished the handshake.
  if (tls !== null && error.includes(" is gone: "))
    return impossible(
      `server ${open.sid} at ${place} closes the connection after the TLS handshake, so it probably rejects ` +
        `this observer's certificate (${error.replace(/^.*? is gone: /, "")})`,
      "in --config, set ssl.quorum.keyStore to a certificate for this machine that the members trust",
    );
  return impossible(error, "compare the keys for TLS and logins in --config with those of a member");
}

/** Returns an error if none of the learner ports is reachable, or null otherwise. */
export async function learnerPortFault(
  kind: string,
  ports: readonly DialTarget[],
): Promise<ZabraError | null> {
  const closed = await closedOf(ports);
  return closed.size === ports.length ? closedFault(kind, closed) : null;
}

function closedFault(kind: string, closed: ReadonlyMap<DialTarget, string>): ZabraError {
  const ports = [...closed.keys()];
  const unresolved = ports.filter((port) => /^(ENOTFOUND|EAI_)/.test(closed.get(port) ?? ""));
  if (unresolved.length > 0)
    return impossible(
      `this machine cannot resolve the member name ${[...new Set(unresolved.map(({ host }) => host))].join(", ")}`,
      "add it to DNS or /etc/hosts, or name each member by its address, as in --server 1=10.0.0.1:2888:3888",
    );
  const places = ports.map(({ host, port }) => hostAndPort(host, port)).join(", ");
  return impossible(
    `the ${kind} ${ports.length === 1 ? `port ${places} is` : `ports ${places} are`} closed to this machine`,
    "open the ports between the servers for it, or name other addresses, as in --server 1=zk1:2888:3888",
  );
}

/** Returns the ports that cannot be reached, each with its error code. */
async function closedOf(ports: readonly DialTarget[]): Promise<Map<DialTarget, string>> {
  const outcomes = await Promise.all(ports.map((port) => tried(connect(port), "connect")));
  return new Map(
    ports.flatMap((port, i) => (Array.isArray(outcomes[i]) ? [] : [[port, errorCode(outcomes[i])] as const])),
  );
}

async function speaksTls(port: DialTarget): Promise<boolean> {
  // No application data is sent, so the peer's certificate does not need to be verified.
  const outcome = await tried(connectTls({ ...port, rejectUnauthorized: false }), "secureConnect");
  return Array.isArray(outcome) || errorCode(outcome).includes("ALERT");
}

async function asksForLogin(port: DialTarget, sid: bigint): Promise<boolean> {
  const socket = connect(port);
  const token = new Uint8Array(0);
  socket.write(
    InitialMessage.encode({ protocolVersion: ElectionProtocol.V1, sid, addresses: ["127.0.0.1:2"] }),
  );
  socket.write(
    QuorumAuthPacket.encode({ magic: quorumAuthMagic, status: QuorumAuthStatus.IN_PROGRESS, token }),
  );
  const outcome = await tried(socket, "data");
  const answer: unknown = Array.isArray(outcome) ? outcome[0] : null;
  return Buffer.isBuffer(answer) && answer.length >= 8 && nextIsQuorumAuth(new JuteReader(answer));
}

/** Waits for an event and closes the socket. Resolves with the arguments of the event, or with the error. */
async function tried(socket: Socket, event: string): Promise<unknown> {
  socket.on("end", () => socket.destroy(new Error("closed")));
  try {
    return await once(socket, event, { signal: AbortSignal.timeout(answerMsMax) });
  } catch (error) {
    return error;
  } finally {
    socket.on("error", () => undefined).destroy();
  }
}
