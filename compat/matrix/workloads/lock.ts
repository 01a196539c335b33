import { pause } from "../../ensemble/members.ts";
import { childrenOf, Code, create, getChildren, getData, Mode } from "../clients/requests.ts";
import { remove, sequenceOf, textAt } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { childrenIn, Workload, type Step, type Tree } from "./workload.ts";

const path = "/lock";
const holdMsMax = 30;

/**
 * Clients acquire a lock using the ZooKeeper lock recipe, and keep their position in the queue when they
 * switch servers. The lock must have at most one holder at a time, and the holders' sequence numbers must
 * increase.
 */
export class Lock extends Workload {
  readonly name = "lock";
  /** The holders' znode names, in order of acquisition. */
  readonly history: string[] = [];
  #holder: string | null = null;

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    return this.atEachMember((session, client) => async () => {
      const prefix = `client${client}-`;
      const created = await this.ask(session, create(`${path}/${prefix}`, "", Mode.ephemeralSequential));
      if (created.err !== Code.ok) return;
      const own = textAt(created.body).slice(path.length + 1);
      if (await this.#waitForTurn(session, prefix, own)) await this.#hold(own);
      const { err } = await this.ask(session, remove(`${path}/${own}`), Code.noNode);
      if (err === Code.noNode) this.complain(`the znode ${own} is gone while its session lives`);
    });
  }

  judge(tree: Tree): void {
    for (const name of childrenIn(tree, path).keys()) this.complain(`${name} outlives its session`);
  }

  /**
   * Waits until this client's znode is first in the queue. Returns false if the workload stops before then.
   */
  async #waitForTurn(session: Session, prefix: string, own: string): Promise<boolean> {
    while (this.isRunning) {
      const names = childrenOf(this.expect(await session.insist(getChildren(path))).body);
      if (!names.includes(own)) throw new Error(`the znode ${own} is gone while its session lives`);
      const ahead = names
        .filter((name) => sequenceOf(name) < sequenceOf(own))
        .sort((one, other) => sequenceOf(one) - sequenceOf(other));
      const last = ahead.at(-1);
      if (last === undefined) return true;
      // A create or delete that received no reply may have left one of this client's znodes in the queue.
      const leftOver = ahead.find((name) => name.startsWith(prefix));
      if (leftOver === undefined) await this.#waitUntilGone(session, `${path}/${last}`);
      else await this.ask(session, remove(`${path}/${leftOver}`), Code.noNode);
    }
    return false;
  }

  async #waitUntilGone(session: Session, ahead: string): Promise<void> {
    const { watch } = await this.ask(session, getData(ahead, true), Code.noNode);
    for (let round = 1; watch?.firedAt === Infinity && this.isRunning; round++) {
      await pause(5);
      // The session only fails over from a dead or unresponsive server when it sends a request.
      if (round % 20 === 0) await session.insist(getData(path));
    }
  }

  async #hold(own: string): Promise<void> {
    const before = this.history.at(-1);
    if (this.#holder !== null) this.complain(`${own} gets the lock while ${this.#holder} holds it`);
    else if (before !== undefined && sequenceOf(before) >= sequenceOf(own))
      this.complain(`${own} gets the lock after ${before}`);
    this.history.push(own);
    this.#holder = own;
    await pause(this.world.random() * holdMsMax);
    this.#holder = null;
    this.doneCount++;
  }
}
