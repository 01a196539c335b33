import type { ListenAddress } from "../config/serverConfig.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/** Interval between two tries to bind an address. */
const retryMsDefault = 60_000;

/** Actions and events of a move of the client port. */
export interface ClientMoveHost {
  /** Binds the new address, or closes the port for null. Rejects if binding fails; the old address stays. */
  move(address: ListenAddress | null): Promise<void>;
  /** Called when clients are served at the new address. */
  moved(): void;
  /** Called after each failed try. */
  failed(address: ListenAddress, error: unknown): void;
}

/**
 * Moves the client port to the address that a reconfiguration names. A failed move is repeated each minute,
 * because a port that should be closed but stays open is a security risk. There is one move at a time, and
 * the last requested address counts.
 */
export class ClientMove {
  readonly #host: ClientMoveHost;
  readonly #retryMs: number;
  /** Address that the port is bound to, as requested. Null while it is closed. */
  #current: ListenAddress | null;
  #wanted: ListenAddress | null;
  #isMoving = false;
  #timer: NodeJS.Timeout | null = null;
  #isOver = false;

  constructor(current: ListenAddress | null, host: ClientMoveHost, retryMs = retryMsDefault) {
    this.#current = current;
    this.#wanted = current;
    this.#host = host;
    this.#retryMs = retryMs;
  }

  to(address: ListenAddress | null): void {
    this.#wanted = address;
    void this.#go();
  }

  stop(): void {
    this.#isOver = true;
    this.#cancelRetry();
  }

  async #go(): Promise<void> {
    if (this.#isMoving) return;
    this.#isMoving = true;
    this.#cancelRetry();
    while (!this.#isOver && !isSame(this.#wanted, this.#current)) {
      const address = this.#wanted;
      try {
        await this.#host.move(address);
        this.#current = address;
        if (!this.#isOver) this.#host.moved();
      } catch (error) {
        if (this.#isOver || this.#wanted !== address) continue;
        if (address !== null) this.#host.failed(address, error);
        this.#timer = setTimeout(() => void this.#go(), this.#retryMs);
        this.#timer.unref();
        break;
      }
    }
    this.#isMoving = false;
  }

  #cancelRetry(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}

function isSame(one: ListenAddress | null, other: ListenAddress | null): boolean {
  return one?.host === other?.host && one?.port === other?.port;
}
