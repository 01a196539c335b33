import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  LearnerRequest,
  PacketType,
  packetTypeName,
  RevalidateRequest,
  RevalidateResponse,
  TouchTable,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { AuthId } from "../../auth/authId.ts";
import { Fifo } from "../../fifo.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import type { RoleOwner } from "../roleOwner.ts";
import type { CommitFeed } from "./commitFeed.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";
import type { QuorumPings } from "./quorumPings.ts";

/** A sync request that completes once `zxid` is committed and leadership is confirmed for `ticket`. */
interface PendingSync {
  readonly zxid: bigint;
  readonly ticket: number;
  readonly learner: ConnectedLearner;
}

/** A REVALIDATE whose response has not been sent yet. */
interface PendingRevalidation {
  readonly sessionId: bigint;
  /** Null until validation completes. */
  valid: boolean | null;
}

/**
 * Handles the requests that learners forward to the leader on behalf of their clients: writes, syncs, and
 * session revalidations.
 */
export class LearnerRequests {
  readonly #log: Pick<RoleOwner, "report">;
  readonly #learners: LearnerConnections;
  readonly #feed: CommitFeed;
  readonly #pings: QuorumPings;
  readonly #server: () => ZooKeeperServer | null;
  /** Ordered by zxid and ticket. */
  #syncs: PendingSync[] = [];
  /** Kept in request order because ZooKeeper observer masters rely on it. */
  readonly #revalidations = new Map<ConnectedLearner, Fifo<PendingRevalidation>>();
  readonly #reader = new JuteReader(new Uint8Array(0));
  /**
   * The auth identities of the last request, cached because consecutive requests usually have the same ones.
   */
  #authinfo: QuorumPacket["authinfo"] = null;
  #authIds: readonly AuthId[] = [];

  /** @param server Returns null until the quorum is established. */
  constructor(
    log: Pick<RoleOwner, "report">,
    learners: LearnerConnections,
    feed: CommitFeed,
    pings: QuorumPings,
    server: () => ZooKeeperServer | null,
  ) {
    this.#log = log;
    this.#learners = learners;
    this.#feed = feed;
    this.#pings = pings;
    this.#server = server;
  }

  get pendingSyncs(): number {
    return this.#syncs.length;
  }

  take(learner: ConnectedLearner, packet: QuorumPacket): void {
    const { type, data } = packet;
    const server = this.#server();
    switch (type) {
      case PacketType.PING:
        if (server !== null) touchSessions(server, learner, data ?? none);
        return this.#pings.answered(learner);
      case PacketType.REVALIDATE:
        return this.#onRevalidate(server, learner, data ?? none);
      case PacketType.REQUEST:
        if (server !== null) this.#onRequest(server, learner, packet);
        return;
      default:
        this.#log.report("warn", `server ${learner.sid} has sent ${packetTypeName(type)}, which is ignored`);
    }
  }

  /**
   * Responds to the syncs and revalidations that are ready. Called after each commit and each leadership
   * confirmation.
   */
  answerSyncs(): void {
    this.#server()?.sessionValidator?.advance();
    if (this.#syncs.length === 0) return;
    const { lastCommitted } = this.#feed;
    const { proven } = this.#pings;
    const waiting = this.#syncs.findIndex(({ zxid, ticket }) => zxid > lastCommitted || ticket > proven);
    for (const { learner } of this.#syncs.splice(0, waiting === -1 ? this.#syncs.length : waiting))
      this.#learners.send(learner, PacketType.SYNC, 0n, null);
  }

  gone(learner: ConnectedLearner): void {
    this.#syncs = this.#syncs.filter((sync) => sync.learner !== learner);
    this.#revalidations.delete(learner);
  }

  #onRevalidate(server: ZooKeeperServer | null, learner: ConnectedLearner, data: Uint8Array): void {
    const { sessionId, timeout } = RevalidateRequest.decode(data);
    const validator = server?.sessionValidator ?? null;
    if (validator === null) return this.#learners.drop(learner, "REVALIDATE arrived before UPTODATE");
    server?.metrics.counters.revalidateCount.add(1);
    const queue = this.#revalidations.get(learner) ?? new Fifo();
    this.#revalidations.set(learner, queue);
    const revalidation: PendingRevalidation = { sessionId, valid: null };
    queue.push(revalidation);
    validator.validate(sessionId, timeout, learner, (valid) => {
      revalidation.valid = valid;
      this.#sendRevalidations(learner, queue);
    });
  }

  #sendRevalidations(learner: ConnectedLearner, queue: Fifo<PendingRevalidation>): void {
    for (let next = queue.first(); next !== null && next.valid !== null; next = queue.first()) {
      queue.shift();
      const response = RevalidateResponse.encode({ sessionId: next.sessionId, valid: next.valid });
      this.#learners.send(learner, PacketType.REVALIDATE, -1n, response);
    }
  }

  #onRequest(server: ZooKeeperServer, learner: ConnectedLearner, { data, authinfo }: QuorumPacket): void {
    this.#reader.resetWithin(data ?? none);
    const request = LearnerRequest.read(this.#reader);
    if (request.type === OpCode.sync) {
      if (request.cxid === 0) server.sessionValidator?.onLocalResume(request.sessionId);
      return this.#onSync(server, learner);
    }
    if (authinfo !== this.#authinfo) {
      this.#authinfo = authinfo;
      this.#authIds = (authinfo ?? []).map(({ scheme, id }) => ({ scheme: scheme ?? "", id: id ?? "" }));
    }
    server.leaderWrites?.fromLearner(learner, request, this.#authIds, learner.pings.provenTicket);
  }

  #onSync(server: ZooKeeperServer, learner: ConnectedLearner): void {
    // Another server has taken over as leader, so this server does not know what has been committed.
    if (server.writePath.isStopped) return;
    const zxid = this.#feed.lastProposed;
    const newest = this.#syncs.at(-1);
    if (newest !== undefined && newest.zxid > zxid)
      assert(false, `a sync waits for ${formatHex(zxid)} after one that waits for ${formatHex(newest.zxid)}`);
    const ticket = this.#pings.ask();
    if (learner.isClosed) return;
    this.#syncs.push({ zxid, ticket, learner });
    this.answerSyncs();
  }
}

/** Touches the sessions that have been active on a learner since its last PING response. */
function touchSessions(
  { sessions, clock }: ZooKeeperServer,
  learner: ConnectedLearner,
  touchTable: Uint8Array,
): void {
  const { monotonicMs } = clock;
  for (const { sessionId, timeout } of TouchTable.decode(touchTable)) {
    const session = sessions.get(sessionId);
    if (session === undefined) continue;
    // A delayed touch from the client's previous server must not shorten the session's current timeout.
    if (session.owner === null || session.owner === learner) session.timeoutMs = timeout;
    sessions.extend(session, timeout, monotonicMs);
  }
}

const none = new Uint8Array(0);
