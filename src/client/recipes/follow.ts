import type { Stat } from "../../../protocol/records/client.ts";
import { checkOptions, signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { onAbort } from "../abort.ts";
import { NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { Bytes } from "../results.ts";
import { getSession, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { AbortableGenerator } from "./abortableGenerator.ts";
import { RetryingWatch } from "./changeWatcher.ts";
import { withRetries } from "./retry.ts";

/** The result of reading a znode. */
export interface ZnodeData {
  readonly path: string;
  readonly data: Bytes;
  readonly stat: Stat;
}

/** Options for `follow` and `followLeader`. */
export interface FollowOptions {
  /** Ends the iteration when aborted. */
  readonly signal?: AbortSignal;
}

export const followRules: OptionRules<FollowOptions> = { signal: signalRule };

/** Reads the current state of the znode being followed. */
export type ZnodeReader = (options: RequestOptions) => Promise<ZnodeData | null>;

/**
 * Yields the data of a znode initially and after each change, or null while the znode does not exist. A slow
 * consumer receives the latest state and skips intermediate ones. Rejects with a `SessionExpiredError` when
 * the session expires.
 */
export function follow(
  zk: ZooKeeper,
  path: string,
  options: FollowOptions = {},
): AsyncGenerator<ZnodeData | null, void, undefined> {
  return new AbortableGenerator((stopSignal) => {
    checkOptions("follow", options, followRules);
    getSession(zk);
    return watchChanges(zk, path, (requestOptions) => readZnode(zk, path, requestOptions), [
      stopSignal,
      options.signal,
    ]);
  });
}

/**
 * Identifies the last change to a znode. Includes mtime because servers restored from a backup reuse zxids.
 */
export function getRevision(stat: Stat | undefined): string | undefined {
  return stat && `${stat.mzxid} ${stat.mtime}`;
}

export async function readZnode(
  zk: ZooKeeper,
  path: string,
  options: RequestOptions,
): Promise<ZnodeData | null> {
  const znode = await withRetries(zk).get(path, options).catch(ignoreError(NoNodeError, null));
  return znode === null ? null : { path, ...znode };
}

/**
 * Yields the result of `readCurrent` initially, and again whenever a watch event on `path` changes the
 * result. Ends when any of the signals is aborted.
 */
export async function* watchChanges(
  zk: ZooKeeper,
  path: string,
  readCurrent: ZnodeReader,
  signals: readonly (AbortSignal | undefined)[],
): AsyncGenerator<ZnodeData | null, void, undefined> {
  if (signals.some((abortSignal) => abortSignal?.aborted === true)) return;
  const watch = new RetryingWatch(zk, path);
  const controller = new AbortController();
  const stop = (): void => {
    controller.abort();
    void watch.return();
  };
  const cleanups = signals.map((abortSignal) => onAbort(abortSignal, stop));
  try {
    let lastRevision: string | null = null;
    while (!controller.signal.aborted) {
      const znode = await readCurrent({ signal: controller.signal });
      const revision = znode === null ? "" : `${znode.path} ${getRevision(znode.stat)}`;
      if (revision !== lastRevision) yield znode;
      lastRevision = revision;
      if ((await watch.next()).done === true) return;
    }
  } catch (error) {
    if (!controller.signal.aborted) throw error;
  } finally {
    for (const cleanup of cleanups) cleanup();
    stop();
  }
}
