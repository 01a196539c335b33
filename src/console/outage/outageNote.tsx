import type { JSX } from "preact";
import { clockTime } from "../timeWords.ts";
import { ensemble, feeds } from "../leaderFeed.ts";
import { silentSince, type ShownServer } from "../pageFeed.ts";
import { missingWords, searchWords } from "./outageWords.ts";

/** Says above every view what is wrong with the server, in numbers. Nothing while all is well. */
export function OutageNote(): JSX.Element | null {
  const since = silentSince.value;
  const now = since === null ? ensemble.value : witness();
  const search =
    now?.search === undefined
      ? null
      : searchWords(now.search, now.at, now.members.length > now.search.voters);
  const missing = now === null || now.search !== undefined ? null : missingWords(now.members, now.at);
  const concerns = (now?.concerns ?? []).map((text) => `${text.slice(0, 1).toUpperCase()}${text.slice(1)}.`);
  if (since === null && search === null && missing === null && concerns.length === 0) return null;
  return (
    <section class="outage-note" aria-label="Outage" tabIndex={0}>
      {since !== null && (
        <p class="note bad" role="status">
          {`This server has been silent since ${clockTime(since)}. What the page shows of it is from then.`}
          {now !== null && ` Member ${now.id} answers, and is ${now.role}.`}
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

/** Returns what another member says while the page's own is silent. A leader knows the most. */
function witness(): ShownServer | null {
  const heard = feeds.value.flatMap(({ feed }) =>
    feed.trouble.value === null ? (feed.server.value ?? []) : [],
  );
  return heard.find(({ role }) => role === "leader") ?? heard[0] ?? null;
}
