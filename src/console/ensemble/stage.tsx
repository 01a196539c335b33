import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Member } from "../../core/stats/feedForm.ts";
import { staged } from "../breaking/stageLink.ts";
import { formatRole } from "../parts.tsx";
import { textScale, withText } from "../textScale.ts";
import {
  quorumOf,
  type Mark,
  type Message,
  type MessageKind,
  type Place,
  type Scene,
  type Story,
  type Tally,
} from "./scene.ts";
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
import { travelMs } from "./storyPlayer.ts";

const widthMin = 320;

interface StageForm {
  readonly members: readonly Member[];
  /** Whether the scene is about the present, and not about the past. */
  readonly isNow: boolean;
  readonly scene: Scene | null;
  /** The scene before, whose marks stay on the cards until the messages arrive. */
  readonly before: Scene | null;
  readonly hasArrived: boolean;
  readonly client: Story["client"];
  /** Of the transaction that is told. */
  readonly zxid: string | null;
}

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
export function Stage({ members, isNow, scene, before, hasArrived, client, zxid }: StageForm): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const width = useWidth(box);
  const ids = members.map(({ id }) => id);
  const plan = stagePlan(width, ids);
  const leader = scene === null ? leaderOf(members) : scene.leader;
  const roles = new Map(members.map((member) => [member.id, roleIn(scene, isNow, member, leader)]));
  const present = ids.filter((id) => roles.get(id) !== "gone" && roles.get(id) !== "unknown");
  const messages = (scene?.messages ?? []).filter(({ to }) => roles.get(Number(to)) !== "gone");
  const tally = scene?.tally ?? null;
  return (
    <div ref={box} class="ensemble-stage" style={{ height: withText(plan.height) }} aria-hidden="true">
      <Lines plan={plan} width={width} ids={present} leader={leader} scene={scene} client={client} />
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
          mark={markOf(member.id, scene, before, hasArrived)}
          zxid={zxid}
          at={plan.members.get(member.id) ?? plan.tally}
          size={plan.card}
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

function markOf(id: number, scene: Scene | null, before: Scene | null, hasArrived: boolean): Mark {
  const isWaiting = !hasArrived && scene?.messages.some(({ to }) => to === id) === true;
  return (isWaiting ? before : scene)?.marks.get(id) ?? {};
}

interface LinesForm {
  readonly plan: StagePlan;
  readonly width: number;
  /** Those that are there. */
  readonly ids: readonly number[];
  readonly leader: number | null;
  readonly scene: Scene | null;
  readonly client: Story["client"];
}

/** The connections: of all members with the leader, or of all with each other while they vote. */
function Lines({ plan, width, ids, leader, scene, client }: LinesForm): JSX.Element {
  const everyId = [...plan.members.keys()];
  const pairs = everyId.flatMap((a, i) => everyId.slice(i + 1).map((b) => [a, b] as const));
  const isCut = ([a, b]: readonly [Place, Place]): boolean =>
    staged.value?.members[Number(a) - 1]?.cutFrom.includes(Number(b)) === true;
  const lines = pairs.filter(
    (pair) =>
      isCut(pair) || (pair.every((id) => ids.includes(id)) && (leader === null || pair.includes(leader))),
  );
  const all = client === null ? lines : [...lines, ["client", client.at] as const];
  const isUsed = ([a, b]: readonly [Place, Place]): MessageKind | undefined =>
    scene?.messages.find(({ from, to }) => (from === a && to === b) || (from === b && to === a))?.kind;
  return (
    <svg class="ensemble-lines" viewBox={`0 0 ${width} ${plan.height}`} preserveAspectRatio="xMinYMin">
      {all.map((pair) => {
        const [from, to] = pair.map((place) => boxOf(plan, place));
        return (
          <line
            key={pair.join()}
            class={isCut(pair) ? "breaking-cut" : (isUsed(pair) ?? "")}
            x1={from.x}
            y1={from.y}
            x2={to.x}
            y2={to.y}
          />
        );
      })}
    </svg>
  );
}

interface MemberCardForm {
  readonly id: number;
  readonly role: Member["role"];
  readonly mark: Mark;
  /** Of the transaction that the mark is about. */
  readonly zxid: string | null;
  readonly at: Point;
  readonly size: Size;
}

/** A member on the stage: its number, its role, and what it has of the write, or for whom it votes. */
function MemberCard({ id, role, mark, zxid, at, size }: MemberCardForm): JSX.Element {
  // A lone server has the id 0.
  const isPaused = staged.value?.members[Math.max(id, 1) - 1]?.state === "paused";
  return (
    <div class={`ensemble-member ${role}`} style={placed(at, size)}>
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
  const way = wayBetween(from, to, size, meetsAnother);
  useLayoutEffect(() => {
    if (isStill()) return;
    // The compositor moves it by itself, without a layout.
    place.current?.animate(
      [
        { transform: placed(way.from, size).transform, opacity: 0 },
        { opacity: 1, offset: 0.15 },
        { transform: placed(way.to, size).transform, opacity: 1 },
      ],
      { duration: travelMs, easing: "cubic-bezier(0.45, 0, 0.25, 1)" },
    );
  }, []);
  return (
    <div ref={place} class={`ensemble-message ${message.kind}`} style={placed(way.to, size)}>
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
function TallyDots({ tally, at }: { readonly tally: Tally; readonly at: Point }): JSX.Element {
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
