import type { JSX } from "preact";
import { feeds, type FedMember } from "./leaderFeed.ts";
import { ownFeed } from "./pageFeed.ts";
import { clockTime } from "./timeWords.ts";

/** A member, and why a question to it has failed. */
type AskedMember = FedMember & { readonly error?: string | null };

/** Names the other members that cannot be asked. The status bar covers the page's own. */
export function Unasked({
  members = feeds.value,
}: {
  readonly members?: readonly AskedMember[];
}): JSX.Element {
  const byReason = new Map<string, number[]>();
  for (const { id, feed, error } of members) {
    const why = feed.trouble.value ?? error ?? null;
    if (why !== null && feed !== ownFeed) add(byReason, why, id);
  }
  return (
    <>
      {Array.from(byReason, ([why, ids]) => (
        <p key={why}>{`No data from ${named(ids)}: ${why}.`}</p>
      ))}
    </>
  );
}

/** Names the members that have started after a time, in ms since 1970, and what they have lost by that. */
export function Restarts({ after, members = feeds.value }: RestartsForm): JSX.Element | null {
  const byTime = new Map<string, number[]>();
  for (const { id, feed } of members) {
    const { keptSince = 0 } = feed.server.value ?? {};
    if (keptSince > after) add(byTime, clockTime(keptSince), id);
  }
  if (byTime.size === 0) return null;
  const starts = Array.from(byTime, ([time, ids]) => `${named(ids)} started at ${time}`);
  return <p>{`Metrics, elections and write traces reset on restart: ${starts.join("; ")}.`}</p>;
}

function add(idsByText: Map<string, number[]>, text: string, id: number): void {
  idsByText.set(text, [...(idsByText.get(text) ?? []), id]);
}

function named(ids: readonly number[]): string {
  if (feeds.value.length === 1) return "the server";
  return `member${ids.length > 1 ? "s" : ""} ${ids.join(", ")}`;
}

interface RestartsForm {
  readonly after: number;
  readonly members?: readonly FedMember[];
}
