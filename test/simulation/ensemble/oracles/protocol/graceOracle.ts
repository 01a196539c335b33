import { PacketType, TouchTable, type QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import { toHex } from "../reporter.ts";
import { getGraceMs } from "./leaseBounds.ts";
import type { Member } from "./member.ts";

/**
 * Checks that one leader expires no session while a learner can use the grace. A missing wait gives a lock
 * two holders only if a partition lasts for just the right time. See docs/design/ensemble.md#grace-period.
 */
export class GraceOracle {
  readonly #member: Member;
  readonly #server: ZooKeeperServer;
  readonly #startMs: number;
  readonly #inheritedIds: ReadonlySet<bigint>;
  readonly #responseMsByLearner = new WeakMap<object, number>();
  /** For each session, the deadline that each learner has last requested in a LEASE packet. */
  readonly #leasesById = new Map<bigint, Map<object, number>>();

  constructor(member: Member, server: ZooKeeperServer) {
    this.#member = member;
    this.#server = server;
    this.#startMs = server.clock.monotonicMs;
    this.#inheritedIds = new Set(server.timeouts.keys());
    const { writes } = server.asLeader;
    const expireSession = writes.expireSession.bind(writes);
    writes.expireSession = (session) => {
      if (!session.local) this.#checkExpiry(session.id, session.initialTimeoutMs, session.expiryMs);
      expireSession(session);
    };
  }

  /** Call before the leader handles a valid packet. */
  onLearnerPacket(learner: object, { type, data }: QuorumPacket): void {
    const { clock, tree, options } = this.#server;
    if (type === PacketType.PING) this.#responseMsByLearner.set(learner, clock.monotonicMs);
    if (type !== PacketType.LEASE || data === null || !options.sessionPasswords.isEnabled) return;
    for (const { sessionId, timeout } of TouchTable.decode(data)) {
      if (tree.getEphemeralCount(sessionId) === 0) continue;
      const leases = this.#leasesById.get(sessionId) ?? new Map<object, number>();
      this.#leasesById.set(sessionId, leases.set(learner, clock.monotonicMs + timeout));
    }
  }

  #checkExpiry(id: bigint, loggedTimeoutMs: number, expiryMs: number): void {
    const member = this.#member;
    const { clock, tree } = this.#server;
    const graceMs = getGraceMs(member.cluster.settings, loggedTimeoutMs);
    if (graceMs === 0) return;
    if (this.#inheritedIds.has(id) && clock.monotonicMs < this.#startMs + loggedTimeoutMs + graceMs)
      member.report(`expired the inherited session ${toHex(id)} within the grace`);
    if (tree.getEphemeralCount(id) === 0) return;
    for (const [learner, deadlineMs] of this.#leasesById.get(id) ?? []) {
      // A resumption with a shorter timeout can have moved the deadline of a session without znodes.
      if ((this.#responseMsByLearner.get(learner) ?? -Infinity) >= expiryMs || deadlineMs > expiryMs)
        member.recordCase("expiries after a report");
      else if (clock.monotonicMs >= deadlineMs + graceMs) member.recordCase("expiries after the grace");
      else member.report(`expired session ${toHex(id)} within the grace, without a learner's report`);
    }
  }
}
