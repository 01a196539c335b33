import type { Strike } from "./faultyWire.ts";

/**
 * A seeded pseudorandom generator for numbers in [0, 1). The same seed produces the same sequence on every
 * machine.
 */
export class SeededDraws {
  #state: number;

  constructor(seed: string) {
    // Hash the seed with FNV-1a, so that similar seeds do not produce similar initial values.
    let hash = 0x811c9dc5;
    for (let at = 0; at < seed.length; at++) hash = Math.imul(hash ^ seed.charCodeAt(at), 0x01000193);
    this.#state = hash | 0;
    this.next();
  }

  /** Mulberry32. */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }
}

/** Fraction of requests that get a random fault. */
const struckShare = 1 / 30;
const delayMsMax = 200;

/**
 * Draws a random fault for one request of a session, consuming one random number. Returns null for most
 * requests.
 */
export function drawStrike(draws: SeededDraws): Strike | null {
  const drawn = draws.next() / struckShare;
  if (drawn >= 1) return null;
  const strike = { ms: 0, code: 0, isLifted: false };
  const third = drawn * 3;
  if (third < 1) return { ...strike, do: "lose-reply" };
  if (third < 2) return { ...strike, do: "drop-request" };
  return { ...strike, do: "delay", ms: Math.ceil((third - 2) * delayMsMax) };
}
