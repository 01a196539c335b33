import { effect, signal } from "@preact/signals";
import { NoAuthError, NoNodeError, type ZooKeeper } from "../../client/browser/browserClient.ts";
import { errorText } from "../../core/thrown.ts";
import { keepReading } from "../followZnode.ts";
import { zk } from "../pageSession.ts";
import { LevelTree } from "./levelTree.ts";

/** The open znodes. They stay open while another view is shown. */
export const tree = new LevelTree();

/** Changes whenever `tree` has changed. */
export const revision = signal(0);
const redraw = (): void => void (revision.value = revision.peek() + 1);

/** Ends the watches of the open znodes, by path. */
const follows = new Map<string, () => void>();
/** Why the children of an open znode are not shown, by path. */
export const refusals = new Map<string, string>();

/** Opens a znode whose parent is open. */
export function openZnode(path: string): void {
  tree.open(path);
  if (!tree.isOpen(path) || follows.has(path)) return;
  if (zk.value !== null) follows.set(path, followChildren(zk.value, path));
  redraw();
}

/** Closes a znode and all below it. */
export function closeZnode(path: string): void {
  tree.close(path);
  endClosed();
  redraw();
}

// Another session has no watches yet, and may see other znodes.
effect(() => {
  const session = zk.value;
  for (const end of follows.values()) end();
  follows.clear();
  if (session === null) {
    // Somebody has logged out, and the next reader may not know these names.
    tree.forgetNames();
    redraw();
  } else for (const path of tree.openPaths) follows.set(path, followChildren(session, path));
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
    endClosed();
    redraw();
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
    }
}
