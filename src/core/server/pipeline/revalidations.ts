import type { ServedClients } from "../clients/servedClients.ts";
import type { LeaderLink } from "../role.ts";
import type { SharedSyncs } from "./sharedSyncs.ts";

type OnResponse = (isValid: boolean) => void;

/**
 * Checks with the leader whether clients may resume their sessions on this learner or on one of its
 * observers.
 *
 *     [sync, if orphaned writes may be in flight] -> REVALIDATE + sync -> both responses -> result
 *
 * The syncs are needed for leaders that respond to REVALIDATE immediately, even ahead of requests received
 * earlier, as Apache ZooKeeper does. The first sync prevents a stale write from being accepted because its
 * session has moved back to this server. After the second sync, this server has applied all of the session's
 * earlier writes, and its closeSession if one was proposed.
 */
export class Revalidations {
  /** Called when a client starts resuming its session on this server. Set by the observer master. */
  onResume: (sessionId: bigint) => void = () => undefined;
  readonly #server: ServedClients;
  readonly #leader: LeaderLink;
  readonly #syncs: SharedSyncs;
  /** The handlers for each session's REVALIDATE responses, in request order. */
  readonly #handlers = new Map<bigint, OnResponse[]>();
  /** The value of `Connections.orphanedWrites` that is covered by a completed sync. */
  #settledOrphans = 0;

  constructor(server: ServedClients, leader: LeaderLink, syncs: SharedSyncs) {
    this.#server = server;
    this.#leader = leader;
    this.#syncs = syncs;
  }

  /**
   * Calls `onResult` with the leader's response, or with false if the attempt is abandoned before the request
   * is sent.
   */
  validate(
    sessionId: bigint,
    timeoutMs: number,
    onResult: OnResponse,
    isAbandoned = (): boolean => false,
  ): void {
    this.#afterOrphanedWrites(() => {
      // An abandoned attempt would take session ownership from the server that the client has since connected
      // to.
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
   * Calls `next` once the earlier writes of a local session have been applied. The sync carries the session
   * ID and cxid 0, which signals to a Zabra leader that the client has resumed the session
   * (`SessionValidator.onLocalResume`).
   */
  syncLocalSession(sessionId: bigint, next: () => void): void {
    this.#syncs.send(next, sessionId);
  }

  /**
   * Calls `next` once all orphaned writes (forwarded writes with no waiting connection) have been applied.
   */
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
