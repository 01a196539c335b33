import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { getParentPath, getAncestorPaths } from "../../../util/znodePaths.ts";
import { selectedPaths, setSelected } from "../bulk/selection.ts";
import { Icon } from "../components.tsx";
import { formatPath } from "../format.ts";
import { currentPath, focusCurrentRow, navigateToZnode } from "../router.ts";
import { getTextScale, pxToRem, useVirtualRows } from "../virtualRows.ts";
import { ZnodePane } from "../znode/pane.tsx";
import { handleTreeKey, selectRangeTo, toggleExpanded } from "./keyboard.ts";
import type { TreeRow } from "./model.ts";
import { PathSearch } from "./pathSearch.tsx";
import { childErrors, expandZnode, getRowInfo, setVisibleRows, tree, treeRevision } from "./watches.ts";

interface ZnodeRowProps {
  readonly row: TreeRow;
  /** The zero-based index of the row in the tree. */
  readonly index: number;
  readonly isCurrent: boolean;
  /** Whether this row is the tree's tab stop. */
  readonly isActive: boolean;
}

/**
 * One znode in the tree. Everything except the name is hidden from screen readers, so that only the name is
 * announced.
 */
function ZnodeRow({ row, index, isCurrent, isActive }: ZnodeRowProps): JSX.Element {
  const { path, name, depth, position, siblingCount, isExpanded, isNew } = row;
  const rowInfo = getRowInfo(path);
  const childCount = rowInfo?.stat.numChildren ?? 0;
  const isEphemeral = rowInfo !== null && rowInfo.stat.ephemeralOwner !== 0n;
  const canExpand = childCount > 0 || (isExpanded && rowInfo === null);
  const childError = isExpanded ? childErrors.get(path) : undefined;
  const isSelected = selectedPaths.value.has(path);
  const onClick = (event: MouseEvent): void => {
    if (event.shiftKey || event.ctrlKey || event.metaKey) {
      if (event.shiftKey) selectRangeTo(path);
      else setSelected([path], !isSelected);
      return navigateToZnode(path, { replace: true });
    }
    const isArrowClick = event.target instanceof Element && event.target.closest(".tree-arrow") !== null;
    // Ignore the second click of a double click, which would undo the first.
    if (!isArrowClick && event.detail > 1) return;
    if (!isArrowClick) navigateToZnode(path);
    // The first click opens and expands the znode, even if it has no children yet, so that new children
    // appear. Further clicks toggle it.
    if (!isExpanded || (canExpand && (isArrowClick || isCurrent))) toggleExpanded(path);
  };
  return (
    <div
      class="tree-row"
      role="treeitem"
      aria-description={isEphemeral ? "ephemeral" : childError}
      aria-level={depth}
      aria-posinset={position}
      aria-setsize={siblingCount}
      aria-expanded={canExpand ? isExpanded : undefined}
      aria-current={isCurrent}
      aria-selected={selectedPaths.value.size > 0 ? isSelected : isCurrent}
      tabIndex={isActive ? 0 : -1}
      style={{ "--index": index, "--depth": depth - 1 }}
      onClick={onClick}
    >
      {(isNew || (rowInfo?.changeCount ?? 0) > 0) && <i class="tree-flash" key={rowInfo?.changeCount ?? 0} />}
      <span class="tree-arrow">{canExpand && <Icon path="m7.5 5 5 5-5 5" />}</span>
      <span class="tree-name" title={formatPath(path)}>
        {formatPath(name)}
      </span>
      <span class="tree-marks" aria-hidden="true">
        {isSelected && <span>✓</span>}
        {isEphemeral && <span class="badge">ephemeral</span>}
        {childError !== undefined && <span class="badge warning">unreadable</span>}
        {childCount > 0 && childCount.toLocaleString("en")}
      </span>
    </div>
  );
}

/** A virtualized tree. Only the visible rows and the focusable row are rendered. */
function ZnodeTree(): JSX.Element {
  const containerRef = useRef<HTMLDivElement>(null);
  const {
    first: startIndex,
    end: endIndex,
    height,
    rowPx,
  } = useVirtualRows(containerRef, "[role=treeitem]", 28);
  void treeRevision.value;
  const path = currentPath.value;
  const rows = tree.getRows(startIndex, endIndex);
  const activeRow = findActiveRow(path);
  const activeIndex = tree.indexOf(activeRow.path);

  useEffect(() => expandZnode("/"), []);
  useEffect(() => getAncestorPaths(path).forEach(expandZnode), [path]);
  useEffect(() => setVisibleRows(rows.map((row) => row.path)));
  // Scroll the active row into view after navigation, and again once the current znode's ancestors have been
  // expanded.
  useLayoutEffect(() => {
    const container = containerRef.current;
    if (container === null) return;
    const rowTop = activeIndex * rowPx;
    container.scrollTop = Math.min(
      rowTop,
      Math.max(container.scrollTop, rowTop + rowPx - container.clientHeight),
    );
  }, [activeRow.path, activeRow.path === path, rowPx]);
  // Restore focus, which is lost if the focused row is removed or moved in the DOM.
  const hadFocus = containerRef.current?.contains(document.activeElement) === true;
  useLayoutEffect(() => {
    if (hadFocus) focusCurrentRow();
  });

  const onKeyDown = (event: KeyboardEvent): void => {
    if (handleTreeKey(event, activeRow.path, Math.floor(height / rowPx) - 1)) event.preventDefault();
  };
  return (
    <div class="tree-box" ref={containerRef}>
      <div
        class="tree-rows"
        role="tree"
        aria-label="Znodes"
        aria-multiselectable
        style={{ "--count": tree.rowCount }}
        onKeyDown={onKeyDown}
      >
        {(activeIndex >= startIndex && activeIndex < endIndex ? rows : [...rows, activeRow]).map((row, i) => (
          <ZnodeRow
            key={row.path}
            row={row}
            index={i < rows.length ? startIndex + i : activeIndex}
            isCurrent={row.path === path}
            isActive={row.path === activeRow.path}
          />
        ))}
      </div>
    </div>
  );
}

/** Returns the row for `path` or, if that znode is hidden or deleted, the row of its nearest ancestor. */
function findActiveRow(path: string): TreeRow {
  let visiblePath = path;
  while (tree.indexOf(visiblePath) === -1) visiblePath = getParentPath(visiblePath);
  const index = tree.indexOf(visiblePath);
  return tree.getRows(index, index + 1)[0];
}

/** Shows the znode tree and a pane with the current znode's details. */
export function TreeView(): JSX.Element {
  return (
    <div class="tree-view" style={{ "--tree-width": pxToRem(treeWidth.value) }}>
      <section class="tree-side" aria-label="Tree">
        <PathSearch />
        <ZnodeTree />
      </section>
      <TreeResizer />
      <ZnodePane />
    </div>
  );
}

const widthStorageKey = "tree-width";
const minWidth = 200;
const maxWidth = 800;
const defaultWidth = 352;
const resizeStepPx = 16;

const clampWidth = (width: number): number => Math.min(maxWidth, Math.max(minWidth, Math.round(width)));

/**
 * The user's saved tree width, in CSS pixels at the default font size. The rendered width scales with the
 * text.
 */
const treeWidth = signal(
  clampWidth(Number(localStorage.getItem(widthStorageKey) ?? defaultWidth) || defaultWidth),
);

function setTreeWidth(newWidth: number): void {
  treeWidth.value = clampWidth(newWidth);
  localStorage.setItem(widthStorageKey, String(treeWidth.value));
}

/** The splitter between the tree and the znode pane. Supports dragging and the arrow keys. */
function TreeResizer(): JSX.Element {
  const onKeyDown = (event: KeyboardEvent): void => {
    // Ignore keys pressed with a modifier, because Alt+Arrow navigates the browser history.
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === "ArrowLeft") setTreeWidth(treeWidth.value - resizeStepPx);
    else if (event.key === "ArrowRight") setTreeWidth(treeWidth.value + resizeStepPx);
  };
  return (
    <div
      class="tree-edge"
      role="separator"
      aria-orientation="vertical"
      aria-label="Tree width"
      aria-valuemin={minWidth}
      aria-valuemax={maxWidth}
      aria-valuenow={treeWidth.value}
      tabIndex={0}
      onPointerDown={(event) => event.currentTarget.setPointerCapture(event.pointerId)}
      onPointerMove={({ currentTarget, pointerId, clientX }) =>
        currentTarget.hasPointerCapture(pointerId) && setTreeWidth(clientX / getTextScale())
      }
      onKeyDown={onKeyDown}
      onDblClick={() => setTreeWidth(defaultWidth)}
    />
  );
}
