import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { MemberStatus } from "../../messages/feed.ts";
import { formatRole } from "../components.tsx";
import { faultControllerState } from "../faults/panel.tsx";
import { getTextScale, pxToRem } from "../virtualRows.ts";
import { messageTravelMs, type AnimationPlayer } from "./animationPlayer.ts";
import {
  getQuorumSize,
  type MessageEndpoint,
  type Frame,
  type MemberState,
  type Message,
  type Tally,
} from "./animations.ts";

/**
 * The center of a card or message, relative to the top left corner of the diagram. All lengths are CSS pixels
 * at the default font size, and scale with the text.
 */
interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** The positions of all elements in a diagram of a given width. */
interface DiagramLayout {
  readonly height: number;
  readonly cardSize: Size;
  readonly memberPositions: ReadonlyMap<number, Point>;
  readonly clientPosition: Point;
  /** Position of the vote and ack counter. */
  readonly tallyPosition: Point;
}

const clientSize: Size = { width: 172, height: 48 };
const messageHeight = 24;
const narrowBreakpointPx = 640;
/** Distance from the bottom of the diagram to the center of the client. */
const clientBottomOffset = 36;

/**
 * Arranges the members on an ellipse in ID order, starting at the bottom left, so that their positions are
 * stable. The client sits in the gap at the bottom. A narrow diagram uses two columns instead.
 */
function computeLayout(width: number, memberIds: readonly number[]): DiagramLayout {
  return width < narrowBreakpointPx
    ? computeNarrowLayout(width, memberIds)
    : computeWideLayout(width, memberIds);
}

function computeWideLayout(width: number, memberIds: readonly number[]): DiagramLayout {
  const isLargeEnsemble = memberIds.length > 5;
  const cardSize = { width: isLargeEnsemble ? 184 : 236, height: 76 };
  const height = isLargeEnsemble ? 500 : memberIds.length > 3 ? 400 : 320;
  const center = { x: width / 2, y: height / 2 - 28 };
  const radius = {
    x: Math.min(width / 2 - cardSize.width / 2 - 16, 400),
    y: center.y - cardSize.height / 2 - (memberIds.length < 3 ? 60 : 16),
  };
  const positions = new Map<number, Point>();
  for (const [i, id] of memberIds.entries()) {
    // Offset by half a step to leave a gap at the bottom center.
    const angle = Math.PI / 2 + ((i + 0.5) * 2 * Math.PI) / memberIds.length;
    positions.set(id, {
      x: Math.round(center.x + radius.x * Math.cos(angle)),
      y: Math.round(center.y + radius.y * Math.sin(angle)),
    });
  }
  return {
    height,
    cardSize,
    memberPositions: positions,
    tallyPosition: center,
    clientPosition: { x: center.x, y: height - clientBottomOffset },
  };
}

function computeNarrowLayout(width: number, memberIds: readonly number[]): DiagramLayout {
  const cardSize = { width: Math.min(128, (width - 80) / 2), height: 84 };
  const rowHeight = cardSize.height + 72;
  const hasTopMember = memberIds.length % 2 === 1;
  const rowCount = Math.ceil(memberIds.length / 2);
  const positions = new Map<number, Point>();
  for (const [i, id] of memberIds.entries()) {
    const isTop = hasTopMember && i === (memberIds.length - 1) / 2;
    const side = isTop ? 0 : i < memberIds.length / 2 ? -1 : 1;
    const row = i < memberIds.length / 2 ? rowCount - 1 - i : i - Math.floor(memberIds.length / 2);
    positions.set(id, {
      x: width / 2 + (side * (width - cardSize.width)) / 2 - side * 4,
      y: row * rowHeight + cardSize.height / 2 + 8,
    });
  }
  const height = rowCount * rowHeight + 2 * clientBottomOffset + 36;
  const tallyPosition = { x: width / 2, y: rowCount * rowHeight - 6 };
  return {
    height,
    cardSize,
    memberPositions: positions,
    tallyPosition,
    clientPosition: { x: width / 2, y: height - clientBottomOffset },
  };
}

/** Returns the size of the box that displays a message with the given label. */
export function getMessageSize(label: string): Size {
  return { width: 22 + label.length * 7.2, height: messageHeight };
}

/**
 * Returns the start and end points of a message between two cards, so that the message never overlaps either
 * card. Messages that travel in opposite directions are offset sideways so that they do not collide.
 */
function computeMessagePath(
  from: Point & Size,
  to: Point & Size,
  messageSize: Size,
  hasOpposingMessage: boolean,
): Point[] {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const lateralOffset = hasOpposingMessage ? 15 : 0;
  return [findEdgePoint(from, to, messageSize), findEdgePoint(to, from, messageSize)].map(({ x, y }) => ({
    x: x - ((to.y - from.y) / length) * lateralOffset,
    y: y + ((to.x - from.x) / length) * lateralOffset,
  }));
}

/**
 * Returns the first point on the line from `card` to `target` at which a message no longer overlaps `card`.
 */
function findEdgePoint(card: Point & Size, target: Point, messageSize: Size): Point {
  const dx = target.x - card.x;
  const dy = target.y - card.y;
  const gap = 8;
  const fraction = Math.min(
    dx === 0 ? Infinity : (card.width / 2 + messageSize.width / 2 + gap) / Math.abs(dx),
    dy === 0 ? Infinity : (card.height / 2 + messageSize.height / 2 + gap) / Math.abs(dy),
    0.5,
  );
  return { x: card.x + dx * fraction, y: card.y + dy * fraction };
}

/** Returns the style that centers a box on a point. */
function toPositionStyle(
  { x, y }: Point,
  { width, height }: Size,
): { width: string; height: string; transform: string } {
  return {
    width: pxToRem(width),
    height: pxToRem(height),
    transform: `translate(${pxToRem(x - width / 2)}, ${pxToRem(y - height / 2)})`,
  };
}

const minWidth = 320;

/** Returns the width of an element, in pixels at the default text size. */
function useWidth(elementRef: { readonly current: HTMLElement | null }): number {
  const width = useSignal(0);
  useLayoutEffect(() => {
    const { current: element } = elementRef;
    if (element === null) return undefined;
    const measure = (): void => void (width.value = Math.round(element.clientWidth / getTextScale()));
    // The ResizeObserver also fires when the font size changes, because that changes the diagram's height.
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    measure();
    return () => observer.disconnect();
  }, []);
  return Math.max(width.value, minWidth);
}

/** Diagram of the messages between members. Screen readers get the same information from the caption. */
export function EnsembleDiagram({
  members,
  player,
}: {
  members: readonly MemberStatus[];
  player: AnimationPlayer;
}): JSX.Element {
  // An animation that is still in progress uses the members' current roles rather than their past roles.
  const { isInProgress = false, client = null, zxid = null, frames = [] } = player.animation.value ?? {};
  const [frame, haveMessagesArrived] = [player.frame.value, player.haveMessagesArrived.value];
  // The cards keep the previous frame's state until the messages arrive.
  const previousFrame = frames[player.frameIndex.value - 1] ?? null;
  const containerRef = useRef<HTMLDivElement>(null);
  const width = useWidth(containerRef);
  const memberIds = members.map(({ id }) => id);
  const layout = computeLayout(width, memberIds);
  const leaderId = frame === null ? findLeaderId(members) : frame.leader;
  const rolesById = new Map(
    members.map((member) => [member.id, getRoleInFrame(frame, isInProgress, member, leaderId)]),
  );
  const reachableIds = memberIds.filter((id) => isReachable(rolesById.get(id)));
  const messages = (frame?.messages ?? []).filter(({ to }) => rolesById.get(Number(to)) !== "gone");
  const tally = frame?.tally ?? null;
  // Draw links from every member to the leader, or between all members during an election.
  const links = memberIds
    .flatMap((a, i) => memberIds.slice(i + 1).map((b) => [a, b]))
    .filter(
      (pair) =>
        isPartitioned(pair[0], pair[1]) ||
        (pair.every((id) => reachableIds.includes(id)) && (leaderId === null || pair.includes(leaderId))),
    );
  const renderLink = (a: MessageEndpoint, b: MessageEndpoint): JSX.Element => {
    const [fromBox, toBox] = [getBox(layout, a), getBox(layout, b)];
    const activeMessage = frame?.messages.find(
      ({ from, to }) => (from === a && to === b) || (from === b && to === a),
    );
    const className = isPartitioned(a, b) ? "breaking-cut" : activeMessage?.kind;
    return (
      <line key={`${a} ${b}`} class={className} x1={fromBox.x} y1={fromBox.y} x2={toBox.x} y2={toBox.y} />
    );
  };
  return (
    <div
      ref={containerRef}
      class="ensemble-stage"
      style={{ height: pxToRem(layout.height) }}
      aria-hidden="true"
    >
      <svg class="ensemble-lines" viewBox={`0 0 ${width} ${layout.height}`} preserveAspectRatio="xMinYMin">
        {links.map(([a, b]) => renderLink(a, b))}
        {client !== null && renderLink("client", client.memberId)}
      </svg>
      {messages.map((message, i) => (
        <AnimatedMessage
          key={`${frame?.caption} ${i}`}
          message={message}
          from={getBox(layout, message.from)}
          to={getBox(layout, message.to)}
          hasOpposingMessage={messages.some(({ from, to }) => from === message.to && to === message.from)}
        />
      ))}
      {members.map((member) => (
        <MemberCard
          key={member.id}
          id={member.id}
          role={rolesById.get(member.id) ?? member.role}
          currentRole={member.role}
          state={
            (!haveMessagesArrived && messages.some(({ to }) => to === member.id)
              ? previousFrame
              : frame
            )?.memberStates.get(member.id) ?? {}
          }
          zxid={zxid}
          box={getBox(layout, member.id)}
        />
      ))}
      {client !== null && (
        <div class="ensemble-client" style={toPositionStyle(layout.clientPosition, clientSize)}>
          <span>client</span>
          <code>{client.session}</code>
        </div>
      )}
      {tally !== null && members.length > 1 && (
        <QuorumTally
          tally={(haveMessagesArrived ? frame : previousFrame)?.tally ?? { ...tally, count: 0 }}
          position={layout.tallyPosition}
        />
      )}
    </div>
  );
}

function findLeaderId(members: readonly MemberStatus[]): number | null {
  return members.find(({ role }) => role === "leader" || role === "standalone")?.id ?? null;
}

function getBox(layout: DiagramLayout, endpoint: MessageEndpoint): Point & Size {
  if (endpoint === "client") return { ...layout.clientPosition, ...clientSize };
  return { ...(layout.memberPositions.get(endpoint) ?? layout.tallyPosition), ...layout.cardSize };
}

/** Returns a member's role in a frame. In a replay, this is the role that the member had at the time. */
function getRoleInFrame(
  frame: Frame | null,
  isInProgress: boolean,
  { id, role, isObserver }: MemberStatus,
  leaderId: number | null,
): MemberStatus["role"] {
  if (frame === null || role === "observer" || role === "standalone") return role;
  const { isUnreachable, isUnknown, vote } = frame.memberStates.get(id) ?? {};
  if (isUnreachable === true || (isInProgress && role === "gone")) return "gone";
  // A member whose vote has not arrived may be following a leader on the other side of a partition.
  if (isUnknown === true) return isInProgress ? role : "unknown";
  if (isObserver === true) return "observer";
  if (leaderId === null) return isInProgress && vote === undefined ? role : "looking";
  return id === leaderId ? "leader" : "follower";
}

function isReachable(role: MemberStatus["role"] | undefined): boolean {
  return role !== "gone" && role !== "unknown";
}

function isPartitioned(a: MessageEndpoint, b: MessageEndpoint): boolean {
  return faultControllerState.value?.members[Number(a) - 1]?.cutFrom.includes(Number(b)) === true;
}

interface MemberCardProps {
  readonly id: number;
  readonly role: MemberStatus["role"];
  /** The role in the member table, which a replay may not show. */
  readonly currentRole: MemberStatus["role"];
  readonly state: MemberState;
  /** The zxid of the transaction that `state` refers to. */
  readonly zxid: string | null;
  readonly box: Point & Size;
}

/** A member in the diagram: its ID, its role, and either its progress on the write or its vote. */
function MemberCard({ id, role, currentRole, state, zxid, box }: MemberCardProps): JSX.Element {
  // A standalone server has ID 0.
  const isPaused = faultControllerState.value?.members[Math.max(id, 1) - 1]?.state === "paused";
  // The last frame of a replay stays on display, so it must not suggest that a lost member is still up.
  const tense = isReachable(role) && !isReachable(currentRole) ? "was " : "";
  return (
    <div class={`ensemble-member ${role}`} style={toPositionStyle(box, box)}>
      <div class="ensemble-name">
        <b>{id}</b>
        {isPaused ? "paused" : tense + formatRole(role)}
      </div>
      {state.vote !== undefined && (
        <div class="ensemble-log vote">
          votes for {state.vote.for} <code>{state.vote.zxid}</code>
        </div>
      )}
      {state.logState !== undefined && role !== "gone" && (
        <div class={`ensemble-log ${state.logState}`}>
          <code>{zxid}</code>
          {state.logState === "received" ? "writing" : state.logState}
        </div>
      )}
    </div>
  );
}

interface AnimatedMessageProps {
  readonly message: Message;
  readonly from: Point & Size;
  readonly to: Point & Size;
  /** Whether another message is traveling in the opposite direction. */
  readonly hasOpposingMessage: boolean;
}

/**
 * A message in flight. After it arrives, the message stays next to the receiving card so that it can still be
 * read.
 */
function AnimatedMessage({ message, from, to, hasOpposingMessage }: AnimatedMessageProps): JSX.Element {
  const elementRef = useRef<HTMLDivElement>(null);
  const size = getMessageSize(message.label);
  const [start, end] = computeMessagePath(from, to, size, hasOpposingMessage);
  useLayoutEffect(() => {
    if (prefersReducedMotion()) return;
    // Animating only transform and opacity runs on the compositor and avoids layout.
    elementRef.current?.animate(
      [
        { transform: toPositionStyle(start, size).transform, opacity: 0 },
        { opacity: 1, offset: 0.15 },
        { transform: toPositionStyle(end, size).transform, opacity: 1 },
      ],
      { duration: messageTravelMs, easing: "cubic-bezier(0.45, 0, 0.25, 1)" },
    );
  }, []);
  return (
    <div ref={elementRef} class={`ensemble-message ${message.kind}`} style={toPositionStyle(end, size)}>
      {message.label}
    </div>
  );
}

/** Returns whether the user prefers reduced motion. */
export function prefersReducedMotion(): boolean {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

const tallySize = { width: 200, height: 56 };

/** Shows one dot per voter, filled for each vote or ack, and a label once there is a quorum. */
function QuorumTally({ tally, position }: { tally: Tally; position: Point }): JSX.Element {
  const { count, voterCount, label } = tally;
  const hasQuorum = count >= getQuorumSize(voterCount);
  return (
    <div
      class={hasQuorum ? "ensemble-tally good" : "ensemble-tally"}
      style={toPositionStyle(position, tallySize)}
    >
      <div>
        {Array.from({ length: voterCount }, (_, i) => (
          <i key={i} class={i < count ? "yes" : ""} />
        ))}
        {hasQuorum && <b>quorum</b>}
      </div>
      <span>
        {count} of {voterCount} {label}
      </span>
    </div>
  );
}
