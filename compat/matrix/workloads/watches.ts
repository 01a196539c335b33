import { pause } from "../../ensemble/members.ts";
import { Code, create, getChildren, getData, remove, setData, versionsOf } from "../clients/requests.ts";
import type { Reply, Session, Watch } from "../clients/session.ts";
import { Workload, type Step } from "./workload.ts";

const path = "/watches";
const child = `${path}/child`;

/**
 * One client changes a znode's data and children while the other clients watch it, including across server
 * failovers. A watcher must receive the event before it can read the change, exactly once, and never without
 * a change.
 */
export class Watches extends Workload {
  readonly name = "watches";
  /** The version at which each watch was set. */
  readonly history: { readonly kind: string; readonly version: number; readonly sid: number }[] = [];

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    const writer = this.session();
    let hasChild = false;
    const change = async (): Promise<void> => {
      await this.ask(writer, setData(path, "changed"));
      await this.ask(writer, hasChild ? remove(child) : create(child), Code.noNode, Code.nodeExists);
      hasChild = !hasChild;
    };
    const watchers = this.atEachMember((session) => async () => {
      await this.#watchOnce(session, this.world.random() < 0.5 ? "data" : "children");
      // Re-registering a watch on another member is the hard case, so force it instead of waiting for a
      // fault.
      if (this.world.random() < 0.05) await this.#watchOnce(session, "data", true);
    });
    return [change, ...watchers];
  }

  /** Nothing to check at the end, because the clients check each watch as they run. */
  judge(): void {}

  async #watchOnce(session: Session, kind: Watch["kind"], moves = false): Promise<void> {
    const read = async (watches: boolean): Promise<Reply> =>
      this.expect(await session.insist((kind === "data" ? getData : getChildren)(path, watches)));
    const versionIn = ({ body }: Reply): number => versionsOf(body)[kind === "data" ? "version" : "cversion"];
    const first = await read(true);
    const [{ watch }, version] = [first, versionIn(first)];
    this.history.push({ kind, version, sid: first.sid });
    if (moves) session.hangUp();
    while (watch !== null && this.isRunning) {
      await pause(15);
      const later = await read(false);
      const hasChanged = versionIn(later) > version;
      if (hasChanged && watch.firedAt > later.place)
        return this.complain(`server ${later.sid} shows a change of the ${kind} before its event`);
      if (hasChanged) return void this.doneCount++;
      // Events carry no zxid, so only the member that sent the event is guaranteed to have applied the
      // change.
      if (watch.firedAt < later.place && watch.firedBy === later.connection)
        return this.complain(`server ${later.sid} sends an event without a change of the ${kind}`);
    }
  }
}
