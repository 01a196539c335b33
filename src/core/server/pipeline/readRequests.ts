import { ErrorCode } from "../../../../protocol/errors.ts";
import { Xid } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { MultiReadRefused, ReadReplies } from "./readReplies.ts";
import { beginReply, endReply, failReply } from "../clients/replyFrame.ts";
import type { AnsweredOps } from "../../stats/answeredOps.ts";
import { HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import { LongReads, watchesAtOnceMax } from "./longReads.ts";
import { peekSetWatches, WatchCatchUp } from "./watchRequests.ts";
import type { WatchSteps } from "../../watches/setWatches.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { LocalSessionRequests } from "./localSessionRequests.ts";

/** A setWatches request in progress. */
interface Setting {
  readonly xid: number;
  readonly type: number;
  readonly steps: WatchSteps;
  /** Size of the request. */
  readonly bytes: number;
  readonly receivedMs: number;
  /** The zxid for the reply, or null for the latest one. */
  readonly replyZxid: bigint | null;
}

/** Serves reads from the applied tree, either immediately or after the connection's earlier writes. */
export class ReadRequests {
  readonly long = new LongReads();
  /**
   * The latest completed read barrier ticket. Held requests with a later ticket keep waiting. Set by
   * `FreshReads`.
   */
  provenTicket = 0;
  readonly #server: ServedClients;
  readonly #localRequests: LocalSessionRequests | null;
  readonly #replies: ReadReplies;
  readonly #catchUp: WatchCatchUp;
  readonly #ops: AnsweredOps;
  /** The setWatches in progress on each connection. A large request spans several event-loop iterations. */
  readonly #settings = new Map<ClientConnection, Setting>();
  readonly #heldReader = new JuteReader(new Uint8Array(0));

  constructor(server: ServedClients, localRequests: LocalSessionRequests | null) {
    const { tree, watches, options, metrics } = server;
    this.#server = server;
    this.#ops = metrics.ops;
    this.#localRequests = localRequests;
    this.#catchUp = new WatchCatchUp(tree, watches, server.events);
    this.#heldReader.lengthMax = options.juteLengthMax;
    this.#replies = new ReadReplies(server, this.long);
  }

  /** Handles a read. `reader` is positioned at the start of the body. */
  read(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    largeBytes: number,
  ): void {
    const { lastProcessedZxid, isSuperseded, replies } = this.#server;
    this.#server.account.finished(largeBytes);
    // Another server is the leader and may have committed writes that this server lacks. Only the new leader
    // can answer a sync.
    if (type === OpCode.sync && isSuperseded)
      return this.#server.connections.close(connection, "another server leads now");
    if (type === OpCode.closeSession || type === OpCode.createSession)
      return this.#localRequests?.answer(connection, xid, type, receivedMs);
    const { out } = connection;
    if (type === OpCode.setWatches || type === OpCode.setWatches2)
      return this.#setWatches(connection, xid, type, reader, receivedMs);
    const mark = beginReply(out, type === OpCode.ping ? Xid.PING : xid, lastProcessedZxid, 0);
    // Thousands of large replies to a client that has disconnected would delay the other clients.
    if (type !== OpCode.ping && !connection.hasLeft) this.#answer(connection, type, reader, mark);
    endReply(out, mark);
    replies.sent(connection, mark, xid, type, this.#ops.of(type), receivedMs, false);
  }

  #answer(connection: ClientConnection, type: number, reader: JuteReader, mark: number): void {
    const { out } = connection;
    try {
      const err = this.#replies.answer(connection, type, reader, out);
      if (err !== ErrorCode.OK) failReply(out, mark, err);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      if (error instanceof MultiReadRefused) out.patchInt(mark + 16, ErrorCode.MARSHALLINGERROR);
      else failReply(out, mark, ErrorCode.MARSHALLINGERROR);
    }
  }

  /**
   * Handles setWatches. If the connection has no other queued requests, the work may span several event-loop
   * iterations, during which reading from the connection is paused.
   *
   * A client may split its watches across several requests. The Java and Go clients store the zxid of every
   * reply, including error replies, and only request later events on their next reconnect. A reply must
   * therefore never advance that zxid past the events of a subsequent request that is rejected.
   */
  #setWatches(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
  ): void {
    const bytes = reader.remaining;
    const { watches, memory, lastProcessedZxid } = this.#server;
    const { relativeZxid, hasOneTimeWatches } = peekSetWatches(reader);
    const seenZxid = relativeZxid < lastProcessedZxid ? relativeZxid : lastProcessedZxid;
    const hasAdvanced = seenZxid > 0n && connection.stats.lastZxid > seenZxid;
    if (!memory.admitsReturning(bytes, watches.data.pathCount, hasAdvanced))
      return this.#refuseWatches(connection, xid, type, receivedMs, seenZxid);
    // DIFFERS: ZooKeeper always replies with its latest zxid.
    const replyZxid = hasOneTimeWatches && !hasAdvanced && this.#mayRejectNextWatches() ? seenZxid : null;
    const steps = this.#catchUp.begin(connection, type, reader);
    this.#settings.set(connection, { xid, type, steps, bytes, receivedMs, replyZxid });
    // Pausing the connection does not stop requests that are already in the throttler queue.
    const isLast = connection.waitingCount === 0 && this.#server.options.requestThrottle.maxRequests <= 0;
    this.#setSome(connection, isLast ? watchesAtOnceMax : Infinity);
  }

  /**
   * Returns whether memory pressure or a configured limit could close a connection before its next setWatches
   * is handled.
   */
  #mayRejectNextWatches(): boolean {
    const { memory, watches, options, queue } = this.#server;
    const hasLimit = options.largeRequestThresholdBytes > 0 || queue.active;
    return hasLimit || !memory.hasWatchHeadroom(watches.data.pathCount);
  }

  /**
   * Rejects a setWatches and closes the connection, because clients ignore setWatches errors and would wait
   * for events that never arrive. The reply carries `seenZxid`, so that the next attempt starts from there
   * even if an earlier reply carried a later zxid.
   */
  #refuseWatches(
    connection: ClientConnection,
    xid: number,
    type: number,
    receivedMs: number,
    seenZxid: bigint,
  ): void {
    const { replies, connections } = this.#server;
    const mark = beginReply(connection.out, xid, seenZxid, ErrorCode.QUOTAEXCEEDED);
    endReply(connection.out, mark);
    // Drop the requests in the throttler queue, because their replies would carry the latest zxid.
    connection.invalid = true;
    replies.sent(connection, mark, xid, type, this.#ops.of(type), receivedMs, false);
    connections.close(connection, "memory is short");
  }

  /**
   * Continues the connection's setWatches, if one is in progress. Returns false if it is still unfinished.
   */
  #setSome(connection: ClientConnection, countMax: number): boolean {
    const setting = this.#settings.get(connection);
    if (setting === undefined) return true;
    const { lastProcessedZxid, replies, connections } = this.#server;
    const { out } = connection;
    const { xid, type, steps, bytes, receivedMs, replyZxid } = setting;
    const err = connection.stale ? ErrorCode.OK : this.#catchUp.goOn(connection, steps, countMax);
    this.long.watchesSet(bytes, countMax);
    if (err === null) {
      if (out.length > 0) replies.wrote(connection);
      connection.holdsTooMuch = true;
      connections.pause(connection);
      this.long.wait(connection);
      return false;
    }
    this.#settings.delete(connection);
    if (connection.stale) return true;
    // The missed events are already in the output buffer, ahead of the reply.
    const mark = beginReply(out, xid, replyZxid ?? lastProcessedZxid, err);
    endReply(out, mark);
    const { stats } = connection;
    const { packetsSent } = stats;
    replies.sent(connection, mark, xid, type, this.#ops.of(type), receivedMs, false);
    // `sent` records the latest zxid and may also answer requests from the throttler queue.
    if (replyZxid !== null && stats.packetsSent === packetsSent + 1) stats.lastZxid = replyZxid;
    return true;
  }

  /** Continues the expensive reads that were deferred to a later event-loop iteration. */
  tick(): void {
    if (!this.long.isWaiting) return;
    this.long.tick((connection) => {
      if (this.#setSome(connection, watchesAtOnceMax)) this.drain(connection);
    });
  }

  /**
   * Answers the connection's held requests, stopping at its next write or at a request whose read barrier has
   * not completed.
   */
  drain(connection: ClientConnection): void {
    for (let next = connection.peek(); next?.isHeld === true; next = connection.peek()) {
      if (next.ticket > this.provenTicket) break;
      connection.dequeue();
      next.open(this.#heldReader);
      const phase = next.ticket === 0 ? "queue" : "quorum";
      this.#server.account.slow.waited(connection, next.type, this.#heldReader, next.receivedMs, phase);
      if (next.err !== 0) this.#refuse(connection, next);
      else this.read(connection, next.xid, next.type, this.#heldReader, next.receivedMs, next.largeBytes);
    }
    if (!connection.holdsTooMuch || this.#settings.has(connection)) return;
    if (this.#server.waiting.mayWait(connection)) {
      connection.holdsTooMuch = false;
      this.#server.connections.unpause(connection);
    }
  }

  /**
   * Sends a held error reply in request order. The reply carries the last processed zxid, because nothing was
   * logged for the request. As in ZooKeeper, an error from the eager ACL check carries zxid 0 instead and
   * records no latency.
   */
  #refuse(connection: ClientConnection, held: HeldRequest): void {
    const { lastProcessedZxid, replies } = this.#server;
    const isEager = held.err === ErrorCode.NOAUTH || held.err === ErrorCode.INVALIDACL;
    const mark = beginReply(connection.out, held.xid, isEager ? 0n : lastProcessedZxid, held.err);
    endReply(connection.out, mark);
    this.#server.account.finished(held.largeBytes);
    if (isEager) return replies.written(connection, mark, held.xid, held.type);
    // A request that cannot be decoded counts as a write, because ZooKeeper logs an error transaction for it.
    // A throttled request never reaches that stage.
    const write = held.err === ErrorCode.MARSHALLINGERROR;
    replies.sent(connection, mark, held.xid, held.type, this.#ops.refused, held.receivedMs, write);
  }
}
