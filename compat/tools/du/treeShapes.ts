import type { ACL } from "../../../protocol/records/client.ts";

/** A way to arrange znodes below `/t`. The znodes are created in the order of their indexes. */
export interface TreeShape {
  getPath(index: number): string;
  /** Returns the ACL of a znode. The default is the open ACL. */
  getAcl?(index: number): ACL[];
  /** Whether an anonymous client may not read the znode, which must be a leaf. */
  isUnreadable?(index: number): boolean;
}

export const openAcl: ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

const parentCount = 1000;
const chainCount = 10_000;
const aclCount = 20_000;

/** Neighboring znodes have different parents, so that a scan gains little from caching the last parent. */
function getWidePath(index: number): string {
  return index < parentCount ? `/t/${index}` : `/t/${index % parentCount}/${index}`;
}

function isUnreadable(index: number): boolean {
  return index >= parentCount && index % 10 === 0;
}

/** Returns one of many ACLs, in which only the last entry can match an anonymous client. */
function getAcl(index: number): ACL[] {
  const id = index % aclCount;
  const entries = [1, 2, 3].flatMap((i) => [
    { perms: 31, id: { scheme: "ip", id: `10.${i}.${id >> 8}.${id & 255}/32` } },
    { perms: 31, id: { scheme: "digest", id: `user${id}-${i}:${"A".repeat(27)}=` } },
  ]);
  return isUnreadable(index) ? entries : [...entries, ...openAcl];
}

export const treeShapes: Readonly<Record<string, TreeShape>> = {
  // One parent. The short paths give the most znodes per page.
  flat: { getPath: (index) => `/t/${index.toString(36)}` },
  wide: { getPath: getWidePath },
  // A million znodes make chains of 100 levels.
  deep: { getPath: (index) => `/t/${index % chainCount}${"/d".repeat(Math.floor(index / chainCount))}` },
  acls: { getPath: getWidePath, getAcl, isUnreadable },
};
