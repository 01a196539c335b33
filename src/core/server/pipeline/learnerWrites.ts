import { ErrorCode } from "../../../../protocol/errors.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { copyOf } from "../../copyBytes.ts";
import type { DecodedTxn } from "../../writes/txnOp.ts";
import { HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import type { Commits } from "./commits.ts";
import type { Cxids } from "./cxids.ts";
import type { LeaderLink } from "../role.ts";
import { Proposal } from "./proposal.ts";
import type { SharedSyncs } from "./sharedSyncs.ts";
import type { Writes } from "./writes.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { LocalSessionRequests } from "./localSessionRequests.ts";
import type { ReadRequests } from "./readRequests.ts";

/**
 * Handles writes on a follower or observer. Each write is forwarded to the leader and comes back as a
 * committed transaction with the same session ID and cxid, which `Cxids` keeps unique
 * (FollowerRequestProcessor and CommitProcessor in ZooKeeper). Until then, the write stays in its
 * connection's queue and blocks the client's later requests. A sync is queued in the same way.
 */
export class LearnerWrites implements Writes {
  readonly syncs: SharedSyncs;
  readonly #server: ServedClients;
  readonly #reads: ReadRequests;
  readonly #localRequests: LocalSessionRequests | null;
  readonly #leader: LeaderLink;
  readonly #commits: Commits;
  readonly #reader = new JuteReader(new Uint8Array(0));
  readonly #cxids: Cxids;

  constructor(
    server: ServedClients,
    reads: ReadRequests,
    localRequests: LocalSessionRequests | null,
    leader: LeaderLink,
    commits: Commits,
    syncs: SharedSyncs,
    cxids: Cxids,
  ) {
    this.#cxids = cxids;
    this.syncs = syncs;
    this.#server = server;
    this.#reads = reads;
    this.#localRequests = localRequests;
    this.#leader = leader;
    this.#commits = commits;
    this.#reader.lengthMax = this.#server.options.juteLengthMax;
  }

  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    largeBytes: number,
  ): void {
    const { session, sessionId, authIds } = connection;
    const { account, options } = this.#server;
    if (options.isGuest === true && type !== OpCode.sync) {
      connection.enqueue(HeldRequest.refused(xid, type, receivedMs, largeBytes, ErrorCode.NOTREADONLY));
      return this.#reads.drain(connection);
    }
    if (connection.heldCount > 0) this.syncs.sendNow();
    const cxid = this.#cxids.next();
    account.asked(connection, cxid, type, reader, true);
    const body = reader.readBytes(reader.remaining);
    const waiting = Proposal.forwarded(sessionId, cxid, type, connection, receivedMs, largeBytes);
    waiting.xid = xid;
    waiting.refusal = this.#localRequests?.beforeWrite(this, connection, type, body) ?? 0;
    connection.enqueue(waiting);
    account.forwarded(waiting);
    if (type === OpCode.sync) {
      const kept = copyOf(body);
      this.syncs.await(() => this.#answerSync(connection, waiting, kept));
    }
    // A request may leave the throttler queue after its connection has closed.
    if (connection.stale) this.#server.connections.dropQueued(connection);
    else if (type === OpCode.closeSession) {
      connection.phase = "closing";
      if (session !== null) session.closing = true;
    }
    this.#leader.request(sessionId, cxid, type, body, authIds);
  }

  /**
   * Forwards a createSession. A new session uses cxid 0, because no other transaction in that session can
   * precede it. A session upgrade has no waiting connection and uses a generated cxid.
   */
  propose(type: number, sessionId: bigint, body: Uint8Array, connection: ClientConnection | null): void {
    const { clock, outstanding, account } = this.#server;
    account.received(false);
    if (connection !== null) {
      if (connection.heldCount > 0) this.syncs.sendNow();
      outstanding.inProcess++;
      const waiting = Proposal.forwarded(sessionId, 0, type, connection, clock.monotonicMs, 0);
      account.forwarded(waiting);
      connection.enqueue(waiting);
    }
    this.#leader.request(sessionId, connection === null ? this.#cxids.next() : 0, type, body, null);
  }

  /** Applies a committed transaction. Must be called in zxid order. */
  committed({ header, op }: DecodedTxn): void {
    const { zxid, time, clientId, cxid } = header;
    const connection = this.#server.sessions.get(clientId)?.connection ?? null;
    const waiting = connection?.peek();
    if (waiting instanceof Proposal && waiting.isForwarded && waiting.cxid === cxid) {
      waiting.decide(zxid, time, op);
      this.#commits.commit(waiting);
      return;
    }
    const now = this.#server.clock.monotonicMs;
    this.#commits.commit(new Proposal(zxid, time, clientId, cxid, op, op.type, null, now, 0));
  }

  #answerSync(connection: ClientConnection, blocker: Proposal, body: Uint8Array): void {
    if (connection.stale || connection.peek() !== blocker) return;
    connection.dequeue();
    this.#reader.reset(body, 0, body.length);
    const { xid, requestType, receivedMs, largeBytes } = blocker;
    this.#server.account.slow.waited(connection, requestType, this.#reader, receivedMs, "quorum");
    this.#reads.read(connection, xid, requestType, this.#reader, receivedMs, largeBytes);
    if (!connection.stale) this.#reads.drain(connection);
  }
}
