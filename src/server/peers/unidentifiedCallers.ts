import type { Socket } from "node:net";
import { discard } from "./transportEnd.ts";

/**
 * Tracks connections on the server-to-server ports that have not identified themselves yet. Anyone can open
 * such a connection, whereas a real server identifies itself immediately. When file descriptors run low, the
 * oldest unidentified connections are closed. All ports share one list, because connections on one port could
 * otherwise exhaust the descriptors needed by another.
 */
export class UnidentifiedCallers {
  readonly #unknown = new Set<Socket>();
  readonly #admits: (socket: Socket) => boolean;
  /**
   * Limit on unidentified connections, set when descriptors last ran low. Reset to unlimited once none
   * remain.
   */
  #countMax = Infinity;

  /** @param admits Returns whether a connection leaves enough free file descriptors. */
  constructor(admits: (socket: Socket) => boolean) {
    this.#admits = admits;
  }

  arrived(socket: Socket): void {
    if (this.#unknown.size === 0) this.#countMax = Infinity;
    this.#add(socket);
    // Closing one old connection per new one is not enough: the next connection would reuse the freed
    // descriptor number and look harmless, and eventually all descriptors would be in use.
    if (!this.#admits(socket)) this.#countMax = Math.floor(this.#unknown.size / 2);
    for (const oldest of this.#unknown) {
      if (this.#unknown.size <= this.#countMax) return;
      this.#unknown.delete(oldest);
      discard(oldest);
    }
  }

  /** Replaces a raw socket with the socket that wraps it after a handshake. */
  becomes(socket: Socket, next: Socket): void {
    if (this.#unknown.delete(socket)) this.#add(next);
  }

  /** Removes a connection whose server has identified itself. */
  known(socket: Socket): void {
    this.#unknown.delete(socket);
  }

  #add(socket: Socket): void {
    this.#unknown.add(socket);
    socket.once("close", () => this.#unknown.delete(socket));
  }
}
