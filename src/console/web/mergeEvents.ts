import type {
  MemberStatus,
  MetricsEvent,
  OverflowEvent,
  RoleEvent,
  TxnCountEvent,
  TxnEvent,
  VoteEvent,
} from "../messages/feed.ts";

/** A metrics sample and the time at which the console received it, on the console's monotonic clock. */
export type MetricsSample = MetricsEvent & { readonly receivedMs: number };

/** Marks a period in which the feed was disconnected, so writes may have been missed. */
export interface GapEvent {
  readonly kind: "gap";
  /**
   * End of the gap: the time of the first message after the reconnect. `since` is the time of the previous
   * message.
   */
  readonly at: number;
  readonly since: number;
}

/** An event in the ensemble, as reported by a feed. */
export type EnsembleEvent = VoteEvent | RoleEvent | TxnEvent | TxnCountEvent | OverflowEvent | GapEvent;

/** Metadata that the console attaches to each event that it receives. */
export interface ReceiveContext {
  /**
   * Receive time on the console's monotonic clock, or -Infinity if the event occurred before the feed was
   * opened.
   */
  readonly receivedMs: number;
  /** The state of the members when the event was received. */
  readonly members: readonly MemberStatus[];
}

export type ReceivedEvent = EnsembleEvent & ReceiveContext;

/** Returns whether a string is a hexadecimal zxid. */
export function isZxid(text = ""): boolean {
  return /^0x[0-7]?[\da-f]{1,15}$/.test(text);
}

/** Maximum number of events that the console retains. */
export const maxEvents = 1000;
/**
 * Merges new events into the existing list, oldest first. Repeated reports of a transaction are merged in
 * place. Votes and role changes are deduplicated, because a reopened feed replays them.
 *
 * @param context The receive time and the current state of the members.
 * @param isLocal True if the events come from the local server rather than from the leader.
 */
export function mergeEvents(
  existingEvents: readonly ReceivedEvent[],
  incomingEvents: readonly EnsembleEvent[],
  context: ReceiveContext,
  isLocal = true,
): readonly ReceivedEvent[] {
  const mergedEvents = [...existingEvents];
  for (const event of incomingEvents) {
    const index = mergedEvents.findLastIndex((candidate) => isSameEvent(candidate, event));
    const isPast = (event.kind === "vote" || event.kind === "role") && event.isPast === true;
    if (index === -1)
      mergedEvents.push({ ...event, ...context, ...(isPast ? { receivedMs: -Infinity } : {}) });
    else
      mergedEvents[index] = mergeTxnEvents(
        mergedEvents[index],
        event,
        isLocal ? mergedEvents[index].members : context.members,
        isLocal,
      );
  }
  return mergedEvents.slice(-maxEvents);
}

function isSameEvent(a: EnsembleEvent, b: EnsembleEvent): boolean {
  if (a.kind === "txn") return b.kind === "txn" && a.zxid === b.zxid;
  if (a.at !== b.at) return false;
  if (a.kind === "role") return b.kind === "role" && a.role === b.role;
  if (a.kind !== "vote" || b.kind !== "vote") return false;
  return a.from === b.from && a.for === b.for && a.round === b.round;
}

/**
 * Merges two reports of the same transaction. The leader's report has more trace steps, while the local
 * server's report identifies local clients and may include paths that the leader redacts. The local timestamp
 * is used, because all other displayed times come from the local server's clock.
 */
function mergeTxnEvents(
  existing: ReceivedEvent,
  incoming: EnsembleEvent,
  members: readonly MemberStatus[],
  isLocal: boolean,
): ReceivedEvent {
  if (existing.kind !== "txn" || incoming.kind !== "txn") return existing;
  const { steps } = incoming.steps.length < existing.steps.length ? existing : incoming;
  const parts = countPaths(incoming) < countPaths(existing) ? existing.parts : incoming.parts;
  return {
    // If the incoming report has no transaction type because its server has not seen the commit, prefer the
    // existing report.
    ...(incoming.type === "unknown" ? { ...incoming, ...existing } : { ...existing, ...incoming }),
    at: isLocal ? incoming.at : existing.at,
    members,
    steps,
    ...(parts === undefined ? {} : { parts }),
  };
}

function countPaths({ parts = [] }: TxnEvent): number {
  return parts.filter(({ path }) => path !== undefined).length;
}
