import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import {
  nextIsQuorumAuth,
  quorumAuthMagic,
  QuorumAuthPacket,
  QuorumAuthStatus,
} from "../../../protocol/records/quorum.ts";
import { describeMechanismMismatch, detectMechanism } from "../../core/auth/sasl/detectMechanism.ts";
import { DigestMd5Client, DigestMd5Server } from "../../core/auth/sasl/digestMd5.ts";
import { nodeHashFunctions } from "../../node/hashFunctions.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { HandshakeListener } from "./unidentifiedConnections.ts";

/** Combined size of the magic, status and token length fields. */
const authHeaderBytes = 16;
const magicBytes = 8;
/** Maximum size of a DIGEST-MD5 token. As in the JDK, longer tokens are rejected without being read. */
const maxDigestTokenBytes = 4096;

interface AuthPacketListener {
  onPacket(packet: QuorumAuthPacket): void;
  /**
   * Called if the peer closes the connection, times out, or sends something other than an auth packet.
   * `hasSentOtherData` is true in the last case.
   */
  onAuthMissing(reason: string, hasSentOtherData?: boolean): void;
  /**
   * Called after `finish`. The socket is paused, and any bytes received after authentication have been pushed
   * back onto it.
   */
  onReady(): void;
  /** Called after `fail`. Pending output is still sent before the socket is closed. */
  onError(reason: string): void;
}

/**
 * Reads QuorumAuthPackets, which have no length prefix, from a socket. Any subsequent bytes are left on the
 * socket.
 */
export class AuthPacketReader {
  readonly #socket: Socket;
  readonly #listener: AuthPacketListener;
  readonly #timer: NodeJS.Timeout;
  readonly #maxTokenBytes: number;
  #buffer: Buffer = Buffer.alloc(0);
  #isDone = false;

  constructor(
    socket: Socket,
    timeoutMs: number,
    listener: AuthPacketListener,
    maxTokenBytes: number = maxDigestTokenBytes,
  ) {
    this.#socket = socket;
    this.#maxTokenBytes = maxTokenBytes;
    this.#listener = listener;
    this.#timer = setTimeout(() => listener.onAuthMissing("authentication timed out"), timeoutMs);
    socket.on("data", this.#onData);
    socket.on("error", this.#onClose);
    socket.on("close", this.#onClose);
    socket.on("end", this.#onEnd);
    socket.resume();
  }

  /** Completes authentication successfully. */
  finish(): void {
    if (!this.#detach()) return;
    this.#socket.pause();
    if (this.#buffer.length > 0 && !this.#socket.readableEnded) this.#socket.unshift(this.#buffer);
    this.#listener.onReady();
  }

  fail(reason: string): void {
    if (!this.#detach()) return;
    this.#socket.on("error", () => undefined);
    this.#socket.destroySoon();
    this.#listener.onError(reason);
  }

  readonly #onClose = (): void => this.fail("connection closed before authentication completed");

  readonly #onEnd = (): void =>
    this.#listener.onAuthMissing("connection closed before authentication completed");

  readonly #onData = (chunk: Buffer): void => {
    this.#buffer = this.#buffer.length === 0 ? chunk : Buffer.concat([this.#buffer, chunk]);
    while (!this.#isDone && this.#readPacket());
  };

  /** Reads one packet. Returns whether another packet may follow. */
  #readPacket(): boolean {
    const bytes = this.#buffer;
    if (bytes.length < magicBytes) return false;
    if (!nextIsQuorumAuth(new JuteReader(bytes))) {
      this.#listener.onAuthMissing("the peer did not authenticate", true);
      return false;
    }
    if (bytes.length < authHeaderBytes) return false;
    const length = bytes.readInt32BE(authHeaderBytes - 4);
    if (length < -1 || length > this.#maxTokenBytes) {
      this.fail(`invalid token length of ${length} bytes`);
      return false;
    }
    const end = authHeaderBytes + Math.max(length, 0);
    if (bytes.length < end) return false;
    const packet = QuorumAuthPacket.decode(bytes.subarray(0, end));
    this.#buffer = bytes.subarray(end);
    this.#listener.onPacket(packet);
    return true;
  }

  #detach(): boolean {
    if (this.#isDone) return false;
    this.#isDone = true;
    clearTimeout(this.#timer);
    this.#socket.off("data", this.#onData);
    this.#socket.off("error", this.#onClose);
    this.#socket.off("close", this.#onClose);
    this.#socket.off("end", this.#onEnd);
    return true;
  }
}

const saslProtocol = "zookeeper-quorum";
const saslServerName = "zk-quorum-sasl-md5";
const emptyToken = new Uint8Array(0);

export interface QuorumSaslOptions {
  /** Credentials for outbound connections. Null if quorum.auth.learnerRequireSasl is disabled. */
  readonly learner: { readonly user: string; readonly password: string } | null;
  /** Passwords for inbound connections, keyed by user name. */
  readonly users: ReadonlyMap<string, string>;
  /** If true, unauthenticated servers are rejected (quorum.auth.serverRequireSasl). */
  readonly isRequired: boolean;
  /** Time limit for the peer to complete authentication, in milliseconds. */
  readonly timeoutMs: number;
  /** Reports authentication failures when authentication is optional. */
  warn(message: string): void;
}

/**
 * Receives the authentication result. Exactly one of the callbacks is called. Bytes received after
 * authentication are pushed back onto the socket.
 */
export interface SaslListener extends Omit<HandshakeListener, "onReady"> {
  onReady(): void;
}

/** An authentication mechanism for connections between servers. */
export interface PeerAuthenticator {
  /** Authenticates to the server that was dialed as `host`. */
  authenticate(socket: Socket, listener: SaslListener, host: string): void;
  /** Authenticates a server that has connected. */
  verifyPeer(socket: Socket, listener: SaslListener): void;
  close?(): void;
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
  authenticate(socket: Socket, listener: SaslListener): void {
    const { learner, timeoutMs } = this.#options;
    if (learner === null) return listener.onReady();
    const cnonce = randomBytes(30).toString("base64");
    const client = new DigestMd5Client({
      protocol: saslProtocol,
      serverName: saslServerName,
      ...learner,
      hashFunctions: nodeHashFunctions,
      cnonce,
    });
    let hasResponded = false;
    const reader = new AuthPacketReader(socket, timeoutMs, {
      onPacket: ({ status, token }) => {
        if (status === QuorumAuthStatus.ERROR)
          return reader.fail(`the peer rejected the credentials of ${JSON.stringify(learner.user)}`);
        if (hasResponded)
          return status === QuorumAuthStatus.SUCCESS && client.verifyServer(token ?? emptyToken)
            ? reader.finish()
            : reader.fail("the peer failed to prove that it knows the password");
        const response = client.respond(token ?? emptyToken);
        if (response === null) return reader.fail("the peer sent a malformed challenge");
        hasResponded = true;
        sendAuthPacket(socket, QuorumAuthStatus.IN_PROGRESS, response);
      },
      onAuthMissing: (reason, hasSentOtherData) =>
        reader.fail(
          hasSentOtherData
            ? "the peer did not respond with a challenge; check that quorum.auth.enableSasl is enabled " +
                "on the peer"
            : reason,
        ),
      onReady: () => listener.onReady(),
      onError: (reason) => listener.onError(`SASL: ${reason}`, "warn"),
    });
    sendAuthPacket(socket, QuorumAuthStatus.IN_PROGRESS, emptyToken);
  }

  /**
   * Authenticates a connecting server. As in ZooKeeper (SaslQuorumAuthServer), if authentication is optional,
   * a server that skips or fails authentication is still accepted. Both cases occur during a rolling upgrade
   * to SASL.
   */
  verifyPeer(socket: Socket, listener: SaslListener): void {
    const { users, isRequired, timeoutMs, warn } = this.#options;
    const server = new DigestMd5Server({
      protocol: saslProtocol,
      serverName: saslServerName,
      passwords: users,
      hashFunctions: nodeHashFunctions,
      nonce: randomBytes(30).toString("base64"),
      // A server may not act on behalf of another user (SaslQuorumServerCallbackHandler).
      authorize: (user, requestedId) => (user === requestedId ? user : null),
    });
    let hasSentChallenge = false;
    const reject = (reason: string): void => {
      sendAuthPacket(socket, QuorumAuthStatus.ERROR, emptyToken);
      if (isRequired) return reader.fail(reason);
      warn(
        `${socket.remoteAddress}: ${reason}; accepting the connection because ` +
          "quorum.auth.serverRequireSasl is disabled",
      );
      reader.finish();
    };
    const reader = new AuthPacketReader(socket, timeoutMs, {
      onPacket: ({ token }) => {
        if (!hasSentChallenge) {
          hasSentChallenge = true;
          // As in the JDK, the accepting server sends the first challenge, so the initial token must be
          // empty.
          if (token !== null && token.length > 0) {
            const mechanism = detectMechanism(token);
            return reject(
              mechanism === null
                ? "expected an empty initial token from the peer"
                : describeMechanismMismatch(mechanism, "DIGEST-MD5"),
            );
          }
          return sendAuthPacket(socket, QuorumAuthStatus.IN_PROGRESS, server.createChallenge());
        }
        const result = server.respond(token ?? emptyToken);
        if (!result.ok) return reject(`authentication failed: ${result.reason}`);
        sendAuthPacket(socket, QuorumAuthStatus.SUCCESS, result.token);
        reader.finish();
      },
      onAuthMissing: (reason) => {
        if (isRequired) reader.fail(`${reason} (quorum.auth.serverRequireSasl is enabled)`);
        else if (hasSentChallenge) reader.fail(reason);
        else reader.finish();
      },
      onReady: () => listener.onReady(),
      onError: (reason) => listener.onError(`SASL: ${reason}`, "warn"),
    });
  }
}

export function sendAuthPacket(socket: Socket, status: number, token: Uint8Array | null): void {
  socket.write(QuorumAuthPacket.encode({ magic: quorumAuthMagic, status, token }));
}
