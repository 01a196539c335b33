import { effect, signal, untracked, type Signal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import { errorText } from "../core/thrown.ts";
import { feeds, type FedMember } from "./leaderFeed.ts";
import type { Answers, Question } from "./memberFeed.ts";
import { ownFeed } from "./pageFeed.ts";
import { login } from "./pageSession.ts";

const retryMs = 1000;
/** A page that has just been loaded has no connection yet. */
const firstRetryMs = 200;

/** What the server has answered last. */
export interface Asked<A> {
  /** Null until there is an answer. */
  readonly answer: A | null;
  /** When it came, in ms since 1970. */
  readonly at: number;
  /** Why there is no newer one, as a sentence for the reader. Null if there is. */
  readonly error: string | null;
}

const nothing = { answer: null, at: 0, error: null };

/**
 * Asks a server while a component is shown, and again `everyMs`. With Infinity it asks again only after the
 * server was away. A question that fails is asked again, too: whatever was in its way may be over.
 */
export function useAnswer<What extends keyof Answers>(
  what: What,
  question: Question<What>,
  everyMs: number,
  feed = ownFeed,
): Asked<Answers[What]> {
  return useAnswers(what, question, everyMs, [{ id: 0, feed }])[0];
}

/** Does the same for several members, by default for all. */
export function useAnswers<What extends keyof Answers>(
  what: What,
  question: Question<What>,
  everyMs: number,
  members = feeds.value,
): readonly (Asked<Answers[What]> & FedMember)[] {
  // What one reader may know is nothing for the next one.
  const key = JSON.stringify([what, question, login.value]);
  const all = useMemo(
    () => members.map((member) => ({ ...member, asked: signal<Asked<Answers[What]>>(nothing) })),
    [key, members.length, ...members.map(({ feed }) => feed)],
  );
  useEffect(() => {
    const ends = all.map(({ feed, asked }) =>
      effect(() => {
        // Another member is asked when the page knows whether it answers.
        if (feed.meetings.value === 0 && feed !== ownFeed && feed.refusal.value === null) return undefined;
        return untracked(() => keepAsking(() => feed.ask(what, question), everyMs, asked));
      }),
    );
    return () => ends.forEach((end) => end());
  }, [all]);
  return all.map(({ id, feed, asked }) => ({ id, feed, ...asked.value }));
}

/** Returns what ends it. */
function keepAsking<A>(ask: () => Promise<A>, everyMs: number, asked: Signal<Asked<A>>): () => void {
  let isCurrent = true;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const read = async (isFirst: boolean): Promise<void> => {
    const next = await ask().then(
      (answer) => ({ answer, at: Date.now(), error: null }),
      (error: unknown) => ({ ...asked.peek(), error: errorText(error) }),
    );
    if (!isCurrent) return;
    const hasFailed = next.error !== null;
    if (!hasFailed || !isFirst) asked.value = next;
    const pauseMs = hasFailed ? Math.min(everyMs, isFirst ? firstRetryMs : retryMs) : everyMs;
    if (pauseMs < Infinity) timer = setTimeout(() => void read(false), pauseMs);
  };
  void read(true);
  return () => {
    isCurrent = false;
    clearTimeout(timer);
  };
}
