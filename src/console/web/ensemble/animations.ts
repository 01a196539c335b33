import type { MemberStatus, RoleEvent, TxnEvent, TxnType, VoteEvent } from "../../messages/feed.ts";
import { formatPath } from "../format.ts";

/** One frame of an animation: the messages in flight, the resulting state of each member, and a caption. */
export interface Frame {
  readonly phase: Phase;
  readonly caption: string;
  /** The messages that are in flight simultaneously. */
  readonly messages: readonly Message[];
  /** The state that each member's card shows once the messages have arrived, by member ID. */
  readonly memberStates: ReadonlyMap<number, MemberState>;
  readonly tally: Tally | null;
  /** The leader in this frame, or null if there is none. */
  readonly leader: number | null;
  /** The real elapsed time since the start of the animation, or null if it was not measured. */
  readonly elapsedMs: number | null;
}

const emptyFrame = { messages: [], tally: null, leader: null, elapsedMs: null };

type Phase =
  | "Request"
  | "Expiry"
  | "Cleanup"
  | "Forward"
  | "Proposal"
  | "Ack"
  | "Commit"
  | "Reply"
  | "No leader"
  | "Vote"
  | "Quorum"
  | "Leader";

/** The sender or receiver of a message: a member ID or the client. */
export type MessageEndpoint = number | "client";

export interface Message {
  readonly from: MessageEndpoint;
  readonly to: MessageEndpoint;
  readonly kind: "request" | "proposal" | "ack" | "commit" | "reply" | "vote";
  /** The displayed label, which is the message's name in the protocol. */
  readonly label: string;
}

/** The state that a member's card shows below its role. */
export interface MemberState {
  /** The progress of the transaction in the member's log. */
  readonly logState?: "received" | "synced" | "committed";
  /** The candidate that the member votes for, and that candidate's last zxid. */
  readonly vote?: { readonly for: number; readonly zxid: string };
  /** The member is unreachable. */
  readonly isUnreachable?: boolean;
  /** No server has reported the member's state. */
  readonly isUnknown?: boolean;
}

/** The number of votes or acks received so far, and the total number of voters. */
export interface Tally {
  readonly count: number;
  readonly voterCount: number;
  readonly label: string;
}

/** The complete animation of a write or an election. */
export interface Animation {
  readonly frames: readonly Frame[];
  /** The writing session and the member that it is connected to. Null if unknown, and for elections. */
  readonly client: { readonly session: string; readonly memberId: number } | null;
  /** The zxid assigned to the write, or null for an election. */
  readonly zxid: string | null;
  /** Whether more frames may follow. */
  readonly isInProgress: boolean;
}

/** An animation that is available for playback. */
export interface AnimationEntry {
  /** Uniquely identifies the entry. */
  readonly key: string;
  readonly kind: "election" | "rejoin" | "write" | "session";
  readonly title: string;
  /** Time of the event, on the server's clock. */
  readonly at: number;
  /** Time at which the console last received an update for the event. See `ReceiveContext`. */
  readonly receivedMs: number;
  readonly build: () => Animation;
}

/** Returns the IDs of the voting members, excluding observers. */
function getVoterIds(members: readonly MemberStatus[]): number[] {
  return members
    .filter(({ role, isObserver }) => role !== "observer" && isObserver !== true)
    .map(({ id }) => id);
}

/** Returns the number of voters required for a quorum. */
export function getQuorumSize(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/** Formats IDs as `1`, `1 and 2` or `1, 2 and 3`. */
export function formatIdList(ids: readonly number[]): string {
  return new Intl.ListFormat("en-GB").format(ids.map(String));
}

/** Capitalizes the first letter of a string. */
export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

/** The events that make up one election. */
export interface Election {
  /** The time at which the election started. */
  readonly at: number;
  /** The ID of the member that reported the election. */
  readonly reporterId: number;
  /** The previous leader, or null if there was none. */
  readonly previousLeaderId: number | null;
  /** Time at which the console last received an event for the election. See `ReceiveContext`. */
  readonly receivedMs: number;
  /** In chronological order. */
  readonly events: readonly (VoteEvent | RoleEvent)[];
  /** Present if the reporter restarted before it found a leader. */
  readonly restartedAt?: number;
  /** True if another report in the same list describes the election, and the reporter joined afterward. */
  readonly isLate?: boolean;
}

/** Returns the epoch in which an election ended, or null if it has no result. */
export function getResultingEpoch({ events }: Pick<Election, "events">): number | null {
  const lastEvent = events.at(-1);
  return lastEvent?.kind === "role" && !isLeaderless(lastEvent.role) ? lastEvent.epoch : null;
}

/** Returns whether the reporter returned to the epoch that it left, in which case nobody was elected. */
export function endsInSameEpoch(election: Pick<Election, "events">): boolean {
  return election.events[0].epoch === getResultingEpoch(election);
}

/** Builds the animation of an election from one member's point of view. */
export function buildElectionAnimation(
  election: Omit<Election, "receivedMs">,
  members: readonly MemberStatus[],
): Animation {
  const { reporterId, previousLeaderId, events, restartedAt } = election;
  const voterIds = getVoterIds(members);
  const activeIds = new Set(
    events.flatMap((event) => (event.kind === "vote" ? [event.from, event.for] : event.id)),
  );
  // Voters that sent nothing during the election may be partitioned.
  const inactiveVoterIds = voterIds.filter((id) => !activeIds.has(id));
  const unreachableIds = new Set(
    previousLeaderId === null || previousLeaderId === reporterId ? [] : [previousLeaderId],
  );
  const votesByMemberId = new Map<number, Vote>();
  const frames: Frame[] = [];
  let winnerId: number | null = null;
  // Initial votes are buffered so that they appear together in one frame.
  let initialVotes: Vote[] = [];

  const addFrame = (
    phase: Frame["phase"],
    caption: string,
    timestamp: number,
    overrides: Partial<Frame> = {},
  ): void => {
    const memberStates = new Map<number, MemberState>();
    for (const id of inactiveVoterIds) memberStates.set(id, { isUnknown: true });
    for (const id of unreachableIds) memberStates.set(id, { isUnreachable: true });
    for (const [id, vote] of votesByMemberId) memberStates.set(id, { vote });
    frames.push({
      ...emptyFrame,
      phase,
      caption,
      memberStates,
      elapsedMs: timestamp - election.at,
      ...overrides,
    });
  };
  // A vote is broadcast to all other voters, but draw it only to voters that are known to be reachable.
  const createVoteMessages = ({ from, for: candidate, state }: Vote): Frame["messages"] =>
    voterIds
      .filter(
        (to) =>
          state === "looking" && to !== from && !unreachableIds.has(to) && !inactiveVoterIds.includes(to),
      )
      .map((to) => ({ from, to, kind: "vote", label: `vote for ${candidate}` }));
  const getSupporterIds = (vote: Vote): number[] =>
    voterIds.filter((id) => votesByMemberId.get(id)?.for === vote.for);
  const createTally = (vote: Vote): Frame["tally"] => {
    return {
      count: getSupporterIds(vote).length,
      voterCount: voterIds.length,
      label: `vote for member ${vote.for}`,
    };
  };
  const checkQuorum = (vote: Vote): void => {
    const supporterIds = getSupporterIds(vote);
    if (winnerId === vote.for || supporterIds.length < getQuorumSize(voterIds.length)) return;
    winnerId = vote.for;
    const caption =
      `Members ${formatIdList(supporterIds)} vote for member ${winnerId}, which is elected by a quorum ` +
      `(${supporterIds.length} of ${voterIds.length} votes).`;
    addFrame("Quorum", caption, vote.at, { tally: createTally(vote) });
  };
  const flushInitialVotes = (): void => {
    const lastVote = initialVotes.at(-1);
    for (const vote of initialVotes) votesByMemberId.set(vote.from, vote);
    if (lastVote !== undefined && winnerId === null)
      addFrame("Vote", `${describeInitialVotes(initialVotes)}.`, lastVote.at, {
        messages: initialVotes.flatMap(createVoteMessages),
        tally: createTally(lastVote),
      });
    initialVotes.splice(0).forEach(checkQuorum);
  };

  const causeText =
    unreachableIds.size > 0 ? `loses contact with the leader (member ${previousLeaderId})` : "has no leader";
  addFrame("No leader", `Member ${reporterId} ${causeText} and starts an election.`, election.at);
  for (const event of events) {
    if (event.kind === "role") {
      if (isLeaderless(event.role)) continue;
      flushInitialVotes();
      const leader = event.role === "leader" ? event.id : (event.leader ?? winnerId);
      const leaderText =
        leader === null
          ? `Member ${event.id} has found the leader`
          : `Member ${leader} is the leader for epoch ${event.epoch}`;
      const syncText = endsInSameEpoch(election)
        ? `Member ${reporterId} synchronizes with it`
        : "Followers synchronize with it, and writes resume";
      addFrame("Leader", `${leaderText}. ${syncText}.`, event.at, { leader });
      return { frames, client: null, zxid: null, isInProgress: false };
    }
    // In a rejoin, the other members only repeat their votes from the last election.
    if (endsInSameEpoch(election) || !hasCandidate(event) || !voterIds.includes(event.from)) continue;
    const previousVote =
      votesByMemberId.get(event.from) ?? initialVotes.find(({ from }) => from === event.from);
    if (previousVote?.for === event.for && previousVote.round === event.round) continue;
    unreachableIds.delete(event.from);
    // A vote for a candidate shows that the candidate is reachable.
    unreachableIds.delete(event.for);
    if (previousVote?.round !== event.round) {
      initialVotes = [...initialVotes.filter(({ from }) => from !== event.from), event];
      continue;
    }
    flushInitialVotes();
    votesByMemberId.set(event.from, event);
    // Later votes for the winner do not affect the outcome.
    if (winnerId === event.for) continue;
    const caption = `Member ${event.from} changes its vote to member ${event.for}: ${describeVoteChange(event, previousVote)}.`;
    addFrame("Vote", caption, event.at, { messages: createVoteMessages(event), tally: createTally(event) });
    checkQuorum(event);
  }
  flushInitialVotes();
  if (restartedAt !== undefined) addFrame("No leader", `Member ${reporterId} restarts.`, restartedAt);
  return { frames, client: null, zxid: null, isInProgress: restartedAt === undefined };
}

/** Returns whether a member with this role has no leader. A read-only member is also looking for a leader. */
export function isLeaderless(role: MemberStatus["role"]): boolean {
  return role === "looking" || role === "read-only";
}

type Vote = VoteEvent & { readonly for: number };

function hasCandidate(event: VoteEvent): event is Vote {
  return event.for !== null;
}

/**
 * Explains why a voter prefers a candidate, checking the criteria in the same order as FastLeaderElection.
 */
function describeVoteChange(vote: Vote, previousVote: Vote): string {
  if (vote.epoch > previousVote.epoch)
    return `the new candidate has a higher epoch (${vote.epoch} versus ${previousVote.epoch})`;
  if (BigInt(vote.zxid) > BigInt(previousVote.zxid))
    return `the new candidate has a higher zxid (${vote.zxid})`;
  if (vote.zxid === previousVote.zxid && vote.for > previousVote.for)
    return `both candidates are at zxid ${vote.zxid}, so the higher server ID wins`;
  return "the previous candidate is unreachable";
}

function describeInitialVotes(votes: readonly Vote[]): string {
  const selfVotes = votes.filter((vote) => vote.for === vote.from && vote.state === "looking");
  const otherVotes = votes.filter((vote) => !selfVotes.includes(vote));
  const clauses = otherVotes.map(({ from, for: candidate, state }) =>
    state === "looking"
      ? `member ${from} votes for member ${candidate}`
      : from === candidate
        ? `member ${from} is already the leader`
        : `member ${from} already follows member ${candidate}`,
  );
  if (selfVotes.length === 1) clauses.unshift(`member ${selfVotes[0].from} votes for itself`);
  if (selfVotes.length > 1)
    clauses.unshift(
      `members ${formatIdList(selfVotes.map(({ from }) => from))} initially vote for themselves`,
    );
  return capitalize(clauses.join(", and "));
}

/** Verb phrases that complete the sentence "A client asks member 1 to ...". */
const actionByTxnType: Readonly<Record<TxnType, string>> = {
  create: "create",
  createContainer: "create",
  createTTL: "create",
  delete: "delete",
  setData: "update",
  setACL: "set the ACL of",
  check: "check",
  multi: "run a multi",
  reconfig: "reconfigure the ensemble",
  createSession: "create a session",
  closeSession: "close its session",
  error: "run an operation that fails",
  unknown: "write",
};

/** Returns a short title for a transaction, such as `setData /a`. */
export function formatTxnTitle({ type, path, cause }: Pick<TxnEvent, "type" | "path" | "cause">): string {
  if (cause === "expiry") return "closeSession (expired)";
  if (type === "unknown") return "uncommitted write";
  return path === undefined ? type : `${type} ${formatPath(path)}`;
}

/**
 * Builds the animation of a write from its trace steps (proposal, acks and commit).
 *
 * @param receivingMemberId The member that received the client's request, or null if unknown.
 * @param currentEpoch The server's current epoch.
 */
export function buildWriteAnimation(
  txn: TxnEvent,
  members: readonly MemberStatus[],
  receivingMemberId: number | null,
  currentEpoch = 0,
): Animation {
  const { type, path, steps, zxid, cause } = txn;
  const voterIds = getVoterIds(members);
  const isStandalone = voterIds.length < 2;
  const quorumSize = getQuorumSize(voterIds.length);
  const memberStates = new Map<number, MemberState>();
  const reachableIds: number[] = [];
  for (const { id, role } of members)
    if (role === "gone") memberStates.set(id, { isUnreachable: true });
    // A member without a known leader took part only if the trace shows that it did.
    else if ((role === "unknown" || isLeaderless(role)) && !steps.some((step) => step.id === id))
      memberStates.set(id, { isUnknown: true });
    else reachableIds.push(id);
  const leader =
    steps.find(({ step }) => step !== "ack")?.id ??
    members.find(({ role }) => role === "leader")?.id ??
    reachableIds[0];
  if (cause !== undefined) receivingMemberId = null;
  else if (isStandalone) receivingMemberId = leader;
  const followerIds = reachableIds.filter((id) => id !== leader);
  const frames: Frame[] = [];
  const addFrame = (phase: Frame["phase"], caption: string, overrides: Partial<Frame> = {}): void =>
    void frames.push({
      ...emptyFrame,
      phase,
      caption,
      leader,
      memberStates: new Map(memberStates),
      ...overrides,
    });
  const createTally = (count: number): Frame["tally"] => ({
    count,
    voterCount: voterIds.length,
    label: "acknowledged",
  });
  const getStepMs = (stepName: string): number | null =>
    steps.find(({ step }) => step === stepName)?.afterMs ?? null;

  const action =
    type === "multi" || path === undefined
      ? actionByTxnType[type]
      : `${actionByTxnType[type]} ${formatPath(path)}`;
  const initiator = isStandalone ? "the server" : `the leader (member ${leader})`;
  if (cause === "expiry")
    addFrame(
      "Expiry",
      `Session ${txn.session} has sent nothing for its timeout, so ${initiator} closes it and deletes its ephemeral znodes.`,
    );
  else if (cause === "cleanup")
    addFrame(
      "Cleanup",
      `${path === undefined ? "A znode" : formatPath(path)} is an empty container or an expired TTL znode, so ${initiator} deletes it.`,
    );
  else if (receivingMemberId === null)
    addFrame("Request", `A client sends a request to ${action}. The request reaches ${initiator}.`);
  else {
    const recipient = isStandalone
      ? "the server"
      : `member ${receivingMemberId}${receivingMemberId === leader ? " (the leader)" : ""}`;
    addFrame("Request", `A client asks ${recipient} to ${action}.`, {
      messages: [
        { from: "client", to: receivingMemberId, kind: "request", label: type === "error" ? "write" : type },
      ],
    });
    if (receivingMemberId !== leader)
      addFrame(
        "Forward",
        `Only the leader orders writes, so member ${receivingMemberId} forwards the request to member ${leader}.`,
        { messages: [{ from: receivingMemberId, to: leader, kind: "request", label: "REQUEST" }] },
      );
  }

  for (const id of reachableIds) if (voterIds.includes(id)) memberStates.set(id, { logState: "received" });
  const proposalCaption = isStandalone
    ? `The server assigns zxid ${zxid} and appends the write to its log.`
    : `The leader assigns zxid ${zxid} and proposes the write to its followers.`;
  addFrame("Proposal", proposalCaption, {
    messages: followerIds
      .filter((id) => voterIds.includes(id))
      .map((to) => ({ from: leader, to, kind: "proposal", label: "PROPOSAL" })),
    elapsedMs: getStepMs("proposal"),
  });

  if (steps.length === 0)
    addFrame("Ack", "A quorum has persisted the write. Observers do not receive individual acks.", {
      tally: createTally(quorumSize),
    });
  const acks = steps.filter(({ step, id }) => step === "ack" && voterIds.includes(id));
  // Each ack up to the quorum gets its own frame. Later acks do not affect the outcome.
  for (const [i, { id, afterMs }] of acks.slice(0, quorumSize).entries()) {
    memberStates.set(id, { logState: "synced" });
    const subject =
      id === leader
        ? "The leader syncs the write to disk"
        : `Member ${id} syncs the write to disk and acknowledges it`;
    const caption = isStandalone
      ? "The write is synced to disk. A standalone server needs no other acks."
      : `${subject} (${i + 1} of ${voterIds.length} acks${i + 1 < quorumSize ? "" : ", quorum reached"}).`;
    addFrame("Ack", caption, {
      messages: id === leader ? [] : [{ from: id, to: leader, kind: "ack", label: "ACK" }],
      tally: createTally(i + 1),
      elapsedMs: afterMs,
    });
  }

  const animation = {
    frames,
    client: receivingMemberId === null ? null : { session: txn.session, memberId: receivingMemberId },
    zxid,
    isInProgress: false,
  };
  const commitMs = getStepMs("commit");
  // A trace without a commit step is an uncommitted write. Transactions from an observer have no steps but
  // are always committed.
  if (commitMs === null && steps.length > 0) {
    if (currentEpoch <= Number(BigInt(zxid) >> 32n)) return { ...animation, isInProgress: true };
    addFrame(
      "No leader",
      "The leader stepped down before the commit. The write survives only if it is in the next leader's log.",
    );
    return animation;
  }

  for (const id of reachableIds) memberStates.set(id, { logState: "committed" });
  const commitCaption = isStandalone
    ? "The write is committed and visible to all clients."
    : "A quorum has persisted the write, so the leader commits it and notifies all members.";
  addFrame("Commit", commitCaption, {
    messages: followerIds.map((to) => {
      // Observers learn about a write only when it is committed.
      return { from: leader, to, kind: "commit", label: voterIds.includes(to) ? "COMMIT" : "INFORM" };
    }),
    tally: isStandalone ? null : createTally(quorumSize),
    elapsedMs: commitMs,
  });
  if (cause !== undefined) return animation;

  const subject = isStandalone
    ? "The server"
    : receivingMemberId === null
      ? "The member that received the request"
      : `Member ${receivingMemberId}`;
  const [resultText, label] = type === "error" ? ["the error", "error"] : ["the result", "ok"];
  const lateAck = acks.find(({ afterMs }) => afterMs > (commitMs ?? 0));
  const lateAckNote = lateAck === undefined ? "" : ` The commit did not wait for member ${lateAck.id}.`;
  addFrame("Reply", `${subject} returns ${resultText} to the client.${lateAckNote}`, {
    messages:
      receivingMemberId === null ? [] : [{ from: receivingMemberId, to: "client", kind: "reply", label }],
  });
  return animation;
}
