import { pause } from "../../ensemble/members.ts";
import { Code, create, Mode, sequenceOf, textAt } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { childrenIn, Workload, type Step, type Tree } from "./workload.ts";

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

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    const { doors } = this.world;
    // Every other reconnect goes to the same member.
    const route = doors.flatMap((door) => [door, door]);
    return doors.map((_, client) => {
      const rotated = [...route.slice(2 * client), ...route.slice(0, 2 * client)];
      const session = this.session({ doors: rotated, emulatesLibrary: true });
      return () => this.#writeAcrossReconnect(session, client);
    });
  }

  judge(tree: Tree): void {
    const children = childrenIn(tree, path);
    for (const name of this.history)
      if (!children.has(name)) this.complain(`${name} was acknowledged but is missing`);
    const lastWrites = new Map<string, number>();
    for (const name of [...children.keys()].sort((one, other) => sequenceOf(one) - sequenceOf(other))) {
      const [client, write] = name.split("-");
      const last = lastWrites.get(client) ?? 0;
      if (Number(write) <= last) this.complain(`${name} took effect after write ${last} of the same session`);
      lastWrites.set(client, Number(write));
    }
  }

  async #writeAcrossReconnect(session: Session, client: number): Promise<void> {
    const writeBatch = (): Promise<void>[] =>
      Array.from({ length: writesPerConnection }, () => this.#write(session, client));
    session.hangUp();
    await session.connect();
    const abandoned = writeBatch();
    await pause(this.world.random() * 2);
    session.hangUp();
    await session.connect();
    await Promise.all([...abandoned, ...writeBatch()]);
    await pause(100);
  }

  /** Sends either a create that must succeed or a create that must fail because the parent is missing. */
  async #write(session: Session, client: number): Promise<void> {
    const hasParent = this.world.random() < 0.5;
    const prefix = `${path}/${hasParent ? "" : "missing/"}client${client}-${++this.#writeCount}-`;
    const { err, body, sid } = await session.ask(create(prefix, "", Mode.sequential));
    if (err === Code.lost) return;
    const result = err === Code.ok ? textAt(body) : `error ${err}`;
    if (hasParent ? !result.startsWith(prefix) : err !== Code.noNode)
      return this.complainAbout(sid, "wrong", `server ${sid} replies to create ${prefix} with ${result}`);
    if (hasParent) this.history.push(result.slice(path.length + 1));
    this.doneCount++;
  }
}
