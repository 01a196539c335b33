import { DataTree } from "./dataTree.ts";

/**
 * The public interface of the data tree: the znodes with their ACLs and quotas, and the tree digest. A
 * `NodeRef` or view returned by the tree is valid only until the tree next changes.
 */
export type Tree = Omit<DataTree, "nodes" | "acls">;
