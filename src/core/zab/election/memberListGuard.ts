import { PeerState } from "../../../../protocol/records/election.ts";
import type { ElectionConfig, ElectionState, ReceivedNotification } from "./types.ts";

/**
 * How long a report counts unless the voter repeats it. A running voter responds to each resent vote, so only
 * the reports of unreachable voters expire.
 */
const reportLifetimeMs = 5000;

/** A voter's latest notification under a different member list. */
interface Report {
  readonly config: ElectionConfig;
  readonly hasLeader: boolean;
  /** The server that the voter proposes, or the voter itself if that is unknown. */
  readonly candidate: bigint;
  /** False if the list differs only in other respects, such as the spelling of an address. */
  readonly hasOtherVoters: boolean;
  readonly receivedMs: number;
}

/**
 * Prevents a second leader while a rolling restart changes the server.N lists. If two lists differ by more
 * than one voter, their quorums may be disjoint. A report can only delay an election, so an old repeat does
 * no harm.
 *
 * DIFFERS: without dynamic reconfiguration, ZooKeeper ignores the member list in a vote.
 */
export class MemberListGuard {
  readonly #reportBySid = new Map<bigint, Report>();
  /** When each server last sent a notification, or was first proposed, in this election. */
  readonly #lastHeardMsBySid = new Map<bigint, number>();
  /** Unlike `hasOtherVoters`, this includes voters in an older epoch, which still observe this server. */
  #hasSeenOtherVoters = false;

  /** Whether reports or candidates can expire, which requires frequent polling. */
  get isActive(): boolean {
    return this.#reportBySid.size > 0 || this.#hasSeenOtherVoters;
  }

  /** Whether a voter has reported a list with other voters. */
  get hasOtherVoters(): boolean {
    for (const { hasOtherVoters } of this.#reportBySid.values()) if (hasOtherVoters) return true;
    return false;
  }

  observe(
    sid: bigint,
    { senderConfig: config, state, leader, peerEpoch }: ReceivedNotification,
    { sid: localSid, currentEpoch }: ElectionState,
    localConfig: ElectionConfig,
    nowMs: number,
  ): void {
    const localVoters = localConfig.votingMembers;
    const voters = config?.votingMembers ?? localVoters;
    const hasOtherVoters = voters.size !== localVoters.size || [...voters].some((id) => !localVoters.has(id));
    this.#hasSeenOtherVoters ||= hasOtherVoters;
    // A server that no longer lists itself as a voter is no candidate.
    if (voters.has(sid)) this.#lastHeardMsBySid.set(sid, nowMs);
    if (localVoters.has(leader) && !this.#lastHeardMsBySid.has(leader))
      this.#lastHeardMsBySid.set(leader, nowMs);
    // A voter in an older epoch has been superseded, and must not hold up the ensemble with an outdated list.
    if (config === null || config.text === localConfig.text || peerEpoch < currentEpoch) {
      this.#reportBySid.delete(sid);
      return;
    }
    this.#reportBySid.set(sid, {
      config,
      hasLeader: state !== PeerState.LOOKING,
      // A voter that does not list this server replies with the result of its previous election.
      candidate: voters.has(localSid) ? leader : sid,
      hasOtherVoters,
      receivedMs: nowMs,
    });
  }

  expireReports(nowMs: number): void {
    for (const [sid, { receivedMs }] of this.#reportBySid)
      if (nowMs - receivedMs >= reportLifetimeMs) this.#reportBySid.delete(sid);
  }

  clear(): void {
    this.#reportBySid.clear();
    this.#lastHeardMsBySid.clear();
    this.#hasSeenOtherVoters = false;
  }

  /**
   * Returns true, and forgets `candidate`, if this server must stop proposing it because it seems to be down.
   * Voters with the other list count a proposed candidate toward a conflicting quorum.
   */
  expireCandidate(candidate: bigint, nowMs: number): boolean {
    const silentMs = nowMs - (this.#lastHeardMsBySid.get(candidate) ?? nowMs);
    return (
      this.#hasSeenOtherVoters && silentMs >= reportLifetimeMs && this.#lastHeardMsBySid.delete(candidate)
    );
  }

  /** Returns the voters that have a leader, or are about to elect one, without any of `supporterSids`. */
  findConflictingVoters(supporterSids: ReadonlySet<bigint>): bigint[] {
    return Array.from(this.#reportBySid).flatMap(([sid, { config, candidate, hasLeader }]) => {
      // A leader may have followers that this server cannot reach, or does not even list. A candidate may be
      // unlisted too.
      const sids = hasLeader ? [...config.votingMembers] : [...this.#reportBySid.keys(), candidate];
      return config.containsQuorum(new Set(sids.filter((voter) => !supporterSids.has(voter)))) ? [sid] : [];
    });
  }

  /**
   * Returns the leader's list if this server may join the leader under that list. The list must include this
   * server as a voter. Otherwise, a server with an outdated one-voter list could take over the ensemble.
   */
  getJoinableConfig(leader: bigint, localSid: bigint): ElectionConfig | null {
    const config = this.#reportBySid.get(leader)?.config;
    return config?.votingMembers.has(localSid) === true ? config : null;
  }
}
