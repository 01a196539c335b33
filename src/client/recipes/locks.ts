import { toHexString } from "../../../protocol/zxidAndHex.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { dataRule, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import {
  ConnectionLossError,
  NoAuthError,
  NodeExistsError,
  NoNodeError,
  SessionExpiredError,
  ThrottledOpError,
  UnimplementedError,
} from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { AclSpec, Data, MultiOp } from "../operationCodec.ts";
import type { ClientPlatform } from "../platform.ts";
import { logWarning } from "../session/stateEvents.ts";
import type { Watch } from "../session/watchManager.ts";
import { getSession, type ZooKeeper } from "../zooKeeper.ts";
import { addRecipeWatch, watchUntil } from "./changeWatcher.ts";
import { trackAcquisition } from "./leakTracker.ts";
import { checkRecipeArgs, recipeAclRule, type AclOptions } from "./options.ts";
import { getMaxAttempts, Retrier, retryIdempotent, retryThrottled, withRetries } from "./retry.ts";
import { createMarker, deleteIfExists, ensureParent, listChildren } from "./znodeHelpers.ts";

/**
 * A callback that deletes recipe znodes that were already released but have reappeared among the session's
 * ephemeral znodes.
 */
type Cleanup = (zk: ZooKeeper, ephemerals: Promise<readonly string[]>) => Promise<void>;

const cleanupsBySession = new WeakMap<ZooKeeper, Set<Cleanup>>();

/**
 * Runs `cleanup` after each reconnect. Restoring the servers from a backup brings back lock nodes that the
 * session deleted after the backup was taken. If the restored servers have already advanced past the client's
 * last zxid, the session survives and would hold those locks forever.
 */
function cleanUpAfterReconnect(zk: ZooKeeper, cleanup: Cleanup): void {
  const existingCleanups = cleanupsBySession.get(zk);
  if (existingCleanups !== undefined) return void existingCleanups.add(cleanup);
  const cleanups = new Set([cleanup]);
  cleanupsBySession.set(zk, cleanups);
  const unsubscribe = getSession(zk).subscribe((state) => {
    if (state !== "connected") return;
    // Defer getEphemerals so that requests queued while disconnected are sent first.
    const ephemerals = Promise.resolve().then(() => retryIdempotent(zk, () => zk.ephemerals()));
    // Stop cleaning up if getEphemerals is unsupported. ZooKeeper before 3.6 closes the connection on this
    // request, which would cause endless reconnects.
    ephemerals.catch((error: unknown) => error instanceof UnimplementedError && unsubscribe());
    // A failed cleanup is retried after the next reconnect.
    for (const runCleanup of cleanups) runCleanup(zk, ephemerals).catch(() => {});
  });
}

/**
 * Lock node names, including those of other libraries, end with the sequence number that the server appends.
 */
const sequenceSuffixPattern = /\d{10}$/;

function parseSequenceNumber(name: string): number {
  return Number(sequenceSuffixPattern.exec(name)?.[0]);
}

/** Returns the child names that are lock nodes, sorted by sequence number. */
export function sortLockNodes(children: readonly string[]): string[] {
  return children
    .filter((name) => sequenceSuffixPattern.test(name))
    .sort((a, b) => parseSequenceNumber(a) - parseSequenceNumber(b));
}

/**
 * For each session, maps the marker (unique name prefix) of each active lock node to the matching paths found
 * after reconnects.
 */
const activeMarkers = new WeakMap<ZooKeeper, Map<string, Set<string>>>();

async function deleteReleasedNodes(zk: ZooKeeper, ephemerals: Promise<readonly string[]>): Promise<void> {
  const namePattern = new RegExp(`/(_c_${toHexString(zk.session.id)}-\\d+-[^/]+)\\d{10}$`);
  for (const path of await ephemerals) {
    const marker = namePattern.exec(path)?.[1];
    if (marker === undefined) continue;
    // If the marker is still active, the path may be the lock node currently held rather than a duplicate
    // restored from a backup, so leave the deletion to `release()`.
    const seenPaths = activeMarkers.get(zk)?.get(marker);
    if (seenPaths === undefined) await deleteIfExists(zk, path);
    else seenPaths.add(path);
  }
}

/** Options for a lock node. The defaults describe a plain lock without data. */
export interface SequentialNodeOptions extends AclOptions {
  /** Data to store in the znode. */
  readonly data?: Data | undefined;
  /** The part of the name before the sequence number. Apache Curator uses it to identify the recipe. */
  readonly label?: string;
  /**
   * Returns true if this lock node must wait for the given predecessor. By default, it waits for all
   * predecessors.
   */
  readonly isBlocker?: (name: string) => boolean;
  /** An ancestor path to create as a container before the lock node's parent is created. */
  readonly ancestor?: string;
}

/**
 * An ephemeral sequential znode that waits in a lock queue. If the response to the create is lost, the znode
 * may or may not exist, so its name includes a unique marker by which it can be found.
 */
export class SequentialNode {
  readonly #zk: ZooKeeper;
  readonly #parentPath: string;
  readonly #marker: string;
  readonly #options: SequentialNodeOptions;
  /** The name of the lock node, or null if it is not known. */
  #name: string | null = null;
  /** True if a create whose response was lost may have left a znode with this marker. */
  #isOutcomeUnknown = false;
  /** Paths with this marker that were found among the session's ephemeral znodes after a reconnect. */
  readonly #seenPaths = new Set<string>();

  constructor(zk: ZooKeeper, parentPath: string, options: SequentialNodeOptions = {}) {
    this.#zk = zk;
    this.#options = options;
    this.#parentPath = parentPath;
    // Apache Curator names its lock nodes in this format, so both libraries can share a queue.
    this.#marker = `_c_${createMarker(zk)}-${options.label ?? "lock-"}`;
  }

  /** Resolves with the lock node's path once it has no predecessor left to wait for. */
  async acquire(signal: AbortSignal | undefined): Promise<string> {
    for (;;) {
      const { path, predecessors } = await this.locate(signal);
      const blocker = predecessors.findLast(this.#options.isBlocker ?? (() => true));
      if (blocker === undefined) return path;
      // List the children again after any event on the predecessor, because a backup restore can bring back a
      // duplicate of this lock node that blocks other waiters.
      const [zk, blockerPath] = [this.#zk, this.#getPath(blocker)];
      let checkCount = 0;
      const hasChanged = async (): Promise<boolean> =>
        checkCount++ > 0 || (await withRetries(zk).exists(blockerPath, { signal })) === null;
      await watchUntil(zk, [blockerPath], signal, hasChanged);
    }
  }

  /**
   * Creates the lock node, or recreates it if it is missing. Resolves with its path and the names of its
   * predecessors.
   */
  async locate(signal: AbortSignal | undefined): Promise<{ path: string; predecessors: string[] }> {
    for (;;) {
      signal?.throwIfAborted();
      if (this.#name === null) await this.#create(signal);
      const names = sortLockNodes(await listChildren(this.#zk, this.#parentPath, signal));
      const [nodeName = null, ...duplicates] = names.filter((name) => name.startsWith(this.#marker));
      // Delete duplicates from earlier create attempts. The listing includes all of them, because the last
      // create succeeded.
      for (const duplicate of duplicates) await deleteIfExists(this.#zk, this.#getPath(duplicate));
      this.#isOutcomeUnknown = false;
      this.#name = nodeName;
      if (nodeName !== null)
        return { path: this.#getPath(nodeName), predecessors: names.slice(0, names.indexOf(nodeName)) };
    }
  }

  /** Resolves with true if at least `count` predecessors block this lock node. */
  async isPreempted(count = 1): Promise<boolean> {
    const names = sortLockNodes(await listChildren(this.#zk, this.#parentPath, undefined));
    const predecessors = names.slice(0, Math.max(0, names.indexOf(this.#name ?? "")));
    return predecessors.filter(this.#options.isBlocker ?? (() => true)).length >= count;
  }

  /** Leaves the queue. Resolves once all znodes with this marker are known to be deleted. */
  async release(): Promise<void> {
    const zk = this.#zk;
    activeMarkers.get(zk)?.delete(this.#marker);
    try {
      if (this.#isOutcomeUnknown) {
        // The servers apply a session's writes in order, so reads after this no-op write reflect all earlier
        // writes.
        await deleteIfExists(zk, this.#getPath(`${this.#marker}none`));
        const names = await retryIdempotent(zk, () => listChildren(zk, this.#parentPath, undefined));
        for (const name of names)
          if (name.startsWith(this.#marker)) await deleteIfExists(zk, this.#getPath(name));
      } else if (this.#name !== null) {
        this.#seenPaths.add(this.#getPath(this.#name));
      }
      for (const path of this.#seenPaths) await deleteIfExists(zk, path);
      this.#seenPaths.clear();
    } catch (error) {
      // If the session has expired, its znodes were deleted with it.
      if (!(error instanceof SessionExpiredError)) throw error;
    }
    this.#name = null;
    this.#isOutcomeUnknown = false;
  }

  #getPath(name: string): string {
    return getChildPath(this.#parentPath, name);
  }

  async #create(signal: AbortSignal | undefined): Promise<void> {
    activeMarkers.set(
      this.#zk,
      (activeMarkers.get(this.#zk) ?? new Map<string, Set<string>>()).set(this.#marker, this.#seenPaths),
    );
    cleanUpAfterReconnect(this.#zk, deleteReleasedNodes);
    const path = this.#getPath(this.#marker);
    const { data = "", ancestor, acl } = this.#options;
    for (let attemptsLeft = getMaxAttempts([data]); ;) {
      const wasOutcomeUnknown = this.#isOutcomeUnknown;
      this.#isOutcomeUnknown = true;
      try {
        const createdPath = await withRetries(this.#zk).create(path, data, {
          mode: "ephemeral-sequential",
          acl,
          signal,
        });
        this.#name = createdPath.slice(createdPath.lastIndexOf("/") + 1);
        this.#isOutcomeUnknown = wasOutcomeUnknown;
        return;
      } catch (error) {
        if (error instanceof ConnectionLossError && --attemptsLeft > 0) continue;
        if (!(error instanceof NoNodeError)) throw error;
        if (ancestor !== undefined) await ensureParent(this.#zk, ancestor, "container", { acl, signal });
        // Disable `parents` if `ancestor` is set. The server may have just deleted that container, and
        // `parents` would recreate it as a persistent znode.
        await ensureParent(this.#zk, this.#parentPath, "container", {
          acl,
          parents: ancestor === undefined,
          signal,
        });
      }
    }
  }
}

/** Tracks the `NamedNode` znodes that one session owns. */
interface SessionOwnership {
  /** The czxids of the znodes in use. Several callers in the same session may compete for one name. */
  readonly czxids: Set<bigint>;
  /** The highest czxid that a recipe has owned for each name pattern (see `getNamePattern`). */
  readonly maxCzxids: Map<string, bigint>;
}

const ownershipBySession = new WeakMap<ZooKeeper, SessionOwnership>();

/** Strips the trailing counter from queue lock names and generated names, to keep `maxCzxids` bounded. */
function getNamePattern(zk: ZooKeeper, path: string): string {
  return path.replace(new RegExp(`(/(?:queue|${toHexString(zk.session.id)})-)\\d+$`), "$1");
}

/**
 * An ephemeral znode with a fixed name that other clients may compete for. If a response is lost,
 * `ephemeralOwner` shows whether the create succeeded. A delete is never blindly retried, because another
 * session may own the name by then.
 */
export class NamedNode {
  readonly path: string;
  readonly #zk: ZooKeeper;
  readonly #acl: AclSpec | undefined;
  readonly #ownership: SessionOwnership;
  #czxid: bigint | null = null;
  /** True if a write may have been applied but no read has confirmed it yet. */
  #isOutcomeUnknown = false;

  constructor(zk: ZooKeeper, path: string, acl: AclSpec | undefined) {
    this.#acl = acl;
    this.#zk = zk;
    this.path = path;
    this.#ownership = ownershipBySession.get(zk) ?? { czxids: new Set(), maxCzxids: new Map() };
    ownershipBySession.set(zk, this.#ownership);
    cleanUpAfterReconnect(zk, NamedNode.#deleteReleasedNodes);
  }

  static async #deleteReleasedNodes(
    this: void,
    zk: ZooKeeper,
    ephemerals: Promise<readonly string[]>,
  ): Promise<void> {
    // Skip znodes whose czxid is higher than `maxCzxid`: they were created by the application, or by a create
    // whose response was lost.
    const czxids = ownershipBySession.get(zk)?.czxids;
    const maxCzxids = new Map(ownershipBySession.get(zk)?.maxCzxids);
    for (const path of await ephemerals) {
      const maxCzxid = maxCzxids.get(getNamePattern(zk, path));
      if (maxCzxid === undefined) continue;
      const stat = await retryIdempotent(zk, () => zk.exists(path));
      if (stat === null || stat.czxid > maxCzxid || czxids?.has(stat.czxid) === true) continue;
      const restoredNode = new NamedNode(zk, path, undefined);
      restoredNode.#setCzxid(stat.czxid);
      await restoredNode.release();
    }
  }

  /**
   * Creates the znode, and its parent as a container if necessary. Resolves with false if the name is already
   * taken or `requiredPath` does not exist.
   */
  create(data: Data, signal: AbortSignal | undefined, requiredPath?: string): Promise<boolean> {
    return this.#create(data, signal, { requiredPath, canCreateParent: true });
  }

  async #create(
    data: Data,
    signal: AbortSignal | undefined,
    { requiredPath, canCreateParent }: { requiredPath?: string | undefined; canCreateParent: boolean },
  ): Promise<boolean> {
    const acl = this.#acl;
    const checks = requiredPath === undefined ? [] : [{ check: requiredPath }];
    const ops: MultiOp[] = [...checks, { create: this.path, data, mode: "ephemeral", acl }];
    for (let attemptsLeft = getMaxAttempts([data]); ;) {
      const wasOutcomeUnknown = this.#isOutcomeUnknown;
      this.#isOutcomeUnknown = true;
      try {
        await withRetries(this.#zk).multi(ops, { signal });
        return await this.#checkOwnership(signal);
      } catch (error) {
        if (error instanceof ConnectionLossError && --attemptsLeft > 0) continue;
        if (!(error instanceof NodeExistsError) && !(error instanceof NoNodeError)) throw error;
        this.#isOutcomeUnknown = wasOutcomeUnknown;
        if (error instanceof NodeExistsError) return this.#mayExist && this.#checkOwnership(signal);
        if (error.path === requiredPath) return this.release().then(() => false);
        if (!canCreateParent) throw error;
        await ensureParent(this.#zk, getParentPath(this.path), "container", { acl, signal });
      }
    }
  }

  /**
   * Creates the znode again after it was deleted. Resolves with its czxid, or null if the name is taken.
   * Rejects with a `NoNodeError` if the parent is missing, because new ancestors would lose their ACLs.
   */
  async recreate(data: Data, signal: AbortSignal): Promise<bigint | null> {
    this.#setCzxid(null);
    await this.#create(data, signal, { canCreateParent: false });
    return this.#czxid;
  }

  /** Deletes the znode if this instance owns it. Resolves once the deletion is confirmed. */
  async release(): Promise<void> {
    try {
      await this.releaseWith([]);
    } catch (error) {
      // Ignore the error if the znode was deleted with the session or by another client.
      if (!(error instanceof SessionExpiredError) && !(error instanceof NoNodeError)) throw error;
    }
  }

  /**
   * Atomically deletes the znode and applies `ops`. Resolves with false if the znode had already been
   * deleted. If a reply was lost and the znode is missing, `checkApplied` determines the result.
   */
  async releaseWith(ops: readonly MultiOp[], checkApplied?: () => Promise<boolean>): Promise<boolean> {
    const retrier = new Retrier(this.#zk);
    let wasSent = false;
    while (this.#mayExist) {
      // This no-op write is a barrier: subsequent reads reflect all earlier writes of the session.
      if (this.#isOutcomeUnknown)
        await deleteIfExists(this.#zk, getChildPath(this.path, "none")).catch(ignoreError(NoAuthError, null));
      if (!(await retryIdempotent(this.#zk, () => this.#checkOwnership(undefined))))
        return wasSent && (checkApplied?.() ?? true);
      try {
        await this.#zk.multi([{ delete: this.path }, ...ops]);
        wasSent = true;
        this.#setCzxid(null);
      } catch (error) {
        // A throttled write was not applied.
        wasSent ||= !(error instanceof ThrottledOpError);
        await retrier.wait(error);
        this.#isOutcomeUnknown = true;
      }
    }
    return wasSent;
  }

  get #mayExist(): boolean {
    return this.#isOutcomeUnknown || this.#czxid !== null;
  }

  /**
   * Claims the znode if this session owns it and no other `NamedNode` has claimed it. Resolves with true on
   * success.
   */
  async #checkOwnership(signal: AbortSignal | undefined): Promise<boolean> {
    const stat = await withRetries(this.#zk).exists(this.path, { signal });
    this.#setCzxid(null);
    if (stat?.ephemeralOwner === this.#zk.session.id && !this.#ownership.czxids.has(stat.czxid))
      this.#setCzxid(stat.czxid);
    return this.#czxid !== null;
  }

  #setCzxid(czxid: bigint | null): void {
    if (this.#czxid !== null) this.#ownership.czxids.delete(this.#czxid);
    if (czxid !== null) {
      this.#ownership.czxids.add(czxid);
      const pattern = getNamePattern(this.#zk, this.path);
      if (czxid > (this.#ownership.maxCzxids.get(pattern) ?? 0n))
        this.#ownership.maxCzxids.set(pattern, czxid);
    }
    this.#czxid = czxid;
    this.#isOutcomeUnknown = false;
  }
}

/** Options for `lock`, `readLock`, `writeLock`, `elect` and `leaderLatch`. */
export interface LockOptions extends AclOptions {
  /** Aborts the wait with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Data to store in the lock node, such as a host name. */
  readonly data?: Data;
}

/**
 * Acquires a lock, waiting if necessary. Waiters acquire it in call order. `path` is created if it does not
 * exist and must be used only for this lock. Rejects with a `SessionExpiredError` if the session ends first.
 */
export function lock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return acquireLock("lock", zk, path, options);
}

export const lockRules: OptionRules<LockOptions> = { signal: signalRule, data: dataRule, acl: recipeAclRule };

/** Acquires a lock. `caller` is the name of the calling function, for error messages. */
export async function acquireLock(
  caller: string,
  zk: ZooKeeper,
  path: string,
  options: LockOptions,
  nodeOptions: SequentialNodeOptions = {},
): Promise<HeldLock> {
  checkRecipeArgs(caller, zk, path, options, lockRules);
  const node = new SequentialNode(zk, path, { ...nodeOptions, data: options.data, acl: options.acl });
  return holdClaim(zk, "lock", node, options.signal);
}

/** The labels that Curator's InterProcessReadWriteLock uses in lock node names. */
const readLockLabel = "__READ__";
const writeLockLabel = "__WRIT__";

/**
 * Acquires a shared lock once all earlier write locks are released. The fencing token is higher than that of
 * any earlier writer. In all other respects, behaves like `lock`.
 */
export function readLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return acquireLock("readLock", zk, path, options, {
    label: readLockLabel,
    isBlocker: (name) => !name.includes(readLockLabel),
  });
}

/**
 * Acquires an exclusive lock once all earlier read and write locks, including this session's, are released.
 * Blocks later readers. In all other respects, behaves like `lock`.
 */
export function writeLock(zk: ZooKeeper, path: string, options: LockOptions = {}): Promise<HeldLock> {
  return acquireLock("writeLock", zk, path, options, { label: writeLockLabel });
}

/** The abort reason of a `lost` signal, and the error thrown by an operation that required the lock. */
export class LockLostError extends Error {}

/**
 * Per-client callbacks that notify `keepSession` when a lock or cache is lost while the session is still
 * alive.
 */
export const outageListeners = new WeakMap<ZooKeeper, (error: Error) => void>();

/** A lock held by this session. Leases, leadership and group membership use the same interface. */
export interface HeldLock {
  /** The path of the lock node. */
  readonly path: string;
  /**
   * Fencing token, which increases with each new holder. The protected resource should reject any token lower
   * than the highest it has seen, because a paused process may not notice `lost` in time.
   */
  readonly token: bigint;
  /**
   * Aborted when another client may hold the lock: the session has ended or is closing, the znode was
   * deleted, or no quorum has responded within the session timeout. A brief reconnect or a call to `release`
   * does not abort the signal, nor does the deletion of a group member that can return. A lost lock is
   * released automatically and never becomes valid again.
   */
  readonly lost: AbortSignal;
  /**
   * Releases the lock and resolves when it is free. While disconnected, waits at most the session timeout,
   * after which the lock is freed when the session expires or the client reconnects.
   */
  release(): Promise<void>;
  /** Supports `await using held = await lock(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** An ephemeral znode that represents a claim, such as a lock or a group membership. */
interface Claim {
  /** Acquires the znode and resolves with its path. Called again if the znode turns out to be missing. */
  acquire(signal: AbortSignal | undefined): Promise<string>;
  /** Resolves with true if a backup restore has brought back lock nodes that precede this claim. */
  isPreempted?(): Promise<boolean>;
  /**
   * Present if the claim survives the deletion of its znode. Called after each event of the znode. Resolves
   * with the current fencing token, or with null if another znode has taken the path. Rejects with a
   * `NoNodeError` if the parent was deleted too.
   */
  readonly restore?: (token: bigint) => Promise<bigint | null>;
  release(): Promise<void>;
}

/**
 * Acquires `claim` and resolves with a `HeldLock`. On failure, releases the claim and rejects. `kind`, such
 * as "lock" or "lease", is used in error messages.
 */
export async function holdClaim(
  zk: ZooKeeper,
  kind: string,
  claim: Claim,
  signal: AbortSignal | undefined,
): Promise<HeldLock> {
  const untrack = trackAcquisition(zk);
  const releaseClaim = (): Promise<void> => claim.release().then(untrack);
  const isPreempted = async (): Promise<boolean> => (await claim.isPreempted?.()) === true;
  try {
    for (;;) {
      const path = await claim.acquire(signal);
      const ownership = await watchOwnedZnode(zk, path, signal);
      if (ownership !== null)
        return createHeldLock(zk, {
          kind,
          path,
          ...ownership,
          isPreempted,
          restore: claim.restore,
          releaseClaim,
        });
    }
  } catch (error) {
    // Do not make the caller wait for the cleanup, which may require a reconnect.
    releaseClaim().catch(() => {});
    throw error;
  }
}

/**
 * Watches the znode. Resolves with the watch and fencing token, or with null if the session does not own the
 * znode.
 */
async function watchOwnedZnode(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Pick<HeldLockState, "token" | "watch"> | null> {
  for (const retrier = new Retrier(zk); ;) {
    const watch = addRecipeWatch(zk, path);
    const token = await confirmOwnership(zk, path, signal).catch(async (error: unknown) => {
      await watch.return();
      throw error;
    });
    // The addWatch response precedes the read response, so `watch.error` is already set if addWatch failed.
    // Retry in that case, because without a watch, the znode's deletion would go unnoticed.
    const { error } = watch;
    if (token !== null && error === undefined) return { token, watch };
    await watch.return();
    if (token === null) return null;
    await retrier.wait(error, signal);
  }
}

/**
 * Verifies that the session is alive. Resolves with the znode's czxid if the session owns it, or with null
 * otherwise.
 */
async function confirmOwnership(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<bigint | null> {
  const session = getSession(zk);
  for (;;) {
    // Sync unless liveness was confirmed recently, because a partitioned server does not know that the
    // session has expired.
    const send = () =>
      Promise.all([session.liveness.isFresh ? null : zk.sync({ signal }), zk.exists(path, { signal })]);
    const [, stat] = await retryThrottled(zk, send, signal);
    // Continue in a new event-loop iteration, so that no other promise callback can close the session between
    // the check below and the caller's next statement.
    await yieldToEventLoop(session.platform);
    signal?.throwIfAborted();
    // The read may have been delayed by an outage, so check the session again.
    if (session.liveness.isUsable && !session.hasEnded)
      return stat?.ephemeralOwner === session.id ? stat.czxid : null;
  }
}

/**
 * Yields to the event loop. Avoids timers, because tests mock them and background tabs throttle them. Falls
 * back to a timer under jsdom, which has no MessageChannel.
 */
function yieldToEventLoop(platform: ClientPlatform): Promise<void> {
  return new Promise((resolve) => {
    if (platform.isSimulated === true || typeof MessageChannel === "undefined")
      return void platform.setTimer(0, resolve);
    const { port1, port2 } = new MessageChannel();
    port1.addEventListener("message", () => {
      port1.close();
      resolve();
    });
    port1.start();
    port2.postMessage(null, []);
  });
}

interface HeldLockState {
  readonly kind: string;
  readonly path: string;
  readonly token: bigint;
  readonly watch: Watch;
  readonly isPreempted: () => Promise<boolean>;
  readonly restore: Claim["restore"];
  readonly releaseClaim: () => Promise<void>;
}

function createHeldLock(
  zk: ZooKeeper,
  { kind, path, token, watch, isPreempted, restore, releaseClaim }: HeldLockState,
): HeldLock {
  const session = getSession(zk);
  const controller = new AbortController();
  let releasePromise: Promise<void> | null = null;
  let isHeld = true;
  const cleanups: (() => void)[] = [];
  const stopMonitoring = (): void => {
    isHeld = false;
    for (const cleanup of cleanups) cleanup();
    void watch.return();
  };
  const release = (): Promise<void> => {
    stopMonitoring();
    return (releasePromise ??= releaseWithTimeout(zk, releaseClaim));
  };
  const markLost = (reason: string, isOutage = false): void => {
    if (!isHeld) return;
    stopMonitoring();
    const error = new LockLostError(`${kind} ${path} was lost: ${reason}`);
    controller.abort(error);
    // Release the lock, because the session may have survived and its znode would block all other clients.
    release().catch(() => {});
    if (isOutage) outageListeners.get(zk)?.(error);
  };
  const verifyOwnership = async (): Promise<void> => {
    const stat = await retryIdempotent(zk, () => zk.exists(path));
    if (stat?.czxid !== token || stat.ephemeralOwner !== session.id) markLost("its znode was deleted", true);
    else if (await retryIdempotent(zk, isPreempted)) markLost("the servers restarted with older data", true);
  };
  const watchZnode = async (): Promise<void> => {
    for await (const { type } of watch)
      if (restore !== undefined) {
        const currentToken = await restore(heldLock.token).catch(ignoreError(NoNodeError, undefined));
        // After a deletion, `keepSession` must not rerun `setup`, which would recreate the ancestors.
        if (currentToken === undefined) {
          const wasHeld = isHeld;
          markLost("its parent znode was deleted", type === "missed");
          if (wasHeld && type !== "missed")
            void Promise.resolve(controller.signal.reason).then(session.onListenerError ?? logWarning);
        } else if (currentToken === null) markLost("its znode was replaced", true);
        else heldLock.token = currentToken;
      } else if (type === "deleted") markLost("its znode was deleted");
      // Do not await `verifyOwnership`, because a throttled read would delay the next event.
      else if (type === "missed") verifyOwnership().catch(handleWatchError);
  };
  const handleWatchError = (error: unknown): void => {
    if (!(error instanceof SessionExpiredError))
      markLost(
        `cannot ${restore === undefined ? "watch" : "watch or restore"} its znode (${getErrorMessage(error)})`,
        true,
      );
  };
  cleanups.push(
    session.subscribe((state) => {
      if (session.hasEnded) markLost(`the session is ${state}`);
    }),
    session.liveness.onExpiry(() => {
      if (session.liveness.isRevoked) markLost("the session is closing");
      else markLost("no quorum responded within the session timeout", true);
    }),
  );
  const startWatching = (): void => void watchZnode().catch(handleWatchError);
  // A watch event may already be queued. Defer handling it so that the caller can add a listener to `lost`
  // first. `restore` needs no delay, because it waits for a response.
  if (restore === undefined) cleanups.push(session.platform.setTimer(0, startWatching));
  else startWatching();
  const heldLock = {
    path,
    token,
    get lost() {
      if (isHeld) session.liveness.checkExpiry();
      return controller.signal;
    },
    release,
    [Symbol.asyncDispose]: release,
  };
  return heldLock;
}

export async function releaseWithTimeout(zk: ZooKeeper, releaseClaim: () => Promise<void>): Promise<void> {
  const session = getSession(zk);
  let cancel = (): void => {};
  const timeout = new Promise<void>((resolve) => (cancel = session.liveness.onExpiry(resolve)));
  try {
    await Promise.race([releaseClaim(), timeout]);
    // If the session is closing, the znode exists until the server has processed the closeSession request.
    if (session.isClosing) await session.ended;
  } finally {
    cancel();
  }
}
