import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { clockTime, formatStale, numberText, shortMs } from "../timeWords.ts";
import type { SessionMoment } from "../../core/stats/feedForm.ts";
import { nameText } from "../nameText.ts";
import { ownFeed } from "../pageFeed.ts";
import { hrefOf, hrefOfZnode } from "../pageRoute.ts";
import { Icon } from "../parts.tsx";
import { useAnswers } from "../useAnswer.ts";
import { stateText } from "./sessionTable.tsx";

const refreshMs = 1000;

/** One session: what it holds, and what has happened to it. */
export function SessionPanel({ id }: { id: string }): JSX.Element {
  const all = useAnswers("session", { id }, refreshMs);
  const own = all.find(({ feed }) => feed === ownFeed);
  const fresh = all.filter(({ answer, error }) => answer !== null && error === null);
  // The member with its connection knows the most, or else the one that had it.
  const best =
    fresh.find(({ answer }) => answer?.session.state === "connected") ??
    fresh.find(({ answer }) => answer?.session.address !== undefined) ??
    (own?.error === null ? own : (fresh.at(0) ?? own));
  const { id: via = 0, answer = null, at = 0, error = null } = best ?? {};
  const session = answer?.session;
  const ephemeralPaths = (own?.answer ?? answer)?.ephemeralPaths ?? [];
  const more = (session?.ephemerals ?? 0) - ephemeralPaths.length;
  const moments = all.flatMap(({ id: member, answer: told }) =>
    (told?.timeline ?? []).map((moment) => (all.length > 1 ? { ...moment, member } : moment)),
  );
  const timeline = inOrder(moments);
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => () => leave(panel.current, id), []);
  return (
    <aside ref={panel} class="panel sessions-panel" aria-label={`Session ${id}`}>
      <header>
        <h2 class="mono">{id}</h2>
        <a href={hrefOf("sessions")} aria-label="Close">
          <Icon path="m5 5 10 10M15 5 5 15" />
        </a>
      </header>
      {error !== null && <p class="note warning">{formatStale(error, answer === null ? null : at)}</p>}
      {answer && session && (
        <>
          <dl class="facts">
            <dt>State</dt>
            <dd>
              {stateText(best !== own && session.state === "connected" ? { state: "away", via } : session)}
            </dd>
            <dt>Client</dt>
            <dd>{session.address ?? "unknown"}</dd>
            <dt>Timeout</dt>
            <dd>{session.timeoutMs === 0 ? "unknown" : shortMs(session.timeoutMs)}</dd>
            <dt>Ephemerals</dt>
            <dd>
              {session.ephemerals === 0 && "none"}
              {ephemeralPaths.map((path) => (
                <a key={path} class="mono" href={hrefOfZnode(path)}>
                  {nameText(path)}
                </a>
              ))}
              {more > 0 && `${ephemeralPaths.length > 0 ? "and " : ""}${numberText(more)} more`}
            </dd>
          </dl>
          <h3>Timeline</h3>
          {session.state === "away" && <p class="faint">Activity on other members may be missing.</p>}
          <ol class="sessions-moments" aria-label="Timeline">
            {timeline.toReversed().map((moment, i) => (
              <Moment key={timeline.length - i} moment={moment} />
            ))}
          </ol>
          {!timeline.some(({ event }) => event === "created") && (
            <p class="faint">
              Events before {clockTime(answer.notedSince)} were not recorded, because no console was open.
            </p>
          )}
        </>
      )}
    </aside>
  );
}

/** A moment, and in an ensemble the member that has noted it. */
type MemberMoment = SessionMoment & { readonly member?: number };

/** All members note the end of a session. Only the leader knows whether it has expired. */
function inOrder(moments: readonly MemberMoment[]): MemberMoment[] {
  const end =
    moments.find(({ event }) => event === "expired") ?? moments.find(({ event }) => event === "closed");
  return moments
    .filter((moment) => moment === end || (moment.event !== "closed" && moment.event !== "expired"))
    .toSorted((a, b) => a.at - b.at);
}

/** Gives the keyboard back to the session's row, if it is in the panel that goes. */
function leave(panel: HTMLElement | null, id: string): void {
  if (panel?.contains(document.activeElement) !== true) return;
  document
    .querySelector<HTMLElement>(`td a[href="${hrefOf("sessions", [id])}"]`)
    ?.focus({ preventScroll: true });
}

/** What happened, as a reader says it, and how it looks. */
const momentWords: Readonly<Record<SessionMoment["event"], readonly [text: string, tone: string]>> = {
  created: ["session created", ""],
  connected: ["connected", "good"],
  disconnected: ["disconnected", "warning"],
  silent: ["unresponsive", "warning"],
  heard: ["responsive again", "good"],
  moved: ["moved to another member", ""],
  watchSet: ["watch set", "watch"],
  watchFired: ["watch fired", "watch"],
  closed: ["session closed", ""],
  expired: ["expired", "bad"],
};

function Moment({ moment }: { moment: MemberMoment }): JSX.Element {
  const [text, tone] = momentWords[moment.event];
  return (
    <li class={tone}>
      <time>{clockTime(moment.at)}</time>
      <div>
        {text} {moment.path !== undefined && <code>{nameText(moment.path)}</code>}
        {moment.member !== undefined && moment.event !== "closed" && (
          <span class="faint">{` (member ${moment.member})`}</span>
        )}
        {moment.why !== undefined && <p class="faint">{moment.why}</p>}
      </div>
    </li>
  );
}
