import { openAclId } from "../../src/core/tree/aclTable.ts";
import { nodeDigest } from "../../src/core/znode/nodeDigest.ts";
import { noNode } from "../../src/core/tree/nodeRef.ts";
import type { Tree } from "../../src/core/tree/tree.ts";
import { statBytes } from "../../src/core/znode/statLayout.ts";
import { storageOf } from "../support/treeStorage.ts";

/** Walks a quiescent tree from the root and returns the inconsistencies found, or an empty list. */
export function treeInconsistencies(tree: Tree): string[] {
  const { nodes, acls } = storageOf(tree);
  const faults: string[] = [];
  const stat = new Uint8Array(statBytes);
  const aclIds = new Set<number>();
  const open = [""];
  let digest = 0n;
  let count = 0;
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    const ref = tree.find(path);
    if (ref === noNode) {
      faults.push(`${path} is a child of its parent but no node`);
      continue;
    }
    count++;
    tree.copyStat(ref, stat);
    digest += BigInt(nodeDigest(path, tree.data(ref), stat, 0) >>> 0);
    const aclId = nodes.aclId.get(ref);
    if (aclId !== openAclId) aclIds.add(aclId);
    nodes.forEachChild(ref, (child) => void open.push(`${path}/${nodes.names.nameOf(child)}`));
  }
  if (BigInt.asUintN(64, digest) !== tree.digest())
    faults.push("the running digest is not that of the nodes");
  if (count !== nodes.size) faults.push(`${nodes.size} nodes, but ${count} below the root`);
  if (acls.size !== aclIds.size) faults.push(`${acls.size} ACL lists kept, ${aclIds.size} in use`);
  return faults;
}
