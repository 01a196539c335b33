import { execFile } from "node:child_process";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { GssLogins } from "../../node/gss/gssLogins.ts";

/** Fraction of a ticket's lifetime after which it is renewed (ZooKeeper's Login class). */
const renewalPart = 0.8;
/** Maximum delay of a Node timer, in ms. */
const timerMsMax = 2 ** 31 - 1;

export interface RenewalConfig {
  /** Path of kinit. */
  readonly kinit: string;
  /** Minimum interval between renewals, in ms. */
  readonly renewalMsMin: number;
}

/**
 * Renews tickets that an administrator obtained with kinit. Tickets obtained from a keytab do not need this.
 */
export class TicketRenewal {
  readonly #logins: Pick<GssLogins, "secondsLeft">;
  readonly #config: RenewalConfig;
  readonly #cache: string | null;
  readonly #warn: (message: string) => void;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** @param cache Path of the ticket cache, or null for the system default. */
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

  /** Schedules a renewal after most of the tickets' remaining lifetime has passed. */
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
