import { ConnectionLossError } from "../../client/errors.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";

const sessionPollIntervalMs = 1000;
/** A session that has not reconnected within this time is replaced. */
const reconnectTimeoutMs = 30_000;
/**
 * Maximum backoff for an unreachable server and for a server that rejects the client. The backoff after a
 * rejection is longer, because the server logs every attempt.
 */
const maxUnreachableBackoffMs = 5000;
const maxRejectedBackoffMs = 600_000;
/**
 * Timeout for closing a session, so that a hung server cannot delay shutdown. The session is then left to
 * expire.
 */
const closeTimeoutMs = 1000;

export interface VoterSession {
  /** The ID of the server. */
  readonly id: number;
  readonly zk: ZooKeeper;
  /** The error from the last use of the session, or null. A failed session is replaced. */
  failure: unknown;
}

/** Maintains one client session per server for reading its znodes. */
export class VoterSessions {
  /** Resolves after the first connection attempt to each server has finished. */
  readonly started: Promise<unknown>;
  readonly #sessions = new Set<VoterSession>();
  readonly #sessionLoops: Promise<void>[] = [];
  readonly #clientOptions: ConnectOptions;
  readonly #signal: AbortSignal;
  readonly #warn: (message: string) => void;

  /** @param signal Closes the sessions when aborted. */
  constructor(
    addresses: readonly string[],
    clientOptions: ConnectOptions,
    signal: AbortSignal,
    warn: (message: string) => void,
  ) {
    this.#clientOptions = clientOptions;
    this.#signal = signal;
    this.#warn = warn;
    this.started = Promise.all(
      addresses.map(
        (address) =>
          new Promise<void>(
            (onAttempt) => void this.#sessionLoops.push(this.#maintainSession(address, onAttempt)),
          ),
      ),
    );
  }

  /** The usable sessions, one for each server, ordered by server ID. */
  get connectedSessions(): VoterSession[] {
    const usableSessions = [...this.#sessions].filter(
      ({ zk, failure }) => failure === null && zk.session.state === "connected",
    );
    return [...new Map(usableSessions.map((session) => [session.id, session])).values()].sort(
      (a, b) => a.id - b.id,
    );
  }

  /** Resolves when all sessions are closed or abandoned. */
  get closed(): Promise<unknown> {
    return Promise.all(this.#sessionLoops);
  }

  async #maintainSession(address: string, onAttempt: () => void): Promise<void> {
    const signal = this.#signal;
    for (let backoffMs = sessionPollIntervalMs; !signal.aborted; backoffMs *= 2) {
      const startMs = monotonicMs();
      const failure = await this.#runSession(address, onAttempt).catch((error: unknown) => error);
      onAttempt();
      if (this.#signal.aborted) return;
      this.#warn(`cannot read znodes from ${address}: ${getErrorMessage(failure)}`);
      if (monotonicMs() - startMs > reconnectTimeoutMs) backoffMs = sessionPollIntervalMs;
      const isUnreachable = failure instanceof ConnectionLossError;
      backoffMs = Math.min(backoffMs, isUnreachable ? maxUnreachableBackoffMs : maxRejectedBackoffMs);
      await delay(backoffMs, null, { signal }).catch(() => undefined);
    }
  }

  /** Opens a session and holds it until it is unusable. Resolves or rejects with the reason. */
  async #runSession(address: string, onOpen: () => void): Promise<unknown> {
    const signal = this.#signal;
    const zk = await connect(address, {
      ...this.#clientOptions,
      sessionTimeoutMs: 10_000,
      oneRound: true,
      signal,
    });
    // Suppress the client's retry warnings, because the caller logs a lost session.
    getSession(zk).onRetry = () => {};
    // The top byte of a session ID is the ID of the server that created the session.
    const session: VoterSession = { id: Number(BigInt.asUintN(8, zk.session.id >> 56n)), zk, failure: null };
    this.#sessions.add(session);
    void zk.closed.then(({ error }) => (session.failure ??= error));
    onOpen();
    try {
      for (let lastConnectedMs = monotonicMs(); session.failure === null;) {
        await delay(sessionPollIntervalMs, null, { signal });
        if (zk.session.state === "connected") lastConnectedMs = monotonicMs();
        else if (monotonicMs() - lastConnectedMs > reconnectTimeoutMs) return new ConnectionLossError("");
      }
      return session.failure;
    } finally {
      this.#sessions.delete(session);
      await Promise.race([zk.close(), delay(closeTimeoutMs, null, { ref: false })]);
    }
  }
}
