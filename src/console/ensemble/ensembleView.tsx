import { computed, useComputed, useSignal, useSignalEffect, type Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { clockTime, agoWords } from "../timeWords.ts";
import { isZxid } from "../happenings.ts";
import { ensemble, feeds } from "../leaderFeed.ts";
import { feedLogin, happenings, type ShownServer } from "../pageFeed.ts";
import { route } from "../pageRoute.ts";
import { login } from "../pageSession.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { LinkedWrite, type PastTxn } from "./linkedWrite.tsx";
import { electionsOf, keyOf, linkedElection, listedElections, storyTitles } from "./pastElections.ts";
import { MemberTable } from "./memberTable.tsx";
import { isStill, Stage } from "./stage.tsx";
import { StoryControls } from "./storyControls.tsx";
import { isPast, StoryPlayer, type Told } from "./storyPlayer.ts";

/** The elections of all members. */
const elections = computed(() =>
  feeds.value.flatMap(({ id, feed }) =>
    electionsOf(feed.ballots.value, id, feed.server.peek()?.keptSince ?? 0),
  ),
);

/** Whether the page still waits for the first word of the member that the address names. */
const isAwaited = computed(() =>
  feeds.value.some(
    ({ id, feed }) =>
      String(id) === route.value.parts[1] && feed.meetings.value === 0 && feed.trouble.value === null,
  ),
);

/** The election that the address names: `#/ensemble/election/2/1769868239000`. */
const linked = computed(() => {
  const [kind, member, at] = route.value.parts;
  return kind === "election" && !isAwaited.value
    ? linkedElection(elections.value, Number(member), Number(at))
    : undefined;
});

/** The key of the story that the address names. */
const chosen = computed(() => (linked.value === undefined ? route.value.parts[0] : keyOf(linked.value)));

/** The members: a write or an election on the stage, and below it where each of them is. */
export function EnsembleView(): JSX.Element | null {
  // A story may have paths that the next reader may not know.
  const player = useMemo(() => new StoryPlayer(isStill), [login.value]);
  useEffect(() => () => player.close(), [player]);
  const past = useSignal<PastTxn | null>(null);
  const titles = useComputed(() => {
    const txns = happenings.value.filter((event) => event.kind === "txn");
    const now = ensemble.value;
    if (now === null) return [];
    if (past.value !== null && !txns.some(({ zxid }) => zxid === past.value?.zxid)) txns.unshift(past.value);
    const listed = listedElections(elections.value, now.id, linked.value);
    return storyTitles(now, txns, listed, chosen.value, feedLogin.value?.session);
  });
  useSignalEffect(() => player.offer(titles.value));
  // A link from a znode or from the log names a transaction, of which the feed may tell a moment later.
  const shown = useRef<string | undefined>(undefined);
  useSignalEffect(() => {
    const title = titles.value.find(({ key }) => key === chosen.value);
    if (title === undefined || shown.current === title.key) return;
    shown.current = title.key;
    player.choose(title);
  });
  const now = ensemble.value;
  if (now === null) return null;
  const told = player.told.value;
  const index = player.index.value;
  return (
    <div class="page ensemble">
      <LinkNote past={past} />
      <section class="ensemble-story" aria-label="What happens">
        <p class="ensemble-sentence" aria-live="polite">
          {told !== null && <time>{timeOf(told, now.at)}</time>}
          {player.scene.value?.sentence ?? calmSentence(now)}
        </p>
        <Stage
          members={now.members}
          isNow={told?.isOpen === true}
          scene={player.scene.value}
          before={told?.scenes[index - 1] ?? null}
          hasArrived={player.hasArrived.value}
          client={told?.client ?? null}
          zxid={told?.zxid ?? null}
        />
        <StoryControls player={player} titles={titles} />
      </section>
      <MemberTable server={now} />
    </div>
  );
}

/** Fetches the write that the address names, and says why a story is not the one of the address. */
function LinkNote({ past }: { readonly past: Signal<PastTxn | null> }): JSX.Element | null {
  const [first, member, at] = route.value.parts;
  if (first === undefined) return null;
  if (first !== "election") {
    const isHeard = happenings.value.some((event) => event.kind === "txn" && event.zxid === first);
    return isHeard || !isZxid(first) ? null : <LinkedWrite key={first} zxid={first} found={past} />;
  }
  const self = linked.value?.self;
  const named = feeds.value.filter(({ id }) => String(id) === member);
  if (String(self) === member || isAwaited.value) return null;
  return (
    <div class="ensemble-notes">
      <p class="note warning">
        {self === undefined
          ? "No member that answers has kept this election."
          : `Member ${member} does not tell this election. This is how member ${self} saw it.`}
      </p>
      <Unasked members={named} />
      <Restarts after={Number(at)} members={named} />
    </div>
  );
}

const minuteMs = 60_000;

/**
 * Says when a story was, if that is not now. An election is told more slowly than it was, so it is over while
 * the leader is still missing on the stage.
 */
function timeOf({ title, isOpen }: Told, now: number): string {
  if (!isPast(title) && (title.kind !== "election" || isOpen)) return "";
  // A screen reader would tell each second.
  const ago = now - title.at < minuteMs ? "" : `, ${agoWords(title.at, now)}`;
  return `${clockTime(title.at)}${ago}: `;
}

/** Says how things are while nothing happens. */
function calmSentence({ role, members, epoch, guest }: ShownServer): string {
  const leader = members.find((member) => member.role === "leader");
  if (epoch === undefined) return "This server is loading its data.";
  const hint =
    guest === undefined ? "Change a znode, and watch the write pass here." : "Its next write passes here.";
  if (leader?.silentMs !== undefined) return `Member ${leader.id} leads epoch ${epoch}, and is silent.`;
  if (leader !== undefined) return `Member ${leader.id} leads epoch ${epoch}. ${hint}`;
  if (role === "looking" || role === "read-only") return "This member has no leader.";
  return role === "unknown" ? "This server is silent." : hint;
}
