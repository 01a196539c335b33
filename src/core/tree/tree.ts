import type { DataTree } from "./dataTree.ts";

/**
 * The replicated state: the znodes with their ACLs and quotas, and a digest of the whole tree. Code outside
 * this directory uses this type. A `NodeRef` or view returned by the tree is valid only until the tree next
 * changes.
 */
export type Tree = Omit<DataTree, "nodes" | "acls">;
