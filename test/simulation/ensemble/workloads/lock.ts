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
 * A lock built from ephemeral sequential znodes, where the lowest sequence number holds the lock. A client
 * holds the lock until it sends the delete request. Its ownership is suspended while its library is
 * disconnected or has received nothing within the read timeout. Two clients must never hold the lock at the
 * same time.
 */
export function lock(host: WorkloadHost): Workload {
  /** Lock holders and their sessions, keyed by znode name. */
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
    // The prefix lets a client recognize its znode even if the reply to the create was lost.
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
