import type { JSX } from "preact";
import { clockTime, lastingWords } from "../timeWords.ts";
import { ensemble, feeds } from "../leaderFeed.ts";
import type { MemberFeed } from "../memberFeed.ts";
import { silentSince } from "../pageFeed.ts";
import { electionMsMax, missingWords, searchWords } from "./outageWords.ts";

/** Says above every view what is wrong with the server, in numbers. Nothing while all is well. */
export function OutageNote(): JSX.Element | null {
  const since = silentSince.value;
  const own = ensemble.value;
  const feed = witness();
  const other = feed?.server.value ?? null;
  const aloneMs = own?.search?.forMs ?? 0;
  // A member that is cut off cannot tell that from an outage of all. The page can, if it hears a leader.
  const isLeaderHeard = other?.role === "leader" && (feed?.quietMs ?? 0) < aloneMs - electionMsMax / 3;
  const isCutOff = aloneMs > electionMsMax && isLeaderHeard;
  const now = since !== null || isCutOff ? other : own;
  const search =
    now?.search === undefined
      ? null
      : searchWords(now.search, now.at, now.members.length > now.search.voters, now.keptSince);
  const missing = now === null || now.search !== undefined ? null : missingWords(now.members, now.at);
  const concerns = (now?.concerns ?? []).map((text) => `${text.slice(0, 1).toUpperCase()}${text.slice(1)}.`);
  if (since === null && !isCutOff && search === null && missing === null && concerns.length === 0)
    return null;
  return (
    <section class="outage-note" aria-label="Outage" tabIndex={0}>
      {since !== null && (
        <p class="note bad" role="status">
          {`This server has been silent since ${clockTime(since)}. What the page shows of it is from then.`}
          {now !== null && ` Member ${now.id} answers, and is ${now.role}.`}
        </p>
      )}
      {isCutOff && (
        <p class="note bad">
          {`This member has had no leader for ${lastingWords(aloneMs)}. `}
          <span role="status">{`It does not reach member ${other.id}, which leads.`}</span>
        </p>
      )}
      {search !== null && (
        <p class="note bad">
          {search.lasting} <span role="status">{search.rest}</span>
        </p>
      )}
      {missing !== null && (
        <p class="note warning" role="status">
          {missing}
        </p>
      )}
      {concerns.map((text, i) => (
        <p key={i} class="note warning">
          {text}
        </p>
      ))}
    </section>
  );
}

/** Returns the feed of a member that answers. A leader knows the most. */
function witness(): MemberFeed | undefined {
  const heard = feeds.value.map(({ feed }) => feed).filter(({ trouble }) => trouble.value === null);
  return heard.find(({ server }) => server.value?.role === "leader") ?? heard[0];
}
