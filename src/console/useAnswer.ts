import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { errorText } from "../core/thrown.ts";
import { feeds, type FedMember } from "./leaderFeed.ts";
import type { Answers, MemberFeed, Question } from "./memberFeed.ts";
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
  const asked = useSignal({ key, byFeed: new Map<MemberFeed, Asked<Answers[What]>>() });
  const known = (feed: MemberFeed, now = asked.peek()): Asked<Answers[What]> =>
    (now.key === key ? now.byFeed.get(feed) : undefined) ?? nothing;
  const states = members.map(({ feed }) => [feed.meetings.value, feed.refusal.value, feed === ownFeed]);
  useEffect(() => {
    let isCurrent = true;
    const read = async (feed: MemberFeed, isFirst: boolean): Promise<void> => {
      const next = await feed.ask(what, question).then(
        (answer) => ({ answer, at: Date.now(), error: null }),
        (error: unknown) => ({ ...known(feed), error: errorText(error) }),
      );
      if (!isCurrent) return;
      const hasFailed = next.error !== null;
      const byFeed = new Map(
        members.map((each) => [each.feed, each.feed === feed ? next : known(each.feed)]),
      );
      if (!hasFailed || !isFirst) asked.value = { key, byFeed };
      const pauseMs = hasFailed ? Math.min(everyMs, isFirst ? firstRetryMs : retryMs) : everyMs;
      if (pauseMs < Infinity) setTimeout(() => isCurrent && void read(feed, false), pauseMs);
    };
    for (const { feed } of members)
      if (feed === ownFeed || feed.meetings.peek() > 0 || feed.refusal.peek() !== null) void read(feed, true);
    return () => void (isCurrent = false);
  }, [key, JSON.stringify(states)]);
  return members.map((member) => ({ ...member, ...known(member.feed, asked.value) }));
}
