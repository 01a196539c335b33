import { signedCrc32 } from "../../protocol/checksums.ts";
import { formatHex } from "../../protocol/longs.ts";
import { openAclId } from "../../src/core/tree/aclTable.ts";
import { contentDigest, isUncounted, nodeDigest, statDigest } from "../../src/core/znode/nodeDigest.ts";
import { noNode } from "../../src/core/tree/nodeRef.ts";
import type { Tree } from "../../src/core/tree/tree.ts";
import { statBytes } from "../../src/core/znode/statLayout.ts";
import { storageOf } from "./treeStorage.ts";

/**
 * Returns, as text keyed by path, all tree state that must be identical after identical histories. Omits ACL
 * IDs and the order of children, which depend on how the tree was built, and quota counts, which each server
 * maintains locally.
 */
export function dumpTree(tree: Tree): Record<string, string> {
  const dump: Record<string, string> = {
    "(digest)": formatHex(tree.digest()),
    "(nodes)": `${tree.nodeCount} nodes, ${tree.ephemeralsCount} ephemerals`,
    "(owners)": [...tree.ephemeralOwners()]
      .map((owner) => `${formatHex(owner)}: ${tree.ephemeralsOf(owner).sort().join(" ")}`)
      .sort()
      .join("; "),
    "(due)": tree.expiredContainers(Number.MAX_SAFE_INTEGER, 0).sort().join(" "),
  };
  for (const path of allPaths(tree)) dump[path === "" ? "/" : path] = dumpNode(tree, path);
  return dump;
}

function dumpNode(tree: Tree, path: string): string {
  const ref = tree.find(path);
  const stat = new Uint8Array(statBytes);
  tree.copyStat(ref, stat);
  const data = tree.data(ref);
  const isCount = path.endsWith("/zookeeper_stats");
  const shown = data === null ? "null" : isCount ? "counts" : Buffer.from(data).toString("hex");
  const acl = tree.acl(ref).map(({ perms, id }) => `${perms} ${id.scheme}:${id.id}`);
  return `${Buffer.from(stat).toString("hex")} ${shown} [${acl.join(",")}] {${childrenOf(tree, path).join(",")}}`;
}

/** Returns the sorted names of the children that getChildren would list. */
export function childrenOf(tree: Tree, path: string): string[] {
  const names: string[] = [];
  const { nodes } = storageOf(tree);
  nodes.forEachChild(tree.find(path), (child) => void names.push(nodes.names.nameOf(child)));
  return names.sort();
}

/**
 * Returns all paths in the tree's node table, sorted, including nodes missing from their parent's child list.
 */
export function allPaths(tree: Tree): string[] {
  const { nodes } = storageOf(tree);
  const paths: string[] = [];
  for (let slot = 0; slot < nodes.slotCount; slot++)
    if (nodes.names.isUsed(slot)) paths.push(nodes.names.pathOf(slot));
  return paths.sort();
}

/** Recomputes the tree digest from the nodes. */
export function digestFromScratch(tree: Tree): bigint {
  let sum = 0n;
  const stat = new Uint8Array(statBytes);
  for (const path of allPaths(tree)) {
    const ref = tree.find(path);
    tree.copyStat(ref, stat);
    sum += BigInt(nodeDigest(path, tree.data(ref), stat, 0) >>> 0);
  }
  return BigInt.asUintN(64, sum);
}

/** Returns the digest that a JVM computes if it encodes paths with `encode`. */
export function digestInCharset(tree: Tree, encode: (path: string) => Uint8Array): bigint {
  let sum = 0n;
  for (const path of allPaths(tree)) {
    if (isUncounted(path)) continue;
    const ref = tree.find(path);
    const bytes = encode(path);
    const content = contentDigest(path, tree.data(ref), signedCrc32(bytes, 0, bytes.length));
    sum += BigInt(statDigest(content, tree.statBlock(ref), tree.statAt(ref)) >>> 0);
  }
  return BigInt.asUintN(64, sum);
}

/** Checks the invariants of an idle tree. Returns the violations, or an empty list if there are none. */
export function treeFaults(tree: Tree): string[] {
  const { nodes, acls } = storageOf(tree);
  const faults: string[] = [];
  if (tree.digest() !== digestFromScratch(tree)) faults.push("the running digest is not that of the nodes");
  const aclIds = new Set<number>();
  for (const path of allPaths(tree)) {
    const aclId = nodes.aclId.get(tree.find(path));
    if (aclId !== openAclId) aclIds.add(aclId);
    if (acls.get(aclId).every((entry) => entry.perms === 0)) faults.push(`${path} has an ACL that is gone`);
    if (path === "") continue;
    const parent = path.slice(0, path.lastIndexOf("/"));
    const name = path.slice(parent.length + 1);
    if (tree.find(parent) === noNode) faults.push(`${path} has no parent`);
    else if (!childrenOf(tree, parent).includes(name)) faults.push(`the parent of ${path} does not know it`);
  }
  if (acls.size !== aclIds.size) faults.push(`${acls.size} ACL lists kept, ${aclIds.size} in use`);
  return faults;
}
