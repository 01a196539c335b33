import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";
import type { ReadHandler } from "./readHandler.ts";
import { isTreeRead } from "./syncAndLinearizableReads.ts";

/**
 * Holds the requests that must observe the uncommitted writes of a resumed session. A barrier stands for
 * those writes in a connection's queue. Later reads wait behind it, and later writes get a higher zxid.
 */
export class CommitBarriers {
  /** The last uncommitted write of any resumed session, or null. Always null on a learner. */
  #resumedZxid: bigint | null = null;
  readonly #state: ServerState;
  readonly #readHandler: ReadHandler;
  readonly #connectionsByZxid = new Map<bigint, Set<ClientConnection>>();

  constructor(state: ServerState, readHandler: ReadHandler) {
    this.#state = state;
    this.#readHandler = readHandler;
  }

  /** Holds the replies to the connection's next requests until `zxid` has been applied. */
  add(connection: ClientConnection, zxid: bigint): void {
    if (zxid <= this.#state.lastProcessedZxid) return;
    connection.enqueue({
      isHeld: false,
      isForwarded: false,
      requestType: OpCode.sync,
      receivedMs: this.#state.clock.monotonicMs,
      largeBytes: 0,
      barrierZxid: zxid,
    });
    const connections = this.#connectionsByZxid.get(zxid) ?? new Set();
    // Clients keep reconnecting for as long as the disks hang.
    for (const oldest of connections) {
      if (!oldest.stale) break;
      connections.delete(oldest);
    }
    this.#connectionsByZxid.set(zxid, connections.add(connection));
  }

  /** Called on a leader or standalone server when a session resumes before its write `zxid` is committed. */
  onResume(zxid: bigint): void {
    if (zxid > (this.#resumedZxid ?? 0n)) this.#resumedZxid = zxid;
  }

  /**
   * Makes any session's sync or linearizable read wait for the writes of resumed sessions, which would
   * otherwise appear to take effect late. A sync through a learner always waits for all earlier proposals.
   */
  onRequest(connection: ClientConnection, type: number): void {
    if (this.#resumedZxid === null) return;
    if (type === OpCode.sync || (this.#state.options.linearizableReads && isTreeRead(type)))
      this.add(connection, this.#resumedZxid);
  }

  /** Called after each transaction is applied, so that no later write overtakes the held requests. */
  onCommit(zxid: bigint): void {
    if (this.#resumedZxid !== null && this.#resumedZxid <= zxid) this.#resumedZxid = null;
    if (this.#connectionsByZxid.size === 0) return;
    const connections = this.#connectionsByZxid.get(zxid) ?? [];
    this.#connectionsByZxid.delete(zxid);
    for (const connection of connections) this.#readHandler.drain(connection);
  }
}

/**
 * Returns whether only a barrier precedes a request that returns no data. A ping must not wait for the disks,
 * and a persistent watch must be restored before the writes commit.
 */
export function canPassBarrier(connection: ClientConnection, type: number): boolean {
  if (type !== OpCode.ping && type !== OpCode.setWatches && type !== OpCode.setWatches2) return false;
  const head = connection.peek();
  return connection.waitingCount === 1 && head?.isHeld === false && head.barrierZxid !== undefined;
}
