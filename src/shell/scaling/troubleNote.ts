import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { Log } from "../log/log.ts";

/** Why the members are not those that are asked for, and what to do. Neither has a line break. */
export interface Trouble {
  readonly reason: string;
  readonly advice: string;
}

const fileName = "members.trouble";

/** Tells of a trouble that lasts: once in the log, and in a file of dataDir for `zabra doctor`. */
export class TroubleNote {
  readonly #file: string;
  readonly #log: Pick<Log, "info" | "warn">;
  readonly #patienceMs: number;
  #sinceMs = Infinity;
  #told: string | null = null;

  /** @param patienceMs What is over sooner belongs to an ordinary start or change. */
  constructor(dataDir: string, log: Pick<Log, "info" | "warn">, patienceMs: number) {
    this.#file = join(dataDir, fileName);
    this.#log = log;
    this.#patienceMs = patienceMs;
    this.#keep(null);
  }

  /** Takes the present trouble; null for none. */
  set(trouble: Trouble | null): void {
    this.#sinceMs = trouble === null ? Infinity : Math.min(this.#sinceMs, steadyMs());
    if (trouble !== null && steadyMs() - this.#sinceMs < this.#patienceMs) return;
    const text = trouble === null ? null : new Notice("warn", trouble.reason, trouble.advice).text;
    if (text === this.#told) return;
    this.#told = text;
    if (text === null) this.#log.info("the last warning about the members does not hold any more");
    else this.#log.warn(text);
    this.#keep(trouble);
  }

  #keep(trouble: Trouble | null): void {
    try {
      if (trouble === null) rmSync(this.#file, { force: true });
      else writeFileSync(this.#file, `${trouble.reason}\n${trouble.advice}\n`);
    } catch (error) {
      this.#log.warn(
        `${this.#file} cannot be written, so zabra doctor is not up to date: ${errorText(error)}`,
      );
    }
  }
}

/** Returns what the server of this folder has noted last, or null. */
export function readTrouble(dataDir: string): Trouble | null {
  try {
    const [reason, advice = ""] = readFileSync(join(dataDir, fileName), "utf8").split("\n");
    return reason === "" ? null : { reason, advice };
  } catch {
    return null;
  }
}

/** Returns the trouble of a source that cannot be asked. Throws any other error again. */
export function doubtOf(error: unknown, effect: string): Trouble {
  if (!(error instanceof ZabraError)) throw error;
  return { reason: `${effect}, because ${error.reason.replaceAll("\n", " ")}`, advice: error.advice };
}

/** Returns "server 4" or "servers 4, 5". */
export function named(sids: readonly bigint[]): string {
  return `server${sids.length === 1 ? "" : "s"} ${sids.toSorted((one, other) => Number(one - other)).join(", ")}`;
}

/** Returns the numbers of the servers from 1 to `count`. */
export function sidsUpTo(count: number): bigint[] {
  return Array.from({ length: count }, (_, index) => BigInt(index + 1));
}
