import { pause } from "../../ensemble/members.ts";
import { Code, create, getData, isRefusedMulti, Mode, multi, Op, remove } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { Workload, type Step } from "./workload.ts";

const path = "/leases";
/**
 * Half of syncLimit × tickTime, so that a session can expire while its partitioned member is still serving.
 */
const timeoutMs = 800;
/** Long enough to cover the start of a fault and the session timeout that follows. */
const holdMs = 5000;
const pollMs = 50;

interface Lease {
  readonly znode: string;
  readonly session: Session;
  /** Whether another client has acquired the lock. */
  isTaken: boolean;
}

/**
 * On each member, a client with a short session timeout holds a lock while other clients try to acquire it.
 * The holder behaves like a client library: it considers the lock held as long as it is connected and has
 * received a reply within the read timeout. No other client may acquire the lock during that time. A session
 * that was reported as expired must really have ended.
 */
export class Leases extends Workload {
  readonly name = "leases";
  readonly history = { acquiredCount: 0, takenCount: 0, expiredCount: 0 };
  readonly #leases = new Set<Lease>();
  #znodeCount = 0;

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    const holders = this.atEachMember((witness, member) => () => this.#hold(member, witness));
    return [...holders, ...this.atEachMember((session) => () => this.#contend(session))];
  }

  /** The final tree is not checked, because an election can extend a session whose client has given up. */
  judge(): void {}

  async #hold(member: number, witness: Session): Promise<void> {
    const { doors } = this.world;
    const rotated = [...doors.slice(member), ...doors.slice(0, member)];
    const session = this.passingSession({ doors: rotated, timeoutMs, emulatesLibrary: true });
    const lease = { znode: `${path}/lock${++this.#znodeCount}`, session, isTaken: false };
    const { err } = await this.ask(session, create(lease.znode, "", Mode.ephemeral));
    if (err === Code.ok) {
      this.history.acquiredCount++;
      this.#leases.add(lease);
      const endMs = performance.now() + holdMs;
      while (this.isRunning && !session.isOver && performance.now() < endMs && this.#check(lease))
        await pause(pollMs);
      this.#leases.delete(lease);
    }
    if (await session.close()) return;
    this.history.expiredCount++;
    if (!(await this.#tryLock(witness, lease.znode)))
      this.complainAbout(
        session.sid,
        "not expired",
        `${lease.znode} exists after server ${session.sid} reported expiry`,
      );
  }

  async #contend(session: Session): Promise<void> {
    for (const lease of Array.from(this.#leases)) {
      const { err } = await this.ask(session, getData(lease.znode), Code.noNode);
      if (err === Code.ok) this.doneCount++;
      if (err !== Code.noNode || lease.isTaken || !(await this.#tryLock(session, lease.znode))) continue;
      lease.isTaken = true;
      this.history.takenCount++;
      this.#check(lease);
    }
    await pause(pollMs);
  }

  /** Acquires and releases the lock in one transaction. Returns false if the lock is held. */
  async #tryLock(session: Session, znode: string): Promise<boolean> {
    const reply = await session.insist(multi(Op.multi, [create(znode), remove(znode)]));
    return !isRefusedMulti(this.expect(reply).body);
  }

  /** Returns false if the lock has been released or has two holders. */
  #check(lease: Lease): boolean {
    const { znode, session, isTaken } = lease;
    if (!this.#leases.has(lease)) return false;
    if (!isTaken || !session.isResponsive) return true;
    this.#leases.delete(lease);
    this.complainAbout(
      session.sid,
      "two holders",
      `${znode} is taken while a client of server ${session.sid} holds it`,
    );
    return false;
  }
}
