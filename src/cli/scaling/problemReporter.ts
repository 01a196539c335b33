import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readSystemFile } from "../../node/fileQueries.ts";
import { monotonicMs } from "../../node/realTime.ts";
import type { Log } from "../../server/log/logger.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";

/**
 * Why the actual membership differs from the desired membership, and how to fix it. All fields are
 * single-line strings.
 */
export interface ScalingProblem {
  readonly reason: string;
  readonly hint: string;
  /** Describes the actual or potential data loss. Absent if no data is at risk. */
  readonly loss?: string;
  /** True if nothing is wrong with the ensemble, so the message is only informational. */
  readonly isInformational?: boolean;
}

/** Highest server ID. A session ID reserves one byte for the server ID. */
export const maxSid = 255;
const problemFileName = "members.trouble";

/** Reports a persistent problem by logging it once and writing it to a file in dataDir for `zabra doctor`. */
export class ProblemReporter {
  readonly #file: string;
  readonly #log: Pick<Log, "info" | "warn">;
  readonly #reportDelayMs: number;
  #problemStartMs = Infinity;
  #isInformational = false;
  #reportedProblem: ScalingProblem | null = null;

  /**
   * @param reportDelayMs How long a problem must persist before it is reported. Brief problems are normal
   * during startup or reconfiguration.
   */
  constructor(dataDir: string, log: Pick<Log, "info" | "warn">, reportDelayMs: number) {
    this.#file = join(dataDir, problemFileName);
    this.#log = log;
    this.#reportDelayMs = reportDelayMs;
    this.#persist(null);
  }

  /** Records the current problem, or null if there is none. */
  update(problem: ScalingProblem | null): void {
    const isInformational = problem?.isInformational === true;
    const isDowngraded = this.#reportedProblem?.isInformational !== true && isInformational;
    if (this.#reportedProblem !== null && (problem === null || isDowngraded)) {
      this.#log.info("the previously reported membership problem is resolved");
      this.#persist((this.#reportedProblem = null));
    }
    if (problem === null || isInformational !== this.#isInformational) this.#problemStartMs = Infinity;
    this.#isInformational = isInformational;
    if (problem === null) return;
    this.#problemStartMs = Math.min(this.#problemStartMs, monotonicMs());
    const previousProblem = this.#reportedProblem;
    if (monotonicMs() - this.#problemStartMs < this.#reportDelayMs) return;
    if (previousProblem?.reason === problem.reason && previousProblem.hint === problem.hint) return;
    const { text } = new Notice("warn", problem.reason, problem.hint);
    if (!isInformational) this.#log.warn(text);
    else if (previousProblem === null) this.#log.info(text);
    this.#persist((this.#reportedProblem = problem));
  }

  #persist(problem: ScalingProblem | null): void {
    try {
      if (problem === null) rmSync(this.#file, { force: true });
      else {
        const { reason, hint, loss = "", isInformational = false } = problem;
        const lines = [reason, hint, loss, isInformational ? "note" : ""];
        writeFileSync(this.#file, lines.map((line) => `${line.replaceAll("\n", " ")}\n`).join(""));
      }
    } catch (error) {
      this.#log.warn(
        `cannot write ${this.#file}, so zabra doctor may show stale information: ${getErrorMessage(error)}`,
      );
    }
  }
}

/** Returns the last problem that the server recorded in this data directory, or null if there is none. */
export function readProblem(dataDir: string): ScalingProblem | null {
  const [reason, hint = "", loss = "", severity] = readSystemFile(join(dataDir, problemFileName)).split("\n");
  if (reason === "") return null;
  return { reason, hint, isInformational: severity === "note", ...(loss === "" ? {} : { loss }) };
}

/**
 * Converts an error from a `SizeSource` query to a `ScalingProblem`. Rethrows any error that is not a
 * `ZabraError`.
 */
export function errorToProblem(error: unknown, consequence: string): ScalingProblem {
  if (!(error instanceof ZabraError)) throw error;
  return { reason: `${consequence}, because ${error.reason}`, hint: error.advice };
}

/** Formats server IDs, as in "server 4" or "servers 4, 5". */
export function formatServerIds(sids: readonly bigint[]): string {
  return `server${sids.length === 1 ? "" : "s"} ${sids.toSorted((a, b) => Number(a - b)).join(", ")}`;
}

/** Returns the server IDs from 1 to `count`. */
export function getSidsUpTo(count: number): bigint[] {
  return Array.from({ length: count }, (_, index) => BigInt(index + 1));
}
