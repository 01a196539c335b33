import { setTimeout as sleep } from "node:timers/promises";
import { Code, CreateFlags, requests } from "../../../../test/harness/rawClient.ts";
import { getChildren, getData, parseChildren, parseSequenceNumber, readString } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { getChildData, Workload, type Step, type Tree } from "./workload.ts";

const path = "/lock";
const maxHoldMs = 30;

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

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    return this.createClientPerMember((session, clientIndex) => async () => {
      const prefix = `client${clientIndex}-`;
      const createReply = await this.sendChecked(
        session,
        requests.create(`${path}/${prefix}`, "", CreateFlags.ephemeralSequential),
      );
      if (createReply.err !== Code.ok) return;
      const lockNode = readString(createReply.body).slice(path.length + 1);
      if (await this.#waitForLock(session, prefix, lockNode)) await this.#holdLock(lockNode);
      const { err } = await this.sendChecked(session, requests.delete(`${path}/${lockNode}`), Code.noNode);
      if (err === Code.noNode)
        this.reportViolation(`znode ${lockNode} was deleted while its session was alive`);
    });
  }

  verify(tree: Tree): void {
    for (const name of getChildData(tree, path).keys()) this.reportViolation(`${name} outlived its session`);
  }

  /**
   * Waits until this client's znode is first in the queue. Returns false if the workload stops before then.
   */
  async #waitForLock(session: Session, prefix: string, lockNode: string): Promise<boolean> {
    while (this.isRunning) {
      const names = parseChildren(this.checkReply(await session.sendWithRetry(getChildren(path))).body);
      if (!names.includes(lockNode))
        throw new Error(`znode ${lockNode} was deleted while its session was alive`);
      const predecessors = names
        .filter((name) => parseSequenceNumber(name) < parseSequenceNumber(lockNode))
        .sort((a, b) => parseSequenceNumber(a) - parseSequenceNumber(b));
      const predecessor = predecessors.at(-1);
      if (predecessor === undefined) return true;
      // A create or delete that received no reply may have left one of this client's znodes in the queue.
      const orphanedNode = predecessors.find((name) => name.startsWith(prefix));
      if (orphanedNode === undefined) await this.#waitForDeletion(session, `${path}/${predecessor}`);
      else await this.sendChecked(session, requests.delete(`${path}/${orphanedNode}`), Code.noNode);
    }
    return false;
  }

  async #waitForDeletion(session: Session, predecessorPath: string): Promise<void> {
    const { watch } = await this.sendChecked(session, getData(predecessorPath, true), Code.noNode);
    for (let round = 1; watch?.firedAtFrame === Infinity && this.isRunning; round++) {
      await sleep(5);
      // Poll periodically, because the session detects a dead or unresponsive server only when it sends a
      // request.
      if (round % 20 === 0) await session.sendWithRetry(getData(path));
    }
  }

  async #holdLock(lockNode: string): Promise<void> {
    const previousHolder = this.history.at(-1);
    if (this.#holder !== null)
      this.reportViolation(`${lockNode} acquired the lock while ${this.#holder} held it`);
    else if (
      previousHolder !== undefined &&
      parseSequenceNumber(previousHolder) >= parseSequenceNumber(lockNode)
    )
      this.reportViolation(`${lockNode} acquired the lock out of order, after ${previousHolder}`);
    this.history.push(lockNode);
    this.#holder = lockNode;
    await sleep(this.context.random() * maxHoldMs);
    this.#holder = null;
    this.completedCount++;
  }
}
