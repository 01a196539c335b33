import { ErrorCode } from "../../../../protocol/errors.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Stat } from "../../../../protocol/records/client.ts";
import { isServerOwned, worldMay, type ReferenceTree, type Znode } from "./referenceTree.ts";

/** The combined fields of all replies that describe a znode. */
export interface ShownZnode {
  readonly data?: Uint8Array | null;
  readonly stat?: Stat;
  readonly children?: readonly (string | null)[] | null;
  readonly totalNumber?: number;
}

/** Request types that read a single znode. */
export const znodeReadTypes: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getACL,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getAllChildrenNumber,
]);

/** Returns how a reply differs from the znode at `zxid`, or null if they match exactly. */
export function compareRead(
  tree: ReferenceTree,
  path: string,
  zxid: bigint,
  err: number,
  shown: ShownZnode | null,
): string | null {
  if (isServerOwned(path)) return null;
  const znode = tree.get(path, zxid);
  if (err === ErrorCode.NONODE) return znode === null ? null : "is missing";
  if (err === ErrorCode.NOAUTH) return znode !== null && !worldMay(znode, Perms.READ) ? null : "is forbidden";
  if (err !== 0 || shown === null) return null;
  if (znode === null) return "exists";
  const { data, stat, children, totalNumber } = shown;
  if (data !== undefined && !isSameData(data, znode.data)) return "has other data";
  if (children !== undefined) {
    const names = new Set(children);
    const isSame = [...names].every((name) => tree.get(`${path}/${name}`, zxid) !== null);
    if (!isSame || names.size !== znode.numChildren || names.size !== children?.length)
      return `has the children ${children?.join(" ")}`;
  }
  if (totalNumber !== undefined) {
    const descendants = tree.paths(zxid).filter((other) => other.startsWith(`${path}/`));
    if (totalNumber !== descendants.length) return `has ${totalNumber} descendants`;
  }
  return stat === undefined ? null : compareStat(stat, znode);
}

function compareStat(stat: Stat, znode: Znode): string | null {
  for (const field of ["czxid", "mzxid", "pzxid", "version", "aversion", "numChildren"] as const)
    if (stat[field] !== znode[field]) return `has the ${field} ${stat[field]}, not ${znode[field]}`;
  if (stat.cversion !== znode.createdChildren * 2 - znode.numChildren)
    return `has the cversion ${stat.cversion}`;
  if (stat.dataLength !== (znode.data?.length ?? 0)) return `has the dataLength ${stat.dataLength}`;
  const hasPlainOwner = znode.kind === "ephemeral" || znode.kind === "persistent";
  return hasPlainOwner && stat.ephemeralOwner !== znode.owner ? "has another ephemeralOwner" : null;
}

function isSameData(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0;
}
