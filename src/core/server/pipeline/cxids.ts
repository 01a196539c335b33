const counterBits = 23;
const counterMask = (1 << counterBits) - 1;

/**
 * Generates the cxids of the requests that a learner forwards. A committed transaction identifies its request
 * only by session and cxid. The client's xid cannot serve as the cxid: kazoo, for example, restarts it on
 * every connection, while writes from earlier connections may still be in flight on any server.
 *
 *     bit 31: 1 | bits 30-23: server id | bits 22-0: counter
 *
 * Clients use positive xids for writes, so these cxids also differ from every cxid that a leader or an Apache
 * ZooKeeper learner copies from a client. The counter starts at a random value because requests from this
 * server's previous connection to the leader may still be queued there.
 *
 * DIFFERS: Apache ZooKeeper forwards the client's xid, and may reply to a new write with the result of an old
 * one.
 */
export class Cxids {
  readonly #prefix: number;
  #counter: number;

  /** @param random A number in [0, 1). */
  constructor(serverId: number, random: number) {
    this.#prefix = (0x100 | (serverId & 0xff)) << counterBits;
    this.#counter = Math.floor(random * counterMask);
  }

  next(): number {
    this.#counter = (this.#counter + 1) & counterMask;
    return this.#prefix | this.#counter;
  }
}

/** Returns whether `Cxids` generated the cxid, which means that a Zabra learner forwarded the request. */
export function isGeneratedCxid(cxid: number): boolean {
  return cxid < 0;
}
