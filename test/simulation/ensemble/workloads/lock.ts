import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  ask,
  create,
  pause,
  sequenceOf,
  type Steps,
  type User,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const parent = "/lock";

/**
 * A lock of ephemeral sequential znodes: the lowest number holds it. A client holds it until it asks for the deletion, or
 * until a leader ends its session. Two never hold it at once.
 */
export function lock(host: WorkloadHost): Workload {
  /** Sessions by the names of their znodes. */
  const holders = new Map<string, bigint>();
  const released = new Set<string>();

  function take(znode: string, { name, sessionId }: User): void {
    holders.set(znode, sessionId);
    for (const [held, holder] of holders) if (host.endedSessions.has(holder)) holders.delete(held);
    if (holders.size > 1)
      host.violated(`${name} takes the lock, and it has two holders: ${[...holders.keys()].join(", ")}`);
    host.met("locks taken");
  }

  function* attempt(user: User): Steps {
    // The name tells a client its znode, also where the answer to the create was lost.
    const prefix = `${user.sessionId.toString(16)}-`;
    const { children } = (yield* ask(OpCode.getChildren, { path: parent, watch: false })).body;
    const queue = (children ?? []).map(String).sort((one, other) => sequenceOf(one) - sequenceOf(other));
    if (!queue.some((name) => name.startsWith(prefix)))
      return void (yield* create(`${parent}/${prefix}`, CreateMode.EPHEMERAL_SEQUENTIAL));
    const [first] = queue;
    if (!first.startsWith(prefix)) return;
    if (!released.has(first)) {
      take(first, user);
      do yield* pause();
      while (user.random.chance(0.5));
    }
    holders.delete(first);
    released.add(first);
    yield* ask(OpCode.delete, { path: `${parent}/${first}`, version: -1 }, ErrorCode.NONODE);
  }

  return { znodes: [{ path: parent }], join: (user) => ({ round: () => attempt(user) }) };
}
