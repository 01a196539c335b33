import { checkOptions, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import { NodeExistsError, NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { MultiOp } from "../operationCodec.ts";
import { requestRules, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { waitForDeletion, watchUntil } from "./changeWatcher.ts";
import { holdClaim, NamedNode, type HeldLock } from "./locks.ts";
import { checkRecipeArgs, positiveIntegerRule, recipeAclRule, type AclOptions } from "./options.ts";
import { Retrier, retryThrottled, withRetries } from "./retry.ts";
import { writeOnce } from "./writeOnce.ts";
import { createMarker, deleteIfExists, ensureParent, listChildren } from "./znodeHelpers.ts";

/** A znode that blocks waiting clients for as long as it exists. Pending calls reject if the session ends. */
export interface Barrier {
  /** Creates the barrier znode if it does not exist. The znode outlives the session. */
  raise(options?: RequestOptions): Promise<void>;
  /** Deletes the barrier znode if it exists, which releases all waiting clients. */
  lift(options?: RequestOptions): Promise<void>;
  /** Resolves when the barrier is lifted, even if it is immediately raised again. */
  wait(options?: RequestOptions): Promise<void>;
}

/**
 * Returns a barrier at `path` that is compatible with Curator's DistributedBarrier. This call sends no
 * requests.
 */
export function barrier(zk: ZooKeeper, path: string, barrierOptions: AclOptions = {}): Barrier {
  checkRecipeArgs("barrier", zk, path, barrierOptions, { acl: recipeAclRule });
  const { acl } = barrierOptions;
  // `writeOnce` stores its receipt znodes under the parent. It is used because a plain retry could undo
  // another client's `raise()` or `lift()`.
  const parentPath = getParentPath(path);
  /**
   * Resolves with the barrier znode's czxid, or undefined if it does not exist. Syncs first, because the
   * server may be lagging.
   */
  const getBarrierCzxid = async (signal: AbortSignal | undefined): Promise<bigint | undefined> => {
    const send = () => Promise.all([zk.sync({ signal }), zk.exists(path, { signal })]);
    return (await retryThrottled(zk, send, signal))[1]?.czxid;
  };
  return {
    async raise(options = {}) {
      checkOptions("raise", options, requestRules);
      const tryCreate = (): Promise<unknown> =>
        writeOnce(zk, [{ create: path, acl }], { ...options, receipts: parentPath, acl }).catch(
          ignoreError(NodeExistsError, null),
        );
      while ((await tryCreate().catch(ignoreError(NoNodeError, false))) === false)
        await ensureParent(zk, parentPath, "persistent", { ...options, acl });
    },
    async lift(options = {}) {
      checkOptions("lift", options, requestRules);
      if ((await getBarrierCzxid(options.signal)) === undefined) return;
      await writeOnce(zk, [{ delete: path }], { ...options, receipts: parentPath, acl }).catch(
        ignoreError(NoNodeError, null),
      );
    },
    async wait(options = {}) {
      checkOptions("wait", options, requestRules);
      const czxid = await getBarrierCzxid(options.signal);
      if (czxid === undefined) return;
      // A higher czxid means that the barrier was lifted and raised again. A lower czxid only means that the
      // servers were restored from a backup.
      const isLifted = async (): Promise<boolean> => {
        const stat = await withRetries(zk).exists(path, options);
        return stat === null || stat.czxid > czxid;
      };
      await watchUntil(zk, [path], options.signal, isLifted);
    },
  };
}

/** Options for `doubleBarrier`. */
export interface DoubleBarrierOptions extends RequestOptions, AclOptions {
  /** Number of participants. All clients that use the path must specify the same number. */
  readonly members: number;
}

/** A double barrier that all members have entered. */
export interface EnteredBarrier {
  /**
   * Aborted when this member may have lost its membership, so the other members may leave without it. See
   * `HeldLock.lost`.
   */
  readonly lost: AbortSignal;
  /**
   * Resolves when all members have called `leave` or lost their sessions. If `signal` is aborted, this member
   * still leaves.
   */
  leave(options?: RequestOptions): Promise<void>;
  /** Supports `await using round = await doubleBarrier(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const doubleBarrierRules: OptionRules<DoubleBarrierOptions> = {
  members: positiveIntegerRule,
  signal: signalRule,
  acl: recipeAclRule,
};

/**
 * Name of the child znode that signals that all members have entered, as in Curator's
 * DistributedDoubleBarrier. A member belongs to the current round if its znode was created before the last
 * write to this child.
 */
const readyNodeName = "ready";

/**
 * Enters a double barrier and resolves once `members` clients have entered, so that they start together.
 * Members call `leave` to finish together. The path can be reused for successive rounds. Rejects with a
 * `SessionExpiredError` if the session ends first.
 */
export async function doubleBarrier(
  zk: ZooKeeper,
  path: string,
  options: DoubleBarrierOptions,
): Promise<EnteredBarrier> {
  checkRecipeArgs("doubleBarrier", zk, path, options, doubleBarrierRules, ["members"]);
  const memberNode = new NamedNode(zk, getChildPath(path, createMarker(zk)), options.acl);
  const acquire = async (signal: AbortSignal | undefined): Promise<string> => {
    await memberNode.create("", signal);
    await watchUntil(zk, [getChildPath(path, readyNodeName), memberNode.path], signal, () =>
      tryEnter(zk, path, memberNode.path, options),
    );
    return memberNode.path;
  };
  const heldLock = await holdClaim(
    zk,
    "member",
    { acquire, release: () => memberNode.release() },
    options.signal,
  );
  let leavePromise: Promise<void> | null = null;
  const leave = async (leaveOptions: RequestOptions = {}): Promise<void> => {
    checkOptions("leave", leaveOptions, requestRules);
    return (leavePromise ??= leaveTogether(zk, path, heldLock, leaveOptions.signal).finally(() => {
      heldLock.release().catch(() => {});
    }));
  };
  return {
    get lost() {
      return heldLock.lost;
    },
    leave,
    [Symbol.asyncDispose]: () => leavePromise?.catch(() => {}) ?? leave(),
  };
}

interface BarrierState {
  readonly hasReady: boolean;
  /** The paths of the members of the current round, sorted. */
  readonly entered: readonly string[];
  /** The paths of the members that are waiting to enter. */
  readonly waiting: readonly string[];
}

async function readBarrierState(
  zk: ZooKeeper,
  barrierPath: string,
  signal: AbortSignal | undefined,
): Promise<BarrierState> {
  const fetchReadyZxid = async (): Promise<bigint> =>
    (await zk.exists(getChildPath(barrierPath, readyNodeName), { signal }))?.mzxid ?? 0n;
  for (;;) {
    const [readyZxid, names] = await retryThrottled(
      zk,
      () => Promise.all([fetchReadyZxid(), listChildren(zk, barrierPath, signal)]),
      signal,
    );
    const paths = names
      .filter((name) => name !== readyNodeName)
      .map((name) => getChildPath(barrierPath, name));
    const readStats = () => Promise.all(paths.map((path) => zk.exists(path, { signal })));
    const [stats, latestReadyZxid] = await retryThrottled(
      zk,
      () => Promise.all([readStats(), fetchReadyZxid()]),
      signal,
    );
    // Retry if `ready` changed during the read, because `paths` may be missing a new member.
    if (latestReadyZxid !== readyZxid) continue;
    const [entered, waiting]: string[][] = [[], []];
    stats.forEach((stat, i) => stat && (stat.czxid < readyZxid ? entered : waiting).push(paths[i]));
    return { hasReady: readyZxid > 0n, entered, waiting };
  }
}

/** Joins the current round, or starts one if enough members are waiting. Otherwise, resolves with false. */
async function tryEnter(
  zk: ZooKeeper,
  barrierPath: string,
  memberPath: string,
  { members, acl, signal }: DoubleBarrierOptions,
): Promise<boolean> {
  const readyPath = getChildPath(barrierPath, readyNodeName);
  const retrier = new Retrier(zk);
  for (;;) {
    const { hasReady, entered, waiting } = await readBarrierState(zk, barrierPath, signal);
    // A member that is not waiting has either entered or lost its znode. In the latter case, the caller
    // recreates the znode.
    if (!waiting.includes(memberPath)) return true;
    if (entered.length === 0 && waiting.length < members) return false;
    // The `check` operation prevents a member from joining a round that has just ended.
    const ops: MultiOp[] = [
      { check: entered[0] ?? memberPath },
      hasReady ? { set: readyPath, data: "" } : { create: readyPath, acl },
    ];
    await zk.multi(ops, { signal }).catch(async (error: unknown) => {
      if (!(error instanceof NoNodeError || error instanceof NodeExistsError))
        await retrier.wait(error, signal);
    });
  }
}

/**
 * Leaves the barrier and waits for the other members. The member whose name sorts first leaves last, so the
 * others need to watch only that member's znode. A member can rejoin at any time, so the membership is reread
 * after each wait.
 */
async function leaveTogether(
  zk: ZooKeeper,
  barrierPath: string,
  heldLock: HeldLock,
  signal: AbortSignal | undefined,
): Promise<void> {
  for (;;) {
    const { hasReady, entered, waiting } = await readBarrierState(zk, barrierPath, signal);
    const [lowestMember, ...otherMembers] = entered;
    if (lowestMember === heldLock.path && otherMembers.length > 0) {
      for (const member of otherMembers) await waitForDeletion(zk, member, signal);
      continue;
    }
    await heldLock.release();
    if (lowestMember === undefined) {
      if (hasReady && waiting.length === 0)
        await deleteIfExists(zk, getChildPath(barrierPath, readyNodeName));
      return;
    }
    await waitForDeletion(zk, lowestMember, signal);
  }
}
