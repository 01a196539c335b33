import type { ListenAddress } from "../config/serverConfig.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/** Interval between attempts to bind an address. */
const retryMsDefault = 60_000;

/** Callbacks used to move a client port. */
export interface ClientMoveHost {
  /**
   * Binds the new address, or closes the port if `address` is null. Rejects if binding fails, leaving the old
   * address in use.
   */
  move(address: ListenAddress | null): Promise<void>;
  /** Called once clients are served at the new address. */
  moved(): void;
  /** Called after each failed attempt. */
  failed(address: ListenAddress, error: unknown): void;
}

/**
 * Moves a client port to the address specified by a reconfiguration. A failed move is retried every minute,
 * because leaving a port open that should be closed is a security risk. Only one move runs at a time, and the
 * most recently requested address wins.
 */
export class ClientMove {
  readonly #host: ClientMoveHost;
  readonly #retryMs: number;
  /** The requested address that the port is currently bound to. Null while the port is closed. */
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
