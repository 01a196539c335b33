import { effect, signal, type ReadonlySignal } from "@preact/signals";
import { NoAuthError, NoNodeError, type ZooKeeper } from "../../client/browser/browserClient.ts";
import { pathsAbove } from "../../core/changes/znodeWalk.ts";
import { errorText } from "../../core/thrown.ts";
import { keepReading } from "../followZnode.ts";
import { zk } from "../pageSession.ts";
import { LevelTree } from "./levelTree.ts";

/** The open znodes. They stay open while another view is shown. */
export const tree = new LevelTree();

const revisionNow = signal(0);
/** Changes whenever `tree` has changed. */
export const revision: ReadonlySignal<number> = revisionNow;

/** Ends the watches of the open znodes, by path. */
const follows = new Map<string, () => void>();
/** Those who wait for the children of a znode, by path. */
const waiting = new Map<string, (() => void)[]>();
/** Why the children of an open znode are not shown, by path. */
const refusals = new Map<string, string>();

/** Returns why the children of an open znode cannot be read, or undefined. */
export function refusalOf(path: string): string | undefined {
  return refusals.get(path);
}

/** Opens a znode whose parent is open. Resolves when its children are shown, or cannot be. */
export function openZnode(path: string): Promise<void> {
  tree.open(path);
  if (!tree.isOpen(path) || tree.isRead(path)) return Promise.resolve();
  revisionNow.value = revisionNow.peek() + 1;
  const read = new Promise<void>((resolve) => waiting.set(path, [...(waiting.get(path) ?? []), resolve]));
  if (!follows.has(path) && zk.value !== null) follows.set(path, followChildren(zk.value, path));
  return read;
}

/** Closes a znode and all below it. */
export function closeZnode(path: string): void {
  tree.close(path);
  endClosed();
  revisionNow.value = revisionNow.peek() + 1;
}

/** Opens everything on the way to a znode, which gets a row if it exists. */
export async function openWayTo(path: string): Promise<void> {
  await Promise.all(pathsAbove(path).map(openZnode));
}

// Another session has no watches yet, and may see other znodes.
effect(() => {
  const session = zk.value;
  for (const end of follows.values()) end();
  follows.clear();
  if (session === null) {
    // Somebody has logged out, and the next reader may not know these names.
    tree.forgetNames();
    revisionNow.value = revisionNow.peek() + 1;
    return;
  }
  for (const path of tree.openPaths) follows.set(path, followChildren(session, path));
});

/** Each change has all names of a level read again. So a large one waits longer between two readings. */
const namesPerMs = 5;

/** Keeps the children of an open znode right. */
function followChildren(session: ZooKeeper, path: string): () => void {
  const read = async (): Promise<number | undefined> => {
    try {
      const names = await session.children(path);
      if (zk.value !== session) return;
      refusals.delete(path);
      tree.setChildren(path, names);
    } catch (error) {
      if (zk.value !== session) return;
      if (error instanceof NoNodeError) tree.close(path);
      else refusals.set(path, errorText(error));
      if (error instanceof NoAuthError) tree.setChildren(path, []);
    }
    for (const settle of waiting.get(path) ?? []) settle();
    waiting.delete(path);
    endClosed();
    revisionNow.value = revisionNow.peek() + 1;
    return tree.childrenOf(path).length / namesPerMs;
  };
  return keepReading(session, path, read, ({ type }) => type !== "changed").end;
}

/** Ends the watches of znodes that are closed, some of them with their parents. */
function endClosed(): void {
  for (const [path, end] of follows)
    if (!tree.isOpen(path)) {
      end();
      follows.delete(path);
      refusals.delete(path);
      for (const settle of waiting.get(path) ?? []) settle();
      waiting.delete(path);
    }
}
