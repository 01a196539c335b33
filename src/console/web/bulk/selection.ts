import { signal } from "@preact/signals";
import { isQuotaPath, isServerManaged } from "../../../client/subtree/systemPaths.ts";
import { getAncestorPaths } from "../../../util/znodePaths.ts";
import { onLogout } from "../session.ts";

/** The paths that the user has selected in the tree for a bulk operation. */
export const selectedPaths = signal<ReadonlySet<string>>(new Set());

/** Returns whether a path is the root or is reserved by the server. */
export function isSystemPath(path: string): boolean {
  return path === "/" || path === "/zookeeper" || isServerManaged(path) || isQuotaPath(path);
}

/** Selects or deselects znodes. */
export function setSelected(paths: Iterable<string>, isSelected: boolean): void {
  const updatedSelection = new Set(selectedPaths.peek());
  for (const path of paths)
    if (!isSelected) updatedSelection.delete(path);
    else if (!isSystemPath(path)) updatedSelection.add(path);
  selectedPaths.value = updatedSelection;
}

/** Returns the selected paths in sorted order, omitting descendants of other selected paths. */
export function getSelectedRoots(): string[] {
  const paths = selectedPaths.value;
  return [...paths].filter((path) => !getAncestorPaths(path).some((ancestor) => paths.has(ancestor))).sort();
}

onLogout(() => (selectedPaths.value = new Set()));
