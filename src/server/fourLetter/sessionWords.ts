import { formatHex } from "../../../protocol/longs.ts";
import { stepsInJavaMapOrder } from "../../core/java/javaMapOrder.ts";
import { longsInOrder } from "../../core/java/longsInOrder.ts";
import type { EphemeralsView, ExpiryView, ServerView, SessionsView } from "../../core/stats/serverView.ts";
import { visibleText } from "../../core/visibleText.ts";
import { javaDateText } from "./javaDateText.ts";
import { linesOf } from "./textPieces.ts";

/** `dump`: sessions and connections by their expiry time, and ephemeral nodes by session. */
export function* dump(view: ServerView): Generator<string> {
  yield "SessionTracker dump:\n";
  yield* sessionLines(view.sessions());
  yield "ephemeral nodes dump:\n";
  yield* ephemeralLines(view.ephemeralsBySession());
  yield "Connections dump:\nConnections ";
  yield* expiryLines(
    view.connectionsByExpiry(),
    (each) => `ip: /${each.remoteAddress}:${each.remotePort} sessionId: ${formatHex(each.sessionId)}`,
  );
}

function* sessionLines({ local, global }: SessionsView): Generator<string> {
  const idText = (sessionId: bigint): string => formatHex(sessionId);
  if (local !== null) {
    yield "Local Session ";
    yield* expiryLines(local, idText);
  }
  if ("buckets" in global) {
    yield local === null ? "Session " : "Global Session ";
    yield* expiryLines(global, idText);
    return;
  }
  const { timeoutMsBySession } = global;
  yield `Global Sessions(${timeoutMsBySession.size}):\n`;
  yield* linesOf(longsInOrder(timeoutMsBySession.keys()), (sessionId) => {
    const timeoutMs = timeoutMsBySession.get(sessionId);
    return timeoutMs === undefined ? "" : `${idText(sessionId)}\t${timeoutMs}ms\n`;
  });
}

function* expiryLines<T>(
  { buckets, memberCount }: ExpiryView<T>,
  memberText: (member: T) => string,
): Generator<string> {
  yield `Sets (${buckets.length})/(${memberCount}):\n`;
  for (const { timeMs, members } of buckets) {
    yield `${members.length} expire at ${javaDateText(timeMs)}:\n`;
    // Yield a pause, because looking up the time zone name is slow.
    yield "";
    yield* linesOf(members, (member) => `\t${memberText(member)}\n`);
  }
}

function* ephemeralLines(pathsBySession: EphemeralsView): Generator<string> {
  yield `Sessions with Ephemerals (${pathsBySession.size}):\n`;
  for (const sessionId of stepsInJavaMapOrder(pathsBySession, "ConcurrentHashMap")) {
    const paths = sessionId === undefined ? undefined : pathsBySession.get(sessionId);
    if (sessionId === undefined || paths === undefined) {
      yield "";
      continue;
    }
    yield `${formatHex(sessionId)}:\n`;
    yield* linesOf(paths, (path) => `\t${visibleText(path)}\n`);
  }
}

/** `wchc`: the watched paths of each session. */
export function* wchc(view: ServerView): Generator<string> {
  for (const { sessionId, paths } of view.watches().pathsBySession) {
    yield `${formatHex(sessionId)}\n`;
    yield* linesOf(paths, (path) => `\t${visibleText(path)}\n`);
  }
  yield "\n";
}

/** `wchp`: the sessions watching each path. */
export function* wchp(view: ServerView): Generator<string> {
  for (const step of view.watches().sessionsByPath) {
    if (step === undefined) {
      yield "";
      continue;
    }
    const [path, sessionIds] = step;
    yield `${visibleText(path)}\n`;
    for (const sessionId of sessionIds) yield `\t${formatHex(sessionId)}\n`;
  }
  yield "\n";
}
