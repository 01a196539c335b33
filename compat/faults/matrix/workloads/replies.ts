import { setTimeout as sleep } from "node:timers/promises";
import { Code, CreateFlags, requests } from "../../../../test/harness/rawClient.ts";
import { parseSequenceNumber, readString } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { getChildData, Workload, type Step, type Tree } from "./workload.ts";

const path = "/replies";
const writesPerConnection = 4;

/**
 * Clients reconnect with writes in flight and reset their xids on each connection, as kazoo does. Each reply
 * must match its request, and a session's writes must be applied in the order in which they were sent.
 */
export class Replies extends Workload {
  readonly name = "replies";
  /** The names of the znodes whose creation was acknowledged. */
  readonly history: string[] = [];
  #writeCount = 0;

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    const { endpoints } = this.context;
    // List each member twice, so that reconnects alternate between the same member and the next member.
    const reconnectOrder = endpoints.flatMap((endpoint) => [endpoint, endpoint]);
    return endpoints.map((_, clientIndex) => {
      const rotatedEndpoints = [
        ...reconnectOrder.slice(2 * clientIndex),
        ...reconnectOrder.slice(0, 2 * clientIndex),
      ];
      const session = this.createSession({
        endpoints: rotatedEndpoints,
        shouldEmulateKazoo: true,
        // A reply to a write of the previous connection can also arrive out of order.
        onUnexpectedXid: (sid, message) => this.reportMemberViolation(sid, "wrong", message),
      });
      return () => this.#writeAcrossReconnect(session, clientIndex);
    });
  }

  verify(tree: Tree): void {
    const children = getChildData(tree, path);
    for (const name of this.history)
      if (!children.has(name)) this.reportViolation(`${name} was acknowledged but is missing`);
    const lastWriteByClient = new Map<string, number>();
    for (const name of [...children.keys()].sort((a, b) => parseSequenceNumber(a) - parseSequenceNumber(b))) {
      const [clientName, writeNumber] = name.split("-");
      const lastWriteNumber = lastWriteByClient.get(clientName) ?? 0;
      if (Number(writeNumber) <= lastWriteNumber)
        this.reportViolation(`${name} took effect after write ${lastWriteNumber} of the same session`);
      lastWriteByClient.set(clientName, Number(writeNumber));
    }
  }

  async #writeAcrossReconnect(session: Session, clientIndex: number): Promise<void> {
    const writeBatch = (): Promise<void>[] =>
      Array.from({ length: writesPerConnection }, () => this.#write(session, clientIndex));
    session.disconnect();
    await session.connect();
    const abandonedWrites = writeBatch();
    await sleep(this.context.random() * 2);
    session.disconnect();
    await session.connect();
    await Promise.all([...abandonedWrites, ...writeBatch()]);
    await sleep(100);
  }

  /** Sends either a create that must succeed or a create that must fail because the parent is missing. */
  async #write(session: Session, clientIndex: number): Promise<void> {
    const hasParent = this.context.random() < 0.5;
    const prefix = `${path}/${hasParent ? "" : "missing/"}client${clientIndex}-${++this.#writeCount}-`;
    const { err, body, sid } = await session.send(requests.create(prefix, "", CreateFlags.sequential));
    if (err === Code.connectionLoss) return;
    const result = err === Code.ok ? readString(body) : `error ${err}`;
    if (hasParent ? !result.startsWith(prefix) : err !== Code.noNode)
      return this.reportMemberViolation(
        sid,
        "wrong",
        `server ${sid} replied to create ${prefix} with ${result}`,
      );
    if (hasParent) this.history.push(result.slice(path.length + 1));
    this.completedCount++;
  }
}
