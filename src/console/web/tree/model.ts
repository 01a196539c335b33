import { getChildPath, getParentPath } from "../../../util/znodePaths.ts";
import { getBasename } from "../format.ts";

/** A row of the tree, with the fields that a screen reader announces: "b, level 2, 3 of 10". */
export interface TreeRow {
  readonly path: string;
  /** The last segment of the path, or `/` for the root. */
  readonly name: string;
  /** The nesting level, which is 1 for the root. */
  readonly depth: number;
  /** The one-based position among the znode's siblings, and the number of siblings. */
  readonly position: number;
  readonly siblingCount: number;
  readonly isExpanded: boolean;
  /** Whether the znode was created after its parent's children were first loaded. */
  readonly isNew: boolean;
}

/** An expanded znode, whose children are displayed as rows. */
interface ExpandedNode {
  readonly path: string;
  readonly depth: number;
  /** The sorted child names. Empty until the children have been loaded. */
  childNames: readonly string[];
  isLoaded: boolean;
  /** Names that were added after the initial load. */
  newNames: ReadonlySet<string>;
  /** The expanded children, by name. */
  readonly expandedChildren: Map<string, ExpandedNode>;
}

/**
 * Tracks which znodes are expanded and computes the resulting rows. Only the children of expanded znodes are
 * stored, and rows are only created for the requested range, so a znode can have as many children as the
 * server can send.
 */
export class TreeModel {
  readonly #expandedNodes = new Map<string, ExpandedNode>();

  /** The number of rows, including the root. */
  get rowCount(): number {
    let count = 1;
    for (const { startIndex, endIndex } of this.#generateRuns()) count += endIndex - startIndex;
    return count;
  }

  /** The paths of the expanded znodes, parents first. */
  get expandedPaths(): string[] {
    return [...this.#expandedNodes.keys()];
  }

  isExpanded(path: string): boolean {
    return this.#expandedNodes.has(path);
  }

  /** Returns the names of the children, or an empty list if the znode is collapsed. */
  getChildren(path: string): readonly string[] {
    return this.#expandedNodes.get(path)?.childNames ?? [];
  }

  /** Expands a znode whose parent is expanded. Call `setChildren` to provide its children. */
  expand(path: string): void {
    if (this.#expandedNodes.has(path)) return;
    const parent = path === "/" ? undefined : this.#expandedNodes.get(getParentPath(path));
    if (path !== "/" && parent === undefined) return;
    const depth = parent === undefined ? 1 : parent.depth + 1;
    const node: ExpandedNode = {
      path,
      depth,
      childNames: [],
      isLoaded: false,
      newNames: new Set(),
      expandedChildren: new Map(),
    };
    this.#expandedNodes.set(path, node);
    parent?.expandedChildren.set(getBasename(path), node);
  }

  /** Collapses a znode and all of its descendants. */
  collapse(path: string): void {
    const node = this.#expandedNodes.get(path);
    if (node === undefined) return;
    const subtree = [node];
    for (const { path: nodePath, expandedChildren } of subtree) {
      this.#expandedNodes.delete(nodePath);
      for (const child of expandedChildren.values()) subtree.push(child);
    }
    this.#expandedNodes.get(getParentPath(path))?.expandedChildren.delete(getBasename(path));
  }

  /** Sets the sorted child names of an expanded znode, and collapses children that no longer exist. */
  setChildren(path: string, names: readonly string[]): void {
    const node = this.#expandedNodes.get(path);
    if (node === undefined) return;
    if (node.isLoaded)
      node.newNames = new Set(names.filter((name) => indexOfName(node.childNames, name) === -1));
    node.childNames = names;
    node.isLoaded = true;
    for (const [name, child] of node.expandedChildren)
      if (indexOfName(names, name) === -1) this.collapse(child.path);
  }

  /** Returns the rows from index `fromIndex` (inclusive) to `toIndex` (exclusive). The root is at index 0. */
  getRows(fromIndex: number, toIndex: number): TreeRow[] {
    const rows: TreeRow[] = [];
    const root = this.#expandedNodes.get("/");
    if (fromIndex <= 0 && toIndex > 0)
      rows.push({
        path: "/",
        name: "/",
        depth: 1,
        position: 1,
        siblingCount: 1,
        isExpanded: !!root,
        isNew: false,
      });
    for (const { node, startIndex, endIndex, offset } of this.#generateRuns()) {
      const { path, depth, childNames, newNames, expandedChildren } = node;
      for (let i = Math.max(startIndex, fromIndex - offset); i < endIndex && offset + i < toIndex; i++)
        rows.push({
          path: getChildPath(path, childNames[i]),
          name: childNames[i],
          depth: depth + 1,
          position: i + 1,
          siblingCount: childNames.length,
          isExpanded: expandedChildren.has(childNames[i]),
          isNew: newNames.has(childNames[i]),
        });
    }
    return rows;
  }

  /** Returns the index of a znode's row, or -1 if it has no row. */
  indexOf(path: string): number {
    if (path === "/") return 0;
    const parent = this.#expandedNodes.get(getParentPath(path));
    const childIndex = indexOfName(parent?.childNames ?? [], getBasename(path));
    if (childIndex === -1) return -1;
    for (const { node, endIndex, offset } of this.#generateRuns())
      if (node === parent && childIndex < endIndex) return offset + childIndex;
    return -1;
  }

  /** Yields all rows below the root, from top to bottom. Each expanded child ends a run of its parent. */
  *#generateRuns(): Generator<SiblingRun & { readonly offset: number }> {
    const root = this.#expandedNodes.get("/");
    const stack = root === undefined ? [] : splitIntoRuns(root);
    let rowIndex = 1;
    for (let run = stack.pop(); run !== undefined; run = stack.pop()) {
      // Child `i` is at row index `offset + i`.
      yield { ...run, offset: rowIndex - run.startIndex };
      rowIndex += run.endIndex - run.startIndex;
      if (run.lastChild !== undefined) for (const next of splitIntoRuns(run.lastChild)) stack.push(next);
    }
  }
}

/** The children of `node` from `startIndex` (inclusive) to `endIndex` (exclusive), in adjacent rows. */
interface SiblingRun {
  readonly node: ExpandedNode;
  readonly startIndex: number;
  readonly endIndex: number;
  /** The last of these children, if it is expanded. */
  readonly lastChild?: ExpandedNode;
}

/** Returns the runs of a node's children, last first. */
function splitIntoRuns(node: ExpandedNode): SiblingRun[] {
  const ends = Array.from(node.expandedChildren, ([name, lastChild]) => ({
    endIndex: indexOfName(node.childNames, name) + 1,
    lastChild,
  }))
    .filter(({ endIndex }) => endIndex > 0)
    .sort((a, b) => b.endIndex - a.endIndex);
  return [{ endIndex: node.childNames.length }, ...ends].map((end, i) => ({
    ...end,
    node,
    startIndex: ends.at(i)?.endIndex ?? 0,
  }));
}

/** Returns the index of a name in a sorted list, or -1. */
function indexOfName(names: readonly string[], name: string): number {
  const index = findLowerBound(names, name);
  return names[index] === name ? index : -1;
}

/** Returns the index of the first name in a sorted list that is not less than `text`. */
export function findLowerBound(names: readonly string[], text: string): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (names[middle] < text) low = middle + 1;
    else high = middle;
  }
  return low;
}
