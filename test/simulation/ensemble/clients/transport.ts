import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { VirtualTime } from "../virtualTime.ts";

/**
 * One direction of the network between a client and the servers. As with TCP, nothing is lost or reordered.
 */
export class ClientLink {
  readonly #time: VirtualTime;
  #blockedUntilMs = 0;
  readonly #queue: (() => void)[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  get isBlocked(): boolean {
    return this.#blockedUntilMs > this.#time.nowMs;
  }

  /**
   * Delays all traffic for `durationMs`, including traffic on connections that the client abandons during
   * that time.
   */
  block(durationMs: number): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, this.#time.nowMs + durationMs);
    this.#time.schedule(durationMs + 0.001, () => {
      while (!this.isBlocked && this.#queue.length > 0) this.#queue.shift()?.();
    });
  }

  transmit(deliver: () => void): void {
    if (this.isBlocked || this.#queue.length > 0) this.#queue.push(deliver);
    else deliver();
  }
}

/** Delay before the server rechecks whether it can resume reading from a paused connection. */
const readResumeDelayMs = 2;

/**
 * The server side of a client connection. Data is delayed but delivered in order, and a close arrives after
 * all earlier data. A paused server receives everything when it resumes, even if the client has already
 * disconnected.
 */
export class ClientTransport {
  static readonly #byConnection = new WeakMap<ClientConnection, ClientTransport>();
  readonly connection: ClientConnection;
  readonly process: SimulatedProcess;
  readonly #core: ZooKeeperServer;
  readonly #time: VirtualTime;
  readonly #random: SeededRandom;
  #lastArrivalMs = 0;
  /** Timers for the same moment can fire in any order, so each of them delivers the oldest input. */
  readonly #inputsInFlight: (() => void)[] = [];
  /** Input that arrived while the server was not reading from the connection, in order. */
  readonly #bufferedInputs: (() => void)[] = [];
  #isReadScheduled = false;

  constructor(
    process: SimulatedProcess,
    core: ZooKeeperServer,
    connection: ClientConnection,
    time: VirtualTime,
    random: SeededRandom,
  ) {
    this.process = process;
    this.#core = core;
    this.connection = connection;
    this.#time = time;
    this.#random = random;
    ClientTransport.#byConnection.set(connection, this);
  }

  static find(connection: ClientConnection): ClientTransport | undefined {
    return ClientTransport.#byConnection.get(connection);
  }

  /** The server that has the connection, which may be a successor of the one that accepted it. */
  get #server(): ZooKeeperServer | null {
    const server = this.process.clientServer;
    if (!this.process.isAlive || server === null) return null;
    return server === this.#core || (!this.connection.stale && server.clients === this.#core.clients)
      ? server
      : null;
  }

  /** Delays everything that the client sends on this connection from now on, including its close. */
  stall(durationMs: number): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#time.nowMs + durationMs);
  }

  /** See `Effects.unread`. */
  unread(frames: readonly Uint8Array[]): void {
    this.#bufferedInputs.unshift(
      ...frames.map((frame) => () => this.process.handleFrame(this.connection, frame)),
    );
    this.#scheduleRead();
  }

  send(bytes: Uint8Array): void {
    this.#scheduleInput(() => this.process.handleFrame(this.connection, bytes));
  }

  end(): void {
    this.#scheduleInput(() => this.#server?.onDisconnect(this.connection));
  }

  #scheduleInput(input: () => void): void {
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#time.nowMs + 0.5 + this.#random.next());
    this.#inputsInFlight.push(input);
    this.#time.schedule(this.#lastArrivalMs - this.#time.nowMs, () => this.#deliver());
  }

  #deliver(): void {
    const waitMs = this.process.pausedUntilMs - this.#time.nowMs;
    if (waitMs > 0) return void this.#time.schedule(waitMs, () => this.#deliver());
    const [input] = this.#inputsInFlight.splice(0, 1);
    if (this.#server === null) return;
    if (this.#bufferedInputs.length > 0) return void this.#bufferedInputs.push(input);
    if (!this.connection.paused) return this.process.handleInput(input);
    this.#bufferedInputs.push(input);
    this.#scheduleRead();
  }

  #scheduleRead(): void {
    if (this.#isReadScheduled) return;
    this.#isReadScheduled = true;
    this.#time.schedule(readResumeDelayMs, () => {
      this.#isReadScheduled = false;
      const { connection } = this;
      while (
        this.#bufferedInputs.length > 0 &&
        !connection.paused &&
        this.process.pausedUntilMs <= this.#time.nowMs
      ) {
        if (this.#server === null) return;
        const [input] = this.#bufferedInputs.splice(0, 1);
        this.process.handleInput(input);
      }
      if (this.#bufferedInputs.length > 0 && connection.phase !== "closed") this.#scheduleRead();
    });
  }
}
