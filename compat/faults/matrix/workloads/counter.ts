import { Code, requests } from "../../../../test/harness/rawClient.ts";
import { getData, parseVersions, readString } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { Workload, type Step, type Tree } from "./workload.ts";

const path = "/counter";

/**
 * Clients increment a counter with a read followed by a conditional write. Each acknowledged increment must
 * be applied exactly once, and no session may see the counter decrease.
 */
export class Counter extends Workload {
  readonly name = "counter";
  readonly history = { acknowledged: new Array<number>(), uncertainCount: 0 };

  protected getInitialZnodes(): [string, string][] {
    return [[path, "0"]];
  }

  protected createClients(): Step[] {
    return this.createClientPerMember((session) => {
      let lastSeenValue = 0;
      return async () => void (lastSeenValue = await this.#increment(session, lastSeenValue));
    });
  }

  verify(tree: Tree): void {
    const { acknowledged, uncertainCount } = this.history;
    const value = Number(tree.get(path)?.data);
    if (new Set(acknowledged).size < acknowledged.length)
      this.reportViolation("two increments produced the same value");
    if (!(value >= acknowledged.length && value <= acknowledged.length + uncertainCount))
      this.reportViolation(
        `the counter is ${value} after ${acknowledged.length} acknowledged and ${uncertainCount} uncertain ` +
          "increments",
      );
  }

  /** Attempts one increment and returns the highest value that the session has seen. */
  async #increment(session: Session, lastSeenValue: number): Promise<number> {
    const readReply = await this.sendChecked(session, getData(path));
    if (readReply.err !== Code.ok) return lastSeenValue;
    const value = Number(readString(readReply.body));
    if (value < lastSeenValue)
      this.reportViolation(
        `server ${readReply.sid} returned ${value} to a session that had already seen ${lastSeenValue}`,
      );
    const request = requests.setData(path, String(value + 1), parseVersions(readReply.body).version);
    const { err } = await this.sendChecked(session, request, Code.badVersion);
    if (err === Code.connectionLoss) this.history.uncertainCount++;
    if (err !== Code.ok) return value;
    this.history.acknowledged.push(value + 1);
    this.completedCount++;
    return value + 1;
  }
}
