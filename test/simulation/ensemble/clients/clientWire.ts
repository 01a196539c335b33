import type { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** Delay before the server notices that it can resume reading. */
const readPauseMs = 2;

/**
 * The server side of a client connection. Data is delayed but delivered in order, and the close arrives after
 * all earlier data. A paused server receives everything when it resumes, even if the client gave up long
 * before.
 */
export class ClientWire {
  readonly connection: ClientConnection;
  readonly process: SimulatedProcess;
  readonly #core: ZooKeeperServer;
  readonly #time: VirtualTime;
  readonly #random: SeededRandom;
  #lastMs = 0;
  /** Input that arrived while the server was not reading from the connection, in order. */
  readonly #held: (() => void)[] = [];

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
  }

  send(bytes: Uint8Array): void {
    this.#later(() => this.process.frame(this.connection, bytes));
  }

  end(): void {
    this.#later(() => this.#core.disconnected(this.connection));
  }

  #later(input: () => void): void {
    this.#lastMs = Math.max(this.#lastMs, this.#time.nowMs + 0.5 + this.#random.next());
    this.#time.after(this.#lastMs - this.#time.nowMs, () => this.#deliver(input));
  }

  #deliver(input: () => void): void {
    const waitMs = this.process.pausedUntilMs - this.#time.nowMs;
    if (waitMs > 0) return void this.#time.after(waitMs, () => this.#deliver(input));
    if (!this.process.isAlive || this.process.core !== this.#core) return;
    if (this.#held.length > 0) return void this.#held.push(input);
    if (!this.connection.paused) return this.process.input(input);
    this.#held.push(input);
    this.#readLater();
  }

  #readLater(): void {
    this.#time.after(readPauseMs, () => {
      const { connection } = this;
      while (this.#held.length > 0 && !connection.paused && this.process.pausedUntilMs <= this.#time.nowMs) {
        if (!this.process.isAlive || this.process.core !== this.#core) return;
        const [input] = this.#held.splice(0, 1);
        this.process.input(input);
      }
      if (this.#held.length > 0 && connection.phase !== "closed") this.#readLater();
    });
  }
}
