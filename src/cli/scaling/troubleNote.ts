import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { Log } from "../../server/log/log.ts";

/**
 * Why the actual membership differs from the desired membership, and how to fix it. All fields are
 * single-line strings.
 */
export interface Trouble {
  readonly reason: string;
  readonly advice: string;
  /** Describes the actual or potential data loss. Absent if no data is at risk. */
  readonly loss?: string;
  /** True if nothing is wrong with the ensemble, so the message is only informational. */
  readonly isNote?: boolean;
}

/** Highest server ID. A session ID reserves one byte for the server ID. */
export const sidMax = 255;
const fileName = "members.trouble";

/** Reports a persistent problem by logging it once and writing it to a file in dataDir for `zabra doctor`. */
export class TroubleNote {
  readonly #file: string;
  readonly #log: Pick<Log, "info" | "warn">;
  readonly #patienceMs: number;
  #sinceMs = Infinity;
  #isNote = false;
  #reported: Trouble | null = null;

  /**
   * @param patienceMs How long a problem must persist before it is reported. Shorter problems are normal
   *   during startup or reconfiguration.
   */
  constructor(dataDir: string, log: Pick<Log, "info" | "warn">, patienceMs: number) {
    this.#file = join(dataDir, fileName);
    this.#log = log;
    this.#patienceMs = patienceMs;
    this.#keep(null);
  }

  /** Records the current problem, or null if there is none. */
  set(trouble: Trouble | null): void {
    const isNote = trouble?.isNote === true;
    const isWarningOver = this.#reported?.isNote !== true && isNote;
    if (this.#reported !== null && (trouble === null || isWarningOver)) {
      this.#log.info("the last message about the members no longer applies");
      this.#keep((this.#reported = null));
    }
    if (trouble === null || isNote !== this.#isNote) this.#sinceMs = Infinity;
    this.#isNote = isNote;
    if (trouble === null) return;
    this.#sinceMs = Math.min(this.#sinceMs, steadyMs());
    const reported = this.#reported;
    if (steadyMs() - this.#sinceMs < this.#patienceMs) return;
    if (reported?.reason === trouble.reason && reported.advice === trouble.advice) return;
    const { text } = new Notice("warn", trouble.reason, trouble.advice);
    if (!isNote) this.#log.warn(text);
    else if (reported === null) this.#log.info(text);
    this.#keep((this.#reported = trouble));
  }

  #keep(trouble: Trouble | null): void {
    try {
      if (trouble === null) rmSync(this.#file, { force: true });
      else {
        const { reason, advice, loss = "", isNote = false } = trouble;
        const lines = [reason, advice, loss, isNote ? "note" : ""];
        writeFileSync(this.#file, lines.map((line) => `${line.replaceAll("\n", " ")}\n`).join(""));
      }
    } catch (error) {
      this.#log.warn(
        `${this.#file} cannot be written, so zabra doctor is not up to date: ${errorText(error)}`,
      );
    }
  }
}

/** Returns the last problem that the server recorded in this data directory, or null if there is none. */
export function readTrouble(dataDir: string): Trouble | null {
  try {
    const [reason, advice = "", loss = "", weight] = readFileSync(join(dataDir, fileName), "utf8").split(
      "\n",
    );
    return reason === ""
      ? null
      : { reason, advice, isNote: weight === "note", ...(loss === "" ? {} : { loss }) };
  } catch {
    return null;
  }
}

/** Converts a failed size source query into a `Trouble`. Rethrows any error that is not a ZabraError. */
export function doubtOf(error: unknown, effect: string): Trouble {
  if (!(error instanceof ZabraError)) throw error;
  return { reason: `${effect}, because ${error.reason}`, advice: error.advice };
}

/** Returns "server 4" or "servers 4, 5". */
export function named(sids: readonly bigint[]): string {
  return `server${sids.length === 1 ? "" : "s"} ${sids.toSorted((one, other) => Number(one - other)).join(", ")}`;
}

/** Returns the server IDs from 1 to `count`. */
export function sidsUpTo(count: number): bigint[] {
  return Array.from({ length: count }, (_, index) => BigInt(index + 1));
}
