import { getChildPath, getParentPath } from "../../../util/znodePaths.ts";
import { selectedPaths, setSelected } from "../bulk/selection.ts";
import { currentPath, navigateToZnode } from "../router.ts";
import type { TreeRow } from "./model.ts";
import { collapseZnode, expandZnode, tree } from "./watches.ts";

/** Number of rows that a typeahead search scans per batch. */
const typeaheadBatchSize = 2000;
/** After a pause of this length, the next key starts a new typeahead search. */
const typeaheadTimeoutMs = 1000;

let typeaheadText = "";
let lastKeyPressMs = 0;

/**
 * Handles keyboard navigation (ARIA Authoring Practices, Tree View). Returns false if the key was not
 * handled. `rowsPerPage` is the number of visible rows.
 */
export function handleTreeKey(event: KeyboardEvent, path: string, rowsPerPage: number): boolean {
  if (handleSelectionKey(event, path)) return true;
  if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return false;
  const index = tree.indexOf(path);
  switch (event.key) {
    case "ArrowDown":
      return navigateToRow(index + 1);
    case "ArrowUp":
      return navigateToRow(index - 1);
    case "PageDown":
      return navigateToRow(index + rowsPerPage);
    case "PageUp":
      return navigateToRow(index - rowsPerPage);
    case "Home":
      return navigateToRow(0);
    case "End":
      return navigateToRow(tree.rowCount - 1);
    case "ArrowRight":
      if (tree.isExpanded(path)) return tree.getChildren(path).length > 0 && navigateToRow(index + 1);
      expandZnode(path);
      return true;
    case "ArrowLeft":
      if (tree.getChildren(path).length > 0 && path !== "/") collapseZnode(path);
      else navigateToZnode(getParentPath(path), { replace: true });
      return true;
    case "Enter":
    case " ":
      // If the current znode does not exist, the focused row is its nearest ancestor, so navigate to that
      // row.
      if (path === currentPath.peek()) toggleExpanded(path);
      else navigateToZnode(path, { replace: true });
      return true;
    default:
      // Exclude "/" from typeahead. It is the shortcut for the path input and cannot occur in a name.
      return (
        event.key.length === 1 && event.key !== "/" && handleTypeahead(event.key, index, event.timeStamp)
      );
  }
}

/** Handles selection keys: Shift+Space, Shift+Arrow, Ctrl+Space, and Ctrl+A to select all siblings. */
function handleSelectionKey(
  { key, shiftKey, ctrlKey, metaKey, altKey }: KeyboardEvent,
  path: string,
): boolean {
  const hasModifier = (ctrlKey || metaKey) && !altKey;
  const parentPath = getParentPath(path);
  if (key === " " && (shiftKey || hasModifier)) setSelected([path], !selectedPaths.value.has(path));
  else if (key === "a" && hasModifier)
    setSelected(
      tree.getChildren(parentPath).map((name) => getChildPath(parentPath, name)),
      true,
    );
  else if (key === "Escape" && selectedPaths.value.size > 0) selectedPaths.value = new Set();
  else if (shiftKey && (key === "ArrowDown" || key === "ArrowUp")) {
    navigateToRow(tree.indexOf(path) + (key === "ArrowDown" ? 1 : -1));
    setSelected([path, currentPath.value], true);
  } else return false;
  return true;
}

/** Selects the rows between the current znode and the given path. */
export function selectRangeTo(path: string): void {
  const [fromIndex, toIndex] = [tree.indexOf(currentPath.value), tree.indexOf(path)];
  const rows = tree.getRows(
    fromIndex === -1 ? toIndex : Math.min(fromIndex, toIndex),
    Math.max(fromIndex, toIndex) + 1,
  );
  setSelected(
    rows.map((row) => row.path),
    true,
  );
}

/** Expands a collapsed znode, or collapses an expanded one. */
export function toggleExpanded(path: string): void {
  if (tree.isExpanded(path)) collapseZnode(path);
  else expandZnode(path);
}

function navigateToRow(index: number): boolean {
  const [row] = getWrappedRows(Math.min(Math.max(index, 0), tree.rowCount - 1), 1);
  if (row !== undefined) navigateToZnode(row.path, { replace: true });
  return true;
}

/** Navigates to the next row whose name starts with the typed prefix. */
function handleTypeahead(char: string, index: number, timestamp: number): boolean {
  typeaheadText =
    timestamp - lastKeyPressMs > typeaheadTimeoutMs ? char.toLowerCase() : typeaheadText + char.toLowerCase();
  lastKeyPressMs = timestamp;
  // On the first character, search from the next row. A longer prefix may still match the current row.
  const start = typeaheadText.length === 1 ? index + 1 : index;
  const rowCount = tree.rowCount;
  for (let offset = 0; offset < rowCount; offset += typeaheadBatchSize)
    for (const row of getWrappedRows(
      (start + offset) % rowCount,
      Math.min(typeaheadBatchSize, rowCount - offset),
    ))
      if (row.name.toLowerCase().startsWith(typeaheadText)) return navigateToRow(tree.indexOf(row.path));
  return true;
}

/** Returns `rowCount` rows starting at `index`, wrapping around after the last row. */
function getWrappedRows(index: number, rowCount: number): TreeRow[] {
  const rows = tree.getRows(index, index + rowCount);
  return rows.length === rowCount ? rows : [...rows, ...tree.getRows(0, rowCount - rows.length)];
}
