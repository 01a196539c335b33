import { clearTimeout, setTimeout } from "../../../node/realTime.ts";
import type { Verdict } from "./verdict.ts";

/** Queries a CRL or an OCSP responder for a certificate's revocation status. Never rejects. */
export type Source = () => Promise<Verdict>;

/**
 * Queries the sources in order until one returns a definitive status. If a source does not respond within
 * `silenceMs`, the following sources are queried concurrently, and the first definitive status wins.
 */
export async function firstToTell(sources: readonly Source[], silenceMs: number): Promise<Verdict> {
  const [ask, ...others] = sources;
  if (ask === undefined) return { is: "unknown", why: "" };
  const answer = ask();
  const inTime = await within(answer, silenceMs);
  if (inTime !== null && inTime.is !== "unknown") return inTime;
  const later = firstToTell(others, silenceMs);
  return inTime === null ? eitherOf(answer, later) : both(inTime, await later);
}

/** Resolves with the result, or with null if it takes longer than `ms`. */
function within(answer: Promise<Verdict>, ms: number): Promise<Verdict | null> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(null), ms);
    void answer.then((verdict) => {
      clearTimeout(timer);
      resolve(verdict);
    });
  });
}

async function eitherOf(one: Promise<Verdict>, other: Promise<Verdict>): Promise<Verdict> {
  const first = await Promise.race([one, other]);
  return first.is === "unknown" ? both(await one, await other) : first;
}

/** Returns whichever result is definitive. If neither is, combines the reasons of both. */
function both(one: Verdict, other: Verdict): Verdict {
  if (one.is !== "unknown") return one;
  if (other.is !== "unknown") return other;
  return { is: "unknown", why: [one.why, other.why].filter((why) => why !== "").join("; ") };
}
