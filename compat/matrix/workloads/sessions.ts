import { pause } from "../../ensemble/members.ts";
import { Code, create, getData, Mode, setData } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { childrenIn, Workload, type Step, type Tree } from "./workload.ts";

const path = "/sessions";
const shortTimeoutMs = 600;
/** Tolerance for the servers' clocks, which are independent and have millisecond resolution. */
const clockSlackMs = 50;

/**
 * Sessions move between members, are closed, or go idle. An ephemeral znode must exist exactly as long as its
 * session. An idle session must expire, but not before its timeout, and must be unable to write afterward.
 */
export class Sessions extends Workload {
  readonly name = "sessions";
  readonly history = { keptCount: 0, closedCount: 0, expiredAfterMs: new Array<number>() };
  /** Znodes of sessions whose close was never acknowledged. A new leader may keep these sessions alive. */
  readonly #uncertain = new Set<string>();
  #znodesCount = 0;

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    const [keeper, witness, otherWitness] = [this.session(), this.session(), this.session()];
    return [() => this.#keep(keeper), () => this.#close(witness), () => this.#fallSilent(otherWitness)];
  }

  judge(tree: Tree): void {
    for (const name of childrenIn(tree, path).keys())
      if (!this.#uncertain.has(`${path}/${name}`)) this.complain(`${name} outlives its session`);
  }

  /** Progress requires at least one session move, one close and one expiry. */
  override watchProgress(): () => boolean {
    const { history } = this;
    const counts = (): number[] => [history.keptCount, history.closedCount, history.expiredAfterMs.length];
    const before = counts();
    return () => counts().every((count, i) => count > before[i]);
  }

  async #keep(session: Session): Promise<void> {
    const kept = `${path}/kept`;
    if (this.history.keptCount === 0)
      this.expect(await session.insist(create(kept, "", Mode.ephemeral)), Code.nodeExists);
    session.hangUp();
    if (!(await this.#isThere(session, kept)))
      this.complain("an ephemeral znode is gone while its session lives");
    this.history.keptCount++;
    this.doneCount++;
    await pause(150);
  }

  async #close(witness: Session): Promise<void> {
    const [session, znode] = [this.passingSession(), `${path}/closed${++this.#znodesCount}`];
    const { err } = await this.ask(session, create(znode, "", Mode.ephemeral));
    if (err === Code.ok && !(await this.#isThere(witness, znode)))
      this.complain(`${znode} is gone too early`);
    if (!(await session.close())) return void this.#uncertain.add(znode);
    if (await this.#isThere(witness, znode)) this.complain(`${znode} outlives its session`);
    this.history.closedCount++;
    this.doneCount++;
    await pause(100);
  }

  async #fallSilent(witness: Session): Promise<void> {
    const openedMs = performance.now();
    const session = this.passingSession({ timeoutMs: shortTimeoutMs });
    const znode = `${path}/silent${++this.#znodesCount}`;
    const { err } = await this.ask(session, create(znode, "", Mode.ephemeral));
    if (err !== Code.ok) {
      if (!(await session.close())) this.#uncertain.add(znode);
      return;
    }
    session.hangUp();
    while (await this.#isThere(witness, znode)) {
      if (this.findings.length > 0) return;
      await pause(50);
    }
    const afterMs = Math.round(performance.now() - openedMs);
    if (afterMs < shortTimeoutMs - clockSlackMs) this.complain(`a session expires after only ${afterMs} ms`);
    if ((await session.ask(setData(path, "late"))).err === Code.ok)
      this.complain("an expired session writes");
    session.hangUp();
    this.history.expiredAfterMs.push(afterMs);
    this.doneCount++;
  }

  /**
   * Returns whether the znode exists. Performs a write first, so that the read is up to date without a sync.
   */
  async #isThere(session: Session, znode: string): Promise<boolean> {
    this.expect(await session.insist(setData(path, "")));
    return this.expect(await session.insist(getData(znode)), Code.noNode).err === Code.ok;
  }
}
