import { until } from "./changedPaths.ts";
import { holdPlace, type HeldLock } from "./holding.ts";
import type { LockOptions } from "./lock.ts";
import { childOf } from "./lostAnswers.ts";
import { data, signal as signalKind, type OptionKinds } from "../core/optionKinds.ts";
import { QueuePlace } from "./queuePlace.ts";
import { checkRecipe, count, recipeAcl } from "./recipeCall.ts";
import type { ZooKeeper } from "./zooKeeper.ts";

export interface SemaphoreOptions extends LockOptions {
  /** How many may hold a lease at a time. All who use the path must give the same number. */
  readonly leases: number;
}

const semaphoreKinds: OptionKinds<SemaphoreOptions> = {
  leases: count,
  signal: signalKind,
  data,
  acl: recipeAcl,
};

/**
 * Waits for one of several leases and takes it, in the order of the calls. A lease is held as a lock is, and
 * a later one has a higher token. Rejects with a `SessionExpiredError` if the session ends first.
 */
export async function semaphore(zk: ZooKeeper, path: string, options: SemaphoreOptions): Promise<HeldLock> {
  checkRecipe("semaphore", zk, path, options, semaphoreKinds, ["leases"]);
  // The folders of Curator's InterProcessSemaphoreV2. Only the first in `locks` watches the leases.
  const folder = childOf(path, "leases");
  const { acl } = options;
  const lease = new QueuePlace(zk, folder, { data: options.data, word: "lease-", acl });
  const reach = async (signal: AbortSignal | undefined): Promise<string> => {
    const turn = new QueuePlace(zk, childOf(path, "locks"), { above: path, acl });
    try {
      await turn.reach(signal);
      return await until(zk, [folder], signal, async () => {
        const { path: own, before } = await lease.look(signal);
        return before.length < options.leases && own;
      });
    } finally {
      turn.leave().catch(() => {});
    }
  };
  const isOvertaken = (): Promise<boolean> => lease.isOvertaken(options.leases);
  return holdPlace(zk, "lease", { reach, isOvertaken, leave: () => lease.leave() }, options.signal);
}
