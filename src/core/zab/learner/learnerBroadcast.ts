import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import {
  ActivateInfo,
  InformAndActivate,
  leaseSupport,
  PacketType,
  packetTypeName,
  RevalidateResponse,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import { Fifo } from "../../fifo.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { keep } from "../../copyBytes.ts";
import { configOfTxn } from "./configTxn.ts";
import { follows } from "../../storage/zxidOrder.ts";
import type { Proposed } from "../roleOwner.ts";

/**
 * Side effects requested by a learner in the broadcast phase. Implementations must not call back
 * synchronously.
 */
export interface BroadcastEffects {
  /** Appends a proposal to the log. `logged` is called once it is on disk. */
  append(proposed: Proposed): void;
  /** Records a proposed configuration. It must be persisted before its proposal is logged. */
  see(config: QuorumConfig): void;
  /** See `RoleOwner.activate`. */
  activate(config: QuorumConfig, designatedLeader: bigint, zxid: bigint): boolean;
  /**
   * Applies a committed transaction and responds to its client. `designatedLeader` is the leader of the new
   * configuration, or null if the transaction is not a reconfig.
   */
  apply(proposed: Proposed, designatedLeader: bigint | null): void;
  /** Sends one ACK for a proposal that is on disk. */
  ack(zxid: bigint): void;
  /** Handles a PING, with which the leader checks liveness and collects the learner's active sessions. */
  pinged(zxid: bigint, supportsLease: boolean): void;
  /** Handles the response to the oldest LEASE request. */
  onLeaseResponse(response: Uint8Array): void;
  revalidated(sessionId: bigint, isValid: boolean): void;
  /** Completes the oldest pending sync request. */
  synced(): void;
  /** Closes the connection and returns to leader election. */
  fail(reason: string): void;
  report(level: "warn", message: string): void;
}

/**
 * The learner's side of the broadcast phase, from UPTODATE until the leader is lost. Proposals are logged,
 * and each is acknowledged individually once it is on disk. Commits are applied in proposal order
 * (Follower.processPacket and Observer.processPacket in ZooKeeper 3.9.6; spec/peer.md#broadcast).
 *
 *     PROPOSAL -> append ... logged -> ACK      COMMIT -> apply      INFORM -> append, apply
 */
export class LearnerBroadcast {
  readonly #effects: BroadcastEffects;
  readonly #isParticipant: boolean;
  /** Proposals that have not been committed yet. */
  readonly #pending = new Fifo<Proposed>();
  /** Zxids that have been appended but not yet acknowledged. */
  #unacked: bigint[] = [];
  #lastZxid: bigint;
  #isOver = false;

  /** @param lastZxid The last zxid in the log. */
  constructor(isParticipant: boolean, lastZxid: bigint, effects: BroadcastEffects) {
    this.#isParticipant = isParticipant;
    this.#lastZxid = lastZxid;
    this.#effects = effects;
  }

  /** The zxid of the oldest uncommitted proposal, or null if there is none. */
  get oldestZxid(): bigint | null {
    return this.#pending.first()?.zxid ?? null;
  }

  /** Returns the uncommitted transactions that are logged or being logged, in order. */
  uncommitted(): readonly Proposed[] {
    return [...this.#pending];
  }

  /**
   * Processes the proposals that were received during synchronization but not yet logged. The first
   * `committedCount` of them are already committed.
   */
  begin(proposed: readonly Proposed[], committedCount: number): void {
    for (const each of proposed) this.#append(each);
    for (let i = 0; i < committedCount; i++) this.#commitNext(null);
  }

  packet(packet: QuorumPacket): void {
    if (this.#isOver) return;
    try {
      this.#take(packet);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#fail(`${packetTypeName(packet.type)} of the leader cannot be read: ${error.message}`);
    }
  }

  /** Called when everything up to `zxid` is on disk. */
  logged(zxid: bigint): void {
    let count = 0;
    while (count < this.#unacked.length && this.#unacked[count] <= zxid) {
      if (this.#isParticipant) this.#effects.ack(this.#unacked[count]);
      count++;
    }
    if (count > 0) this.#unacked = this.#unacked.slice(count);
  }

  /** Stops accepting packets. */
  end(): void {
    this.#isOver = true;
  }

  #take({ type, zxid, data }: QuorumPacket): void {
    switch (type) {
      case PacketType.PING:
        return this.#effects.pinged(zxid, data?.[0] === leaseSupport[0]);
      case PacketType.LEASE:
        return this.#effects.onLeaseResponse(data ?? none);
      case PacketType.PROPOSAL:
        return this.#propose({ zxid, data: keep(data ?? none) });
      case PacketType.COMMITANDACTIVATE:
        return this.#commitAndActivate(zxid, ActivateInfo.decode(data ?? none).designatedLeader);
      case PacketType.INFORMANDACTIVATE: {
        if (this.#isRepeated(zxid)) return;
        const { designatedLeader, txn } = InformAndActivate.decode(data ?? none);
        this.#propose({ zxid, data: keep(txn) });
        return this.#commitAndActivate(zxid, designatedLeader);
      }
      case PacketType.COMMIT:
        return this.#commit(zxid);
      case PacketType.INFORM:
        if (this.#isRepeated(zxid)) return;
        this.#propose({ zxid, data: keep(data ?? none) });
        return this.#commit(zxid);
      case PacketType.SYNC:
        return this.#effects.synced();
      case PacketType.REVALIDATE: {
        const { sessionId, valid } = RevalidateResponse.decode(data ?? none);
        return this.#effects.revalidated(sessionId, valid);
      }
      default:
        this.#effects.report("warn", `the leader has sent ${packetTypeName(type)}, which is ignored`);
    }
  }

  /**
   * Returns whether an observer has received the last transaction twice. A ZooKeeper follower applies a
   * commit before forwarding it to its observers, and may sync a new observer between those two steps
   * (Follower.processPacket).
   */
  #isRepeated(zxid: bigint): boolean {
    return zxid === this.#lastZxid && this.#pending.length === 0;
  }

  /** DIFFERS: on a zxid gap, ZooKeeper warns and logs the proposal anyway. Zabra resyncs instead. */
  #propose(proposed: Proposed): void {
    const { zxid } = proposed;
    if (!follows(this.#lastZxid, zxid))
      return this.#fail(`proposal ${formatHex(zxid)} does not follow ${formatHex(this.#lastZxid)}`);
    this.#append(proposed);
  }

  /**
   * Activates the configuration before applying its transaction, because a local client may be waiting for
   * the transaction's result.
   */
  #commitAndActivate(zxid: bigint, designatedLeader: bigint): void {
    const oldest = this.#pending.first();
    const config = oldest?.zxid === zxid ? configOfTxn(oldest.data) : null;
    const mustLeave = config !== null && this.#effects.activate(config, designatedLeader, zxid);
    this.#commit(zxid, designatedLeader);
    if (mustLeave && !this.#isOver) this.#fail("the new configuration gives it another role or leader");
  }

  #append(proposed: Proposed): void {
    // An empty log accepts any zxid as its first entry.
    const isNext = proposed.zxid > this.#lastZxid || this.#lastZxid === 0n;
    assert(isNext, "a proposal was logged out of zxid order");
    const config = configOfTxn(proposed.data);
    if (config !== null) this.#effects.see(config);
    this.#lastZxid = proposed.zxid;
    this.#pending.push(proposed);
    this.#unacked.push(proposed.zxid);
    this.#effects.append(proposed);
  }

  #commit(zxid: bigint, designatedLeader: bigint | null = null): void {
    if (this.#isOver) return;
    const oldest = this.#pending.first();
    if (oldest?.zxid !== zxid)
      return this.#fail(
        `commit of ${formatHex(zxid)}, the oldest proposal is ${formatHex(oldest?.zxid ?? 0n)}`,
      );
    this.#commitNext(designatedLeader);
  }

  #commitNext(designatedLeader: bigint | null): void {
    const next = this.#pending.shift();
    assert(next !== null, "a commit came without its proposal");
    this.#effects.apply(next, designatedLeader);
  }

  #fail(reason: string): void {
    this.#isOver = true;
    this.#effects.fail(reason);
  }
}

const none = new Uint8Array(0);
