import { readInt64 } from "../../core/znode/statLayout.ts";
import { logsIn, scanLog } from "./scanLog.ts";
import { formatHex } from "../../../protocol/longs.ts";
import type { StorageFolders } from "../../core/storage/findFiles.ts";
import { recordZxid } from "../../core/storage/zxidOrder.ts";
import { wallMs } from "../../node/realTime.ts";
import { sayProgress } from "./progressLine.ts";
import { recordBytesMax, timeAt } from "./storedState.ts";

/** The position of a point in time within a server's logs. */
export interface FoundTime {
  /** The last zxid at that time. Null if the logs start later. */
  readonly zxid: bigint | null;
  /** Whether any transaction is later than that time. */
  readonly isPassed: boolean;
  /** The earliest timestamp in the logs, or Infinity if there are no logs. */
  readonly firstMs: number;
  /** A warning that lists alternative zxids if timestamps run backward around that time. Null otherwise. */
  readonly doubt: string | null;
}

/**
 * Finds a point in time in the logs. Each leader assigns timestamps from its own clock, so they may run
 * backward. In that case, chooses the position that is consistent with the most transactions, with earlier
 * timestamps before it and later ones after it.
 */
export async function findTime(folders: StorageFolders, timeMs: number): Promise<FoundTime> {
  const place = new TimePlace(timeMs, wallMs());
  for (const { name, path } of await logsIn(folders.logs)) {
    sayProgress(`looking for the time in ${name}`);
    await scanLog(path, recordBytesMax, (bytes, start, end) => {
      if (end - start >= timeAt + 8)
        place.take(recordZxid(bytes, start, end), Number(readInt64(bytes, start + timeAt)));
    });
  }
  return place.found();
}

/** Finds the position of a point in time in a sequence of transactions. */
export class TimePlace {
  readonly #timeMs: number;
  readonly #nowMs: number;
  #firstMs = Infinity;
  /**
   * The number of earlier transactions so far minus the number of later ones, and the maximum of that value.
   */
  #balance = 0;
  #bestBalance = 0;
  #best: bigint | null = null;
  /** The last zxid before the first transaction that is later than the target time. */
  #beforeLater: bigint | null = null;
  #lastEarlier: bigint | null = null;
  #isPassed = false;

  constructor(timeMs: number, nowMs: number) {
    this.#timeMs = timeMs;
    this.#nowMs = Math.max(timeMs, nowMs);
  }

  /** Processes the next transaction. */
  take(zxid: bigint, atMs: number): void {
    this.#firstMs = Math.min(this.#firstMs, atMs);
    // Ignore timestamps in the future, which cannot be correct.
    if (atMs > this.#nowMs) return;
    if (atMs > this.#timeMs) {
      this.#isPassed = true;
      this.#balance--;
      return;
    }
    this.#lastEarlier = zxid;
    if (!this.#isPassed) this.#beforeLater = zxid;
    if (++this.#balance <= this.#bestBalance) return;
    this.#bestBalance = this.#balance;
    this.#best = zxid;
  }

  found(): FoundTime {
    const zxid = this.#best;
    const others = [this.#beforeLater, this.#lastEarlier].filter((other) => other !== null && other !== zxid);
    const doubt =
      others.length === 0
        ? null
        : `the times of transactions run backwards around ${new Date(this.#timeMs).toISOString()}: a clock was wrong. ` +
          `${zxid === null ? "" : `Taking the state after ${formatHex(zxid)}; `}it may also be that of ` +
          others.map((other) => `--zxid ${formatHex(other ?? 0n)}`).join(" or ");
    return { zxid, isPassed: this.#isPassed, firstMs: this.#firstMs, doubt };
  }
}
