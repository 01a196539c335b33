import { OpCode } from "../../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../../protocol/records/client.ts";
import { Fifo } from "../../../util/fifo.ts";
import type { ClientConnection, HeldRequest } from "../clients/clientConnection.ts";
import type { CoreContext } from "../coreContext.ts";
import type { LeaderLink, ReadBarrier } from "../serverRole.ts";
import type { ReadHandler } from "./readHandler.ts";

/**
 * Holds requests until a read barrier completes, so that they observe all previously acknowledged writes.
 * Applies to a sync on the leader and, with `linearizableReads`, to every read of the tree on a leader or
 * learner.
 */
export class LinearizableReads {
  readonly #server: CoreContext;
  readonly #readHandler: ReadHandler;
  readonly #readBarrier: ReadBarrier;
  readonly #isEnabledForReads: boolean;
  /** Connections waiting for a read barrier, in ticket order. */
  readonly #waiters = new Fifo<{ readonly ticket: number; readonly connection: ClientConnection }>();

  constructor(server: CoreContext, readHandler: ReadHandler, readBarrier: ReadBarrier) {
    this.#server = server;
    this.#readHandler = readHandler;
    this.#readBarrier = readBarrier;
    this.#isEnabledForReads = server.options.linearizableReads;
  }

  /**
   * Returns whether this request type must wait for a read barrier. Not called for a sync on a learner, which
   * forwards the sync to the leader.
   */
  needsBarrier(type: number): boolean {
    return type === OpCode.sync || (this.#isEnabledForReads && isTreeRead(type));
  }

  /** Queues the request. It is answered in request order once its read barrier completes. */
  hold(connection: ClientConnection, request: HeldRequest): void {
    const ticket = this.#readBarrier.requestTicket();
    request.ticket = ticket;
    connection.enqueue(request);
    this.#server.leases.onRequestWaiting(connection);
    if (ticket <= this.#readHandler.completedTicket) this.#readHandler.drain(connection);
    else if (this.#server.isSuperseded) this.#server.connections.close(connection, "leadership lost");
    else this.#waiters.push({ ticket, connection });
  }

  /**
   * Answers the requests whose read barrier has completed. Called when `ReadBarrier.completedTicket`
   * advances.
   */
  onBarrierComplete(): void {
    const { completedTicket } = this.#readBarrier;
    this.#readHandler.completedTicket = completedTicket;
    for (let waiter = this.#waiters.first(); waiter !== null && waiter.ticket <= completedTicket;) {
      this.#waiters.shift();
      this.#drainOrDefer(waiter.connection);
      waiter = this.#waiters.first();
    }
  }

  /**
   * Answers the connection's held requests, deferring expensive reads that exceed the budget for this
   * event-loop iteration. Reads are never deferred if the connection has a pending write or the request
   * throttler might release a write, because that write would overtake them.
   */
  #drainOrDefer(connection: ClientConnection): void {
    const { expensiveReads } = this.#readHandler;
    const head = connection.peek();
    const isOverBudget = head?.isHeld === true && expensiveReads.shouldDefer(head.type);
    const isThrottlingEnabled = this.#server.options.requestThrottle.maxRequests > 0;
    if (!isOverBudget || isThrottlingEnabled || connection.heldCount < connection.waitingCount)
      return this.#readHandler.drain(connection);
    expensiveReads.defer(connection);
    connection.isQueueFull = true;
    this.#server.connections.pause(connection);
  }
}

/** Returns whether `linearizableReads` applies to the request type. */
export function isTreeRead(type: number): boolean {
  switch (type) {
    case OpCode.exists:
    case OpCode.getData:
    case OpCode.getACL:
    case OpCode.getChildren:
    case OpCode.getChildren2:
    case OpCode.getAllChildrenNumber:
    case OpCode.getEphemerals:
    case OpCode.multiRead:
      return true;
    default:
      return false;
  }
}

const rootSyncBody = SyncRequest.encode({ path: "/" });

/**
 * Tracks the syncs that a learner has sent to its leader, which answers them in order. The learner also uses
 * syncs as read barriers. Only one barrier sync is normally in flight, and all reads that arrive in the
 * meantime share the next sync.
 */
export class SyncTracker implements ReadBarrier {
  readonly #leader: LeaderLink;
  readonly #onBarrierComplete: () => void;
  /** Callbacks for the syncs that the leader has not answered yet, oldest first. */
  readonly #pendingCallbacks = new Fifo<() => void>();
  #requestedTicket = 0;
  #sentTicket = 0;
  #completedTicket = 0;

  /** @param onBarrierComplete Called when `completedTicket` advances. */
  constructor(leader: LeaderLink, onBarrierComplete: () => void) {
    this.#leader = leader;
    this.#onBarrierComplete = onBarrierComplete;
  }

  get completedTicket(): number {
    return this.#completedTicket;
  }

  requestTicket(): number {
    this.#requestedTicket++;
    if (this.#sentTicket === this.#completedTicket) this.flush();
    return this.#requestedTicket;
  }

  /**
   * Immediately sends one sync for all pending read barrier requests, so that a later write from the same
   * session cannot overtake the waiting reads.
   */
  flush(): void {
    const ticket = this.#requestedTicket;
    if (ticket === this.#sentTicket) return;
    this.#sentTicket = ticket;
    this.send(() => {
      this.#completedTicket = ticket;
      if (this.#sentTicket === ticket) this.flush();
      this.#onBarrierComplete();
    });
  }

  /** Sends the learner's own sync to the leader, and calls `callback` when the leader responds. */
  send(callback: () => void, sessionId = 0n): void {
    this.register(callback);
    this.#leader.forwardRequest(sessionId, 0, OpCode.sync, rootSyncBody, null);
  }

  /**
   * Registers the callback for a sync that is about to be forwarded for a client or for an observer attached
   * to this follower.
   */
  register(callback: () => void): void {
    this.#pendingCallbacks.push(callback);
  }

  /** Handles the leader's response to the oldest sync. Everything proposed before that sync is committed. */
  onResponse(): void {
    this.#pendingCallbacks.shift()?.();
  }
}
