import type { JSX } from "preact";
import { feeds, type FedMember } from "./leaderFeed.ts";
import { ownFeed } from "./pageFeed.ts";
import { clockTime } from "./timeWords.ts";

/** A member, and why a question to it has failed. */
type AskedMember = FedMember & { readonly error?: string | null };

/** Names the other members that cannot be asked. The note above the page tells of the page's own. */
export function Unasked({
  members = feeds.value,
}: {
  readonly members?: readonly AskedMember[];
}): JSX.Element {
  const byReason = new Map<string, number[]>();
  for (const { id, feed, error } of members) {
    const why = feed.trouble.value ?? error ?? null;
    if (why !== null && feed !== ownFeed) byReason.set(why, [...(byReason.get(why) ?? []), id]);
  }
  return (
    <>
      {Array.from(byReason, ([why, ids]) => (
        <p key={why} class="note warning">
          {`Member${ids.length > 1 ? "s" : ""} ${ids.join(", ")} cannot be asked: ${why}.`}
        </p>
      ))}
    </>
  );
}

/** Names the members that have started after a time, in ms since 1970, and what they have lost by that. */
export function Restarts({ after, members = feeds.value }: RestartsForm): JSX.Element | null {
  const starts = members.flatMap(({ id, feed }) => {
    const { keptSince = 0 } = feed.server.value ?? {};
    const who = feeds.value.length > 1 ? `Member ${id}` : "The server";
    return keptSince > after ? `${who} started at ${clockTime(keptSince)}. ` : [];
  });
  if (starts.length === 0) return null;
  return <p class="note">{starts}A start loses the figures, votes and steps of writes from before it.</p>;
}

interface RestartsForm {
  readonly after: number;
  readonly members?: readonly FedMember[];
}
