import { computed, useComputed, useSignal, useSignalEffect, type Signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import type { MemberStatus, ServerEvent, TxnEvent } from "../../messages/feed.ts";
import { RestartNotice, RoleBadge, Table, UnreachableNotice } from "../components.tsx";
import { environment } from "../environment.ts";
import { FaultInjectionPanel, faultControllerState } from "../faults/panel.tsx";
import {
  ensemble,
  sessionHandshake,
  feeds,
  isAdminLoginNeeded,
  isStandalone,
  localFeed,
  recentEvents,
  server,
  type ServerReport,
} from "../feedClient.ts";
import { formatAge, formatMs, formatTime } from "../format.ts";
import { isZxid, mergeEvents, type ReceiveContext } from "../mergeEvents.ts";
import { formatLag } from "../mergeMembers.ts";
import { buildHref, route } from "../router.ts";
import { currentCredentials } from "../session.ts";
import { useMemberQueries } from "../useQuery.ts";
import { AnimationPlayer, type LoadedAnimation } from "./animationPlayer.ts";
import { formatTxnTitle } from "./animations.ts";
import { EnsembleDiagram, prefersReducedMotion } from "./diagram.tsx";
import {
  deduplicateElections,
  extractElections,
  findLinkedElection,
  getElectionKey,
  inferMembersFromSteps,
  listAnimations,
} from "./electionHistory.ts";
import { PlayerControls, StepList } from "./playerControls.tsx";

type ReceivedTxn = TxnEvent & ReceiveContext;

interface LinkedWriteProps {
  readonly zxid: string;
  /** Set to the transaction if any member has a trace of it. */
  readonly result: Signal<ReceivedTxn | null>;
}

/**
 * Queries all members for a write that the console did not receive live. Shows a notice if the write cannot
 * be replayed.
 */
function LinkedWrite({ zxid, result }: LinkedWriteProps): JSX.Element | null {
  const queries = useMemberQueries("transactions", { until: zxid, count: 1 }, Infinity);
  const isSettled = queries.every(({ response, error }) => response !== null || error !== null);
  const reportedTxns = queries.flatMap(
    ({ response }) => response?.txns.filter((txn) => txn.zxid === zxid) ?? [],
  );
  const tracedTxns = reportedTxns.filter(({ isLogged }) => isLogged === undefined);
  const [txn] = mergeEvents([], tracedTxns, { receivedMs: -Infinity, members: [] });
  useEffect(() => {
    if (isSettled && txn?.kind === "txn")
      result.value = { ...txn, members: inferMembersFromSteps(txn, server.peek()?.members ?? []) };
    return () => void (result.value = null);
  }, [isSettled, ...queries.map(({ response }) => response)]);
  if (!isSettled || txn !== undefined) return null;
  const loggedTxn = reportedTxns.find(({ path }) => path !== undefined) ?? reportedTxns[0];
  const reason = queries.find(({ feed }) => feed === localFeed)?.error ?? `${formatNoRecord()} of it`;
  return (
    <div class="note warning">
      <p>
        {loggedTxn === undefined ? (
          `Transaction ${zxid} cannot be shown: ${reason}.`
        ) : (
          <>
            <a href={buildHref("transactions", [zxid])}>{`Transaction ${zxid}`}</a>
            {` (${formatTxnTitle(loggedTxn)} at ${formatTime(loggedTxn.at)}) cannot be replayed because ` +
              "only a sample of writes is traced."}
          </>
        )}
      </p>
      <UnreachableNotice members={queries} />
      <RestartNotice since={loggedTxn?.at ?? Infinity} />
    </div>
  );
}

function formatNoRecord(): string {
  return isStandalone.value ? "the server has no record" : "no reachable member has a record";
}

/** Shows each member's role and replication lag. `id` is the local member. */
function MemberTable({ id, members }: Pick<ServerEvent, "id" | "members">): JSX.Element {
  const noun = isStandalone.value ? "Server" : "Member";
  return (
    <div class="panel ensemble-members">
      <header>
        <h2>{isStandalone.value ? "Server" : "Members"}</h2>
      </header>
      <Table label="Ensemble" headers={[noun, "Role", "Replication", "Epoch", "Last zxid", "Address"]}>
        {members.map((member) => (
          <tr key={member.id}>
            <th scope="row">
              {member.id === id || member.consoleUrl === undefined ? (
                member.id
              ) : (
                <a href={member.consoleUrl} title="Open this member's console">
                  {member.id}
                </a>
              )}
            </th>
            <td>
              <RoleBadge role={member.role} />
            </td>
            <td class={member.silentMs === undefined ? "" : "bad"}>{formatLag(member)}</td>
            <td>{member.epoch ?? "–"}</td>
            <td class="mono">{member.zxid ?? "–"}</td>
            <td>
              {member.address} {member.id === id && <span class="faint">this server</span>}
            </td>
          </tr>
        ))}
      </Table>
    </div>
  );
}

/** The elections reported by all members. */
export const elections = computed(() =>
  feeds.value.flatMap(({ id, feed }) =>
    extractElections(feed.electionEvents.value, id, feed.server.peek()?.keptSince ?? 0),
  ),
);

/** Whether the console is still waiting for the first message from the member in the route. */
const isLinkedMemberPending = computed(() =>
  feeds.value.some(
    ({ id, feed }) =>
      String(id) === route.value.segments[1] &&
      feed.connectCount.value === 0 &&
      feed.unavailableReason.value === null,
  ),
);

/** The election that the route refers to, for example `#/ensemble/election/2/1769868239000`. */
const routeElection = computed(() => {
  const [kind, memberSegment, timestampSegment] = route.value.segments;
  return kind === "election" && !isLinkedMemberPending.value
    ? findLinkedElection(elections.value, Number(memberSegment), Number(timestampSegment))
    : undefined;
});

/** The key of the animation that the route refers to. */
const routeAnimationKey = computed(() =>
  routeElection.value === undefined ? route.value.segments[0] : getElectionKey(routeElection.value),
);

/** Shows the member table, followed by the replay and fault injection panels. */
export function EnsembleView(): JSX.Element {
  const report = ensemble.value;
  const members = report?.members.map(applyFaultState) ?? [];
  // A replay contains the paths that were visible with the permissions at its start.
  const permissionsKey = JSON.stringify([currentCredentials.value?.name, isAdminLoginNeeded.value]);
  const faultControllerUrl = environment.value.breaking;
  return (
    <div class="page">
      {report !== null && <MemberTable id={report.id} members={members} />}
      {report !== null && <ReplayPanel key={permissionsKey} report={{ ...report, members }} />}
      {faultControllerUrl !== undefined && <FaultInjectionPanel url={faultControllerUrl} />}
    </div>
  );
}

/**
 * Overrides a member's role with the fault controller's view if the member is stopped or its role is unknown.
 * The fault controller also knows the state of members that the console cannot reach.
 */
function applyFaultState(member: MemberStatus, index: number): MemberStatus {
  const faultState = faultControllerState.value?.members[index];
  if (faultState?.state === "stopped") return { ...member, role: "gone" };
  if (faultState?.state !== "running" || member.role !== "unknown") return member;
  return { ...member, role: faultState.role ?? "looking" };
}

/** Replays a write or an election in slow motion. */
function ReplayPanel({ report }: { report: ServerReport }): JSX.Element {
  const player = useMemo(() => new AnimationPlayer(prefersReducedMotion), []);
  useEffect(() => () => player.close(), [player]);
  const linkedTxn = useSignal<ReceivedTxn | null>(null);
  const entries = useComputed(() => {
    const txns = recentEvents.value.filter((event) => event.kind === "txn");
    const latestReport = ensemble.value;
    if (latestReport === null) return [];
    if (linkedTxn.value !== null && !txns.some(({ zxid }) => zxid === linkedTxn.value?.zxid))
      txns.unshift(linkedTxn.value);
    const visibleElections = deduplicateElections(elections.value, latestReport.id, routeElection.value);
    return listAnimations(
      latestReport,
      txns,
      visibleElections,
      routeAnimationKey.value,
      sessionHandshake.value?.session,
    );
  });
  useSignalEffect(() => player.setEntries(entries.value));
  // Play the animation in the route once, as soon as it is available. The feed may not have delivered its
  // transaction yet.
  const playedKeyRef = useRef<string | undefined>(undefined);
  useSignalEffect(() => {
    const entry = entries.value.find(({ key }) => key === routeAnimationKey.value);
    if (entry === undefined || playedKeyRef.current === entry.key) return;
    playedKeyRef.current = entry.key;
    player.play(entry);
  });
  const animation = player.animation.value;
  return (
    <section class="panel ensemble-story" aria-label="Replay">
      <PlayerControls player={player} entries={entries} />
      <DeepLinkNotice linkedTxn={linkedTxn} />
      <p class="ensemble-sentence" aria-live="polite">
        {player.frame.value?.caption ?? describeCurrentState(report)}
      </p>
      <EnsembleDiagram members={report.members} player={player} />
      <StepList player={player} />
      <footer>
        {animation === null ? "Showing the current state." : describeReplay(animation, report.at)}
      </footer>
    </section>
  );
}

/** Fetches the write that the route refers to. Shows a notice if the requested animation is unavailable. */
function DeepLinkNotice({ linkedTxn }: { linkedTxn: Signal<ReceivedTxn | null> }): JSX.Element | null {
  const [firstSegment, memberSegment, timestampSegment] = route.value.segments;
  if (firstSegment === undefined) return null;
  if (firstSegment !== "election") {
    const isReceived = recentEvents.value.some(
      (event) => event.kind === "txn" && event.zxid === firstSegment,
    );
    return isReceived || !isZxid(firstSegment) ? null : (
      <LinkedWrite key={firstSegment} zxid={firstSegment} result={linkedTxn} />
    );
  }
  const reporterId = routeElection.value?.reporterId;
  const linkedMembers = feeds.value.filter(({ id }) => String(id) === memberSegment);
  if (String(reporterId) === memberSegment || isLinkedMemberPending.value) return null;
  return (
    <div class="note warning">
      <p>
        {reporterId === undefined
          ? isStandalone.value
            ? "A standalone server holds no elections."
            : "No reachable member has a record of this election."
          : `Member ${memberSegment} has not reported this election. Showing the election as reported by ` +
            `member ${reporterId}.`}
      </p>
      <UnreachableNotice members={linkedMembers} />
      <RestartNotice since={Number(timestampSegment)} members={linkedMembers} />
    </div>
  );
}

/** Returns the footer text for a replay: when the event occurred and how long it actually took. */
function describeReplay({ entry, frames, isInProgress }: LoadedAnimation, nowMs: number): string {
  const durationMs = frames.findLast(({ elapsedMs }) => elapsedMs !== null)?.elapsedMs ?? null;
  const durationText = isInProgress
    ? " Still in progress."
    : durationMs === null
      ? ""
      : ` Actual duration: ${formatMs(durationMs)}.`;
  return (
    `Slow-motion replay of the event at ${formatTime(entry.at)} ` +
    `(${formatAge(entry.at, nowMs)}).${durationText}`
  );
}

/** Describes the current state while nothing is being replayed. */
function describeCurrentState({ role, members, epoch, guest: unlistedObserver }: ServerReport): string {
  const leader = members.find((member) => member.role === "leader");
  if (epoch === undefined) return "This server is loading its data.";
  const hint =
    unlistedObserver === undefined
      ? "Modify a znode to see the write replayed here."
      : "The next write will appear here.";
  if (leader?.silentMs !== undefined) return `The leader (member ${leader.id}) is not responding.`;
  if (leader !== undefined)
    return `Member ${leader.id} is the leader for epoch ${leader.epoch ?? epoch}. ${hint}`;
  if (role === "looking" || role === "read-only") return "This member has no leader.";
  return role === "unknown" ? "This server is not responding." : hint;
}
