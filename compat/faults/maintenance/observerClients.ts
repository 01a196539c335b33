import { poll, waitFor } from "../../../test/harness/poll.ts";
import type { Ensemble, Member } from "../../harness/ensemble.ts";
import { listChildren, waitForWriters, withSession } from "../failover/failoverDriver.ts";
import type { WriterHistory } from "../failover/writerHistory.ts";
import type { WriterPool } from "../failover/writerPool.ts";

interface Client {
  readonly history: WriterHistory;
  readonly mode: "busy" | "idle";
  /** The parent of the client's lock or LeaderLatch znode. */
  readonly lockPath: string;
  readonly lockNode: string;
}

const pollOptions = { timeoutMs: 60_000, intervalMs: 50 };

/** A busy and an idle client of each library, which hold locks and connect only to the observer. */
export class ObserverClients {
  readonly #ensemble: Ensemble;
  readonly #pool: WriterPool;
  readonly #clients: Client[] = [];

  constructor(ensemble: Ensemble, pool: WriterPool) {
    this.#ensemble = ensemble;
    this.#pool = pool;
  }

  get #histories(): WriterHistory[] {
    return this.#clients.map(({ history }) => history);
  }

  async open(observer: Member): Promise<void> {
    const timeout = String(this.#pool.options.sessionTimeoutMs);
    await withSession(this.#ensemble, async (session) => {
      for (const library of this.#pool.libraries)
        for (const mode of ["busy", "idle"] as const) {
          const history = this.#pool.add(library);
          const lockPath = `${history.path}/${library === "curator" ? "latch" : "lock"}`;
          for (const path of [history.path, `${history.path}/writes`, lockPath]) await session.create(path);
          this.#pool.send(history, "open", timeout, observer.connectString, mode);
          const findLockNode = async (): Promise<string | undefined> =>
            (await listChildren(session, lockPath)).at(0);
          const lockNode = await waitFor(`${history.path} holds its lock`, findLockNode, pollOptions);
          this.#clients.push({ history, mode, lockPath, lockNode });
        }
    });
    await this.waitForRequests();
  }

  /** Waits until each busy client has completed a read and a write that it sent after this call. */
  waitForRequests(): Promise<void> {
    const targets = this.#clients
      .filter(({ mode }) => mode === "busy")
      .map(({ history }) => ({
        history,
        ackCount: history.ackCount + this.#pool.options.batchSize + 1,
        readCount: history.readCount + 2,
      }));
    return waitForWriters("complete a read and a write", () =>
      targets.flatMap(({ history, ackCount, readCount }) =>
        history.ackCount >= ackCount && history.readCount >= readCount ? [] : history,
      ),
    );
  }

  getLongestGapMs(sinceMs: number): number {
    return Math.max(...this.#histories.map((history) => history.getLongestGapMs(sinceMs)));
  }

  /** Throws if any client has seen a disconnect, a failed request or a loss of leadership. */
  assertUndisturbed(): void {
    const symptoms = this.#histories.flatMap(({ path, hasDisconnected, hasLostLatch, errors }) => [
      ...(hasDisconnected ? [`${path} was disconnected`] : []),
      ...(hasLostLatch ? [`${path} lost its LeaderLatch`] : []),
      ...(errors.length > 0 ? [`${path} had ${errors.length} failed requests (${errors[0]})`] : []),
    ]);
    if (symptoms.length > 0) throw new Error(symptoms.join(", "));
  }

  /** Throws unless every client reports a disconnect, and every Curator client the loss of its leadership. */
  async assertDisconnected(): Promise<void> {
    const listUnaffected = (): string[] =>
      this.#histories
        .filter(
          ({ library, hasDisconnected, hasLostLatch }) =>
            !hasDisconnected || (library === "curator" && !hasLostLatch),
        )
        .map(({ path }) => path);
    await poll(() => listUnaffected().length === 0, { ...pollOptions, timeoutMs: 5000 });
    if (listUnaffected().length > 0) throw new Error(`not disconnected: ${listUnaffected().join(", ")}`);
  }

  /** Throws unless every client still has its original lock znode, and therefore its session. */
  assertLocksHeld(): Promise<void> {
    return withSession(this.#ensemble, async (session) => {
      for (const { lockPath, lockNode } of this.#clients)
        if (!(await listChildren(session, lockPath)).includes(lockNode))
          throw new Error(`${lockPath}/${lockNode} was deleted`);
    });
  }

  /** Closes the clients, compares their writes with the leader's tree, and returns the number of writes. */
  async close(): Promise<number> {
    for (const history of this.#histories) this.#pool.send(history, "close");
    await waitForWriters("close", () => this.#histories.filter(({ isClosed }) => !isClosed));
    await withSession(this.#ensemble, async (session) => {
      for (const history of this.#histories) {
        const violations = history.findViolations(await listChildren(session, `${history.path}/writes`));
        if (violations.length > 0) throw new Error(`${violations.length} wrong writes; ${violations[0]}`);
      }
    });
    return this.#histories.reduce((sum, { ackCount }) => sum + ackCount, 0);
  }
}
