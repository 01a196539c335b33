import { connect, type Socket } from "node:net";
import { connect as connectTls, createSecureContext } from "node:tls";
import { FrameSplitter } from "../protocol/frames.ts";
import { JuteWriter } from "../protocol/jute/writer.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { ConnectRequest, ConnectResponse, SetDataRequest } from "../protocol/records/client.ts";

/** The session timeout that Kafka brokers use. */
const sessionTimeoutMs = 18_000;
/** The Java client waits up to one second before reconnecting. */
const pauseMsMax = 1000;
const pingXid = -2;
/**
 * Use the key exchange group that Java and Go offer first. With P-384, this process would be slower than the
 * servers.
 */
const secureContext = createSecureContext({ ecdhCurve: "X25519" });

/** The ports that clients connect to. */
export interface StormPlace {
  readonly ports: readonly number[];
  readonly isTls: boolean;
}

/** A session that pings and reconnects like the Java client. */
export class StormClient {
  /**
   * Called when the client has established its session. If the old session expired, this is a new session.
   */
  onIn: () => void = () => undefined;
  /** Called with each request's latency, in ms. */
  onAnswer: (ms: number) => void = () => undefined;
  isIn = false;
  expiredCount = 0;
  readonly #place: StormPlace;
  #turn: number;
  #socket: Socket | null = null;
  #sessionId = 0n;
  #password: Uint8Array = new Uint8Array(16);
  #sentMs: number[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isOver = false;

  /** @param turn Index that selects the first server to connect to. */
  constructor(place: StormPlace, turn: number) {
    this.#place = place;
    this.#turn = turn;
    this.#connect();
  }

  #connect(): void {
    const { ports, isTls } = this.#place;
    const address = { host: "127.0.0.1", port: ports[this.#turn++ % ports.length] };
    const socket = isTls
      ? connectTls({ ...address, secureContext, rejectUnauthorized: false })
      : connect(address);
    this.#socket = socket;
    const splitter = new FrameSplitter(1 << 20, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes.subarray(start, end)),
      onBadLength: () => socket.destroy(),
    });
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => splitter.push(chunk));
    socket.on("error", () => undefined).on("close", () => this.#lost());
    this.#timer = setTimeout(() => socket.destroy(), sessionTimeoutMs / ports.length);
    this.#send((writer) => {
      const session = { sessionId: this.#sessionId, passwd: this.#password, timeOut: sessionTimeoutMs };
      ConnectRequest.write(writer, { protocolVersion: 0, lastZxidSeen: 0n, ...session });
      writer.writeBoolean(false);
    });
  }

  #lost(): void {
    clearTimeout(this.#timer);
    this.isIn = false;
    this.#sentMs = [];
    if (!this.#isOver) this.#timer = setTimeout(() => this.#connect(), Math.random() * pauseMsMax);
  }

  #onFrame(frame: Uint8Array): boolean {
    if (this.isIn) {
      this.onAnswer(performance.now() - (this.#sentMs.shift() ?? Number.NaN));
      return true;
    }
    const { sessionId, passwd, timeOut } = ConnectResponse.decode(frame.subarray(0, 36));
    if (timeOut <= 0) this.expiredCount++;
    this.#sessionId = sessionId;
    this.#password = Uint8Array.from(passwd ?? []);
    // The server closes the connection of an expired session, and the next connection starts a new session.
    if (timeOut <= 0) return false;
    this.isIn = true;
    clearTimeout(this.#timer);
    this.#timer = setInterval(() => this.#ask(pingXid, OpCode.ping, () => undefined), sessionTimeoutMs / 3);
    this.onIn();
    return true;
  }

  /** Updates the root znode if the client is connected. */
  write(): void {
    const record = { path: "/", data: new Uint8Array(100), version: -1 };
    if (this.isIn) this.#ask(1, OpCode.setData, (writer) => SetDataRequest.write(writer, record));
  }

  #ask(xid: number, type: number, body: (writer: JuteWriter) => void): void {
    this.#sentMs.push(performance.now());
    this.#send((writer) => {
      writer.writeInt(xid);
      writer.writeInt(type);
      body(writer);
    });
  }

  #send(content: (writer: JuteWriter) => void): void {
    const writer = new JuteWriter(256);
    const mark = writer.beginFrame();
    content(writer);
    writer.endFrame(mark);
    this.#socket?.write(writer.chunk());
  }

  /** Drops the connection. The client reconnects within one second. */
  drop(): void {
    this.isIn = false;
    this.#socket?.destroy();
  }

  end(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    this.drop();
  }
}
