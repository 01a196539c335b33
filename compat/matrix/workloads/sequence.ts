import { Code, create, Mode, sequenceOf, textAt } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { withFloors, type Timed } from "./realTime.ts";
import { childrenIn, Workload, type Step, type Tree } from "./workload.ts";

const path = "/sequence";

/**
 * Clients create sequential znodes, two at a time. Every acknowledged znode must exist at the end with no
 * duplicates, and the sequence numbers must be consistent with real time and with each session's request
 * order.
 */
export class Sequence extends Workload {
  readonly name = "sequence";
  readonly history = {
    acknowledged: new Array<Timed & { readonly data: string }>(),
    lost: new Array<string>(),
  };
  #entriesCount = 0;

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    return this.atEachMember((session) => async () => {
      const [first, second] = await Promise.all([this.#append(session), this.#append(session)]);
      if (first !== null && second !== null && first >= second)
        this.complain(`two requests of a session get the numbers ${first} and ${second}`);
    });
  }

  judge(tree: Tree): void {
    const { acknowledged, lost } = this.history;
    const found = new Map([...childrenIn(tree, path)].map(([name, data]) => [sequenceOf(name), data]));
    for (const [{ number, data }, floor] of withFloors(acknowledged)) {
      if (found.get(number) !== data) this.complain(`"${data}" was acknowledged as ${number}, and is lost`);
      if (number <= floor) this.complain(`the number ${number} is given after ${floor}`);
    }
    const asked = new Set([...acknowledged.map(({ data }) => data), ...lost]);
    for (const [number, data] of found)
      if (!asked.delete(data)) this.complain(`nobody has asked for number ${number} with "${data}"`);
  }

  async #append(session: Session): Promise<number | null> {
    const data = `entry ${++this.#entriesCount}`;
    const reply = await this.ask(session, create(`${path}/n-`, data, Mode.sequential));
    if (reply.err === Code.lost) {
      this.history.lost.push(data);
      return null;
    }
    const number = sequenceOf(textAt(reply.body));
    this.history.acknowledged.push({ number, data, sentMs: reply.sentMs, answeredMs: reply.answeredMs });
    this.doneCount++;
    return number;
  }
}
