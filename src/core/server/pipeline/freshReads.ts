import { OpCode } from "../../../../protocol/opcodes.ts";
import { Fifo } from "../../fifo.ts";
import type { ClientConnection, HeldRequest } from "../clients/clientConnection.ts";
import type { Proofs } from "../role.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { ReadRequests } from "./readRequests.ts";

/**
 * Holds requests that must observe all previously acknowledged writes until a read barrier completes. This
 * applies to a sync on the leader and, with `linearizableReads`, to every read of the tree on a leader or
 * learner.
 */
export class FreshReads {
  readonly #server: ServedClients;
  readonly #reads: ReadRequests;
  readonly #proofs: Proofs;
  readonly #coversReads: boolean;
  /** Ordered by ticket. */
  readonly #waiting = new Fifo<{ readonly ticket: number; readonly connection: ClientConnection }>();

  constructor(server: ServedClients, reads: ReadRequests, proofs: Proofs) {
    this.#server = server;
    this.#reads = reads;
    this.#proofs = proofs;
    this.#coversReads = server.options.linearizableReads === true;
  }

  /**
   * Returns whether this request type waits for a read barrier. A learner forwards a sync to the leader
   * without calling this method.
   */
  covers(type: number): boolean {
    return type === OpCode.sync || (this.#coversReads && readsTree(type));
  }

  /** Queues the request. It is answered in request order once its read barrier completes. */
  hold(connection: ClientConnection, held: HeldRequest): void {
    const ticket = this.#proofs.ask();
    held.ticket = ticket;
    connection.enqueue(held);
    if (ticket <= this.#reads.provenTicket) this.#reads.drain(connection);
    else if (this.#server.isSuperseded)
      this.#server.connections.close(connection, "another server leads now");
    else this.#waiting.push({ ticket, connection });
  }

  /** Answers the requests whose read barrier has completed. Called when `Proofs.proven` advances. */
  proved(): void {
    const { proven } = this.#proofs;
    this.#reads.provenTicket = proven;
    for (let next = this.#waiting.first(); next !== null && next.ticket <= proven;) {
      this.#waiting.shift();
      this.#answer(next.connection);
      next = this.#waiting.first();
    }
  }

  /**
   * Answers the connection's held requests. Expensive reads that exceed the budget for this event-loop
   * iteration are deferred to the next one. They are not deferred if the connection has a pending write, or
   * if the request throttler might release one, because that write must not overtake them.
   */
  #answer(connection: ClientConnection): void {
    const { long } = this.#reads;
    const first = connection.peek();
    const isLate = first?.isHeld === true && long.mustWait(first.type);
    const isThrottled = this.#server.options.requestThrottle.maxRequests > 0;
    if (!isLate || isThrottled || connection.heldCount < connection.waitingCount)
      return this.#reads.drain(connection);
    long.wait(connection);
    connection.holdsTooMuch = true;
    this.#server.connections.pause(connection);
  }
}

function readsTree(type: number): boolean {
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
