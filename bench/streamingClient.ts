import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { errorCodeName } from "../protocol/errorCodes.ts";
import { Xid } from "../protocol/flags.ts";
import { JuteWriter } from "../protocol/jute/writer.ts";
import { ConnectRequest } from "../protocol/records/client.ts";
import type { Address, LoadRequest } from "../src/cli/bench/loadClient.ts";
import { getFileDescriptor } from "../src/node/runtimeInternals.ts";
import { tryWrite } from "../src/node/socketOutput.ts";

const readBuffer = Buffer.allocUnsafeSlow(256 * 1024);
const retainedBytes = 256;
/** Offsets in a reply, which starts with its length. */
const ReplyOffset = { xid: 4, err: 16, body: 20 };

/**
 * A client with one request in flight that keeps only the first bytes of each reply. A client that assembled
 * large replies would need more CPU time than the server. It verifies the error code, the length and the
 * start of each reply. Any failure is an uncaught exception.
 */
export class StreamingClient {
  /** Called for each watch event. */
  onEvent: () => void = () => undefined;
  readonly #socket: Socket;
  readonly #head = Buffer.alloc(retainedBytes);
  readonly #body = this.#head.subarray(ReplyOffset.body);
  #fd: number | null = null;
  #receivedBytes = 0;
  /** Null until the session is open. */
  #request: LoadRequest | null = null;
  #resolve: (bodyStart: Buffer) => void = () => undefined;

  private constructor({ host, port, tls }: Address) {
    const callback = (length: number): boolean => this.#onRead(length);
    const options = { host, port, onread: { buffer: readBuffer, callback } };
    this.#socket = tls === undefined ? connect(options) : connectTls({ ...tls, ...options });
    this.#socket.setNoDelay(true).on("close", () => {
      throw new Error("the server closed the connection");
    });
  }

  static async open(address: Address): Promise<StreamingClient> {
    const client = new StreamingClient(address);
    const writer = new JuteWriter();
    writer.writeBuffer(
      ConnectRequest.encode({
        protocolVersion: 0,
        lastZxidSeen: 0n,
        timeOut: 60_000,
        sessionId: 0n,
        passwd: new Uint8Array(16),
      }),
    );
    await client.#send(writer.view());
    if (address.tls === undefined) client.#fd = getFileDescriptor(client.#socket);
    return client;
  }

  /** Resolves with the start of the reply's body, which is valid until the next reply or event. */
  request(request: LoadRequest): Promise<Buffer> {
    this.#request = request;
    // Every request has xid 1, so that clients can share a frame.
    request.frame[7] = 1;
    return this.#send(request.frame);
  }

  #send(frame: Uint8Array): Promise<Buffer> {
    const sentBytes = this.#fd === null ? 0 : tryWrite(this.#socket, this.#fd, frame);
    if (sentBytes < frame.length) this.#socket.write(frame.subarray(sentBytes));
    return new Promise((resolve) => (this.#resolve = resolve));
  }

  #onRead(length: number): boolean {
    for (let offset = 0; offset < length;) {
      if (this.#receivedBytes < retainedBytes)
        readBuffer.copy(this.#head, this.#receivedBytes, offset, length);
      const availableBytes = this.#receivedBytes + length - offset;
      const frameBytes = availableBytes < 4 ? Infinity : 4 + this.#head.readInt32BE(0);
      offset += frameBytes - this.#receivedBytes;
      this.#receivedBytes = availableBytes < frameBytes ? availableBytes : 0;
      if (this.#receivedBytes === 0) this.#onFrame(frameBytes - ReplyOffset.body);
    }
    return true;
  }

  #onFrame(bodyBytes: number): void {
    if (this.#request !== null) {
      if (this.#head.readInt32BE(ReplyOffset.xid) === Xid.NOTIFICATION) return this.onEvent();
      const { name, expected } = this.#request;
      const err = this.#head.readInt32BE(ReplyOffset.err);
      if (err !== 0) throw new Error(`${name} failed with ${errorCodeName(err)}`);
      const count = Math.min(expected.prefix.length, this.#body.length);
      if (
        (expected.length ?? bodyBytes) !== bodyBytes ||
        this.#body.compare(expected.prefix, 0, count, 0, count) !== 0
      )
        throw new Error(`the reply to ${name} has an unexpected body`);
    }
    this.#resolve(this.#body);
  }
}
