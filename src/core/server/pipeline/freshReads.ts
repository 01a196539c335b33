import { OpCode } from "../../../../protocol/opcodes.ts";
import { Fifo } from "../../fifo.ts";
import type { ClientConnection, HeldRequest } from "../clients/clientConnection.ts";
import type { Proofs } from "../role.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import type { ReadRequests } from "./readRequests.ts";

/**
 * Holds the requests that must show every write acknowledged before them, until that is proven: a sync on a
 * leader, and with `linearizableReads` each read of the tree on a leader or a learner.
 */
export class FreshReads {
  readonly #server: ServedClients;
  readonly #reads: ReadRequests;
  readonly #proofs: Proofs;
  readonly #coversReads: boolean;
  /** In the order of their tickets. */
  readonly #waiting = new Fifo<{ readonly ticket: number; readonly connection: ClientConnection }>();

  constructor(server: ServedClients, reads: ReadRequests, proofs: Proofs) {
    this.#server = server;
    this.#reads = reads;
    this.#proofs = proofs;
    this.#coversReads = server.options.linearizableReads === true;
  }

  /** Whether a request of this type waits for a proof. A learner passes a sync on, and does not ask. */
  covers(type: number): boolean {
    return type === OpCode.sync || (this.#coversReads && readsTree(type));
  }

  /** Queues the request. It is answered in its turn, once its ticket is proven. */
  hold(connection: ClientConnection, held: HeldRequest): void {
    const ticket = this.#proofs.ask();
    held.ticket = ticket;
    connection.enqueue(held);
    if (ticket <= this.#reads.provenTicket) this.#reads.drain(connection);
    else if (this.#server.isSuperseded)
      this.#server.connections.close(connection, "another server leads now");
    else this.#waiting.push({ ticket, connection });
  }

  /** `Proofs.proven` has grown: answers the requests that have waited for it. */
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
   * Long reads beyond the limit of a turn wait for the next one, unless a write of their connection waits, or
   * may come out of the request throttle: it must not overtake them.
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
