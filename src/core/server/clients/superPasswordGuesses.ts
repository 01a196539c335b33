import type { Clock } from "../../clock.ts";
import { Fifo } from "../../fifo.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Connections } from "./connections.ts";

/** Number of wrong superuser passwords that a connection may send before it is throttled. */
const freeMax = 3;
/** Delay after each additional wrong password. It is much shorter than typical session timeouts. */
const pauseMs = 1000;

/**
 * Throttles connections that try to guess the superuser password by pausing reads after each failed attempt.
 * The replies are unchanged.
 * DIFFERS: ZooKeeper does not throttle failed attempts.
 */
export class SuperPasswordGuesses {
  readonly #connections: Connections;
  readonly #clock: Clock;
  readonly #wrong = new WeakMap<ClientConnection, number>();
  /** Paused connections. The queue is ordered by due time because all pauses have the same length. */
  readonly #heldBack = new Fifo<{ readonly connection: ClientConnection; readonly dueMs: number }>();

  constructor(connections: Connections, clock: Clock) {
    this.#connections = connections;
    this.#clock = clock;
  }

  /** Time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.#heldBack.first()?.dueMs ?? Infinity;
  }

  /** Records an attempt to authenticate as the superuser with a wrong password. */
  guessed(connection: ClientConnection): void {
    const wrong = (this.#wrong.get(connection) ?? 0) + 1;
    this.#wrong.set(connection, wrong);
    if (wrong <= freeMax || connection.isHeldBack) return;
    connection.isHeldBack = true;
    this.#connections.pause(connection);
    this.#heldBack.push({ connection, dueMs: this.#clock.monotonicMs + pauseMs });
  }

  tick(): void {
    while (this.nextDueMs <= this.#clock.monotonicMs) {
      const connection = this.#heldBack.shift()?.connection;
      if (connection === undefined) return;
      connection.isHeldBack = false;
      // If the connection has too many requests in flight, the last of their replies resumes it instead.
      if (!connection.holdsTooMuch) this.#connections.unpause(connection);
    }
  }
}
