import type {
  FiguresEvent,
  CountedEvent,
  Member,
  MissedEvent,
  RoleEvent,
  TxnEvent,
  VoteEvent,
} from "../core/stats/feedForm.ts";

/** Figures, and when the page has got them, on its own monotonic clock. */
export type Figure = FiguresEvent & { readonly heardMs: number };

/** The page had no feed, so it does not know what was written meanwhile. */
export interface GapEvent {
  readonly kind: "gap";
  /** When the page heard something again, and when it had heard the last thing before. */
  readonly at: number;
  readonly since: number;
}

/** What happens in an ensemble. */
export type Told = VoteEvent | RoleEvent | TxnEvent | CountedEvent | MissedEvent | GapEvent;

/** What the page adds to what it is told. */
export interface Heard {
  /**
   * When the page heard of it, on its own monotonic clock. -Infinity if it happened before the page began to
   * look.
   */
  readonly heardMs: number;
  /** The members as they were then. */
  readonly members: readonly Member[];
}

export type Happening = Told & Heard;

/** Whether a text is a zxid. */
export function isZxid(text = ""): boolean {
  return /^0x[0-7]?[\da-f]{1,15}$/.test(text);
}

/** Happenings that the page keeps. */
export const happeningsMax = 1000;
/**
 * Adds what was told to what is known, oldest first. A transaction that is told again keeps its place. A
 * feed that opens again repeats the last votes and roles, which count once.
 *
 * @param heard When it was told, and how the members are.
 * @param isOwn Whether the page's own server tells it, and not the leader.
 */
export function joined(
  before: readonly Happening[],
  told: readonly Told[],
  heard: Heard,
  isOwn = true,
): readonly Happening[] {
  const all = [...before];
  for (const event of told) {
    const at = all.findLastIndex((each) => isSame(each, event));
    const isPast = (event.kind === "vote" || event.kind === "role") && event.isPast === true;
    if (at === -1) all.push({ ...event, ...heard, ...(isPast ? { heardMs: -Infinity } : {}) });
    else all[at] = fuller(all[at], event, isOwn ? all[at].members : heard.members, isOwn);
  }
  return all.slice(-happeningsMax);
}

function isSame(one: Told, other: Told): boolean {
  if (one.kind === "txn") return other.kind === "txn" && one.zxid === other.zxid;
  if (one.at !== other.at) return false;
  if (one.kind === "role") return other.kind === "role" && one.role === other.role;
  if (one.kind !== "vote" || other.kind !== "vote") return false;
  return one.from === other.from && one.for === other.for && one.round === other.round;
}

/**
 * The leader knows more steps of a transaction. The page's own server knows its clients, and may know paths
 * that the leader keeps to itself. Its clock is that of all other times on the page.
 */
function fuller(before: Happening, after: Told, members: readonly Member[], isOwn: boolean): Happening {
  if (before.kind !== "txn" || after.kind !== "txn") return before;
  const { steps } = after.steps.length < before.steps.length ? before : after;
  const parts = pathsIn(after) < pathsIn(before) ? before.parts : after.parts;
  return {
    // Whoever has not seen the commit does not know what it is.
    ...(after.type === "unknown" ? { ...after, ...before } : { ...before, ...after }),
    at: isOwn ? after.at : before.at,
    members,
    steps,
    ...(parts === undefined ? {} : { parts }),
  };
}

function pathsIn({ parts = [] }: TxnEvent): number {
  return parts.filter(({ path }) => path !== undefined).length;
}

/** Forgets the paths of all transactions, because another reader comes. */
export function withoutPaths(happenings: readonly Happening[]): readonly Happening[] {
  return happenings.map((event) => {
    if (event.kind !== "txn") return event;
    const { path: _, below: __, parts, ...rest } = event;
    return parts === undefined ? rest : { ...rest, parts: parts.map(({ type }) => ({ type })) };
  });
}
