import { setTimeout as sleep } from "node:timers/promises";
import { Code, CreateFlags, requests } from "../../../../test/harness/rawClient.ts";
import { getData } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { getChildData, Workload, type Step, type Tree } from "./workload.ts";

const path = "/sessions";
const shortTimeoutMs = 600;
/** Tolerance for the servers' clocks, which are independent and have millisecond resolution. */
const clockToleranceMs = 50;

/**
 * Clients move sessions between members, close them, or leave them idle. An ephemeral znode must exist
 * exactly as long as its session. An idle session must expire, but not before its timeout, and must be unable
 * to write afterward.
 */
export class Sessions extends Workload {
  readonly name = "sessions";
  readonly history = { movedCount: 0, closedCount: 0, expiredAfterMs: new Array<number>() };
  /** Znodes of sessions whose close was never acknowledged. A new leader may keep these sessions alive. */
  readonly #uncertainZnodes = new Set<string>();
  #znodeCount = 0;

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    const [movingSession, closeVerifier, expiryVerifier] = [
      this.createSession(),
      this.createSession(),
      this.createSession(),
    ];
    return [
      () => this.#checkMove(movingSession),
      () => this.#checkClose(closeVerifier),
      () => this.#checkExpiry(expiryVerifier),
    ];
  }

  verify(tree: Tree): void {
    for (const name of getChildData(tree, path).keys())
      if (!this.#uncertainZnodes.has(`${path}/${name}`)) this.reportViolation(`${name} outlived its session`);
  }

  /** Progress requires at least one session move, one close and one expiry. */
  override watchProgress(): () => boolean {
    const { history } = this;
    const getCounts = (): number[] => [
      history.movedCount,
      history.closedCount,
      history.expiredAfterMs.length,
    ];
    const initialCounts = getCounts();
    return () => getCounts().every((count, i) => count > initialCounts[i]);
  }

  async #checkMove(session: Session): Promise<void> {
    const znode = `${path}/kept`;
    if (this.history.movedCount === 0)
      this.checkReply(
        await session.sendWithRetry(requests.create(znode, "", CreateFlags.ephemeral)),
        Code.nodeExists,
      );
    session.disconnect();
    if (!(await this.#exists(session, znode)))
      this.reportViolation("an ephemeral znode was deleted while its session was alive");
    this.history.movedCount++;
    this.completedCount++;
    await sleep(150);
  }

  async #checkClose(verifier: Session): Promise<void> {
    const [session, znode] = [this.createUnmanagedSession(), `${path}/closed${++this.#znodeCount}`];
    const { err } = await this.sendChecked(session, requests.create(znode, "", CreateFlags.ephemeral));
    if (err === Code.ok && !(await this.#exists(verifier, znode)))
      this.reportViolation(`${znode} was deleted before its session closed`);
    if (!(await session.close())) return void this.#uncertainZnodes.add(znode);
    if (await this.#exists(verifier, znode)) this.reportViolation(`${znode} outlived its session`);
    this.history.closedCount++;
    this.completedCount++;
    await sleep(100);
  }

  async #checkExpiry(verifier: Session): Promise<void> {
    const openedAtMs = performance.now();
    const session = this.createUnmanagedSession({ timeoutMs: shortTimeoutMs });
    const znode = `${path}/silent${++this.#znodeCount}`;
    const { err } = await this.sendChecked(session, requests.create(znode, "", CreateFlags.ephemeral));
    if (err !== Code.ok) {
      if (!(await session.close())) this.#uncertainZnodes.add(znode);
      return;
    }
    session.disconnect();
    while (await this.#exists(verifier, znode)) {
      if (this.findings.length > 0) return;
      await sleep(50);
    }
    const elapsedMs = Math.round(performance.now() - openedAtMs);
    if (elapsedMs < shortTimeoutMs - clockToleranceMs)
      this.reportViolation(`a session expired after only ${elapsedMs} ms`);
    if ((await session.send(requests.setData(path, "late"))).err === Code.ok)
      this.reportViolation("a write from an expired session succeeded");
    session.disconnect();
    this.history.expiredAfterMs.push(elapsedMs);
    this.completedCount++;
  }

  /**
   * Returns whether the znode exists. Performs a write first, so that the read is up to date without a sync.
   */
  async #exists(session: Session, znode: string): Promise<boolean> {
    this.checkReply(await session.sendWithRetry(requests.setData(path, "")));
    return this.checkReply(await session.sendWithRetry(getData(znode)), Code.noNode).err === Code.ok;
  }
}
