import { computed, signal } from "@preact/signals";
import { logoutCount, onLogout } from "./session.ts";

/** The parsed URL fragment: a view and a location within that view. */
export interface Route {
  /** The name of a view, such as `tree`. Empty if the URL does not specify one. */
  readonly view: string;
  /** The decoded segments after the view name: `["a", "b"]` for `#/tree/a/b`. */
  readonly segments: readonly string[];
}

/** The current route. Updated by links, browser history navigation and `navigate`. */
export const route = signal(parseRoute(location.hash));
addEventListener("hashchange", handleHashChange);
history.replaceState(createHistoryState(), "");

/** Identifies the page load and the login during which a history entry was displayed. */
interface HistoryState {
  readonly loadedAt: number;
  readonly logoutCount: number;
}

function createHistoryState(): HistoryState {
  return { loadedAt: performance.timeOrigin, logoutCount: logoutCount.peek() };
}

function handleHashChange(): void {
  const state: HistoryState | null = history.state;
  // A page cannot delete history entries, so an entry from before a logout is cleared when it is visited.
  if (state?.loadedAt === performance.timeOrigin && state.logoutCount < logoutCount.peek())
    return clearSegments();
  history.replaceState(createHistoryState(), "");
  route.value = parseRoute(location.hash);
}

/** Removes the location within the view from the URL, because it can name a znode or a session. */
function clearSegments(): void {
  const { view } = parseRoute(location.hash);
  history.replaceState(createHistoryState(), "", buildHref(view));
  route.value = { view, segments: [] };
}

function parseRoute(hash: string): Route {
  const [view, ...segments] = hash.replace(/^#\/?/, "").split("/").map(decodeSegment);
  return { view, segments: segments.filter((segment) => segment !== "") };
}

/** Decodes a URL segment. Tolerates invalid percent-encoding, because users may type URLs by hand. */
function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

/** Returns the href for a location within a view. */
export function buildHref(view: string, segments: readonly string[] = []): string {
  return `#/${[view, ...segments].map((segment) => encodeURIComponent(segment.replace(/\p{Cs}/gu, "\ufffd"))).join("/")}`;
}

/**
 * Navigates to a location within a view. With `replace`, replaces the current history entry instead of adding
 * one.
 */
export function navigate(view: string, segments: readonly string[] = [], { replace = false } = {}): void {
  const href = buildHref(view, segments);
  if (href === location.hash) return;
  if (replace) history.replaceState(createHistoryState(), "", href);
  else history.pushState(createHistoryState(), "", href);
  route.value = { view, segments };
}

/** Returns the href that opens a znode in the tree view. */
export function buildZnodeHref(path: string): string {
  return buildHref("tree", toSegments(path));
}

/** Splits a znode path into segments. Returns an empty array for the root. */
export function toSegments(path: string): string[] {
  return path.split("/").filter((segment) => segment !== "");
}

let lastPath = "/";

onLogout(() => {
  lastPath = "/";
  clearSegments();
});

/** The path of the current znode, taken from the URL. It keeps its value while another view is open. */
export const currentPath = computed<string>(() => {
  const { view, segments } = route.value;
  if (view === "tree" || view === "") lastPath = `/${segments.join("/")}`;
  return lastPath;
});

/** Navigates to a znode. With `replace`, replaces the current history entry instead of adding one. */
export function navigateToZnode(path: string, options?: { readonly replace?: boolean }): void {
  navigate("tree", toSegments(path), options);
}

/** Focuses the current znode's row in the tree, or the nearest ancestor's row if the znode has no row. */
export function focusCurrentRow(): void {
  const row = document.querySelector<HTMLElement>('[role="treeitem"][tabindex="0"]');
  if (row !== document.activeElement) row?.focus({ preventScroll: true });
}
