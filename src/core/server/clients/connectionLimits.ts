import { assert } from "../../assert.ts";
import type { ConnectionOrigin } from "./clientConnection.ts";

/** Describes which limit a rejected connection exceeded. */
export interface ConnectionRefusal {
  /**
   * The address that has too many connections, or the name of the setting whose limit is shared by all
   * clients on the port.
   */
  readonly subject: string;
  readonly message: string;
}

/** Connection counts for one client port. */
interface PortCount {
  total: number;
  readonly byAddress: Map<string, number>;
}

/**
 * Counts open connections in total and per address (maxCnxns, maxClientCnxns). A limit of 0 means unlimited.
 * The plaintext and TLS ports are counted separately, because ZooKeeper has a connection factory for each.
 */
export class ConnectionLimits {
  readonly #perAddressMax: number;
  readonly #totalMax: number;
  readonly #plain: PortCount = { total: 0, byAddress: new Map() };
  readonly #secure: PortCount = { total: 0, byAddress: new Map() };

  constructor(perAddressMax: number, totalMax: number) {
    this.#perAddressMax = perAddressMax;
    this.#totalMax = totalMax;
  }

  /** Total number of connections on both ports. */
  get count(): number {
    return this.#plain.total + this.#secure.total;
  }

  /**
   * Counts the connection and returns null, or returns the reason for rejecting it if it would exceed a
   * limit.
   */
  admit(origin: ConnectionOrigin): ConnectionRefusal | null {
    const { remoteAddress } = origin;
    const port = this.#portOf(origin);
    const ofAddress = port.byAddress.get(remoteAddress) ?? 0;
    if (this.#totalMax > 0 && port.total >= this.#totalMax) {
      const message =
        `Too many connections ${port.total} - max is ${this.#totalMax} (maxCnxns); ` +
        `${remoteAddress} is refused. Raise maxCnxns, or look for clients that never close`;
      return { subject: "maxCnxns", message };
    }
    if (this.#perAddressMax > 0 && ofAddress >= this.#perAddressMax) {
      const message =
        `Too many connections from ${remoteAddress} - max is ${this.#perAddressMax} (maxClientCnxns). ` +
        "Raise maxClientCnxns, or look for a client there that never closes";
      return { subject: remoteAddress, message };
    }
    port.total++;
    port.byAddress.set(remoteAddress, ofAddress + 1);
    return null;
  }

  release(origin: ConnectionOrigin): void {
    const port = this.#portOf(origin);
    const left = (port.byAddress.get(origin.remoteAddress) ?? 0) - 1;
    assert(port.total > 0, "more connections are closed than were opened");
    port.total--;
    if (left <= 0) port.byAddress.delete(origin.remoteAddress);
    else port.byAddress.set(origin.remoteAddress, left);
  }

  #portOf({ onSecurePort = false }: ConnectionOrigin): PortCount {
    return onSecurePort ? this.#secure : this.#plain;
  }
}
