import { CreateMode, EventType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  ask,
  create,
  noWatches,
  type Part,
  type Steps,
  type User,
  type WatchEvent,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/group";
const ownChildrenMax = 3;

/**
 * Lists of children and their watches. One pzxid is one list for all clients, and a list shows its reader's own changes.
 * A watch reports a change once, before a list shows it, also after its client has moved.
 */
export function children(host: WorkloadHost): Workload {
  const listByPzxid = new Map<bigint, string>();
  return { znodes: [{ path: parent }], join: (user) => new Member(host, user, listByPzxid) };
}

class Member implements Part {
  readonly #host: WorkloadHost;
  readonly #user: User;
  readonly #listByPzxid: Map<bigint, string>;
  /** Own children whose creation, or whose deletion, was the last thing acknowledged and asked for. */
  readonly #there: string[] = [];
  readonly #gone = new Set<string>();
  #made = 0;
  /** The pzxid of the list that has left a watch; null: there is no watch. */
  #watchedPzxid: bigint | null = null;

  constructor(host: WorkloadHost, user: User, listByPzxid: Map<bigint, string>) {
    this.#host = host;
    this.#user = user;
    this.#listByPzxid = listByPzxid;
  }

  *round(): Steps {
    const { random, name } = this.#user;
    if (random.chance(0.6)) return yield* this.#list();
    if (this.#there.length <= random.below(ownChildrenMax)) {
      const child = `${name}-${this.#made++}`;
      yield* create(`${parent}/${child}`, CreateMode.PERSISTENT);
      this.#there.push(child);
      return;
    }
    const [child] = this.#there.splice(0, 1);
    yield* ask(OpCode.delete, { path: `${parent}/${child}`, version: -1 });
    this.#gone.add(child);
  }

  *#list(): Steps {
    const { body } = yield* ask(OpCode.getChildren2, { path: parent, watch: true });
    const { pzxid, numChildren } = body.stat;
    const names = (body.children ?? []).map(String).sort();
    const list = names.join(" ");
    const known = this.#listByPzxid.get(pzxid) ?? list;
    this.#listByPzxid.set(pzxid, known);
    if (list !== known) this.#violated(`lists "${list}" where others list "${known}"`);
    if (names.length !== numChildren) this.#violated(`lists "${list}" as ${numChildren} children`);
    if (this.#there.some((own) => !names.includes(own)) || names.some((each) => this.#gone.has(each)))
      this.#violated(`lists "${list}", which lacks a change of its own`);
    if (this.#watchedPzxid !== null && pzxid > this.#watchedPzxid)
      this.#violated("lists other children before it is told of the change");
    this.#watchedPzxid = pzxid;
  }

  *connected(isSameSession: boolean): Steps {
    if (!isSameSession) this.#watchedPzxid = null;
    if (this.#watchedPzxid === null) return;
    const relativeZxid = this.#user.lastZxid;
    yield* ask(OpCode.setWatches2, { ...noWatches, relativeZxid, childWatches: [parent] });
  }

  told({ type }: WatchEvent): void {
    if (this.#watchedPzxid === null || type !== EventType.NodeChildrenChanged)
      this.#violated(`gets an event of type ${type} for ${parent} that it did not watch for`);
    this.#watchedPzxid = null;
    this.#host.met("events of children");
  }

  #violated(text: string): void {
    this.#host.violated(`${this.#user.name} ${text}`);
  }
}
