import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { clockTime, numberText, shortMs } from "../timeWords.ts";
import type { SessionAnswer, SessionMoment } from "../../core/stats/feedForm.ts";
import { nameText } from "../nameText.ts";
import { ownFeed } from "../pageFeed.ts";
import { hrefOf, hrefOfZnode } from "../pageRoute.ts";
import { useAnswers } from "../useAnswer.ts";
import { stateText } from "./sessionTable.tsx";

const refreshMs = 1000;

/** One session: what it holds, and what has happened to it. */
export function SessionPanel({ id }: { readonly id: string }): JSX.Element {
  const all = useAnswers("session", { id }, refreshMs);
  const own = all.find(({ feed }) => feed === ownFeed);
  const fresh = all.filter(({ answer, error }) => answer !== null && error === null);
  // The member with its connection knows the most, or else the one that had it.
  const best =
    fresh.find(({ answer }) => answer?.session.state === "connected") ??
    fresh.find(({ answer }) => answer?.session.address !== undefined) ??
    (own?.error === null ? own : (fresh.at(0) ?? own));
  const { answer = null, at = 0, error = null } = best ?? {};
  const moments = all.flatMap(({ id: member, answer: told }) =>
    (told?.timeline ?? []).map((moment) => ({ ...moment, ...(all.length > 1 ? { member } : {}) })),
  );
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => () => leave(panel.current, id), []);
  return (
    <aside ref={panel} class="sessions-panel" aria-label={`Session ${id}`}>
      <header>
        <h2 class="mono">{id}</h2>
        <a href={hrefOf("sessions")} class="sessions-close" aria-label="Close">
          <svg viewBox="0 0 20 20" aria-hidden="true">
            <path d="m5 5 10 10M15 5 5 15" />
          </svg>
        </a>
      </header>
      {error !== null && (
        <p class="note warning">
          {error}
          {answer !== null && `; this is from ${clockTime(at)}`}
        </p>
      )}
      {answer !== null && (
        <SessionFacts
          answer={{ ...answer, ephemeralPaths: own?.answer?.ephemeralPaths ?? answer.ephemeralPaths }}
          via={best === own ? undefined : best?.id}
          timeline={inOrder(moments)}
        />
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
  const links = document.querySelectorAll<HTMLElement>('[aria-label="Sessions"] td a');
  Array.from(links)
    .find((link) => link.textContent === id)
    ?.focus({ preventScroll: true });
}

interface SessionFactsForm {
  readonly answer: SessionAnswer;
  /** The member that has answered, unless it is the page's own. */
  readonly via: number | undefined;
  readonly timeline: readonly MemberMoment[];
}

function SessionFacts({
  answer: { session, notedSince, ephemeralPaths },
  via,
  timeline,
}: SessionFactsForm): JSX.Element {
  const more = session.ephemerals - ephemeralPaths.length;
  return (
    <>
      <dl class="sessions-facts">
        <dt>State</dt>
        <dd>
          {stateText(via !== undefined && session.state === "connected" ? { state: "away", via } : session)}
        </dd>
        <dt>Client</dt>
        <dd>{session.address ?? "not known here"}</dd>
        <dt>Timeout</dt>
        <dd>{session.timeoutMs === 0 ? "not known here" : shortMs(session.timeoutMs)}</dd>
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
      {session.state === "away" && <p class="faint">What its client does elsewhere is not known here.</p>}
      <ol class="sessions-moments" aria-label="Timeline">
        {timeline.toReversed().map((moment, i) => (
          <Moment key={timeline.length - i} moment={moment} />
        ))}
      </ol>
      {!timeline.some(({ event }) => event === "created") && (
        <p class="faint">
          What happened before {clockTime(notedSince)} is not known, because no console was open.
        </p>
      )}
    </>
  );
}

/** What happened, as a reader says it, and how it looks. */
const momentWords: Readonly<Record<SessionMoment["event"], readonly [text: string, tone: string]>> = {
  created: ["session begins", ""],
  connected: ["connected", "good"],
  disconnected: ["disconnected", "warning"],
  silent: ["silent", "warning"],
  heard: ["heard again", "good"],
  moved: ["moved to another member", ""],
  watchSet: ["watch set", "watch"],
  watchFired: ["watch fired", "watch"],
  closed: ["closed by its client", ""],
  expired: ["expired", "bad"],
};

function Moment({ moment }: { readonly moment: MemberMoment }): JSX.Element {
  const [text, tone] = momentWords[moment.event];
  return (
    <li class={tone}>
      <time>{clockTime(moment.at)}</time>
      <div>
        {text} {moment.path !== undefined && <code>{nameText(moment.path)}</code>}
        {moment.member !== undefined && moment.event !== "closed" && (
          <span class="faint">{` (member ${moment.member})`}</span>
        )}
        {moment.why !== undefined && <p>{moment.why}</p>}
      </div>
    </li>
  );
}
