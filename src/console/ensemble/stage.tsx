import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Member } from "../../core/stats/feedForm.ts";
import { staged } from "../faults/stageLink.ts";
import { formatRole } from "../parts.tsx";
import { textScale, withText } from "../textScale.ts";
import { quorumOf, type Mark, type Message, type Place, type Scene, type Tally } from "./scene.ts";
import {
  clientSize,
  messageSize,
  placed,
  stagePlan,
  wayBetween,
  type Point,
  type Size,
  type StagePlan,
} from "./stagePlan.ts";
import { travelMs, type StoryPlayer } from "./storyPlayer.ts";

const widthMin = 320;

/** Returns the width of an element, in pixels at the default text size. */
function useWidth(element: { readonly current: HTMLElement | null }): number {
  const width = useSignal(0);
  useLayoutEffect(() => {
    const { current } = element;
    if (current === null) return undefined;
    const measure = (): void => void (width.value = Math.round(current.clientWidth / textScale()));
    // With the size of the text, the height of the stage changes.
    const observer = new ResizeObserver(measure);
    observer.observe(current);
    measure();
    return () => observer.disconnect();
  }, []);
  return Math.max(width.value, widthMin);
}

/** The diagram of the messages between members. The caption says the same to screen readers. */
export function Stage({ members, player }: { members: readonly Member[]; player: StoryPlayer }): JSX.Element {
  // An open story is about the present, and not about the past.
  const { isOpen: isNow = false, client = null, zxid = null, scenes = [] } = player.told.value ?? {};
  const [scene, hasArrived] = [player.scene.value, player.hasArrived.value];
  // The marks of the previous scene stay on the cards until the messages arrive.
  const before = scenes[player.index.value - 1] ?? null;
  const box = useRef<HTMLDivElement>(null);
  const width = useWidth(box);
  const ids = members.map(({ id }) => id);
  const plan = stagePlan(width, ids);
  const leader = scene === null ? leaderOf(members) : scene.leader;
  const roles = new Map(members.map((member) => [member.id, roleIn(scene, isNow, member, leader)]));
  const present = ids.filter((id) => roles.get(id) !== "gone" && roles.get(id) !== "unknown");
  const messages = (scene?.messages ?? []).filter(({ to }) => roles.get(Number(to)) !== "gone");
  const tally = scene?.tally ?? null;
  // The connections: of all members with the leader, or of all with each other while they vote.
  const links = ids
    .flatMap((a, i) => ids.slice(i + 1).map((b) => [a, b]))
    .filter(
      (pair) =>
        isCut(pair[0], pair[1]) ||
        (pair.every((id) => present.includes(id)) && (leader === null || pair.includes(leader))),
    );
  const drawLink = (a: Place, b: Place): JSX.Element => {
    const [one, other] = [boxOf(plan, a), boxOf(plan, b)];
    const used = scene?.messages.find(({ from, to }) => (from === a && to === b) || (from === b && to === a));
    const style = isCut(a, b) ? "breaking-cut" : used?.kind;
    return <line key={`${a} ${b}`} class={style} x1={one.x} y1={one.y} x2={other.x} y2={other.y} />;
  };
  return (
    <div ref={box} class="ensemble-stage" style={{ height: withText(plan.height) }} aria-hidden="true">
      <svg class="ensemble-lines" viewBox={`0 0 ${width} ${plan.height}`} preserveAspectRatio="xMinYMin">
        {links.map(([a, b]) => drawLink(a, b))}
        {client !== null && drawLink("client", client.at)}
      </svg>
      {messages.map((message, i) => (
        <MessageFlight
          key={`${scene?.sentence} ${i}`}
          message={message}
          from={boxOf(plan, message.from)}
          to={boxOf(plan, message.to)}
          meetsAnother={messages.some(({ from, to }) => from === message.to && to === message.from)}
        />
      ))}
      {members.map((member) => (
        <MemberCard
          key={member.id}
          id={member.id}
          role={roles.get(member.id) ?? member.role}
          mark={
            (!hasArrived && messages.some(({ to }) => to === member.id) ? before : scene)?.marks.get(
              member.id,
            ) ?? {}
          }
          zxid={zxid}
          box={boxOf(plan, member.id)}
        />
      ))}
      {client !== null && (
        <div class="ensemble-client" style={placed(plan.client, clientSize)}>
          <span>client</span>
          <code>{client.session}</code>
        </div>
      )}
      {tally !== null && members.length > 1 && (
        <TallyDots tally={(hasArrived ? scene : before)?.tally ?? { ...tally, yes: 0 }} at={plan.tally} />
      )}
    </div>
  );
}

function leaderOf(members: readonly Member[]): number | null {
  return members.find(({ role }) => role === "leader" || role === "standalone")?.id ?? null;
}

function boxOf(plan: StagePlan, place: Place): Point & Size {
  if (place === "client") return { ...plan.client, ...clientSize };
  return { ...(plan.members.get(place) ?? plan.tally), ...plan.card };
}

/** In a scene of the past, a member has the role that it had then. */
function roleIn(
  scene: Scene | null,
  isNow: boolean,
  { id, role, isObserver }: Member,
  leader: number | null,
): Member["role"] {
  if (scene === null || role === "observer" || role === "standalone") return role;
  const { isGone, isUnknown, ballot } = scene.marks.get(id) ?? {};
  if (isGone === true || (isNow && role === "gone")) return "gone";
  if (isObserver === true) return "observer";
  // A member whose vote has not arrived may be following a leader on the other side of a partition.
  if (isUnknown === true) return isNow ? role : "unknown";
  if (leader === null) return isNow && ballot === undefined ? role : "looking";
  return id === leader ? "leader" : "follower";
}

function isCut(a: Place, b: Place): boolean {
  return staged.value?.members[Number(a) - 1]?.cutFrom.includes(Number(b)) === true;
}

interface MemberCardForm {
  readonly id: number;
  readonly role: Member["role"];
  readonly mark: Mark;
  /** Of the transaction that the mark is about. */
  readonly zxid: string | null;
  readonly box: Point & Size;
}

/** A member on the stage: its number, its role, and what it has of the write, or for whom it votes. */
function MemberCard({ id, role, mark, zxid, box }: MemberCardForm): JSX.Element {
  // A lone server has the id 0.
  const isPaused = staged.value?.members[Math.max(id, 1) - 1]?.state === "paused";
  return (
    <div class={`ensemble-member ${role}`} style={placed(box, box)}>
      <div class="ensemble-name">
        <b>{id}</b>
        {isPaused ? "paused" : formatRole(role)}
      </div>
      {mark.ballot !== undefined && (
        <div class="ensemble-log vote">
          votes for {mark.ballot.for} <code>{mark.ballot.zxid}</code>
        </div>
      )}
      {mark.entry !== undefined && role !== "gone" && (
        <div class={`ensemble-log ${mark.entry}`}>
          <code>{zxid}</code>
          {mark.entry === "received" ? "writing" : mark.entry}
        </div>
      )}
    </div>
  );
}

interface MessageFlightForm {
  readonly message: Message;
  readonly from: Point & Size;
  readonly to: Point & Size;
  /** Whether another message comes the other way. */
  readonly meetsAnother: boolean;
}

/** A message on its way. It stays beside the card that it has reached, where a reader finds it afterwards. */
function MessageFlight({ message, from, to, meetsAnother }: MessageFlightForm): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const size = messageSize(message.label);
  const [start, end] = wayBetween(from, to, size, meetsAnother);
  useLayoutEffect(() => {
    if (isStill()) return;
    // The compositor moves it by itself, without a layout.
    place.current?.animate(
      [
        { transform: placed(start, size).transform, opacity: 0 },
        { opacity: 1, offset: 0.15 },
        { transform: placed(end, size).transform, opacity: 1 },
      ],
      { duration: travelMs, easing: "cubic-bezier(0.45, 0, 0.25, 1)" },
    );
  }, []);
  return (
    <div ref={place} class={`ensemble-message ${message.kind}`} style={placed(end, size)}>
      {message.label}
    </div>
  );
}

/** Tells whether the reader wants nothing to move. */
export function isStill(): boolean {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

const tallySize = { width: 200, height: 56 };

/** How many say yes: a dot for each voter, filled for each yes, and a word once they are a majority. */
function TallyDots({ tally, at }: { tally: Tally; at: Point }): JSX.Element {
  const { yes, voters, what } = tally;
  const isEnough = yes >= quorumOf(voters);
  return (
    <div class={isEnough ? "ensemble-tally good" : "ensemble-tally"} style={placed(at, tallySize)}>
      <div>
        {Array.from({ length: voters }, (_, i) => (
          <i key={i} class={i < yes ? "yes" : ""} />
        ))}
        {isEnough && <b>quorum</b>}
      </div>
      <span>
        {yes} of {voters} {what}
      </span>
    </div>
  );
}
