import { checkOptions, stringRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { withAbort } from "../abort.ts";
import { toServerPath } from "../chroot.ts";
import { NoNodeError, SessionExpiredError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { toBytes, type AclSpec, type Data } from "../operationCodec.ts";
import { toResultBytes, type Bytes } from "../results.ts";
import { runSerially } from "../runSerially.ts";
import { getSession, requestRules, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { watchUntil } from "./changeWatcher.ts";
import { trackAcquisition } from "./leakTracker.ts";
import { holdClaim, LockLostError, NamedNode, SequentialNode, type HeldLock } from "./locks.ts";
import { checkRecipeArgs, recipeAclRule, type AclOptions } from "./options.ts";
import { decodeItem, encodeItem } from "./queueItemCodec.ts";
import { retryIdempotent, withRetries } from "./retry.ts";
import { writeOnce } from "./writeOnce.ts";
import { ensureParent, listChildren } from "./znodeHelpers.ts";

/** Options for `queue`. */
export interface QueueOptions extends AclOptions {
  /**
   * The parent znode for item locks, equivalent to Curator's `lockPath`. Defaults to the queue's path
   * followed by `-locks`.
   */
  readonly lockPath?: string;
}

/**
 * A queue of persistent items. Each item is held by one consumer at a time. Pending calls reject if the
 * session ends.
 */
export interface Queue {
  /** Adds an item exactly once. The outcome is unknown only if the session ends or `signal` is aborted. */
  put(data: Data, options?: RequestOptions): Promise<void>;
  /**
   * Waits for an item and locks it. Items are taken oldest first, except that a requeued item is taken only
   * after the items whose names are already cached.
   */
  take(options?: RequestOptions): Promise<TakenItem>;
}

/**
 * An item and its lock. Unless `done` is called, the item returns to the queue on `release` or when the
 * session ends.
 */
export interface TakenItem extends HeldLock {
  /** The item's data. */
  readonly data: Bytes;
  /**
   * All messages in the item. `data` is the first message. Only Curator's `putMulti` writes multiple
   * messages.
   */
  readonly messages: readonly Bytes[];
  /**
   * Permanently removes the item. Rejects if the lock was already lost, in which case another consumer may
   * receive the item. `signal` aborts the wait but not the removal.
   */
  done(options?: RequestOptions): Promise<void>;
}

const queueRules: OptionRules<QueueOptions> = { lockPath: stringRule, acl: recipeAclRule };

/** The item name prefix used by Curator's DistributedQueue. */
const itemPrefix = "queue-";
/** Maximum number of items that a consumer probes concurrently after losing a race to other consumers. */
const maxConcurrentProbes = 256;

/**
 * Returns the queue at `path`. This call sends no requests. Reuse the returned queue, because it caches item
 * names.
 */
export function queue(zk: ZooKeeper, path: string, options: QueueOptions = {}): Queue {
  checkRecipeArgs("queue", zk, path, options, queueRules);
  const lockPath = toServerPath(options.lockPath ?? `${path}-locks`, "");
  if (lockPath === path) throw new TypeError("lockPath must differ from the queue path");
  const { acl } = options;
  const consumer = new QueueConsumer(zk, path, lockPath, acl);
  let hasParents = false;
  // Create the parents as persistent znodes, not containers, because Curator does not recreate them after
  // startup.
  const createParents = async (signal: AbortSignal | undefined): Promise<void> => {
    await Promise.all(
      [path, lockPath].map((parentPath) => ensureParent(zk, parentPath, "persistent", { acl, signal })),
    );
    hasParents = true;
  };
  return {
    async put(data, requestOptions = {}) {
      checkOptions("put", requestOptions, requestRules);
      const { signal } = requestOptions;
      const item = encodeItem(toBytes(data));
      const ops = [
        { create: getChildPath(path, itemPrefix), data: item, mode: "persistent-sequential", acl },
      ] as const;
      // Serialize the puts so that retries do not reorder the items.
      await runSerially(consumer, "put", signal, async () => {
        const put = (): Promise<unknown> => writeOnce(zk, ops, { receipts: lockPath, acl, signal });
        if (hasParents && (await put().catch(ignoreError(NoNodeError, false))) !== false) return;
        await createParents(signal);
        await put();
      });
    },
    async take(requestOptions = {}) {
      checkOptions("take", requestOptions, requestRules);
      // Track the pending `take`, because it may still lock an item after the calling task has failed.
      const untrack = trackAcquisition(zk);
      return runSerially(consumer, "take", requestOptions.signal, async () => {
        if (!hasParents) await createParents(requestOptions.signal);
        return consumer.take(requestOptions.signal);
      }).finally(untrack);
    },
  };
}

/** Takes one item at a time. Lists the queue again only after trying every name from the previous listing. */
class QueueConsumer {
  readonly #zk: ZooKeeper;
  readonly #queuePath: string;
  readonly #lockPath: string;
  readonly #acl: AclSpec | undefined;
  /** Cached item names, oldest last. */
  #cachedItemNames: string[] = [];

  constructor(zk: ZooKeeper, queuePath: string, lockPath: string, acl: AclSpec | undefined) {
    this.#zk = zk;
    this.#queuePath = queuePath;
    this.#lockPath = lockPath;
    this.#acl = acl;
  }

  async take(signal: AbortSignal | undefined): Promise<TakenItem> {
    return (await this.#tryTake(signal)) ?? this.#waitForItem(signal);
  }

  /**
   * Waits for an item and locks it. Idle consumers wait in a lock queue, so that a new item wakes only one
   * consumer.
   */
  async #waitForItem(signal: AbortSignal | undefined): Promise<TakenItem> {
    const waiterNode = new SequentialNode(this.#zk, getChildPath(this.#lockPath, "takers"), {
      acl: this.#acl,
    });
    try {
      await waiterNode.acquire(signal);
      return await watchUntil(this.#zk, [this.#queuePath, this.#lockPath], signal, () =>
        this.#tryTake(signal),
      );
    } finally {
      waiterNode.release().catch(() => {});
    }
  }

  /**
   * Locks the next available item. Resolves with null if none is available, even after listing the queue
   * again.
   */
  async #tryTake(signal: AbortSignal | undefined): Promise<TakenItem | null> {
    for (let hasListed = false; ;) {
      const name = this.#cachedItemNames.pop();
      if (name !== undefined) {
        const item = await this.#lockItem(name, signal);
        if (item !== null) return item;
        await this.#skipUnavailableItems(signal);
      } else if (hasListed) {
        return null;
      } else {
        const [names, lockedNames] = await Promise.all([
          listChildren(this.#zk, this.#queuePath, signal),
          this.#listLockedItems(signal),
        ]);
        this.#cachedItemNames = names
          .filter((itemName) => itemName.startsWith(itemPrefix) && !lockedNames.has(itemName))
          .reverse();
        hasListed = true;
      }
    }
  }

  async #listLockedItems(signal: AbortSignal | undefined): Promise<Set<string>> {
    return new Set(await listChildren(this.#zk, this.#lockPath, signal));
  }

  /**
   * Drops the oldest cached names until an available item is found. Probes with reads, which are cheaper for
   * the servers than failed lock attempts.
   */
  async #skipUnavailableItems(signal: AbortSignal | undefined): Promise<void> {
    for (
      let batchSize = 4;
      this.#cachedItemNames.length > 0;
      batchSize = Math.min(2 * batchSize, maxConcurrentProbes)
    ) {
      const names = this.#cachedItemNames.slice(-batchSize);
      const statRequests = names.map((name) =>
        withRetries(this.#zk).exists(getChildPath(this.#queuePath, name), { signal }),
      );
      const [stats, lockedNames] = await Promise.all([
        Promise.all(statRequests),
        this.#listLockedItems(signal),
      ]);
      const availableNames = names.filter((name, i) => stats[i] !== null && !lockedNames.has(name));
      this.#cachedItemNames.splice(-batchSize, batchSize, ...availableNames);
      if (availableNames.length > 0) return;
    }
  }

  /**
   * Locks and reads an item. Resolves with null if another consumer holds the item or has already removed it.
   */
  async #lockItem(name: string, signal: AbortSignal | undefined): Promise<TakenItem | null> {
    const zk = this.#zk;
    const path = getChildPath(this.#queuePath, name);
    const lockNode = new NamedNode(zk, getChildPath(this.#lockPath, name), this.#acl);
    let messages: Bytes[] = [];
    const acquire = async (): Promise<string> => {
      if (!(await lockNode.create("", signal, path))) throw new NoNodeError(path);
      messages = decodeItem((await withRetries(zk).get(path, { signal })).data) as Bytes[];
      return lockNode.path;
    };
    let isDone = false;
    let finishPromise: Promise<boolean> | null = null;
    const finish = async (): Promise<boolean> => {
      // An item that another client has deleted also counts as done.
      const handleNoNode = (error: unknown): boolean => {
        if (!(error instanceof NoNodeError)) throw error;
        return error.path === path;
      };
      const isRemoved = async (): Promise<boolean> =>
        (await retryIdempotent(zk, () => zk.exists(path))) === null;
      try {
        return isDone && (await lockNode.releaseWith([{ delete: path }], isRemoved).catch(handleNoNode));
      } finally {
        await lockNode.release();
      }
    };
    // `release()` ignores a `SessionExpiredError`. Only `done()` reports it.
    const release = async (): Promise<void> =>
      void (await (finishPromise ??= finish()).catch(ignoreError(SessionExpiredError, false)));
    const heldLock = await holdClaim(zk, "lock", { acquire, release }, signal).catch(
      ignoreError(NoNodeError, null),
    );
    if (heldLock === null) return null;
    const done = async (requestOptions: RequestOptions = {}): Promise<void> => {
      checkOptions("done", requestOptions, requestRules);
      requestOptions.signal?.throwIfAborted();
      isDone = true;
      const removalPromise = heldLock.release().then(() => finishPromise);
      if ((await withAbort(removalPromise, requestOptions.signal)) === true) return;
      if (getSession(zk).hasEnded) throw (await zk.closed).error;
      throw new LockLostError(`cannot complete item ${path}: its lock was lost`);
    };
    const [data = toResultBytes(getSession(zk).platform, null)] = messages;
    return Object.assign(heldLock, { data, messages, done });
  }
}
