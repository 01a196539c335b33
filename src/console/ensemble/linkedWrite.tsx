import type { Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { TxnEvent } from "../../core/stats/feedForm.ts";
import { joined, type Heard } from "../happenings.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { ownFeed, server } from "../pageFeed.ts";
import { hrefOf } from "../pageRoute.ts";
import { clockTime } from "../timeWords.ts";
import { useAnswers } from "../useAnswer.ts";
import { membersThen } from "./pastElections.ts";
import { txnTitle } from "./writeStory.ts";

export type PastTxn = TxnEvent & Heard;

interface LinkedWriteForm {
  readonly zxid: string;
  /** Gets the write if a member has kept its steps. */
  readonly found: Signal<PastTxn | null>;
}

/** Asks all members for a write that the page has not seen pass. Says why if it cannot be played. */
export function LinkedWrite({ zxid, found }: LinkedWriteForm): JSX.Element | null {
  const all = useAnswers("transactions", { until: zxid, count: 1 }, Infinity);
  const isWhole = all.every(({ answer, error }) => answer !== null || error !== null);
  const told = all.flatMap(({ answer }) => answer?.txns.filter((txn) => txn.zxid === zxid) ?? []);
  const kept = told.filter(({ isLogged }) => isLogged === undefined);
  const [txn] = joined([], kept, { heardMs: -Infinity, members: [] });
  useEffect(() => {
    if (isWhole && txn?.kind === "txn")
      found.value = { ...txn, members: membersThen(txn, server.peek()?.members ?? []) };
    return () => void (found.value = null);
  }, [isWhole, ...all.map(({ answer }) => answer)]);
  if (!isWhole || txn !== undefined) return null;
  const logged = told.find(({ path }) => path !== undefined) ?? told[0];
  const why = all.find(({ feed }) => feed === ownFeed)?.error ?? "no reachable member has a record of it";
  return (
    <div class="note warning">
      <p>
        {logged === undefined ? (
          `Transaction ${zxid} cannot be shown: ${why}.`
        ) : (
          <>
            <a href={hrefOf("transactions", [zxid])}>{`Transaction ${zxid}`}</a>
            {` is ${txnTitle(logged)}, at ${clockTime(logged.at)}. It cannot be replayed, because only a sample of writes is traced.`}
          </>
        )}
      </p>
      <Unasked members={all} />
      <Restarts after={logged?.at ?? Infinity} />
    </div>
  );
}
