import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { sessionOf, type ZooKeeper } from "../../client/zooKeeper.ts";
import { ConnectionLossError } from "../../client/zooKeeperErrors.ts";
import { errorText } from "../../core/thrown.ts";
import { delay, steadyMs } from "../../node/realTime.ts";

const pollMs = 1000;
/** A session that has not reconnected within this time is replaced. */
const reconnectTimeoutMs = 30_000;
/** Retrying an unreachable server is cheap, but a server that rejects the client logs every attempt. */
const unreachableBackoffMsMax = 5000;
const rejectedBackoffMsMax = 600_000;
/** A hung server must not delay shutdown. After this timeout, its session is left to expire. */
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
  /** Resolves when each server has been tried once. */
  readonly started: Promise<unknown>;
  readonly #sessions = new Set<VoterSession>();
  readonly #loops: Promise<void>[] = [];
  readonly #client: ConnectOptions;
  readonly #signal: AbortSignal;
  readonly #warn: (message: string) => void;

  /** @param signal Closes the sessions when aborted. */
  constructor(
    addresses: readonly string[],
    client: ConnectOptions,
    signal: AbortSignal,
    warn: (message: string) => void,
  ) {
    this.#client = client;
    this.#signal = signal;
    this.#warn = warn;
    this.started = Promise.all(
      addresses.map(
        (address) => new Promise<void>((onTried) => void this.#loops.push(this.#maintain(address, onTried))),
      ),
    );
  }

  /** The usable sessions, one for each server, ordered by server ID. */
  get connected(): VoterSession[] {
    const usable = [...this.#sessions].filter(
      ({ zk, failure }) => failure === null && zk.session.state === "connected",
    );
    return [...new Map(usable.map((session) => [session.id, session])).values()].sort((a, b) => a.id - b.id);
  }

  /** Resolves when all sessions are closed or abandoned. */
  get closed(): Promise<unknown> {
    return Promise.all(this.#loops);
  }

  async #maintain(address: string, onTried: () => void): Promise<void> {
    const signal = this.#signal;
    for (let backoffMs = pollMs; !signal.aborted; backoffMs *= 2) {
      const startMs = steadyMs();
      const failure = await this.#hold(address, onTried).catch((error: unknown) => error);
      onTried();
      if (this.#signal.aborted) return;
      this.#warn(`cannot read znodes from ${address}: ${errorText(failure)}`);
      if (steadyMs() - startMs > reconnectTimeoutMs) backoffMs = pollMs;
      const isUnreachable = failure instanceof ConnectionLossError;
      backoffMs = Math.min(backoffMs, isUnreachable ? unreachableBackoffMsMax : rejectedBackoffMsMax);
      await delay(backoffMs, null, { signal }).catch(() => undefined);
    }
  }

  /** Opens a session and holds it until it is unusable. Resolves or rejects with the reason. */
  async #hold(address: string, onOpen: () => void): Promise<unknown> {
    const signal = this.#signal;
    const zk = await connect(address, { ...this.#client, sessionTimeoutMs: 10_000, oneRound: true, signal });
    // The caller logs a lost session itself.
    sessionOf(zk).onRetry = () => {};
    // The top byte of a session ID is the ID of the server that created the session.
    const session: VoterSession = { id: Number(BigInt.asUintN(8, zk.session.id >> 56n)), zk, failure: null };
    this.#sessions.add(session);
    void zk.closed.then(({ error }) => (session.failure ??= error));
    onOpen();
    try {
      for (let connectedMs = steadyMs(); session.failure === null;) {
        await delay(pollMs, null, { signal });
        if (zk.session.state === "connected") connectedMs = steadyMs();
        else if (steadyMs() - connectedMs > reconnectTimeoutMs) return new ConnectionLossError("");
      }
      return session.failure;
    } finally {
      this.#sessions.delete(session);
      await Promise.race([zk.close(), delay(closeTimeoutMs, null, { ref: false })]);
    }
  }
}
