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
 * A lock of ephemeral sequential znodes: the lowest number holds it. A client holds it until it asks for the deletion. It
 * is suspended while its library reports no connection, or has heard nothing for its read timeout. Two never hold it at once.
 */
export function lock(host: WorkloadHost): Workload {
  /** Clients and their sessions, by the names of their znodes. */
  const holders = new Map<string, { readonly user: User; readonly sessionId: bigint }>();
  const released = new Set<string>();

  function take(znode: string, user: User): void {
    holders.set(znode, { user, sessionId: user.session.id });
    for (const [held, holder] of holders)
      if (holder.user.session.id !== holder.sessionId) holders.delete(held);
    const active = [...holders].filter(
      ([
        ,
        {
          user: { session },
        },
      ]) => session.reliesOnSession,
    );
    if (active.length > 1)
      host.violatedUnless(
        host.lastReleaseExcuse(host.sids),
        `${user.name} takes the lock, and it has two holders: ${active.map(([held]) => held).join(", ")}`,
      );
    host.met("locks taken");
  }

  function* attempt(user: User): Steps {
    // The name tells a client its znode, also where the answer to the create was lost.
    const prefix = `${user.session.id.toString(16)}-`;
    const { children } = (yield* ask(OpCode.getChildren, { path: parent, watch: false })).body;
    const queue = (children ?? []).map(String).sort((one, other) => sequenceOf(one) - sequenceOf(other));
    if (!queue.some((name) => name.startsWith(prefix)))
      return void (yield* create(`${parent}/${prefix}`, CreateMode.EPHEMERAL_SEQUENTIAL));
    const [first] = queue;
    if (!first.startsWith(prefix)) return;
    if (!released.has(first)) {
      take(first, user);
      do yield* pause();
      while (user.random.chance(0.9));
    }
    holders.delete(first);
    released.add(first);
    yield* ask(OpCode.delete, { path: `${parent}/${first}`, version: -1 }, ErrorCode.NONODE);
  }

  return { znodes: [{ path: parent }], join: (user) => ({ round: () => attempt(user) }) };
}
