import { execFile } from "node:child_process";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { GssLogins } from "../../node/gss/gssLogins.ts";

/** Part of the life of a ticket after which it is renewed (Login of Apache). */
const renewalPart = 0.8;
/** Longest time that Node's timers can wait, in ms. */
const timerMsMax = 2 ** 31 - 1;

export interface RenewalConfig {
  /** Path of kinit. */
  readonly kinit: string;
  /** Shortest time between two renewals, in ms. */
  readonly renewalMsMin: number;
}

/** Renews the tickets that an administrator has got by kinit. Those of a key tab need none of this. */
export class TicketRenewal {
  readonly #logins: Pick<GssLogins, "secondsLeft">;
  readonly #config: RenewalConfig;
  readonly #cache: string | null;
  readonly #warn: (message: string) => void;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param cache Path of the tickets; null for the system's. */
  constructor(
    logins: Pick<GssLogins, "secondsLeft">,
    config: RenewalConfig,
    cache: string | null,
    warn: (message: string) => void,
  ) {
    this.#logins = logins;
    this.#config = config;
    this.#cache = cache;
    this.#warn = warn;
    void this.#plan();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  /** Waits for most of the time that the tickets are still valid. */
  async #plan(): Promise<void> {
    const left = await this.#logins.secondsLeft();
    if (this.#isClosed) return;
    const waitMs = typeof left === "string" ? 0 : left * 1000 * renewalPart;
    const timerMs = Math.min(Math.max(waitMs, this.#config.renewalMsMin), timerMsMax);
    this.#timer = setTimeout(() => this.#renew(), timerMs).unref();
  }

  #renew(): void {
    const words = this.#cache === null ? ["-R"] : ["-R", "-c", this.#cache];
    const { kinit } = this.#config;
    execFile(kinit, words, { timeout: 60_000 }, (error, _stdout, stderr) => {
      if (this.#isClosed) return;
      if (error !== null)
        this.#warn(
          `the tickets for logins at other servers cannot be renewed: ${kinit} -R: ${stderr.trim() || error.message}; ` +
            "get new ones before they end, or use a key tab",
        );
      void this.#plan();
    });
  }
}
