import { dataRule, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import type { ZooKeeper } from "../zooKeeper.ts";
import { watchUntil } from "./changeWatcher.ts";
import { holdClaim, SequentialNode, type HeldLock, type LockOptions } from "./locks.ts";
import { checkRecipeArgs, positiveIntegerRule, recipeAclRule } from "./options.ts";

/** Options for `semaphore`. */
export interface SemaphoreOptions extends LockOptions {
  /**
   * Maximum number of concurrent lease holders. All clients that use the path must specify the same number.
   */
  readonly leases: number;
}

const semaphoreRules: OptionRules<SemaphoreOptions> = {
  leases: positiveIntegerRule,
  signal: signalRule,
  data: dataRule,
  acl: recipeAclRule,
};

/**
 * Acquires one of a limited number of leases, waiting if necessary. Leases behave like locks and are granted
 * in call order, with increasing fencing tokens. Rejects with a `SessionExpiredError` if the session ends
 * first.
 */
export async function semaphore(zk: ZooKeeper, path: string, options: SemaphoreOptions): Promise<HeldLock> {
  checkRecipeArgs("semaphore", zk, path, options, semaphoreRules, ["leases"]);
  // This is the znode layout of Curator's InterProcessSemaphoreV2. Only the first waiter in `locks` watches
  // the leases.
  const leasesPath = getChildPath(path, "leases");
  const { acl } = options;
  const leaseNode = new SequentialNode(zk, leasesPath, { data: options.data, label: "lease-", acl });
  const acquire = async (signal: AbortSignal | undefined): Promise<string> => {
    const lockNode = new SequentialNode(zk, getChildPath(path, "locks"), { ancestor: path, acl });
    try {
      await lockNode.acquire(signal);
      return await watchUntil(zk, [leasesPath], signal, async () => {
        const { path: leasePath, predecessors } = await leaseNode.locate(signal);
        return predecessors.length < options.leases && leasePath;
      });
    } finally {
      lockNode.release().catch(() => {});
    }
  };
  const isPreempted = (): Promise<boolean> => leaseNode.isPreempted(options.leases);
  return holdClaim(zk, "lease", { acquire, isPreempted, release: () => leaseNode.release() }, options.signal);
}
