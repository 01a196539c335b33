import { isIP, type LookupFunction } from "node:net";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { lookupMember } from "./memberLookup.ts";

const lookAgainMs = 500;

/**
 * Resolves a host name for a connection attempt, and again every half second until the attempt ends. The host
 * may have a new address that DNS did not reflect yet, as happens after every container restart. The old
 * address may silently drop packets, which would stall the attempt until it times out.
 */
export class RepeatedLookup {
  readonly #name: string;
  readonly #moved: () => void;
  #timer: NodeJS.Timeout | null = null;
  #isLookingUp = false;
  /** The addresses that the current attempt is using. */
  #addresses: readonly string[] = [];

  /**
   * @param moved Called when the name resolves to none of the original addresses. The attempt should be
   *   restarted.
   */
  constructor(name: string, moved: () => void) {
    this.#name = name;
    this.#moved = moved;
    if (isIP(name) === 0) this.#timer = setInterval(() => this.#lookAgain(), lookAgainMs);
  }

  /** The `lookup` option for `connect`. */
  readonly lookup: LookupFunction = (name, options, done) => {
    lookupMember(name, options, (error, found, family) => {
      this.#addresses = typeof found === "string" ? [found] : (found ?? []).map(({ address }) => address);
      done(error, found, family);
    });
  };

  stop(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  #lookAgain(): void {
    // Allow only one lookup at a time, in case the DNS server is unresponsive.
    if (this.#isLookingUp || this.#addresses.length === 0) return;
    this.#isLookingUp = true;
    lookupMember(this.#name, { all: true }, (error, found) => {
      this.#isLookingUp = false;
      if (error !== null || this.#timer === null || typeof found === "string") return;
      if (!found.some(({ address }) => this.#addresses.includes(address))) this.#moved();
    });
  }
}
