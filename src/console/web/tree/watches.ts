import { effect, signal, type Signal } from "@preact/signals";
import type { Stat } from "../../../../protocol/records/client.ts";
import { NoAuthError, NoNodeError, type ZooKeeper } from "../../../client/browser/browserClient.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { getAncestorPaths } from "../../../util/znodePaths.ts";
import { selectedPaths, setSelected } from "../bulk/selection.ts";
import { onLogout, zk } from "../session.ts";
import { refreshOnChange } from "../znodeWatch.ts";
import { TreeModel } from "./model.ts";

/** The tree's expansion state, which is preserved while another view is open. */
export const tree = new TreeModel();

/** Incremented whenever `tree` changes. */
export const treeRevision = signal(0);
const notifyChanged = (): void => void (treeRevision.value = treeRevision.peek() + 1);

/** Functions that stop the watches on expanded znodes, by path. */
const childWatchDisposers = new Map<string, () => void>();
/** Errors from listing the children of expanded znodes, by path. */
export const childErrors = new Map<string, string>();

/** Expands a znode whose parent is expanded. */
export function expandZnode(path: string): void {
  tree.expand(path);
  if (!tree.isExpanded(path) || childWatchDisposers.has(path)) return;
  if (zk.value !== null) childWatchDisposers.set(path, watchChildren(zk.value, path));
  notifyChanged();
}

/** Collapses a znode and all of its descendants. */
export function collapseZnode(path: string): void {
  tree.collapse(path);
  stopCollapsedWatches();
  notifyChanged();
}

// Recreate the watches when the session changes. A new session has no watches and may have different
// permissions.
effect(() => {
  const session = zk.value;
  for (const dispose of childWatchDisposers.values()) dispose();
  childWatchDisposers.clear();
  if (session !== null)
    for (const path of tree.expandedPaths) childWatchDisposers.set(path, watchChildren(session, path));
});

onLogout(() => {
  collapseZnode("/");
  childErrors.clear();
  visiblePaths = [];
  stopRowWatches();
});

/** Interval for checking the ACLs of expanded znodes, because an ACL change triggers no watch. */
const aclPollIntervalMs = 5000;

/**
 * Rate limit for reloading children, in names per ms. Every change reloads the whole child list, so longer
 * lists are reloaded less often.
 */
const reloadRateNamesPerMs = 5;

/** Keeps the children of an expanded znode up to date. */
function watchChildren(session: ZooKeeper, path: string): () => void {
  const loadChildren = async (): Promise<number | undefined> => {
    try {
      const names = await session.children(path);
      if (zk.value !== session) return;
      childErrors.delete(path);
      tree.setChildren(path, names);
    } catch (error) {
      if (zk.value !== session) return;
      if (error instanceof NoNodeError) tree.collapse(path);
      else childErrors.set(path, getErrorMessage(error));
      if (error instanceof NoAuthError) forgetChildren(path);
    }
    stopCollapsedWatches();
    notifyChanged();
    return tree.getChildren(path).length / reloadRateNamesPerMs;
  };
  const refresher = refreshOnChange(session, path, loadChildren, ({ type }) => type !== "changed");
  /** Undefined while the stat is unavailable, as it is without read permission. */
  let lastAversion: number | undefined = 0;
  let pollTimer: ReturnType<typeof setTimeout> | null = null;
  const pollAcl = async (): Promise<void> => {
    const aversion = (await session.exists(path).catch(() => null))?.aversion;
    if (pollTimer === null) return;
    if (aversion !== lastAversion) refresher.refresh();
    lastAversion = aversion;
    pollTimer = setTimeout(() => void pollAcl(), aclPollIntervalMs);
  };
  pollTimer = setTimeout(() => void pollAcl(), aclPollIntervalMs);
  return () => {
    clearTimeout(pollTimer ?? undefined);
    pollTimer = null;
    refresher.stop();
  };
}

/** Removes the descendants of a znode from the tree and from the selection. */
function forgetChildren(path: string): void {
  tree.setChildren(path, []);
  setSelected(
    [...selectedPaths.peek()].filter((selectedPath) => getAncestorPaths(selectedPath).includes(path)),
    false,
  );
}

/** Stops the watches on collapsed znodes, including those that were collapsed along with an ancestor. */
function stopCollapsedWatches(): void {
  for (const [path, dispose] of childWatchDisposers)
    if (!tree.isExpanded(path)) {
      dispose();
      childWatchDisposers.delete(path);
      childErrors.delete(path);
    }
}

/** The data that a row displays next to the znode's name. */
interface RowInfo {
  readonly stat: Stat;
  /** How many times the znode's data has changed while its row was visible. */
  readonly changeCount: number;
}

interface RowWatch {
  readonly info: Signal<RowInfo | null>;
  stop(): void;
}

/** The watches on visible znodes, by path. */
const rowWatches = new Map<string, RowWatch>();
/** Debounce delay, so that rows that are scrolled past quickly are not fetched. */
const scrollDebounceMs = 60;
let scrollTimer: ReturnType<typeof setTimeout> | undefined;
let visiblePaths: readonly string[] = [];

/** Incremented whenever `rowWatches` changes. */
const rowWatchRevision = signal(0);

/**
 * Returns the stat of a row, or null until the server has responded. Subscribes the calling component to
 * updates.
 */
export function getRowInfo(path: string): RowInfo | null {
  void rowWatchRevision.value;
  return rowWatches.get(path)?.info.value ?? null;
}

/** Sets the paths of the visible rows and keeps their stats up to date. */
export function setVisibleRows(paths: readonly string[]): void {
  if (paths.length === visiblePaths.length && paths.every((path, i) => path === visiblePaths[i])) return;
  const isInitialLoad = rowWatches.size === 0;
  visiblePaths = paths;
  clearTimeout(scrollTimer);
  if (isInitialLoad) updateRowWatches();
  else scrollTimer = setTimeout(updateRowWatches, scrollDebounceMs);
}

function updateRowWatches(): void {
  const session = zk.value;
  if (session === null) return;
  const paths = new Set(visiblePaths);
  for (const [path, { stop }] of rowWatches)
    if (!paths.has(path)) {
      stop();
      rowWatches.delete(path);
    }
  for (const path of paths) if (!rowWatches.has(path)) rowWatches.set(path, watchRow(session, path));
  rowWatchRevision.value = rowWatchRevision.peek() + 1;
}

// Watches end with their session, so recreate them for a new session.
effect(() => {
  if (zk.value === null) return;
  stopRowWatches();
  updateRowWatches();
});

function stopRowWatches(): void {
  for (const { stop } of rowWatches.values()) stop();
  rowWatches.clear();
}

function watchRow(session: ZooKeeper, path: string): RowWatch {
  const info = signal<RowInfo | null>(null);
  let changeCount = 0;
  const loadStat = async (): Promise<void> => {
    // Ignore errors: a lost session is replaced, and a deleted znode's row is removed.
    const stat = await session.exists(path).catch(() => null);
    if (stat !== null) info.value = { stat, changeCount };
  };
  const { stop } = refreshOnChange(session, path, loadStat, ({ type }) => {
    if (type === "changed") changeCount += 1;
    return true;
  });
  return { info, stop };
}
