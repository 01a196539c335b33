import type { Report } from "../../report.ts";
import type { Clock } from "../../clock.ts";
import { LineLimit } from "../../logLineLimit.ts";
import type { Effects } from "../effects.ts";

/**
 * Logs which clients are rejected and why. Output is limited to a few lines every ten seconds, regardless of
 * the number of clients.
 */
export class RefusalReports {
  readonly #effects: Effects;
  readonly #clock: Clock;
  readonly #lines = new LineLimit();

  constructor(effects: Effects, clock: Clock) {
    this.#effects = effects;
    this.#clock = clock;
  }

  /**
   * @param subject The rate-limiting key: an address, or a limit shared by all clients. Each subject is
   *   logged separately.
   */
  report(subject: string, message: string, details: Report["details"] = {}): void {
    const omitted = this.#lines.take(subject, this.#clock.monotonicMs);
    if (omitted !== null) this.#effects.report({ level: "warn", message, details: { ...details, omitted } });
  }
}
