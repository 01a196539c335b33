import { findCommand, type ClientCommand } from "../admin/fourLetter/namesAndWhitelist.ts";
import type { AcceptedClient } from "./clientSocket.ts";

/** Handles four-letter commands for clients that connect before the server is serving. */
export interface EarlyClientDeps {
  /** Called when a session request is rejected because the server is not serving. */
  onReject(): void;
  /** Returns the number of argument bytes that follow a four-letter command. */
  getArgumentBytes(command: ClientCommand): number;
  /**
   * Returns the response to a four-letter command while the server is not serving. Null closes the connection
   * without a response.
   */
  runCommand(command: ClientCommand, argument: Uint8Array): Iterable<string> | null;
}

/**
 * A client that connects while the data is still loading. As in ZooKeeper, the port is open, four-letter
 * commands work, and a ConnectRequest is rejected. A client that has not sent anything is served once the
 * data is loaded.
 */
export class EarlyClient {
  readonly #client: AcceptedClient;
  readonly #deps: EarlyClientDeps;
  readonly #onClose: (client: EarlyClient) => void;
  #inputBuffer: Uint8Array = new Uint8Array(0);
  readonly #onData = (chunk: Uint8Array): void => this.#handleData(chunk);
  readonly #onEnd = (): void => this.end();

  /**
   * @param idleTimeoutMs Time after which an idle client is disconnected. Needed because an ensemble member
   * may be without a leader for a long time.
   */
  constructor(
    client: AcceptedClient,
    deps: EarlyClientDeps,
    idleTimeoutMs: number,
    onClose: (client: EarlyClient) => void,
  ) {
    this.#client = client;
    this.#deps = deps;
    this.#onClose = onClose;
    const { socket } = client;
    socket.on("data", this.#onData);
    socket.on("error", this.#onEnd);
    socket.on("close", this.#onEnd);
    socket.setTimeout(idleTimeoutMs, this.#onEnd);
    socket.resume();
  }

  #handleData(chunk: Uint8Array): void {
    const bytes = new Uint8Array(this.#inputBuffer.length + chunk.length);
    bytes.set(this.#inputBuffer);
    bytes.set(chunk, this.#inputBuffer.length);
    this.#inputBuffer = bytes;
    if (bytes.length < 4) return;
    const command = findCommand(new DataView(bytes.buffer).getInt32(0));
    if (command === null) {
      this.#deps.onReject();
      return this.end();
    }
    const requiredBytes = 4 + this.#deps.getArgumentBytes(command);
    if (bytes.length < requiredBytes) return;
    const response = Array.from(this.#deps.runCommand(command, bytes.subarray(4, requiredBytes)) ?? []).join(
      "",
    );
    const { socket } = this.#client;
    socket.off("data", this.#onData);
    if (response === "") return this.end();
    socket.end(response, () => this.end());
  }

  /**
   * Detaches and returns the client so that it can be served normally. If the client has already sent data,
   * closes it and returns null.
   */
  detach(): AcceptedClient | null {
    if (this.#inputBuffer.length > 0 || this.#client.socket.destroyed) {
      this.end();
      return null;
    }
    const { socket } = this.#client;
    socket.off("data", this.#onData);
    socket.off("error", this.#onEnd);
    socket.off("close", this.#onEnd);
    socket.off("timeout", this.#onEnd);
    socket.setTimeout(0);
    return this.#client;
  }

  end(): void {
    this.#onClose(this);
    this.#client.socket.destroy();
  }
}
