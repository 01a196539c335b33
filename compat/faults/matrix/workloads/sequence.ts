import { Code, CreateFlags, requests } from "../../../../test/harness/rawClient.ts";
import { parseSequenceNumber, readString } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { computeLowerBounds, type TimedOperation } from "./realTimeOrder.ts";
import { getChildData, Workload, type Step, type Tree } from "./workload.ts";

const path = "/sequence";

/**
 * Clients create sequential znodes, two at a time. Every acknowledged znode must exist at the end with no
 * duplicates, and the sequence numbers must be consistent with real time and with each session's request
 * order.
 */
export class Sequence extends Workload {
  readonly name = "sequence";
  readonly history = {
    acknowledged: new Array<TimedOperation & { readonly data: string }>(),
    uncertain: new Array<string>(),
  };
  #entryCount = 0;

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    return this.createClientPerMember((session) => async () => {
      const [first, second] = await Promise.all([this.#append(session), this.#append(session)]);
      if (first !== null && second !== null && first >= second)
        this.reportViolation(
          `two consecutive requests of one session received sequence numbers ${first} and ${second}`,
        );
    });
  }

  verify(tree: Tree): void {
    const { acknowledged, uncertain } = this.history;
    const dataBySequence = new Map(
      [...getChildData(tree, path)].map(([name, data]) => [parseSequenceNumber(name), data]),
    );
    for (const [{ ordinal: sequenceNumber, data }, lowerBound] of computeLowerBounds(acknowledged)) {
      if (dataBySequence.get(sequenceNumber) !== data)
        this.reportViolation(
          `"${data}" was acknowledged with sequence number ${sequenceNumber}, but is missing`,
        );
      if (sequenceNumber <= lowerBound)
        this.reportViolation(`sequence number ${sequenceNumber} was assigned after ${lowerBound}`);
    }
    const requestedData = new Set([...acknowledged.map(({ data }) => data), ...uncertain]);
    for (const [sequenceNumber, data] of dataBySequence)
      if (!requestedData.delete(data))
        this.reportViolation(`sequence number ${sequenceNumber} has data "${data}" that was never requested`);
  }

  async #append(session: Session): Promise<number | null> {
    const data = `entry ${++this.#entryCount}`;
    const reply = await this.sendChecked(
      session,
      requests.create(`${path}/n-`, data, CreateFlags.sequential),
    );
    if (reply.err === Code.connectionLoss) {
      this.history.uncertain.push(data);
      return null;
    }
    const sequenceNumber = parseSequenceNumber(readString(reply.body));
    this.history.acknowledged.push({
      ordinal: sequenceNumber,
      data,
      sentMs: reply.sentMs,
      receivedMs: reply.receivedMs,
    });
    this.completedCount++;
    return sequenceNumber;
  }
}
