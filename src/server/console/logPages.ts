import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { logZxid } from "../../core/storage/fileNames.ts";
import { errorCode } from "../../core/thrown.ts";
import { LogWalk, type RecordHead, type RecordPart } from "./logWalk.ts";

/** Initial number of records between two marks (sparse index entries) in a file. */
const markStep = 64;
/** Maximum number of marks per file, and of files whose marks are cached: 0.5 MB in total. */
const marksMax = 1024;
const filesMax = 4;

/** The information about a transaction that is available from the log. */
export interface LoggedTxn extends Omit<RecordHead, "offset"> {
  readonly parts: readonly RecordPart[];
}

/** The range of transactions to read: none with a zxid above `until`, and none later than `at`. */
export interface LogPlace {
  /** Selects the first `count` transactions after this zxid. Null selects the last `count`. */
  readonly after: bigint | null;
  readonly until: bigint;
  /** In ms since the Unix epoch. */
  readonly at: number;
  readonly count: number;
}

type Mark = Pick<RecordHead, "offset" | "zxid" | "at">;

/** A sparse index of every `step`-th record in the part of a file that has been read. */
interface Marks {
  step: number;
  all: Mark[];
}

/**
 * Reads a range of consecutive transactions from the logs of a running server. Log files have no index, so
 * the first read of a file scans the record headers and saves marks from which later reads can start.
 */
export class LogPages {
  readonly #folder: string;
  readonly #marks = new Map<string, Marks>();
  /** Total bytes read from the files. */
  readBytes = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Resolves to the transactions, oldest first. Rejects if a file is unreadable or corrupt. */
  async read(place: LogPlace, isWanted: () => boolean): Promise<LoggedTxn[]> {
    const { after, until, count } = place;
    const files = (await readdir(this.#folder))
      .flatMap((name) => {
        const zxid = logZxid(name);
        return zxid === null || zxid > until ? [] : [{ name, zxid }];
      })
      .sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
    const first = after === null ? 0 : files.findLastIndex(({ zxid }) => zxid <= after);
    let found: LoggedTxn[] = [];
    for (const { name } of after === null ? files.toReversed() : files.slice(Math.max(0, first))) {
      if (found.length >= count || !isWanted()) break;
      // Files may overlap.
      const rest =
        after === null
          ? { until: (found[0]?.zxid ?? until + 1n) - 1n }
          : { after: found.at(-1)?.zxid ?? after };
      const more = await this.#readFile(name, { ...place, ...rest, count: count - found.length }, isWanted);
      found = after === null ? [...more, ...found] : [...found, ...more];
    }
    return found;
  }

  async #readFile(name: string, place: LogPlace, isWanted: () => boolean): Promise<LoggedTxn[]> {
    // A purge may have removed the file since it was listed.
    const file = await open(join(this.#folder, name), "r").catch((error: unknown) => {
      if (errorCode(error) === "ENOENT") return null;
      throw error;
    });
    if (file === null) return [];
    const walk = new LogWalk(file, name);
    try {
      const txns: LoggedTxn[] = [];
      for (const head of await headsOf(walk, this.#marksOf(name), place, isWanted)) {
        const { offset: _, ...txn } = head;
        txns.push({ ...txn, parts: await walk.partsOf(head) });
      }
      return txns;
    } finally {
      this.readBytes += walk.readBytes;
      await file.close();
    }
  }

  #marksOf(name: string): Marks {
    const marks = this.#marks.get(name) ?? { step: markStep, all: [] };
    this.#marks.delete(name);
    this.#marks.set(name, marks);
    const [oldest] = this.#marks.keys();
    if (this.#marks.size > filesMax) this.#marks.delete(oldest);
    return marks;
  }
}

/** Returns the headers of the requested records in one file, adding marks as it scans. */
async function headsOf(
  walk: LogWalk,
  marks: Marks,
  place: LogPlace,
  isWanted: () => boolean,
): Promise<RecordHead[]> {
  const { after, until, at, count } = place;
  const isBefore = (mark: Mark): boolean => mark.zxid <= (after ?? until) && mark.at <= at;
  const back = after === null ? Math.ceil(count / marks.step) : 0;
  const start = Math.max(0, marks.all.findLastIndex(isBefore) - back);
  let number = start * marks.step;
  let heads: RecordHead[] = [];
  await walk.each(marks.all[start]?.offset, (head) => {
    if (head.zxid > until || head.at > at) return false;
    if (number++ === marks.all.length * marks.step) addMark(marks, head);
    if (after === null || head.zxid > after) heads.push(head);
    if (heads.length > 2 * count) heads = heads.slice(-count);
    return head.zxid < until && (after === null || heads.length < count) && isWanted();
  });
  return heads.slice(-count);
}

function addMark(marks: Marks, { offset, zxid, at }: Mark): void {
  if (marks.all.push({ offset, zxid, at }) <= marksMax) return;
  marks.all = marks.all.filter((_, i) => i % 2 === 0);
  marks.step *= 2;
}
