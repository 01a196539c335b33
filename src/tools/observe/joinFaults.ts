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
import type { EnsembleConfig } from "../../shell/config/serverConfig.ts";
import type { DialTarget } from "../../shell/quorum/peerTransport.ts";
import { hostAndPort } from "../../shell/running/serverAddress.ts";
import { impossible } from "./findEnsemble.ts";

const answerMsMax = 3000;

/**
 * Finds out why voters do not answer at their election ports. It speaks to them in ways that they log as
 * errors, so it is for a start that is failing. Null if it finds no reason.
 *
 * @param warning What the server has last logged about its connections; empty if nothing.
 */
export async function electionFault(
  ports: readonly DialTarget[],
  { sid, tls, sasl }: EnsembleConfig,
  warning: string,
): Promise<ZabraError | null> {
  const closed = await closedOf(ports);
  const open = ports.find((port) => !closed.includes(port));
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
  if (warning !== "" && (tls !== null || sasl !== null))
    return impossible(warning, "compare the keys for TLS and logins in --config with those of a member");
  return closed.length > 0 ? closedFault("election", closed) : null;
}

/** Returns the error for a port for learners that cannot be reached. Null if it is open. */
export async function learnerPortFault(
  kind: string,
  ports: readonly DialTarget[],
): Promise<ZabraError | null> {
  const closed = await closedOf(ports);
  return closed.length === ports.length ? closedFault(kind, closed) : null;
}

function closedFault(kind: string, ports: readonly DialTarget[]): ZabraError {
  const places = ports.map(({ host, port }) => hostAndPort(host, port)).join(", ");
  return impossible(
    `the ${kind} ${ports.length === 1 ? `port ${places} is` : `ports ${places} are`} closed to this machine`,
    "open the ports between the servers for it, or name other addresses, as in --server 1=zk1:2888:3888",
  );
}

async function closedOf(ports: readonly DialTarget[]): Promise<DialTarget[]> {
  const areOpen = await Promise.all(ports.map((port) => tried(connect(port), "connect")));
  return ports.filter((_, i) => !Array.isArray(areOpen[i]));
}

async function speaksTls(port: DialTarget): Promise<boolean> {
  // Nothing is sent, so it does not matter who answers.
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
