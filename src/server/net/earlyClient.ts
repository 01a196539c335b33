import { wordOf, type ClientWord } from "../fourLetter/wordNames.ts";
import type { AcceptedClient } from "./acceptedClient.ts";

/** Handles four-letter commands for clients that connect before the server is serving. */
export interface EarlyHost {
  /** Called when a session request is rejected because the server is not serving. */
  refused(): void;
  /** Returns the number of argument bytes that follow a four-letter command. */
  extraBytes(word: ClientWord): number;
  /**
   * Returns the response to a four-letter command while the server is not serving. Null closes the connection
   * without a response.
   */
  answer(word: ClientWord, extra: Uint8Array): Iterable<string> | null;
}

/**
 * A client that connects while the data is still loading. As in ZooKeeper, the port is open, four-letter
 * commands work, and a ConnectRequest is rejected. A client that has not sent anything is served once the
 * data is loaded.
 */
export class EarlyClient {
  readonly #accepted: AcceptedClient;
  readonly #host: EarlyHost;
  readonly #onGone: (client: EarlyClient) => void;
  #bytes: Uint8Array = new Uint8Array(0);
  readonly #onData = (chunk: Uint8Array): void => this.#data(chunk);
  readonly #onEnd = (): void => this.end();

  /** @param silenceMsMax Idle timeout for the client. A member may be without a leader for a long time. */
  constructor(
    accepted: AcceptedClient,
    host: EarlyHost,
    silenceMsMax: number,
    onGone: (client: EarlyClient) => void,
  ) {
    this.#accepted = accepted;
    this.#host = host;
    this.#onGone = onGone;
    const { socket } = accepted;
    socket.on("data", this.#onData);
    socket.on("error", this.#onEnd);
    socket.on("close", this.#onEnd);
    socket.setTimeout(silenceMsMax, this.#onEnd);
    socket.resume();
  }

  #data(chunk: Uint8Array): void {
    const bytes = new Uint8Array(this.#bytes.length + chunk.length);
    bytes.set(this.#bytes);
    bytes.set(chunk, this.#bytes.length);
    this.#bytes = bytes;
    if (bytes.length < 4) return;
    const word = wordOf(new DataView(bytes.buffer).getInt32(0));
    if (word === null) {
      this.#host.refused();
      return this.end();
    }
    const needed = 4 + this.#host.extraBytes(word);
    if (bytes.length < needed) return;
    const text = Array.from(this.#host.answer(word, bytes.subarray(4, needed)) ?? []).join("");
    const { socket } = this.#accepted;
    socket.off("data", this.#onData);
    if (text === "") return this.end();
    socket.end(text, () => this.end());
  }

  /** Returns the client if it has sent nothing yet. Otherwise closes it and returns null. */
  handOver(): AcceptedClient | null {
    if (this.#bytes.length > 0 || this.#accepted.socket.destroyed) {
      this.end();
      return null;
    }
    const { socket } = this.#accepted;
    socket.off("data", this.#onData);
    socket.off("error", this.#onEnd);
    socket.off("close", this.#onEnd);
    socket.off("timeout", this.#onEnd);
    socket.setTimeout(0);
    return this.#accepted;
  }

  end(): void {
    this.#onGone(this);
    this.#accepted.socket.destroy();
  }
}
