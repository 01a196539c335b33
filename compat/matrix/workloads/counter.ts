import { Code, getData, setData, textAt, versionsOf } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { Workload, type Step, type Tree } from "./workload.ts";

const path = "/counter";

/**
 * Clients increment a counter with a read followed by a conditional write. Each acknowledged increment must
 * be applied exactly once, and no session may see the counter decrease.
 */
export class Counter extends Workload {
  readonly name = "counter";
  readonly history = { acknowledged: new Array<number>(), lostCount: 0 };

  protected znodes(): [string, string][] {
    return [[path, "0"]];
  }

  protected clients(): Step[] {
    return this.atEachMember((session) => {
      let seen = 0;
      return async () => void (seen = await this.#add(session, seen));
    });
  }

  judge(tree: Tree): void {
    const { acknowledged, lostCount } = this.history;
    const value = Number(tree.get(path)?.data);
    if (new Set(acknowledged).size < acknowledged.length) this.complain("two additions have made one number");
    if (!(value >= acknowledged.length && value <= acknowledged.length + lostCount))
      this.complain(`${acknowledged.length} acknowledged and ${lostCount} uncertain additions make ${value}`);
  }

  /** Attempts one increment and returns the highest value that the session has seen. */
  async #add(session: Session, seen: number): Promise<number> {
    const read = await this.ask(session, getData(path));
    if (read.err !== Code.ok) return seen;
    const value = Number(textAt(read.body));
    if (value < seen) this.complain(`server ${read.sid} shows ${value} to a session that has seen ${seen}`);
    const request = setData(path, String(value + 1), versionsOf(read.body).version);
    const { err } = await this.ask(session, request, Code.badVersion);
    if (err === Code.lost) this.history.lostCount++;
    if (err !== Code.ok) return value;
    this.history.acknowledged.push(value + 1);
    this.doneCount++;
    return value + 1;
  }
}
