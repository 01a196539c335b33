import { until, untilGone } from "./changedPaths.ts";
import { holdPlace, type HeldLock } from "./holding.ts";
import { again, childOf, namesIn, newMark, remove } from "./lostAnswers.ts";
import { NamedPlace } from "./namedPlace.ts";
import { checkOptions, signal as signalKind, type OptionKinds } from "../core/optionKinds.ts";
import { checkRecipe, count, recipeAcl, type AclOptions } from "./recipeCall.ts";
import { requestKinds, type RequestOptions } from "./requestOptions.ts";
import { unless } from "./unless.ts";
import type { ZooKeeper } from "./zooKeeper.ts";
import { NodeExistsError } from "./zooKeeperErrors.ts";

export interface DoubleBarrierOptions extends RequestOptions, AclOptions {
  /** How many take part. All who use the path must give the same number. */
  readonly members: number;
}

/** A round that all members have entered. */
export interface EnteredBarrier {
  /** Fires when the others may leave without this member, as that of a lock does. */
  readonly lost: AbortSignal;
  /** Resolves when all members have called it or lost their sessions. After `signal`, this one has left. */
  leave(options?: RequestOptions): Promise<void>;
  /** For `await using round = await doubleBarrier(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const barrierKinds: OptionKinds<DoubleBarrierOptions> = {
  members: count,
  signal: signalKind,
  acl: recipeAcl,
};

/** The child that tells that all have entered, as in Curator's DistributedDoubleBarrier. */
const ready = "ready";

/**
 * Resolves when enough members have called it, so that they begin together. They end together by `leave`.
 * The path serves for round after round. Rejects with a `SessionExpiredError` if the session ends first.
 */
export async function doubleBarrier(
  zk: ZooKeeper,
  path: string,
  options: DoubleBarrierOptions,
): Promise<EnteredBarrier> {
  checkRecipe("doubleBarrier", zk, path, options, barrierKinds, ["members"]);
  const place = new NamedPlace(zk, childOf(path, newMark(zk)), options.acl);
  const reach = async (signal: AbortSignal | undefined): Promise<string> => {
    await place.enter("", signal);
    await until(zk, [childOf(path, ready)], signal, () => haveAllEntered(zk, path, place.path, options));
    return place.path;
  };
  const held = await holdPlace(zk, "place", { reach, leave: () => place.leave() }, options.signal);
  let left: Promise<void> | null = null;
  const leave = async (given: RequestOptions = {}): Promise<void> => {
    checkOptions("leave", given, requestKinds);
    return (left ??= leaveTogether(zk, path, held, given.signal).finally(() => {
      held.release().catch(() => {});
    }));
  };
  return {
    get lost() {
      return held.lost;
    },
    leave,
    [Symbol.asyncDispose]: () => left?.catch(() => {}) ?? leave(),
  };
}

async function haveAllEntered(
  zk: ZooKeeper,
  folder: string,
  own: string,
  { members, acl, signal }: DoubleBarrierOptions,
): Promise<boolean> {
  const sign = childOf(folder, ready);
  const [signed, entered] = await Promise.all([zk.exists(sign, { signal }), zk.exists(own, { signal })]);
  // Without its znode, the member enters again.
  if (entered === null || (signed !== null && signed.mzxid > entered.czxid)) return true;
  const names = (await namesIn(zk, folder, signal)).filter((name) => name !== ready);
  if (names.length >= members) {
    const create = (): Promise<unknown> => zk.create(sign, "", { acl, signal });
    if ((await again(create).catch(unless(NodeExistsError, null))) === null)
      await again(() => zk.set(sign, "", { signal }));
    return true;
  }
  if (signed === null) return false;
  // The sign is that of a round that is under way, or of one whose members have all lost their sessions.
  const stats = await Promise.all(names.map((name) => zk.exists(childOf(folder, name), { signal })));
  return stats.some((stat) => stat !== null && stat.czxid < signed.mzxid);
}

/** The member with the lowest name stays until the others have gone, and they wait for that one alone. */
async function leaveTogether(
  zk: ZooKeeper,
  folder: string,
  held: HeldLock,
  signal: AbortSignal | undefined,
): Promise<void> {
  let names = await namesIn(zk, folder, signal);
  // Members that come later belong to the next round.
  let round = names.filter((name) => name !== ready).map((name) => childOf(folder, name));
  while (round.some((each) => each !== held.path)) {
    const [lowest, ...others] = round;
    if (lowest !== held.path) await held.release();
    for (const each of lowest === held.path ? others : [lowest]) await untilGone(zk, each, signal);
    names = await namesIn(zk, folder, signal);
    const present = new Set(names.map((name) => childOf(folder, name)));
    round = round.filter((each) => present.has(each));
  }
  if (names.includes(ready) && names.length === round.length + 1) await remove(zk, childOf(folder, ready));
  await held.release();
}
