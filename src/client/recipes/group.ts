import { dataRule, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { toServerPath } from "../chroot.ts";
import { toBytes } from "../operationCodec.ts";
import { getSession, type ZooKeeper } from "../zooKeeper.ts";
import { watchUntil } from "./changeWatcher.ts";
import { readZnode } from "./follow.ts";
import { holdClaim, NamedNode, type HeldLock, type LockOptions } from "./locks.ts";
import { checkRecipeArgs, recipeAclRule } from "./options.ts";
import { Backoff, retryIdempotent } from "./retry.ts";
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
 *
 * If the znode is deleted, the member returns with its last data, the ACL in `acl` and a new `token`. `lost`
 * is aborted only if the member cannot return, for example because `path` was deleted, the ID is taken, or
 * its data was written after `setAcl`.
 */
export async function joinGroup(zk: ZooKeeper, path: string, options: GroupOptions = {}): Promise<HeldLock> {
  checkRecipeArgs("joinGroup", zk, path, options, groupRules);
  const memberPath = toServerPath(getChildPath(path, options.id ?? createMarker(zk)), "");
  return holdClaim(zk, "member", new Membership(zk, memberPath, options), options.signal);
}

/** The claim on a member's znode, which it recreates after a deletion. */
class Membership {
  readonly #zk: ZooKeeper;
  readonly #node: NamedNode;
  readonly #releaseController = new AbortController();
  readonly #backoff = new Backoff();
  /** The last known data of the znode. */
  #data: Uint8Array;
  /** True if that data was protected by an ACL that a return would not restore. */
  #hasOtherAcl = false;
  #pendingRestore: Promise<unknown> = Promise.resolve();

  constructor(zk: ZooKeeper, path: string, { data = "", acl }: GroupOptions) {
    this.#zk = zk;
    this.#node = new NamedNode(zk, path, acl);
    this.#data = new Uint8Array(toBytes(data));
    this.#backoff.start(getSession(zk).platform);
  }

  acquire(signal: AbortSignal | undefined): Promise<string> {
    const { path } = this.#node;
    return watchUntil(
      this.#zk,
      [path],
      signal,
      async () => (await this.#node.create(this.#data, signal)) && path,
    );
  }

  readonly restore = (token: bigint): Promise<bigint | null> => (this.#pendingRestore = this.#restore(token));

  async release(): Promise<void> {
    // Stop a pending restore first, or it could create the znode after the release.
    this.#releaseController.abort();
    await this.#pendingRestore.catch(() => {});
    await this.#node.release();
  }

  async #restore(token: bigint): Promise<bigint | null> {
    const zk = this.#zk;
    const { signal } = this.#releaseController;
    const znode = await retryIdempotent(zk, () => readZnode(zk, this.#node.path, { signal }), signal);
    if (znode === null) {
      if (this.#hasOtherAcl) throw new Error("it was deleted, and a new one would lack the ACL from setAcl");
      // The delay lets a recursive delete finish, and lets a process that is waiting for the ID take over.
      await this.#backoff.wait(signal);
      signal.throwIfAborted();
      this.#backoff.start(getSession(zk).platform);
      return this.#node.recreate(this.#data, signal);
    }
    if (znode.stat.czxid !== token || znode.stat.ephemeralOwner !== zk.session.id) return null;
    this.#data = znode.data;
    this.#hasOtherAcl = znode.stat.aversion !== 0;
    return token;
  }
}
