import type { WebSocket } from "ws";
import { FrameSplitter } from "../../../protocol/frameSplitter.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { ConnectRequest } from "../../../protocol/records/client.ts";
import { AuthFailedError } from "../../client/errors.ts";
import type { ClientPlatform, Link, LinkListener, ServerAddress } from "../../client/platform.ts";
import type { SendRequest } from "../../client/session/clientSession.ts";
import { Call } from "../../client/session/pendingRequest.ts";
import { ServerConnection } from "../../client/session/serverConnection.ts";
import { ReadOnlyFilter } from "../../console/feed/readOnlyFilter.ts";
import { formatAddress } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage, toError } from "../../util/errorInspection.ts";

/** Maximum frame size, and maximum number of buffered bytes, in each direction. */
export const maxRelayBytes = 256 * 1024 * 1024;
/**
 * Handshake timeout for each server. It is short because the servers are tried sequentially while the browser
 * waits.
 */
const handshakeTimeoutMs = 3000;
/** Maximum number of resumable read-only sessions for each ensemble. */
const maxReadOnlySessions = 10_000;
/** The "Try Again Later" WebSocket close code (RFC 6455). */
const tryAgainLaterCloseCode = 1013;

/** The ensemble to which a relay forwards sessions. */
export interface RelayTarget {
  readonly platform: ClientPlatform;
  /** Returns the servers in the order in which to try them. */
  getServers(): readonly ServerAddress[];
  /** Authenticates a connection to the given server. */
  authenticate(sendRequest: SendRequest, server: ServerAddress): Promise<void>;
  /** Called with the reason why no session could be established, or with null on success. */
  onConnectResult(failureReason: string | null): void;
}

/**
 * Relays a browser's WebSocket to the first server that accepts the session. The relay authenticates with the
 * credentials from the command line before it forwards the connect response. After that, frames are forwarded
 * unchanged, and closing either side closes the other.
 */
export class SessionRelay {
  readonly #webSocket: WebSocket;
  readonly #target: RelayTarget;
  readonly #readOnlyFilter: ReadOnlyFilter | null;
  readonly #readOnlySessionIds: Set<bigint> | null;
  #link: Link | null = null;
  #isOpen = false;
  /** Number of bytes sent to the server since its last reply. */
  #pendingBytes = 0;

  /**
   * @param readOnlySessionIds The sessions that read-only relays have opened on `target`, which are the only
   *   sessions that this relay resumes. Null if the browser is allowed to write.
   */
  constructor(webSocket: WebSocket, target: RelayTarget, readOnlySessionIds: Set<bigint> | null) {
    this.#readOnlySessionIds = readOnlySessionIds;
    this.#webSocket = webSocket;
    this.#target = target;
    this.#readOnlyFilter =
      readOnlySessionIds !== null
        ? new ReadOnlyFilter((sessionId) => readOnlySessionIds.has(sessionId))
        : null;
    webSocket.on("error", () => undefined);
    webSocket.on("close", () => this.#link?.destroy());
    webSocket.once("message", (firstFrame: Buffer) => {
      webSocket.on("message", (frame: Buffer) => this.#forwardToServer(frame));
      this.#start(this.#readOnlyFilter?.filterRequest(firstFrame) ?? firstFrame).catch(() =>
        webSocket.terminate(),
      );
    });
  }

  /** Tries each server in turn. Rejects if the first frame is not a connect request. */
  async #start(firstFrame: Buffer): Promise<void> {
    const reader = new JuteReader(firstFrame, 0, firstFrame.length, firstFrame.length);
    const request = ConnectRequest.read(reader);
    const readOnly = reader.remaining > 0 && reader.readBoolean();
    const failureReasons: string[] = [];
    for (const server of this.#target.getServers()) {
      if (this.#webSocket.readyState !== this.#webSocket.OPEN) return;
      try {
        await this.#connect(server, request, readOnly);
        return this.#target.onConnectResult(null);
      } catch (error) {
        this.#link?.destroy();
        failureReasons.push(`${formatAddress(server)}: ${getErrorMessage(error)}`);
        // Stop here, because the other servers would also reject these credentials.
        if (error instanceof AuthFailedError) break;
      }
    }
    this.#target.onConnectResult(failureReasons.join("; "));
    this.#webSocket.close(tryAgainLaterCloseCode, "no server accepted the session");
  }

  /**
   * Connects and authenticates using the client library, and then hands the connection over to the browser.
   */
  async #connect(server: ServerAddress, request: ConnectRequest, readOnly: boolean): Promise<void> {
    let connectResponse: Uint8Array | undefined;
    const open: ClientPlatform["open"] = (_server, listener) => {
      const link = this.#openLink(server, listener, (frame) => (connectResponse ??= frame));
      return { send: (bytes) => link.send(bytes), destroy: () => undefined };
    };
    const noopListener = { onEvent: () => undefined, onReply: () => undefined };
    const connection = new ServerConnection(
      { ...this.#target.platform, open },
      server,
      handshakeTimeoutMs,
      noopListener,
    );
    const sendRequest: SendRequest = (type, record, xid) => {
      const call = new Call(type, "", record);
      connection.send(call, xid);
      void connection.ended.then((reason) => call.fail(reason));
      return call.reply;
    };
    try {
      const { timeOut, sessionId } = await connection.open(request, readOnly);
      if (timeOut > 0) this.#rememberSession(sessionId);
      // A zero timeout means that the session has expired. Skip authentication, but still forward the
      // response.
      if (timeOut > 0) await this.#target.authenticate(sendRequest, server);
    } finally {
      connection.drop(new Error("the connection was handed over to the browser"));
    }
    this.#isOpen = true;
    if (connectResponse !== undefined) this.#forwardToBrowser(connectResponse);
  }

  #rememberSession(sessionId: bigint): void {
    if (this.#readOnlySessionIds === null) return;
    const [oldestId] = this.#readOnlySessionIds.add(sessionId);
    if (this.#readOnlySessionIds.size > maxReadOnlySessions) this.#readOnlySessionIds.delete(oldestId);
  }

  /**
   * Opens a connection. Frames go to `listener` and `onHandshakeFrame` during the handshake, and to the
   * browser afterward.
   */
  #openLink(
    server: ServerAddress,
    listener: LinkListener,
    onHandshakeFrame: (frame: Uint8Array) => void,
  ): Link {
    const onFrame = (frame: Uint8Array): void => {
      if (this.#isOpen) return this.#forwardToBrowser(frame);
      onHandshakeFrame(frame);
      listener.onFrame(frame);
    };
    const onClose = (reason: unknown): void => {
      if (this.#isOpen) this.#webSocket.close(tryAgainLaterCloseCode, "the server closed the connection");
      else listener.onClose(toError(reason));
    };
    const splitter = new FrameSplitter(maxRelayBytes, {
      onFrame(bytes, start, end) {
        onFrame(bytes.subarray(start, end));
        return true;
      },
      onBadLength: (length) => onClose(new Error(`invalid response length: ${length} bytes`)),
    });
    this.#link = this.#target.platform.open(server, {
      onBytes: (bytes) => splitter.push(bytes),
      onFrame,
      onClose,
    });
    return this.#link;
  }

  #forwardToServer(frame: Buffer): void {
    this.#pendingBytes += frame.length;
    if (!this.#isOpen || this.#pendingBytes > maxRelayBytes) return this.#webSocket.terminate();
    const request = this.#readOnlyFilter?.filterRequest(frame) ?? frame;
    const lengthPrefix = Buffer.alloc(4);
    lengthPrefix.writeInt32BE(request.length);
    this.#link?.send(Buffer.concat([lengthPrefix, request]));
  }

  #forwardToBrowser(frame: Uint8Array): void {
    this.#pendingBytes = 0;
    if (this.#webSocket.bufferedAmount > maxRelayBytes) return this.#webSocket.terminate();
    const reply = Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength);
    this.#webSocket.send(this.#readOnlyFilter?.filterReply(reply) ?? reply);
  }
}
