import { withText } from "../textScale.ts";

/**
 * A place on the stage: the middle of a card or of a message, from the upper left corner. All lengths are CSS
 * pixels beside text of the usual size, and grow with the text.
 */
export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Where everything stands on a stage of some width. */
export interface StagePlan {
  readonly height: number;
  readonly card: Size;
  readonly members: ReadonlyMap<number, Point>;
  readonly client: Point;
  /** Where votes and acks are counted. */
  readonly tally: Point;
}

export const clientSize: Size = { width: 172, height: 48 };
const messageHeight = 24;
const narrowBelow = 640;
/** From the lower edge of the stage to the middle of the client. */
const clientAbove = 36;

/**
 * Places the members on an ellipse, by id from the lower left, so that a member never changes its place. The
 * client stands below, in the gap of the ellipse. On a narrow stage, the ellipse becomes two columns.
 */
export function stagePlan(width: number, ids: readonly number[]): StagePlan {
  return width < narrowBelow ? narrowPlan(width, ids) : widePlan(width, ids);
}

function widePlan(width: number, ids: readonly number[]): StagePlan {
  const isCrowded = ids.length > 5;
  const card = { width: isCrowded ? 184 : 236, height: 76 };
  const height = isCrowded ? 500 : ids.length > 3 ? 400 : 320;
  const middle = { x: width / 2, y: height / 2 - 28 };
  const radius = {
    x: Math.min(width / 2 - card.width / 2 - 16, 400),
    y: middle.y - card.height / 2 - (ids.length < 3 ? 60 : 16),
  };
  const members = new Map<number, Point>();
  for (const [i, id] of ids.entries()) {
    // Half of a gap is below the middle.
    const angle = Math.PI / 2 + ((i + 0.5) * 2 * Math.PI) / ids.length;
    members.set(id, {
      x: Math.round(middle.x + radius.x * Math.cos(angle)),
      y: Math.round(middle.y + radius.y * Math.sin(angle)),
    });
  }
  return { height, card, members, tally: middle, client: { x: middle.x, y: height - clientAbove } };
}

function narrowPlan(width: number, ids: readonly number[]): StagePlan {
  const card = { width: Math.min(128, (width - 80) / 2), height: 84 };
  const rowHeight = card.height + 72;
  const hasTop = ids.length % 2 === 1;
  const rows = Math.ceil(ids.length / 2);
  const members = new Map<number, Point>();
  for (const [i, id] of ids.entries()) {
    const isTop = hasTop && i === (ids.length - 1) / 2;
    const side = isTop ? 0 : i < ids.length / 2 ? -1 : 1;
    const row = i < ids.length / 2 ? rows - 1 - i : i - Math.floor(ids.length / 2);
    members.set(id, {
      x: width / 2 + (side * (width - card.width)) / 2 - side * 4,
      y: row * rowHeight + card.height / 2 + 8,
    });
  }
  const height = rows * rowHeight + 2 * clientAbove + 36;
  const tally = { x: width / 2, y: rows * rowHeight - 6 };
  return { height, card, members, tally, client: { x: width / 2, y: height - clientAbove } };
}

/** Returns the size of a message with some word on it. */
export function messageSize(label: string): Size {
  return { width: 22 + label.length * 7.2, height: messageHeight };
}

/**
 * Returns the ends of the way of a message between two cards, so that it lies beside them and
 * never on them. Where another one comes the other way, both keep to the right, like cars.
 */
export function wayBetween(
  from: Point & Size,
  to: Point & Size,
  message: Size,
  meetsAnother: boolean,
): Point[] {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const lane = meetsAnother ? 15 : 0;
  return [edgeOf(from, to, message), edgeOf(to, from, message)].map(({ x, y }) => ({
    x: x - ((to.y - from.y) / length) * lane,
    y: y + ((to.x - from.x) / length) * lane,
  }));
}

/** Returns the point nearest to a card, on the line to another one, where a message does not touch it. */
function edgeOf(card: Point & Size, other: Point, message: Size): Point {
  const dx = other.x - card.x;
  const dy = other.y - card.y;
  const gap = 8;
  const share = Math.min(
    dx === 0 ? Infinity : (card.width / 2 + message.width / 2 + gap) / Math.abs(dx),
    dy === 0 ? Infinity : (card.height / 2 + message.height / 2 + gap) / Math.abs(dy),
    0.5,
  );
  return { x: card.x + dx * share, y: card.y + dy * share };
}

/** Returns the style that puts the middle of a box at a point. */
export function placed(
  { x, y }: Point,
  { width, height }: Size,
): { width: string; height: string; transform: string } {
  return {
    width: withText(width),
    height: withText(height),
    transform: `translate(${withText(x - width / 2)}, ${withText(y - height / 2)})`,
  };
}
