import type { ServedClients } from "../clients/servedClients.ts";
import type { LeaderLink } from "../role.ts";
import type { SharedSyncs } from "./sharedSyncs.ts";

type OnResponse = (isValid: boolean) => void;

/**
 * Asks the leader whether clients may resume their sessions on this learner or on one of its observers.
 *
 *     [sync, if orphaned writes may be in flight] -> REVALIDATE + sync -> both responses -> result
 *
 * The syncs are for leaders that respond to REVALIDATE immediately, as Apache ZooKeeper does, even ahead of
 * requests that they received earlier. The first sync keeps a session's old write from being accepted because
 * the session has returned here. After the second sync, this server has applied all of the session's earlier
 * writes, and a closeSession if one was proposed.
 */
export class Revalidations {
  /** Called when a client starts to resume its session on this server. An observer master sets it. */
  onResume: (sessionId: bigint) => void = () => undefined;
  readonly #server: ServedClients;
  readonly #leader: LeaderLink;
  readonly #syncs: SharedSyncs;
  /** The handlers for each session's REVALIDATE responses, in request order. */
  readonly #handlers = new Map<bigint, OnResponse[]>();
  /** How many of `Connections.orphanedWrites` were followed by a sync that has completed. */
  #settledOrphans = 0;

  constructor(server: ServedClients, leader: LeaderLink, syncs: SharedSyncs) {
    this.#server = server;
    this.#leader = leader;
    this.#syncs = syncs;
  }

  /**
   * Calls `onResult` with the leader's response, or with false if the attempt is abandoned before it is sent.
   */
  validate(
    sessionId: bigint,
    timeoutMs: number,
    onResult: OnResponse,
    isAbandoned = (): boolean => false,
  ): void {
    this.#afterOrphanedWrites(() => {
      // An abandoned attempt would take the session away from the server that the client has moved on to.
      if (isAbandoned()) return onResult(false);
      let isValid = false;
      let remaining = 2;
      const onResponse = (): void => {
        if (--remaining === 0) onResult(isValid);
      };
      this.#send(sessionId, timeoutMs, (response) => {
        isValid = response;
        onResponse();
      });
      this.#syncs.send(onResponse);
    });
  }

  /**
   * Calls `next` once the earlier writes of a local session have been applied. The sync has the session's id
   * and cxid 0, which tells a Zabra leader that the client has returned (`SessionValidator.onLocalResume`).
   */
  syncLocalSession(sessionId: bigint, next: () => void): void {
    this.#syncs.send(next, sessionId);
  }

  /** Calls `next` once all forwarded writes that no connection waits for have been applied. */
  #afterOrphanedWrites(next: () => void): void {
    const { orphanedWrites } = this.#server.connections;
    if (orphanedWrites === this.#settledOrphans) return next();
    this.#syncs.send(() => {
      this.#settledOrphans = orphanedWrites;
      next();
    });
  }

  #send(sessionId: bigint, timeoutMs: number, onResponse: OnResponse): void {
    const handlers = this.#handlers.get(sessionId);
    if (handlers === undefined) this.#handlers.set(sessionId, [onResponse]);
    else handlers.push(onResponse);
    this.#leader.revalidate(sessionId, timeoutMs);
  }

  /** Handles the leader's response to the oldest REVALIDATE for the session. */
  onResponse(sessionId: bigint, isValid: boolean): void {
    const handlers = this.#handlers.get(sessionId);
    if (handlers?.length === 1) this.#handlers.delete(sessionId);
    handlers?.shift()?.(isValid);
  }
}
