import { dataRule, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { toServerPath } from "../chroot.ts";
import type { ZooKeeper } from "../zooKeeper.ts";
import { watchUntil } from "./changeWatcher.ts";
import { holdClaim, NamedNode, type HeldLock, type LockOptions } from "./locks.ts";
import { checkRecipeArgs, recipeAclRule } from "./options.ts";
import { createMarker } from "./znodeHelpers.ts";

/** Options for `joinGroup`. */
export interface GroupOptions extends LockOptions {
  /** The name of the member's znode. Defaults to a unique name. */
  readonly id?: string;
}

const groupRules: OptionRules<GroupOptions> = {
  id: {
    isValid: (id) => typeof id === "string" && /^[^/]+$/.test(id),
    write: 'a name without a slash, such as "web-1"',
  },
  data: dataRule,
  signal: signalRule,
  acl: recipeAclRule,
};

/**
 * Joins a group, such as the instances of a service, until `release` is called or `lost` is aborted. Use
 * `cacheChildren` to list the members and their data, and `zk.set(member.path, …)` to update this member's
 * data. Waits while the ID is in use, for example by a previous instance of this process. Rejects in the same
 * cases as `lock`.
 */
export async function joinGroup(zk: ZooKeeper, path: string, options: GroupOptions = {}): Promise<HeldLock> {
  checkRecipeArgs("joinGroup", zk, path, options, groupRules);
  const memberNode = new NamedNode(
    zk,
    toServerPath(getChildPath(path, options.id ?? createMarker(zk)), ""),
    options.acl,
  );
  const acquire = (signal: AbortSignal | undefined): Promise<string> =>
    watchUntil(
      zk,
      [memberNode.path],
      signal,
      async () => (await memberNode.create(options.data ?? "", signal)) && memberNode.path,
    );
  return holdClaim(zk, "member", { acquire, release: () => memberNode.release() }, options.signal);
}
