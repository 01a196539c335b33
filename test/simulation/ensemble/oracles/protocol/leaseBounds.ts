import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { PacketType, TouchTable } from "../../../../../protocol/records/quorum.ts";
import type { ZooKeeperServer } from "../../../../../src/core/requests/zooKeeperServer.ts";
import type { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import type { Settings } from "../../settings.ts";
import type { Member } from "./member.ts";

/** See docs/design/ensemble.md#grace-period. */
export function getGraceMs({ server }: Settings, loggedTimeoutMs: number): number {
  return Math.max(0, server.maxGraceMs - 0.3 * loggedTimeoutMs);
}

/** A LEASE request, and the touch that its response confirms for each session. */
interface Renewal {
  readonly sentMs: number;
  readonly touches: readonly { readonly sessionId: bigint; readonly touchMs: number }[];
}

/**
 * Derives upper bounds for a member's *touch* and *confirmation* timestamps from the packets that it has sent
 * and received. All times are on the member's clock. See docs/design/ensemble.md#lease-duration.
 */
export class LeaseBounds {
  readonly #member: Member;
  /** Confirmations and touches outlast a role, because a learner can keep its connections. */
  #confirmationMs = -Infinity;
  readonly #touchMsById = new Map<bigint, number>();
  /** The last PING that reported touches to a master that had not announced LEASE. */
  #lastReportMs = -Infinity;
  #lastSyncMs = -Infinity;
  /** The last confirmation of this member as a leader. */
  #ledUntilMs = -Infinity;
  /** The unanswered LEASE requests of this role, oldest first. */
  #renewals: Renewal[] = [];
  /** When each learner last responded to this leader. */
  readonly #responseMsBySid = new Map<bigint, number>();
  /** This leader's committed configuration at the end of the previous step. */
  #config: QuorumConfig | null = null;

  constructor(member: Member) {
    this.#member = member;
  }

  onServing({ role, clock }: ZooKeeperServer): void {
    // The next leader restarts every timeout after the former leader's last confirmation.
    if (this.#config !== null) {
      this.#confirm(this.#findQuorumResponseMs(clock.monotonicMs));
      this.#ledUntilMs = this.#confirmationMs;
    }
    this.#renewals = [];
    this.#responseMsBySid.clear();
    this.#config = null;
    if (role.kind === "leader") this.#confirmationMs = clock.monotonicMs;
  }

  /** Observes a packet that this learner sends. */
  onSentToMaster(type: number, data: Uint8Array | null): void {
    const server = this.#member.process.core;
    if (server === null || data === null) return;
    const sentMs = server.clock.monotonicMs;
    if (type === PacketType.LEASE) {
      const touches = TouchTable.decode(data).flatMap(({ sessionId, timeout }) => {
        const session = server.sessions.get(sessionId);
        return session === undefined ? [] : [{ sessionId, touchMs: sentMs + timeout - session.timeoutMs }];
      });
      this.#renewals.push({ sentMs, touches });
    } else if (type === PacketType.PING && !server.leases.canReportTouches) this.#lastReportMs = sentMs;
    else if (type === PacketType.REQUEST) {
      const requestType = new JuteReader(data, 12).readInt();
      if (requestType === OpCode.sync) this.#lastSyncMs = sentMs;
      else if (requestType === OpCode.createSession) this.#onUpgrade(server, new JuteReader(data).readLong());
    }
  }

  /** The upgrade of a local session starts its first timeout at the leader, which may be the shorter one. */
  #onUpgrade({ sessions, clock }: ZooKeeperServer, sessionId: bigint): void {
    const { timeoutMs = 0, initialTimeoutMs = 0 } = sessions.get(sessionId) ?? {};
    this.#touch(sessionId, clock.monotonicMs - Math.max(0, timeoutMs - initialTimeoutMs));
  }

  /** Call before this learner handles the packet. */
  onReceivedFromMaster(type: number): void {
    if (type === PacketType.SYNC) this.#confirm(this.#lastSyncMs);
    const renewal = type === PacketType.LEASE ? this.#renewals.shift() : undefined;
    if (renewal === undefined) return;
    this.#confirm(renewal.sentMs);
    for (const { sessionId, touchMs } of renewal.touches) this.#touch(sessionId, touchMs);
  }

  /** Call after this leader has handled the packet. */
  onReceivedFromLearner(sid: bigint, type: number): void {
    const server = this.#member.process.core;
    if (server !== null && (type === PacketType.PING || type === PacketType.ACK))
      this.#responseMsBySid.set(sid, server.clock.monotonicMs);
  }

  onStep({ role, clock }: ZooKeeperServer): void {
    const config = this.#member.process.peer?.config ?? null;
    if (role.kind !== "leader" || config === this.#config) return;
    // The confirmations under the previous configuration remain valid.
    this.#confirm(this.#findQuorumResponseMs(clock.monotonicMs));
    this.#config = config;
  }

  getTouchMs(sessionId: bigint): number {
    return Math.max(this.#touchMsById.get(sessionId) ?? -Infinity, this.#lastReportMs, this.#ledUntilMs);
  }

  getConfirmationMs({ role, clock }: ZooKeeperServer): number {
    if (role.kind === "leader") this.#confirm(this.#findQuorumResponseMs(clock.monotonicMs));
    return this.#confirmationMs;
  }

  /** Returns the latest time since which a quorum has responded. */
  #findQuorumResponseMs(nowMs: number): number {
    const member = this.#member;
    const configs = [this.#config, member.process.peer?.config ?? null].filter((config) => config !== null);
    const sids = new Set<bigint>();
    const responses = [...this.#responseMsBySid].sort((a, b) => b[1] - a[1]);
    for (const [sid, responseMs] of [[member.sid, nowMs] as const, ...responses]) {
      sids.add(sid);
      if (configs.some((config) => member.isQuorum(sids, [config]))) return responseMs;
    }
    return -Infinity;
  }

  #confirm(timeMs: number): void {
    this.#confirmationMs = Math.max(this.#confirmationMs, timeMs);
  }

  #touch(sessionId: bigint, touchMs: number): void {
    this.#touchMsById.set(sessionId, Math.max(touchMs, this.#touchMsById.get(sessionId) ?? -Infinity));
  }
}
