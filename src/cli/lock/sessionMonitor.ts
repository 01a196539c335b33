import { retryIdempotent } from "../../client/recipes/retry.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { clearTimeout, delay, monotonicMs, setTimeout } from "../../node/realTime.ts";

/*
 * The lock recipe reports a loss after a whole session timeout without a confirmation, which leaves no time
 * to stop a process. These earlier deadlines are shares of the session timeout, counted from when the last
 * confirmed request was sent.
 *
 * A ZooKeeper follower reports a session's activity to the leader only every half tick, which is at most a
 * quarter of the timeout with the default minSessionTimeout. The session can therefore expire after
 * 1 - 1/4 - `probeShare` of the timeout, and `killShare` must stay below that.
 */
const probeShare = 1 / 12;
const failOverShare = 1 / 6;
const doubtShare = 1 / 3;
const killShare = 1 / 2;

interface SessionMonitorListener {
  /** Called at most once, after which the monitor no longer probes. */
  onDoubt(silenceMs: number): void;
  /** Called after `onDoubt`, shortly before the session can expire. */
  onDeadline(): void;
}

/** Confirms that a quorum still has the session, and reports a silence long before the session can expire. */
export class SessionMonitor {
  readonly #zk: ZooKeeper;
  #confirmedAtMs = -Infinity;
  #timers: NodeJS.Timeout[] = [];
  #isProbing = true;

  constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  /** Resolves once the session has a confirmation that is recent enough to start work. */
  async confirm(): Promise<void> {
    while (this.#getRemainingMs(failOverShare) <= 0) await this.#probe();
  }

  /** True if the doubt is due, even if its timer has not fired because this process was paused. */
  get isOverdue(): boolean {
    return this.#getRemainingMs(doubtShare) <= 0;
  }

  /** Monitors the session until `stop` is called. Call `confirm` first. */
  start(listener: SessionMonitorListener): void {
    // If the session ends, the lock reports that, and the timers still run.
    this.#probeRepeatedly(listener).catch(() => undefined);
  }

  stop(): void {
    this.#isProbing = false;
    for (const timer of this.#timers) clearTimeout(timer);
  }

  async #probeRepeatedly(listener: SessionMonitorListener): Promise<void> {
    const onDoubt = (): void => {
      this.#isProbing = false;
      listener.onDoubt(monotonicMs() - this.#confirmedAtMs);
    };
    while (this.#isProbing) {
      for (const timer of this.#timers) clearTimeout(timer);
      this.#timers = [
        setTimeout(() => getSession(this.#zk).failOver(), this.#getRemainingMs(failOverShare)),
        setTimeout(onDoubt, this.#getRemainingMs(doubtShare)),
        setTimeout(() => listener.onDeadline(), this.#getRemainingMs(killShare)),
      ];
      await delay(this.#getRemainingMs(probeShare));
      await this.#probe();
    }
  }

  async #probe(): Promise<void> {
    const sentAtMs = monotonicMs();
    await retryIdempotent(this.#zk, () => this.#zk.sync());
    this.#confirmedAtMs = sentAtMs;
  }

  #getRemainingMs(share: number): number {
    return Math.max(0, this.#confirmedAtMs + share * getSession(this.#zk).timeoutMs - monotonicMs());
  }
}
