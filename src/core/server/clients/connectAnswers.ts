import { sessionPassword } from "../../java/javaRandom.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";
import { noPassword, writeConnectResponse } from "./connectFrames.ts";
import type { Replies } from "./replies.ts";
import type { ServerState } from "../serverState.ts";

/** Writes the two possible replies to a ConnectRequest. */
export class ConnectAnswers {
  readonly #state: ServerState;
  readonly #connections: Connections;
  readonly #replies: Replies;
  readonly #isReadOnly: boolean;

  constructor(state: ServerState, connections: Connections, replies: Replies) {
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
    const password = sessionPassword(connection.sessionId);
    const { out, sessionTimeoutMs, sessionId, sentReadOnlyByte } = connection;
    writeConnectResponse(out, sessionTimeoutMs, sessionId, password, sentReadOnlyByte, this.#isReadOnly);
    this.#state.stats.sent(connection.stats);
    this.#connections.heard(connection);
    this.#replies.wrote(connection);
    if (connection.phase !== "connecting") return;
    connection.phase = "open";
    this.#state.taps.sessions?.connected(connection);
    this.#state.effects.resume(connection);
  }

  /** Rejects a connection whose session is unknown or expired, or whose password is wrong. */
  refuse(connection: ClientConnection): void {
    writeConnectResponse(connection.out, 0, 0n, noPassword, connection.sentReadOnlyByte, this.#isReadOnly);
    this.#state.stats.sent(connection.stats);
    this.#replies.wrote(connection);
    this.#connections.close(connection, "session is unknown, expired or the password is wrong");
  }
}
