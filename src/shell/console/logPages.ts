import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { logZxid } from "../../core/storage/fileNames.ts";
import { errorCode } from "../../core/thrown.ts";
import { LogWalk, type RecordHead, type RecordPart } from "./logWalk.ts";

/** Records between two marks in a file, at first. */
const markStep = 64;
/** Marks in a file, and files whose marks are kept: 0.5 MB in all. */
const marksMax = 1024;
const filesMax = 4;

/** What the log tells of a transaction. */
export interface LoggedTxn extends Omit<RecordHead, "offset"> {
  readonly parts: readonly RecordPart[];
}

/** Which transactions are wanted: none above `until`, and none later than `at`. */
export interface LogPlace {
  /** The first `count` after this zxid. Null for the last `count`. */
  readonly after: bigint | null;
  readonly until: bigint;
  /** In ms since 1970. */
  readonly at: number;
  readonly count: number;
}

type Mark = Pick<RecordHead, "offset" | "zxid" | "at">;

/** Every `step`-th record of a file, as far as it was read. */
interface Marks {
  step: number;
  all: Mark[];
}

/**
 * Reads some transactions in a row from the logs of a running server. A log has no index. So the first look
 * into a file passes over the heads of its records and leaves marks, at which the next looks begin.
 */
export class LogPages {
  readonly #folder: string;
  readonly #marks = new Map<string, Marks>();
  /** Bytes that were read from the files so far. */
  readBytes = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Resolves with the transactions, oldest first. Rejects if a file cannot be read or is damaged. */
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
    // A purge may have removed it meanwhile.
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

/** Returns the wanted records of one file, and adds marks on the way. */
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
