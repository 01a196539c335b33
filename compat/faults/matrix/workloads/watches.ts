import { setTimeout as sleep } from "node:timers/promises";
import { Code, requests } from "../../../../test/harness/rawClient.ts";
import { getChildren, getData, parseVersions } from "../clients/requests.ts";
import type { Reply, Session, Watch } from "../clients/session.ts";
import { Workload, type Step } from "./workload.ts";

const path = "/watches";
const childPath = `${path}/child`;

/**
 * One client changes a znode's data and children while the other clients watch the znode, including across
 * server failovers. A watcher must receive exactly one event before it can read the change, and no event
 * without a change.
 */
export class Watches extends Workload {
  readonly name = "watches";
  /** The version at which each watch was set. */
  readonly history: { readonly kind: string; readonly version: number; readonly sid: number }[] = [];

  protected getInitialZnodes(): [string, string][] {
    return [[path, ""]];
  }

  protected createClients(): Step[] {
    const writer = this.createSession();
    let hasChild = false;
    const applyChange = async (): Promise<void> => {
      await this.sendChecked(writer, requests.setData(path, "changed"));
      await this.sendChecked(
        writer,
        hasChild ? requests.delete(childPath) : requests.create(childPath),
        Code.noNode,
        Code.nodeExists,
      );
      hasChild = !hasChild;
    };
    const watchers = this.createClientPerMember((session) => async () => {
      await this.#watchOnce(session, this.context.random() < 0.5 ? "data" : "children");
      // Occasionally force a reconnect instead of waiting for a fault, because restoring a watch on another
      // member is the most error-prone path.
      if (this.context.random() < 0.05) await this.#watchOnce(session, "data", true);
    });
    return [applyChange, ...watchers];
  }

  /** Does nothing, because the clients verify each watch while the workload runs. */
  verify(): void {}

  async #watchOnce(session: Session, kind: Watch["kind"], shouldReconnect = false): Promise<void> {
    const read = async (shouldWatch: boolean): Promise<Reply> =>
      this.checkReply(
        await session.sendWithRetry((kind === "data" ? getData : getChildren)(path, shouldWatch)),
      );
    const getVersion = ({ body }: Reply): number =>
      parseVersions(body)[kind === "data" ? "version" : "cversion"];
    const initialReply = await read(true);
    const [{ watch }, version] = [initialReply, getVersion(initialReply)];
    this.history.push({ kind, version, sid: initialReply.sid });
    if (shouldReconnect) session.disconnect();
    while (watch !== null && this.isRunning) {
      await sleep(15);
      const laterReply = await read(false);
      const hasChanged = getVersion(laterReply) > version;
      if (hasChanged && watch.firedAtFrame > laterReply.frameIndex)
        return this.reportViolation(
          `server ${laterReply.sid} exposed a ${kind} change before sending its watch event`,
        );
      if (hasChanged) return void this.completedCount++;
      // Events carry no zxid, so only the member that sent the event is guaranteed to have applied the
      // change.
      if (watch.firedAtFrame < laterReply.frameIndex && watch.firedOnConnection === laterReply.connection)
        return this.reportViolation(`server ${laterReply.sid} sent a watch event without a ${kind} change`);
    }
  }
}
