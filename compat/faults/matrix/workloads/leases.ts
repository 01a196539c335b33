import { setTimeout as sleep } from "node:timers/promises";
import { Code, CreateFlags, requests } from "../../../../test/harness/rawClient.ts";
import { getData, isFailedMulti } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { Workload, type Step } from "./workload.ts";

const path = "/leases";
/**
 * Half of syncLimit × tickTime, so that a session can expire while its partitioned member is still serving.
 */
const sessionTimeoutMs = 800;
/** How long a lock is held: long enough to span the start of a fault plus one session timeout. */
const lockHoldMs = 5000;
const pollIntervalMs = 50;

interface Lease {
  readonly znode: string;
  readonly session: Session;
  /** Whether another client has acquired the lock. */
  isTakenOver: boolean;
}

/**
 * On each member, a client with a short session timeout holds a lock while other clients try to acquire it.
 * The holder behaves like a client library: it considers the lock held as long as it is connected and has
 * received a reply within the read timeout. No other client may acquire the lock during that time. A session
 * that was reported as expired must really have ended.
 */
export class Leases extends Workload {
  readonly name = "leases";
  readonly history = { acquiredCount: 0, takeoverCount: 0, expiredCount: 0 };
  readonly #leases = new Set<Lease>();
  #znodeCount = 0;

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    const holders = this.createClientPerMember(
      (verifier, memberIndex) => () => this.#holdLock(memberIndex, verifier),
    );
    return [...holders, ...this.createClientPerMember((session) => () => this.#contendForLocks(session))];
  }

  /**
   * Skips verifying the final tree, because a leader election can extend a session that its client has
   * abandoned.
   */
  verify(): void {}

  async #holdLock(memberIndex: number, verifier: Session): Promise<void> {
    const { endpoints } = this.context;
    const rotatedEndpoints = [...endpoints.slice(memberIndex), ...endpoints.slice(0, memberIndex)];
    const session = this.createUnmanagedSession({
      endpoints: rotatedEndpoints,
      timeoutMs: sessionTimeoutMs,
      shouldEmulateKazoo: true,
    });
    const lease = { znode: `${path}/lock${++this.#znodeCount}`, session, isTakenOver: false };
    const { err } = await this.sendChecked(session, requests.create(lease.znode, "", CreateFlags.ephemeral));
    if (err === Code.ok) {
      this.history.acquiredCount++;
      this.#leases.add(lease);
      const deadlineMs = performance.now() + lockHoldMs;
      while (
        this.isRunning &&
        !session.hasEnded &&
        performance.now() < deadlineMs &&
        this.#checkMutualExclusion(lease)
      )
        await sleep(pollIntervalMs);
      this.#leases.delete(lease);
    }
    if (await session.close()) return;
    this.history.expiredCount++;
    if (!(await this.#tryLock(verifier, lease.znode)))
      this.reportMemberViolation(
        session.sid,
        "not expired",
        `${lease.znode} exists after server ${session.sid} reported expiry`,
      );
  }

  async #contendForLocks(session: Session): Promise<void> {
    for (const lease of Array.from(this.#leases)) {
      const { err } = await this.sendChecked(session, getData(lease.znode), Code.noNode);
      if (err === Code.ok) this.completedCount++;
      if (err !== Code.noNode || lease.isTakenOver || !(await this.#tryLock(session, lease.znode))) continue;
      lease.isTakenOver = true;
      this.history.takeoverCount++;
      this.#checkMutualExclusion(lease);
    }
    await sleep(pollIntervalMs);
  }

  /** Acquires and releases the lock in one transaction. Returns false if the lock is held. */
  async #tryLock(session: Session, znode: string): Promise<boolean> {
    const reply = await session.sendWithRetry(
      requests.multi([requests.create(znode), requests.delete(znode)]),
    );
    return !isFailedMulti(this.checkReply(reply).body);
  }

  /** Reports a violation if the lock has two holders. Returns true if the lock is still validly held. */
  #checkMutualExclusion(lease: Lease): boolean {
    const { znode, session, isTakenOver } = lease;
    if (!this.#leases.has(lease)) return false;
    if (!isTakenOver || !session.isResponsive) return true;
    this.#leases.delete(lease);
    this.reportMemberViolation(
      session.sid,
      "two holders",
      `${znode} was acquired while a client of server ${session.sid} still held it`,
    );
    return false;
  }
}
