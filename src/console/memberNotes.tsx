import type { JSX } from "preact";
import { feeds, type FedMember } from "./leaderFeed.ts";
import { ownFeed } from "./pageFeed.ts";
import { clockTime } from "./timeWords.ts";

/** A member, and why a question to it has failed. */
type AskedMember = FedMember & { readonly error?: string | null };

/** Names the other members that cannot be asked. The status bar covers the page's own. */
export function Unasked({ members = feeds.value }: { members?: readonly AskedMember[] }): JSX.Element[] {
  const others = members.filter(({ feed }) => feed !== ownFeed);
  return [...Map.groupBy(others, ({ feed, error }) => feed.trouble.value ?? error)].flatMap(([why, group]) =>
    why ? <p key={why}>{`No data from ${named(group)}: ${why}.`}</p> : [],
  );
}

/** Names the members that have started after a time, in ms since 1970, and what they have lost by that. */
export function Restarts(props: { after: number; members?: readonly FedMember[] }): JSX.Element | null {
  const startOf = ({ feed }: FedMember): number => feed.server.value?.keptSince ?? 0;
  const restarted = (props.members ?? feeds.value).filter((member) => startOf(member) > props.after);
  if (restarted.length === 0) return null;
  const byTime = Map.groupBy(restarted, (member) => clockTime(startOf(member)));
  const starts = Array.from(byTime, ([time, group]) => `${named(group)} started at ${time}`);
  return <p>{`Metrics, elections and write traces reset on restart: ${starts.join("; ")}.`}</p>;
}

function named(members: readonly FedMember[]): string {
  if (feeds.value.length === 1) return "the server";
  return `member${members.length > 1 ? "s" : ""} ${members.map(({ id }) => id).join(", ")}`;
}
