import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseHex } from "../../../protocol/longs.ts";
import type { AskTransactions } from "../../core/stats/feedForm.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { FeedRecorder } from "./feedRecorder.ts";
import { LogPages, type LoggedTxn, type LogPlace } from "./logPages.ts";
import type { WatchedTxn } from "./txnWatch.ts";

/** Maximum number of transactions per response. */
const countMax = 100;

/**
 * Looks up past transactions for all consoles of a server. Transactions come from the log on disk, and their
 * steps from memory.
 */
export class PastTxns {
  readonly #source: OperationsSource;
  readonly #recorder: FeedRecorder;
  #log: LogPages | null = null;
  /** Number of vote and role entries when the log was first read. */
  #entryCount = 0;
  /** Serializes log reads, so that at most one competes with clients for the disk. */
  #reading: Promise<unknown> = Promise.resolve();

  constructor(source: OperationsSource, recorder: FeedRecorder) {
    this.#source = source;
    this.#recorder = recorder;
  }

  /**
   * Members started by `zabra dev --servers` have a data directory, but it exists only on a simulated disk.
   */
  get hasLog(): boolean {
    const { memoryOnly, dataLogDir } = this.#source.config.disk;
    return !memoryOnly && existsSync(dataLogDir);
  }

  /**
   * Resolves to the transactions, oldest first. Rejects if the log cannot be read.
   *
   * @param isWanted Returns whether the page is still connected.
   */
  async read(
    question: AskTransactions,
    isWanted: () => boolean,
  ): Promise<readonly (WatchedTxn | LoggedTxn)[]> {
    const count = Math.min(question.count, countMax);
    const { core, peer } = this.#source.machines;
    // The log may end with proposals that are never committed.
    const applied = core?.lastProcessedZxid ?? peer?.lastZxid ?? -1n;
    const until = parseHex(question.until ?? "") ?? applied;
    const after = parseHex(question.after ?? "");
    const place = { after, until: until < applied ? until : applied, at: question.at ?? Infinity, count };
    if (count === 0) return [];
    if (!this.hasLog) return this.#ofMemory(place);
    const reading = this.#reading.then(() => this.#pages().read(place, isWanted));
    this.#reading = reading.catch(() => undefined);
    const logged = await reading;
    const kept = new Map(this.#committed().map((txn) => [txn.zxid, txn]));
    return logged.map((txn) => kept.get(txn.zxid) ?? txn);
  }

  #committed(): readonly WatchedTxn[] {
    return this.#recorder.txns.filter(({ isCommitted }) => isCommitted);
  }

  #ofMemory({ after, until, at, count }: LogPlace): readonly WatchedTxn[] {
    const all = this.#committed().filter((txn) => txn.zxid <= until && txn.at <= at);
    return after === null ? all.slice(-count) : all.filter(({ zxid }) => zxid > after).slice(0, count);
  }

  /** A new leader may truncate the log, so cached offsets are valid only until the next election. */
  #pages(): LogPages {
    const { memberLog, config } = this.#source;
    if (this.#log === null || memberLog.count !== this.#entryCount)
      this.#log = new LogPages(join(config.disk.dataLogDir, "version-2"));
    this.#entryCount = memberLog.count;
    return this.#log;
  }
}
