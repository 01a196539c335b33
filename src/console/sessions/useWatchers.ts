import type { WatchersAnswer } from "../../core/stats/feedForm.ts";
import { ownFeed } from "../pageFeed.ts";
import { useAnswers, type Asked } from "../useAnswer.ts";

/**
 * Asks all members who watches a znode, since each knows the watches of its own clients alone. The answer is
 * null until the page's own member has given one. `unasked` are the ids of those whose watchers are missing.
 */
export function useWatchers(
  path: string,
  everyMs: number,
): Asked<WatchersAnswer> & { readonly unasked: number[] } {
  const all = useAnswers("watchers", { path }, everyMs);
  const { answer = null, at = 0, error = null } = all.find(({ feed }) => feed === ownFeed) ?? {};
  const others = all.filter(({ feed }) => feed !== ownFeed);
  const told = others.flatMap((other) => (other.error === null ? (other.answer ?? []) : []));
  const unasked = others.flatMap((other) => (other.error !== null || other.answer === null ? other.id : []));
  if (answer === null) return { answer, at, error, unasked };
  const watchers = [answer, ...told].flatMap((each) => each.watchers);
  const total = told.reduce((sum, each) => sum + each.total, answer.total);
  return { answer: { ...answer, watchers, total }, at, error, unasked };
}
