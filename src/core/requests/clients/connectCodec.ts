import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { ConnectRequest } from "../../../../protocol/records/client.ts";
import type { ServerState } from "../serverState.ts";
import { DisconnectReason, type ClientConnection } from "./clientConnection.ts";
import type { ConnectionManager } from "./connectionManager.ts";
import type { ReplySender } from "./replySender.ts";

/** A decoded ConnectRequest. `readOnly` is null for old clients that do not send the read-only byte. */
export interface Handshake {
  readonly request: ConnectRequest;
  readonly readOnly: boolean | null;
}

/**
 * Decodes a ConnectRequest, ignoring any trailing bytes. Returns null if it is malformed, in which case the
 * caller closes the connection.
 */
export function readHandshake(reader: JuteReader): Handshake | null {
  try {
    const request = ConnectRequest.read(reader);
    return { request, readOnly: reader.remaining > 0 ? reader.readBoolean() : null };
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

/**
 * Writes a ConnectResponse frame. A rejection has timeout 0, session ID 0 and a password of 16 zero bytes.
 * The read-only byte is written only if the client sent one, and is set if the server is in read-only mode
 * (spec/client.md#connect-request).
 */
function writeConnectResponse(
  out: JuteWriter,
  timeoutMs: number,
  sessionId: bigint,
  password: Uint8Array,
  sentReadOnlyByte: boolean,
  isReadOnly: boolean,
): void {
  const mark = out.beginFrame();
  out.writeInt(0);
  out.writeInt(timeoutMs);
  out.writeLong(sessionId);
  out.writeBuffer(password);
  if (sentReadOnlyByte) out.writeBoolean(isReadOnly);
  out.endFrame(mark);
}

export const emptyPassword: Uint8Array = new Uint8Array(16);

/** Writes the ConnectResponse that accepts or rejects a ConnectRequest. */
export class ConnectResponder {
  readonly #state: ServerState;
  readonly #connections: ConnectionManager;
  readonly #replies: ReplySender;
  readonly #isReadOnly: boolean;

  constructor(state: ServerState, connections: ConnectionManager, replies: ReplySender) {
    this.#state = state;
    this.#connections = connections;
    this.#replies = replies;
    this.#isReadOnly = state.role.kind === "readOnly";
  }

  /**
   * Confirms the session and starts accepting requests. Also used to reply to a createSession that a client
   * sent as a regular request.
   */
  accept(connection: ClientConnection): void {
    const password = this.#state.options.sessionPasswords.getPassword(connection.sessionId);
    const { out, sessionTimeoutMs, sessionId, sentReadOnlyByte } = connection;
    writeConnectResponse(out, sessionTimeoutMs, sessionId, password, sentReadOnlyByte, this.#isReadOnly);
    this.#state.stats.recordSent(connection.stats);
    this.#connections.touch(connection);
    this.#replies.scheduleFlush(connection);
    if (connection.phase !== "connecting") return;
    connection.phase = "open";
    this.#state.hooks.onConnect(connection);
    this.#state.effects.resume(connection);
  }

  /** Rejects a connection whose session is unknown or expired, or whose password is wrong. */
  reject(connection: ClientConnection): void {
    writeConnectResponse(connection.out, 0, 0n, emptyPassword, connection.sentReadOnlyByte, this.#isReadOnly);
    this.#state.stats.recordSent(connection.stats);
    this.#replies.scheduleFlush(connection);
    this.#connections.close(connection, DisconnectReason.sessionRejected);
  }
}
