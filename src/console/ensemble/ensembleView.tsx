import { computed, useComputed, useSignal, useSignalEffect, type Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import type { Member } from "../../core/stats/feedForm.ts";
import { BreakButtons } from "../faults/breakButtons.tsx";
import { staged } from "../faults/stageLink.ts";
import { agoWords, clockTime, shortMs } from "../timeWords.ts";
import { isZxid } from "../happenings.ts";
import { ensemble, feeds } from "../leaderFeed.ts";
import { feedLogin, happenings } from "../pageFeed.ts";
import type { ShownServer } from "../memberFeed.ts";
import { place } from "../pagePlace.ts";
import { route } from "../pageRoute.ts";
import { login } from "../pageSession.ts";
import { Restarts, Unasked } from "../memberNotes.tsx";
import { LinkedWrite, type PastTxn } from "./linkedWrite.tsx";
import { electionsOf, keyOf, linkedElection, listedElections, storyTitles } from "./pastElections.ts";
import { MemberTable } from "./memberTable.tsx";
import { isStill, Stage } from "./stage.tsx";
import { Steps, StoryControls } from "./storyControls.tsx";
import { StoryPlayer, type Told } from "./storyPlayer.ts";

/** The elections of all members. */
export const elections = computed(() =>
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

/** The member table, and below it the replay and the fault injection panel. */
export function EnsembleView(): JSX.Element {
  const now = ensemble.value;
  const members = now?.members.map(asStaged) ?? [];
  const url = place.value.breaking;
  return (
    <div class="page">
      {now !== null && <MemberTable id={now.id} members={members} />}
      {now !== null && <Replay now={{ ...now, members }} />}
      {url !== undefined && <BreakButtons url={url} />}
    </div>
  );
}

/** The fault controller knows the members' roles even if the page cannot reach them. */
function asStaged(member: Member, index: number): Member {
  const known = staged.value?.members[index];
  if (known?.state === "stopped") return { ...member, role: "gone" };
  if (known?.state !== "running" || member.role !== "unknown") return member;
  return { ...member, role: known.role ?? "looking" };
}

/** Replays a write or an election in slow motion. */
function Replay({ now }: { now: ShownServer }): JSX.Element {
  // A story may have paths that the next reader may not know.
  const player = useMemo(() => new StoryPlayer(isStill), [login.value]);
  useEffect(() => () => player.close(), [player]);
  const past = useSignal<PastTxn | null>(null);
  const titles = useComputed(() => {
    const txns = happenings.value.filter((event) => event.kind === "txn");
    const latest = ensemble.value;
    if (latest === null) return [];
    if (past.value !== null && !txns.some(({ zxid }) => zxid === past.value?.zxid)) txns.unshift(past.value);
    const listed = listedElections(elections.value, latest.id, linked.value);
    return storyTitles(latest, txns, listed, chosen.value, feedLogin.value?.session);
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
  const told = player.told.value;
  return (
    <section class="panel ensemble-story" aria-label="Replay">
      <StoryControls player={player} titles={titles} />
      <LinkNote past={past} />
      <p class="ensemble-sentence" aria-live="polite">
        {player.scene.value?.sentence ?? calmSentence(now)}
      </p>
      <Stage members={now.members} player={player} />
      <Steps player={player} />
      <footer>{told === null ? "Showing the current state." : describeReplay(told, now.at)}</footer>
    </section>
  );
}

/** Fetches the write that the address names, and says why a story is not the one of the address. */
function LinkNote({ past }: { past: Signal<PastTxn | null> }): JSX.Element | null {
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
    <div class="note warning">
      <p>
        {self === undefined
          ? "No reachable member has a record of this election."
          : `Member ${member} has not reported this election. Showing the view of member ${self}.`}
      </p>
      <Unasked members={named} />
      <Restarts after={Number(at)} members={named} />
    </div>
  );
}

/** A replay is always behind the present, so it states when the event happened. */
function describeReplay({ title, scenes, isOpen }: Told, nowMs: number): string {
  const ms = scenes.findLast(({ afterMs }) => afterMs !== null)?.afterMs ?? null;
  const duration = isOpen ? " Still in progress." : ms === null ? "" : ` Actual duration: ${shortMs(ms)}.`;
  return `Slow-motion replay of ${clockTime(title.at)} (${agoWords(title.at, nowMs)}).${duration}`;
}

/** Describes the current state while nothing is being replayed. */
function calmSentence({ role, members, epoch, guest }: ShownServer): string {
  const leader = members.find((member) => member.role === "leader");
  if (epoch === undefined) return "This server is loading its data.";
  const hint = guest === undefined ? "Change a znode to see the write here." : "The next write appears here.";
  if (leader?.silentMs !== undefined) return `The leader, member ${leader.id}, is not responding.`;
  if (leader !== undefined) return `Member ${leader.id} leads epoch ${leader.epoch ?? epoch}. ${hint}`;
  if (role === "looking" || role === "read-only") return "This member has no leader.";
  return role === "unknown" ? "This server is not responding." : hint;
}
