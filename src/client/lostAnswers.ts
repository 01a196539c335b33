import { toHexString } from "../../protocol/longs.ts";
import { requestBytesUsual } from "./call.ts";
import { bytesOf, type Data } from "./createForm.ts";
import type { CreateOptions } from "./requestOptions.ts";
import { Retries } from "./retries.ts";
import { withRetries } from "./retryingClient.ts";
import { unless } from "./unless.ts";
import type { ZooKeeper } from "./zooKeeper.ts";
import { NoAuthError, NodeExistsError, NoNodeError } from "./zooKeeperErrors.ts";

/** How often a write with a caller's data is sent. The data may be why the connections are lost. */
const triesMax = 16;

/** Marks made in this process. With the session's id, they make each one unique. */
let marksMade = 0;

/** Returns a part of a name that no other znode has. */
export function newMark(zk: ZooKeeper): string {
  return `${toHexString(zk.session.id)}-${++marksMade}`;
}

export function childOf(folder: string, name: string): string {
  return folder === "/" ? `/${name}` : `${folder}/${name}`;
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}

/** Tells how often a write with this data may be sent: once if servers usually take nothing so long. */
export function triesFor(data: readonly Data[]): number {
  return data.reduce((sum, each) => sum + bytesOf(each).length, 0) > requestBytesUsual ? 1 : triesMax;
}

/** Sends a short request until it has an answer. It must do no harm if the servers do it twice. */
export async function again<T>(zk: ZooKeeper, send: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const retries = new Retries(zk);
  for (;;) {
    try {
      return await send();
    } catch (error) {
      await retries.wait(error, signal);
    }
  }
}

/** Deletes a znode, if it is there. Nobody else may create one of that name meanwhile. */
export function remove(zk: ZooKeeper, path: string): Promise<void> {
  return again(zk, () => zk.delete(path)).catch(unless(NoNodeError, undefined));
}

/** Creates a folder with its parents, unless it is there. The servers delete a container once empty. */
export async function createFolder(
  zk: ZooKeeper,
  path: string,
  mode: "container" | "persistent",
  { acl, parents = true, signal }: CreateOptions,
): Promise<void> {
  try {
    await again(zk, () => zk.create(path, "", { mode, acl, parents, signal }), signal);
  } catch (error) {
    // NoNode: a container above it was just deleted, and the caller retries.
    if (error instanceof NodeExistsError || error instanceof NoNodeError) return;
    // The server checks the parent's ACL before it checks whether the znode exists.
    if (!(error instanceof NoAuthError) || (await withRetries(zk).exists(path, { signal })) === null)
      throw error;
  }
}

/** Resolves with the names of the children, or with none if the folder is missing. */
export function namesIn(zk: ZooKeeper, folder: string, signal: AbortSignal | undefined): Promise<string[]> {
  return withRetries(zk).children(folder, { signal }).catch(unless<string[]>(NoNodeError, []));
}
