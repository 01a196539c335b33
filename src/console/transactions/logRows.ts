import type { AskTransactions, TxnEvent } from "../../core/stats/feedForm.ts";
import { isZxid, type Happening } from "../happenings.ts";
import { momentOf } from "../timeWords.ts";

/** Transactions that the view asks for at a time. */
export const pageSize = 100;

/** Returns what an address asks for: `0x1a`, `after/0x1a` or a moment. Null for the present. */
export function placeOf([first = "", second]: readonly string[]): Pick<
  AskTransactions,
  "until" | "after" | "at"
> | null {
  if (isZxid(first)) return { until: first };
  if (first === "after" && isZxid(second)) return { after: second };
  const at = momentOf(first, Date.now());
  return at === null ? null : { at };
}

/** Returns rows for earlier transactions, with one that counts those that are missing between two. */
export function earlierRows(txns: readonly TxnEvent[]): Happening[] {
  const heard = { heardMs: -Infinity, members: [] };
  return txns.flatMap((txn, i): Happening[] => {
    const [before, zxid] = [BigInt(txns[Math.max(0, i - 1)].zxid), BigInt(txn.zxid)];
    const missing = before >> 32n === zxid >> 32n ? Number(zxid - before) - 1 : 0;
    const row = { ...txn, ...heard };
    return missing > 0 ? [{ kind: "counted", at: txn.at, txns: missing, ...heard }, row] : [row];
  });
}

/** Puts rows between others by their times. The others keep their order, whatever their clocks say. */
export function woven(rows: readonly Happening[], others: readonly Happening[]): Happening[] {
  const left = rows.toSorted((a, b) => a.at - b.at);
  const all: Happening[] = [];
  let next = 0;
  for (const other of others) {
    while (next < left.length && left[next].at <= other.at) all.push(left[next++]);
    all.push(other);
  }
  return [...all, ...left.slice(next)];
}
