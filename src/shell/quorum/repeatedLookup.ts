import { isIP, type LookupFunction } from "node:net";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { lookupMember } from "./memberLookup.ts";

const lookAgainMs = 500;

/**
 * Looks a host name up for a connection attempt, and again every half second while the attempt lasts. The
 * machine may have a new address that its name did not lead to yet, as a container has after each start. Its
 * old address may swallow everything, and the attempt would last until its time is over.
 */
export class RepeatedLookup {
  readonly #name: string;
  readonly #moved: () => void;
  #timer: NodeJS.Timeout | null = null;
  #isLookingUp = false;
  /** Addresses that the attempt has got. */
  #addresses: readonly string[] = [];

  /** @param moved Called when the name leads to other addresses only. The attempt should begin again. */
  constructor(name: string, moved: () => void) {
    this.#name = name;
    this.#moved = moved;
    if (isIP(name) === 0) this.#timer = setInterval(() => this.#lookAgain(), lookAgainMs);
  }

  /** For the options of `connect`. */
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
    // A server for names that does not answer gets one question at a time.
    if (this.#isLookingUp || this.#addresses.length === 0) return;
    this.#isLookingUp = true;
    lookupMember(this.#name, { all: true }, (error, found) => {
      this.#isLookingUp = false;
      if (error !== null || this.#timer === null || typeof found === "string") return;
      if (!found.some(({ address }) => this.#addresses.includes(address))) this.#moved();
    });
  }
}
