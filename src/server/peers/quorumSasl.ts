import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { QuorumAuthPacket, quorumAuthMagic, QuorumAuthStatus } from "../../../protocol/records/quorum.ts";
import { DigestMd5Client } from "../../core/auth/sasl/digestMd5Client.ts";
import { DigestMd5Server } from "../../core/auth/sasl/digestMd5Server.ts";
import { mechanismOf, otherMechanism } from "../../core/auth/sasl/mechanism.ts";
import { nodeHashFunctions } from "../../node/nodeHashFunctions.ts";
import { AuthPackets } from "./authPackets.ts";
import type { TransportEnd } from "./transportEnd.ts";

const protocol = "zookeeper-quorum";
const serverName = "zk-quorum-sasl-md5";
const nothing = new Uint8Array(0);

export interface QuorumSaslOptions {
  /**
   * Credentials for outbound connections. Null if this server does not authenticate
   * (quorum.auth.learnerRequireSasl).
   */
  readonly learner: { readonly user: string; readonly password: string } | null;
  /** Passwords of the servers that connect to this one, by user. */
  readonly users: ReadonlyMap<string, string>;
  /** If true, unauthenticated servers are rejected (quorum.auth.serverRequireSasl). */
  readonly isRequired: boolean;
  /** Time limit for the peer to complete authentication, in milliseconds. */
  readonly patienceMs: number;
  /** Reports authentication failures when authentication is optional. */
  warn(message: string): void;
}

/**
 * Receives the authentication result. Exactly one callback is called, once. Bytes received after
 * authentication are pushed back onto the socket.
 */
export interface SaslEnd extends Omit<TransportEnd, "ready"> {
  ready(): void;
}

/**
 * DIGEST-MD5 authentication between servers. The connecting server authenticates using QuorumAuthPackets.
 *
 * Source: spec/peer.md#quorum-sasl.
 */
export class QuorumSasl {
  readonly #options: QuorumSaslOptions;

  constructor(options: QuorumSaslOptions) {
    this.#options = options;
  }

  /**
   * Authenticates to another server: sends an empty token, responds to the challenge, and verifies the
   * server's proof.
   */
  prove(socket: Socket, end: SaslEnd): void {
    const { learner, patienceMs } = this.#options;
    if (learner === null) return end.ready();
    const cnonce = randomBytes(30).toString("base64");
    const client = new DigestMd5Client({
      protocol,
      serverName,
      ...learner,
      digests: nodeHashFunctions,
      cnonce,
    });
    let isAnswered = false;
    const packets = new AuthPackets(socket, patienceMs, {
      packet: ({ status, token }) => {
        if (status === QuorumAuthStatus.ERROR)
          return packets.fail(`it refuses the login of ${JSON.stringify(learner.user)}`);
        if (isAnswered)
          return status === QuorumAuthStatus.SUCCESS && client.isProved(token ?? nothing)
            ? packets.finish()
            : packets.fail("it does not know our password");
        const response = client.respond(token ?? nothing);
        if (response === null) return packets.fail("its challenge cannot be read");
        isAnswered = true;
        send(socket, QuorumAuthStatus.IN_PROGRESS, response);
      },
      other: (reason) =>
        packets.fail(
          reason === "it does not log in"
            ? "its answer is no challenge; is quorum.auth.enableSasl on?"
            : reason,
        ),
      ready: () => end.ready(),
      failed: (reason) => end.failed(`SASL: ${reason}`, "warn"),
    });
    send(socket, QuorumAuthStatus.IN_PROGRESS, nothing);
  }

  /**
   * Authenticates a connecting server. If authentication is optional, a server is accepted even if it does
   * not authenticate or its authentication fails, as in ZooKeeper (SaslQuorumAuthServer). A rolling upgrade
   * to SASL needs both cases.
   */
  check(socket: Socket, end: SaslEnd): void {
    const { users, isRequired, patienceMs, warn } = this.#options;
    const server = new DigestMd5Server({
      protocol,
      serverName,
      passwords: users,
      digests: nodeHashFunctions,
      nonce: randomBytes(30).toString("base64"),
      // A server may not act on behalf of another user (SaslQuorumServerCallbackHandler).
      authorize: (user, requested) => (user === requested ? user : null),
    });
    let isChallenged = false;
    const refuse = (reason: string): void => {
      send(socket, QuorumAuthStatus.ERROR, nothing);
      if (isRequired) return packets.fail(reason);
      warn(
        `${socket.remoteAddress}: ${reason}; it is let through, since quorum.auth.serverRequireSasl is off`,
      );
      packets.finish();
    };
    const packets = new AuthPackets(socket, patienceMs, {
      packet: ({ token }) => {
        if (!isChallenged) {
          isChallenged = true;
          // As in the JDK, the accepting server sends the first data.
          if (token !== null && token.length > 0) {
            const mechanism = mechanismOf(token);
            return refuse(
              mechanism === null ? "its first token is not empty" : otherMechanism(mechanism, "DIGEST-MD5"),
            );
          }
          return send(socket, QuorumAuthStatus.IN_PROGRESS, server.challenge());
        }
        const result = server.respond(token ?? nothing);
        if (!result.ok) return refuse(`its login failed: ${result.reason}`);
        send(socket, QuorumAuthStatus.SUCCESS, result.token);
        packets.finish();
      },
      other: (reason) => {
        if (isRequired) packets.fail(`${reason}, which quorum.auth.serverRequireSasl asks for`);
        else if (isChallenged) packets.fail(reason);
        else packets.finish();
      },
      ready: () => end.ready(),
      failed: (reason) => end.failed(`SASL: ${reason}`, "warn"),
    });
  }
}

function send(socket: Socket, status: number, token: Uint8Array): void {
  socket.write(QuorumAuthPacket.encode({ magic: quorumAuthMagic, status, token }));
}
