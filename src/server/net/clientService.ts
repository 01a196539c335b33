import type { GssResult } from "../../core/auth/sasl/gssStep.ts";
import { LineLimit } from "../../core/logLineLimit.ts";
import type { ClientConnection, ConnectionOrigin } from "../../core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { OperatorsView } from "../views/operatorsView.ts";
import { answerPacketCount, type FourLetterWords } from "../fourLetter/fourLetterWords.ts";
import { inPieces, type Lines } from "../fourLetter/textPieces.ts";
import { foreignSpeech, type ClientWord } from "../fourLetter/wordNames.ts";
import type { Lifecycle } from "../runtime/lifecycle.ts";
import type { Log } from "../log/log.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { ServerClock } from "../time/serverClock.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import type { ClientSocket, SocketHost } from "./clientSocket.ts";
import type { ClientTurns } from "./clientTurns.ts";
import type { TurnEnd } from "../runtime/turnEnd.ts";

/**
 * The server interface for the client sockets of one role. Frames go directly to `core`. Four-letter commands
 * are handled here, using the monitoring view. A bug in the core shuts down the server, but not the process.
 */
export class ClientService implements SocketHost {
  readonly core: ZooKeeperServer;
  readonly frameBytesMax: number;
  readonly outboundBytesMax: number;
  readonly clock: ServerClock;
  readonly turn: TurnEnd;
  readonly turns: ClientTurns<ClientSocket>;
  readonly released: (socket: ClientSocket) => void;
  readonly #view: OperatorsView;
  readonly #words: FourLetterWords;
  readonly #log: Log;
  readonly #life: Lifecycle;
  readonly #badLengths = new LineLimit();

  constructor(
    { config, log, clock, life, turn }: ServerContext,
    core: ZooKeeperServer,
    view: OperatorsView,
    words: FourLetterWords,
    turns: ClientTurns<ClientSocket>,
    released: (socket: ClientSocket) => void,
  ) {
    this.core = core;
    this.frameBytesMax = config.limits.juteMaxBufferBytes;
    this.outboundBytesMax = core.options.outboundBytesMax;
    this.clock = clock;
    this.turn = turn;
    this.turns = turns;
    this.released = released;
    this.#view = view;
    this.#words = words;
    this.#log = log;
    this.#life = life;
  }

  /** Returns null if there are too many connections. The socket is then closed without a response. */
  accept(origin: ConnectionOrigin): ClientConnection | null {
    return this.#life.guarded(() => this.core.accept(origin), null);
  }

  /** Called when a GSSAPI call for a client's authentication completes. */
  loginStep(connection: ClientConnection, result: GssResult): void {
    this.clock.enter();
    this.#life.guarded(() => this.core.loginStep(connection, result), undefined);
  }

  crashed(error: unknown): void {
    this.#life.crash(error);
  }

  queued(bytes: number): void {
    this.core.metrics.summaries.nettyQueuedBufferCapacity.add(bytes);
  }

  disconnected(connection: ClientConnection): void {
    this.#life.guarded(() => this.core.disconnected(connection), undefined);
  }

  close(connection: ClientConnection, reason: string): void {
    this.#life.guarded(() => this.core.close(connection, reason), undefined);
  }

  badLength(connection: ClientConnection, length: number): void {
    const { remoteAddress: address } = connection.origin;
    const text = connection.phase === "new" ? foreignText(length) : null;
    const omitted = this.#badLengths.take(address, this.clock.monotonicMs);
    if (omitted !== null)
      this.#log.warn(
        { address, length, juteMaxBuffer: this.frameBytesMax, omitted },
        `${text ?? `a frame length of ${length} is not in 0..jute.maxbuffer`}; the connection is closed`,
      );
    this.close(connection, "bad frame length");
  }

  hasRead(connection: ClientConnection, sinceMs: number): void {
    this.core.account.slow.unread(connection, steadyMs() - sinceMs);
  }

  extraBytes(word: ClientWord): number {
    return this.#words.extraBytes(word);
  }

  answer(
    connection: ClientConnection,
    word: ClientWord,
    extra: Uint8Array,
  ): Generator<string, string> | null {
    return this.#life.guarded(() => {
      this.core.countWord(connection);
      const lines = this.#words.answer(word, this.#view.askedBy(connection), extra);
      return lines === null ? null : this.#pieces(connection, lines);
    }, null);
  }

  *#pieces(connection: ClientConnection, lines: Lines): Generator<string, string> {
    const { core } = this;
    let characters = 0;
    let packets = 0;
    const made = (length: number): void => {
      characters += length;
      const packetsSoFar = answerPacketCount({ length: characters });
      core.countWordAnswer(connection, packetsSoFar - packets);
      packets = packetsSoFar;
      // Reading the response counts as activity. A client that reads nothing for this long is disconnected.
      this.clock.enter();
      const { sessionlessCnxnTimeoutMs } = core.options;
      if (connection.phase !== "closed")
        core.connections.expiry.update(connection, sessionlessCnxnTimeoutMs, core.clock.monotonicMs);
    };
    try {
      return yield* inPieces(lines, made);
    } catch (error) {
      this.#life.crash(error);
      return "";
    }
  }
}

/** Detects another protocol from the client's first four bytes, and returns a message with advice. */
function foreignText(length: number): string | null {
  switch (foreignSpeech(length)) {
    case "TLS":
      return (
        "a client speaks TLS on the port without TLS; give it the port of secureClientPort, or switch " +
        "client.portUnification on"
      );
    case "HTTP":
      return "a client speaks HTTP, which this port does not serve";
    case "PROXY":
      return (
        "a proxy begins with the PROXY protocol, which ZooKeeper does not know; remove send-proxy (HAProxy) or " +
        "proxy_protocol (nginx) for this port"
      );
    case "SSH":
      return "a client speaks SSH, which this port does not serve";
    default:
      return null;
  }
}
