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

/** The interface of a serving learner to the outside world. These calls must not call back. */
export interface BroadcastEffects {
  /** Appends to the log. `logged` follows when it is on disk. */
  append(proposed: Proposed): void;
  /** A configuration is proposed. It must be on disk before its proposal is logged. */
  see(config: QuorumConfig): void;
  /** See `RoleOwner.activate`. */
  activate(config: QuorumConfig, designatedLeader: bigint, zxid: bigint): boolean;
  /**
   * Applies a committed transaction and answers its client. `designatedLeader` is the leader of the
   * configuration in it, or null if it has none.
   */
  apply(proposed: Proposed, designatedLeader: bigint | null): void;
  /** Sends one ACK for a proposal that is on disk. */
  ack(zxid: bigint): void;
  /** The leader asks for a sign of life, and for the sessions that the learner has heard from. */
  pinged(zxid: bigint, supportsLease: boolean): void;
  /** The response to the oldest LEASE request has arrived. */
  onLeaseResponse(response: Uint8Array): void;
  revalidated(sessionId: bigint, isValid: boolean): void;
  /** The oldest pending sync can be answered. */
  synced(): void;
  /** Closes the connection. The server looks for a leader again. */
  fail(reason: string): void;
  report(level: "warn", message: string): void;
}

/**
 * The learner's part of the broadcast, from UPTODATE until it loses its leader. Proposals are logged and
 * acknowledged one by one when they are on disk. Commits are applied in the order of the proposals
 * (Follower.processPacket and Observer.processPacket of Apache 3.9.6; spec/peer.md#broadcast).
 *
 *     PROPOSAL -> append ... logged -> ACK      COMMIT -> apply      INFORM -> append, apply
 */
export class LearnerBroadcast {
  readonly #effects: BroadcastEffects;
  readonly #isParticipant: boolean;
  /** Proposals that are not committed yet. */
  readonly #pending = new Fifo<Proposed>();
  /** The zxids that were appended and not acknowledged yet. */
  #unacked: bigint[] = [];
  #lastZxid: bigint;
  #isOver = false;

  /** @param lastZxid The last zxid in the log. */
  constructor(isParticipant: boolean, lastZxid: bigint, effects: BroadcastEffects) {
    this.#isParticipant = isParticipant;
    this.#lastZxid = lastZxid;
    this.#effects = effects;
  }

  /** The zxid of the oldest proposal that is not committed; null if there is none. */
  get oldestZxid(): bigint | null {
    return this.#pending.first()?.zxid ?? null;
  }

  /** Transactions in the log, or on their way there, that are not committed; in order. */
  uncommitted(): readonly Proposed[] {
    return [...this.#pending];
  }

  /**
   * Takes over what came during synchronisation and was not logged then. The first `committedCount` are
   * committed.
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

  /** Everything up to `zxid` is on disk. */
  logged(zxid: bigint): void {
    let count = 0;
    while (count < this.#unacked.length && this.#unacked[count] <= zxid) {
      if (this.#isParticipant) this.#effects.ack(this.#unacked[count]);
      count++;
    }
    if (count > 0) this.#unacked = this.#unacked.slice(count);
  }

  /** Accepts no more packets. */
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
   * Whether an observer is told again of the last transaction. An Apache follower applies a commit before it
   * tells its observers, and may have brought a new one up to date in between (Follower.processPacket).
   */
  #isRepeated(zxid: bigint): boolean {
    return zxid === this.#lastZxid && this.#pending.length === 0;
  }

  /** DIFFERS: Apache logs a gap with a warning. This server synchronises again. */
  #propose(proposed: Proposed): void {
    const { zxid } = proposed;
    if (!follows(this.#lastZxid, zxid))
      return this.#fail(`proposal ${formatHex(zxid)} does not follow ${formatHex(this.#lastZxid)}`);
    this.#append(proposed);
  }

  /**
   * Puts the configuration in force before its transaction is applied, because a client of this server may
   * wait for that.
   */
  #commitAndActivate(zxid: bigint, designatedLeader: bigint): void {
    const oldest = this.#pending.first();
    const config = oldest?.zxid === zxid ? configOfTxn(oldest.data) : null;
    const mustLeave = config !== null && this.#effects.activate(config, designatedLeader, zxid);
    this.#commit(zxid, designatedLeader);
    if (mustLeave && !this.#isOver) this.#fail("the new configuration gives it another role or leader");
  }

  #append(proposed: Proposed): void {
    // An empty log begins with whatever the leader sends first.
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
