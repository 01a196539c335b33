import type { ACL } from "../../../protocol/records/client.ts";
import { endCursor, unreadableLength, type SizeScanEntry } from "../../../protocol/records/sizeScan.ts";
import type { AclTable } from "./aclTable.ts";
import { noNode, type NodeRef } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";

/**
 * Work per page, which takes a few milliseconds. Visiting a slot costs 1, and so does each character of a
 * listed path. Looking up an ancestor or checking an ACL entry costs `lookupCost`.
 */
const maxPageCost = 40_000;
const lookupCost = 10;

/**
 * Lists one page of the subtree at `root`, in arbitrary order. The scan goes through the slots instead of the
 * child lists, so it needs no state between pages, and a parent with millions of children is no special case.
 * A znode that exists during the whole scan is listed exactly once, because it keeps its slot.
 *
 * @param canRead Checks an ACL. The caller must have checked that of `root`.
 */
export function scanSizes(
  nodes: NodeTable,
  acls: AclTable,
  root: NodeRef,
  cursor: number,
  canRead: (acl: readonly ACL[]) => boolean,
): { entries: SizeScanEntry[]; nextCursor: number } {
  const { names, slotCount } = nodes;
  const isReadableByAcl = new Map<readonly ACL[], boolean>();
  // A parent is listable if it is in the subtree, and readable like all its ancestors in the subtree.
  const isListableByParent = new Map([
    [noNode, false],
    [root, true],
  ]);
  let cost = 0;

  const isReadable = (node: NodeRef): boolean => {
    const acl = acls.get(nodes.aclId.get(node));
    let result = isReadableByAcl.get(acl);
    if (result === undefined) {
      cost += lookupCost * acl.length;
      isReadableByAcl.set(acl, (result = canRead(acl)));
    }
    return result;
  };
  const isListable = (parent: NodeRef): boolean => {
    let result = isListableByParent.get(parent);
    if (result !== undefined) return result;
    const ancestors: NodeRef[] = [];
    for (let node = parent; result === undefined; result = isListableByParent.get(node)) {
      ancestors.push(node);
      node = names.getParent(node);
    }
    cost += lookupCost * ancestors.length;
    for (const ancestor of ancestors.reverse()) {
      result = result === true && isReadable(ancestor);
      isListableByParent.set(ancestor, result);
    }
    return result;
  };

  const entries: SizeScanEntry[] = [];
  let slot = cursor;
  for (; slot < slotCount && cost < maxPageCost; slot++, cost++) {
    if (!names.isUsed(slot) || (slot !== root && !isListable(names.getParent(slot)))) continue;
    const path = names.getPath(slot) || "/";
    cost += path.length + lookupCost;
    entries.push(
      isReadable(slot)
        ? { path, dataLength: nodes.data.getLength(slot), numChildren: nodes.getChildCount(slot) }
        : { path, dataLength: unreadableLength, numChildren: 0 },
    );
  }
  return { entries, nextCursor: slot < slotCount ? slot : endCursor };
}
