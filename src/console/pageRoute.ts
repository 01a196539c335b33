import { computed, signal } from "@preact/signals";

/** What the address says after its `#`: a view, and the place in it. */
export interface Route {
  /** The name of a view, such as `tree`. Empty if the address names none. */
  readonly view: string;
  /** The parts behind it, decoded: `["a", "b"]` for `#/tree/a/b`. */
  readonly parts: readonly string[];
}

/** Where the page is. A link, the buttons of the browser and `go` change it. */
export const route = signal(routeOf(location.hash));
addEventListener("hashchange", () => (route.value = routeOf(location.hash)));

function routeOf(hash: string): Route {
  const [view, ...parts] = hash.replace(/^#\/?/, "").split("/").map(decoded);
  return { view, parts: parts.filter((part) => part !== "") };
}

/** People type addresses, too. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Returns the address of a place in a view, for a link. */
export function hrefOf(view: string, parts: readonly string[] = []): string {
  return `#/${[view, ...parts].map((part) => encodeURIComponent(part.replace(/\p{Cs}/gu, "\ufffd"))).join("/")}`;
}

/** Goes to a place in a view. With `replace`, the browser's way back leaves out the place before it. */
export function go(view: string, parts: readonly string[] = [], { replace = false } = {}): void {
  const href = hrefOf(view, parts);
  if (href === location.hash) return;
  if (replace) history.replaceState(null, "", href);
  else history.pushState(null, "", href);
  route.value = { view, parts };
}

/** Returns the address at which the tree shows a znode. */
export function hrefOfZnode(path: string): string {
  return hrefOf("tree", partsOf(path));
}

/** Returns the names on the way to a znode: none for the root. */
export function partsOf(path: string): string[] {
  return path.split("/").filter((part) => part !== "");
}

let lastPath = "/";

/** The path that the address names: the znode whose data are shown. Other views leave it as it is. */
export const chosenPath = computed<string>(() => {
  const { view, parts } = route.value;
  if (view === "tree" || view === "") lastPath = `/${parts.join("/")}`;
  return lastPath;
});

/** Shows a znode. With `replace`, the browser's way back leaves out the one before it. */
export function chooseZnode(path: string, options?: { readonly replace?: boolean }): void {
  go("tree", partsOf(path), options);
}

/** Gives the keyboard to the chosen znode in the tree, or to the one above it while it has no row. */
export function focusChosen(): void {
  const row = document.querySelector<HTMLElement>('[role="treeitem"][tabindex="0"]');
  if (row !== document.activeElement) row?.focus({ preventScroll: true });
}
