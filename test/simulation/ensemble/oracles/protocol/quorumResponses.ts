import type { Member } from "./member.ts";

/** Records which learners have responded to one leader, to tell whether a quorum has confirmed it. */
export class QuorumResponses {
  readonly #member: Member;
  /** The sequence number of each learner's last response. */
  readonly #sequenceBySid = new Map<bigint, number>();
  #sequence = 0;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Call before the leader handles a PING or an ACK. */
  onResponse(sid: bigint): void {
    this.#sequenceBySid.set(sid, ++this.#sequence);
  }

  /**
   * Returns a predicate that tells whether a quorum may have confirmed the leader since this call.
   * @param requesterSid A learner whose request counts as its response.
   */
  startConfirmation(requesterSid = this.#member.sid): () => boolean {
    const member = this.#member;
    const config = member.process.peer?.config;
    const startSequence = this.#sequence;
    return () => {
      if (config === undefined || config !== member.process.peer?.config) return true;
      const sids = new Set([member.sid, requesterSid]);
      for (const [sid, sequence] of this.#sequenceBySid) if (sequence > startSequence) sids.add(sid);
      return member.isQuorum(sids, [config]);
    };
  }
}
