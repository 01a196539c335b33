import type { AclForm } from "./aclForm.ts";
import { trackAcquisition } from "./acquisitions.ts";
import { until } from "./changedPaths.ts";
import { fullPath } from "./chroot.ts";
import { bytesOf, type Data } from "./createForm.ts";
import { holdPlace, type HeldLock } from "./holding.ts";
import { abortable, inTurn } from "./inTurn.ts";
import { LockLostError } from "./lockLoss.ts";
import { again, childOf, createFolder, namesIn } from "./lostAnswers.ts";
import { NamedPlace } from "./namedPlace.ts";
import { checkOptions, text, type OptionKinds } from "../core/optionKinds.ts";
import { packItem, unpackItem } from "./queueItemForm.ts";
import { QueuePlace } from "./queuePlace.ts";
import { checkRecipe, recipeAcl, type AclOptions } from "./recipeCall.ts";
import { requestKinds, type RequestOptions } from "./requestOptions.ts";
import { withRetries } from "./retryingClient.ts";
import { unless } from "./unless.ts";
import { writeOnce } from "./writeOnce.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { NoNodeError, SessionExpiredError } from "./zooKeeperErrors.ts";

export interface QueueOptions extends AclOptions {
  /** The folder for the locks on items, as Curator's `lockPath`. By default it is the path with `-locks`. */
  readonly lockPath?: string;
}

/** Items that outlast sessions, each for one taker at a time. Calls reject when the session ends first. */
export interface Queue {
  /** Adds an item exactly once. Only the end of the session or `signal` leaves open whether it is there. */
  put(data: Data, options?: RequestOptions): Promise<void>;
  /**
   * Waits for an item and locks it, the oldest first. An item that comes back is taken after those that were
   * in the queue at the taker's last look.
   */
  take(options?: RequestOptions): Promise<TakenItem>;
}

/** An item and its lock. Without `done` it goes back to the queue, at `release` or with the session. */
export interface TakenItem extends HeldLock {
  readonly data: Uint8Array;
  /** All messages of the item, of which `data` is the first. Only Curator's `putMulti` writes several. */
  readonly messages: readonly Uint8Array[];
  /**
   * Removes the item for good. Rejects if the lock was gone before: another taker may get the item then.
   * `signal` ends the wait, but not the removal.
   */
  done(options?: RequestOptions): Promise<void>;
}

const queueKinds: OptionKinds<QueueOptions> = { lockPath: text, acl: recipeAcl };

/** The beginning of the names in Curator's DistributedQueue. */
const prefix = "queue-";
/** Most items that a taker asks for at once, when others have been quicker. */
const probesMax = 256;

/** Returns the queue at a path. It sends nothing yet. Keep it: it remembers the names that it has listed. */
export function queue(zk: ZooKeeper, path: string, options: QueueOptions = {}): Queue {
  checkRecipe("queue", zk, path, options, queueKinds);
  const locks = fullPath(options.lockPath ?? `${path}-locks`, "");
  if (locks === path) throw new TypeError(`lockPath is the path of the queue; write another, or none`);
  const { acl } = options;
  const taker = new Taker(zk, path, locks, acl);
  let hasFolders = false;
  // They are no containers, since Curator creates them only at its start.
  const createFolders = async (signal: AbortSignal | undefined): Promise<void> => {
    await Promise.all([path, locks].map((each) => createFolder(zk, each, "persistent", { acl, signal })));
    hasFolders = true;
  };
  return {
    async put(data, given = {}) {
      checkOptions("put", given, requestKinds);
      const { signal } = given;
      const item = packItem(bytesOf(data));
      const ops = [
        { create: childOf(path, prefix), data: item, mode: "persistent-sequential", acl },
      ] as const;
      // One after the other, so that a repeated put keeps its place.
      await inTurn(taker, "put", signal, async () => {
        const put = (): Promise<unknown> => writeOnce(zk, ops, { receipts: locks, acl, signal });
        if (hasFolders && (await put().catch(unless(NoNodeError, false))) !== false) return;
        await createFolders(signal);
        await put();
      });
    },
    async take(given = {}) {
      checkOptions("take", given, requestKinds);
      // The call may lock an item after its task has failed.
      const untrack = trackAcquisition(zk);
      return inTurn(taker, "take", given.signal, async () => {
        if (!hasFolders) await createFolders(given.signal);
        return taker.take(given.signal);
      }).finally(untrack);
    },
  };
}

/** Takes one item at a time. It lists the queue only when it has tried all names of the last list. */
class Taker {
  readonly #zk: ZooKeeper;
  readonly #folder: string;
  readonly #locks: string;
  readonly #acl: AclForm | undefined;
  /** The oldest is the last. */
  #names: string[] = [];

  constructor(zk: ZooKeeper, folder: string, locks: string, acl: AclForm | undefined) {
    this.#zk = zk;
    this.#folder = folder;
    this.#locks = locks;
    this.#acl = acl;
  }

  async take(signal: AbortSignal | undefined): Promise<TakenItem> {
    return (await this.#takeFree(signal)) ?? this.#wait(signal);
  }

  /** Takers without work stand in a queue of their own. So an item wakes only the first of them. */
  async #wait(signal: AbortSignal | undefined): Promise<TakenItem> {
    const turn = new QueuePlace(this.#zk, childOf(this.#locks, "takers"), { acl: this.#acl });
    try {
      await turn.reach(signal);
      return await until(this.#zk, [this.#folder, this.#locks], signal, () => this.#takeFree(signal));
    } finally {
      turn.leave().catch(() => {});
    }
  }

  /** Resolves with null if a new list has no item that is free. */
  async #takeFree(signal: AbortSignal | undefined): Promise<TakenItem | null> {
    for (let hasListed = false; ;) {
      const name = this.#names.pop();
      if (name !== undefined) {
        const item = await this.#lock(name, signal);
        if (item !== null) return item;
        await this.#skipTaken(signal);
      } else if (hasListed) {
        return null;
      } else {
        const [names, locked] = await Promise.all([
          namesIn(this.#zk, this.#folder, signal),
          this.#locked(signal),
        ]);
        this.#names = names.filter((each) => each.startsWith(prefix) && !locked.has(each)).reverse();
        hasListed = true;
      }
    }
  }

  async #locked(signal: AbortSignal | undefined): Promise<Set<string>> {
    return new Set(await namesIn(this.#zk, this.#locks, signal));
  }

  /** Forgets the oldest names up to one that is free. Reads cost the servers less than refused writes. */
  async #skipTaken(signal: AbortSignal | undefined): Promise<void> {
    for (let count = 4; this.#names.length > 0; count = Math.min(2 * count, probesMax)) {
      const names = this.#names.slice(-count);
      const asked = names.map((name) =>
        withRetries(this.#zk).exists(childOf(this.#folder, name), { signal }),
      );
      const [stats, locked] = await Promise.all([Promise.all(asked), this.#locked(signal)]);
      const free = names.filter((name, i) => stats[i] !== null && !locked.has(name));
      this.#names.splice(-count, count, ...free);
      if (free.length > 0) return;
    }
  }

  /** Resolves with null if another taker has the item, or has had it. */
  async #lock(name: string, signal: AbortSignal | undefined): Promise<TakenItem | null> {
    const zk = this.#zk;
    const path = childOf(this.#folder, name);
    const place = new NamedPlace(zk, childOf(this.#locks, name), this.#acl);
    let messages: Uint8Array[] = [];
    const reach = async (): Promise<string> => {
      if (!(await place.enter("", signal, path))) throw new NoNodeError(path);
      messages = unpackItem((await withRetries(zk).get(path, { signal })).data);
      return place.path;
    };
    let isDone = false;
    let left: Promise<boolean> | null = null;
    const finish = async (): Promise<boolean> => {
      // An item that somebody has deleted is done, too.
      const goneWithItem = (error: unknown): boolean => {
        if (!(error instanceof NoNodeError)) throw error;
        return error.path === path;
      };
      const isRemoved = async (): Promise<boolean> => (await again(zk, () => zk.exists(path))) === null;
      try {
        return isDone && (await place.leaveWith([{ delete: path }], isRemoved).catch(goneWithItem));
      } finally {
        await place.leave();
      }
    };
    // Only `done` tells of an end of the session.
    const leave = async (): Promise<void> =>
      void (await (left ??= finish()).catch(unless(SessionExpiredError, false)));
    const held = await holdPlace(zk, "lock", { reach, leave }, signal).catch(unless(NoNodeError, null));
    if (held === null) return null;
    const done = async (given: RequestOptions = {}): Promise<void> => {
      checkOptions("done", given, requestKinds);
      given.signal?.throwIfAborted();
      isDone = true;
      const removed = held.release().then(() => left);
      if ((await abortable(removed, given.signal)) === true) return;
      if (sessionOf(zk).hasEnded) throw (await zk.closed).error;
      throw new LockLostError(`the item ${path} is not done: its lock was gone before`);
    };
    const [data = new Uint8Array(0)] = messages;
    return Object.assign(held, { data, messages, done });
  }
}
