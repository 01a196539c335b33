import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { Stat } from "../../../protocol/records/client.ts";
import { aclEntries, type AclEntry } from "../../client/aclForm.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { NoAuthError, NoNodeError } from "../../client/zooKeeperErrors.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";

/** A copy of one of the observer's znodes. */
export interface Znode {
  readonly path: string;
  /** Null if the data is not compared. */
  readonly data: Uint8Array | null;
  readonly stat: Stat;
  readonly acl: readonly AclEntry[];
}

/** Returns null if the znode does not exist. Leaves out data that is longer than `dataBytesMax`. */
export function copyZnode(tree: Tree, path: string, dataBytesMax: number): Znode | null {
  const ref = tree.find(path);
  if (ref === noNode) return null;
  const writer = new JuteWriter(128);
  tree.writeStat(ref, writer);
  const stat = Stat.decode(writer.view());
  const data = stat.dataLength > dataBytesMax ? null : new Uint8Array(tree.data(ref) ?? []);
  return { path, data, stat, acl: aclEntries(tree.acl(ref)) };
}

/** Whether no transaction has changed a znode since it was copied. */
export function isUnchanged(tree: Tree, { path, stat }: Znode): boolean {
  const now = copyZnode(tree, path, -1)?.stat;
  return now !== undefined && isSameStat(stat, now) && stat.pzxid === now.pzxid;
}

/** Compares a znode with a server's. The result is `unknown` if its ACL hides it from the session. */
export async function compareZnode(
  own: Znode,
  zk: ZooKeeper,
  signal: AbortSignal,
): Promise<"same" | "different" | "unknown"> {
  const [access, content] = await Promise.all([
    zk.getAcl(own.path, { signal }).catch(classifyError),
    own.data === null ? ("hidden" as const) : zk.get(own.path, { signal }).catch(classifyError),
  ]);
  if (access === "missing" || content === "missing") return "different";
  if (access === "hidden") return "unknown";
  const isSameData =
    content === "hidden" || own.data === null || Buffer.compare(own.data, content.data) === 0;
  return isSameData && isSameStat(own.stat, access.stat) && isSameAcl(own.acl, access.acl)
    ? "same"
    : "different";
}

function classifyError(error: unknown): "missing" | "hidden" {
  if (error instanceof NoNodeError) return "missing";
  if (error instanceof NoAuthError) return "hidden";
  throw error;
}

/** A server replaces password hashes with `x` for a session without the ADMIN permission. */
function isSameAcl(own: readonly AclEntry[], other: readonly AclEntry[]): boolean {
  return (
    own.length === other.length &&
    own.every(({ scheme, id, perms }, i) => {
      const isMasked =
        scheme === "digest" && other[i].id === id.replace(/:[^\n\r\u0085\u2028\u2029]*/g, ":x");
      return scheme === other[i].scheme && perms === other[i].perms && (id === other[i].id || isMasked);
    })
  );
}

/** Apache's own servers disagree about pzxid after a snapshot (ZOOKEEPER-3125), so it is left out. */
const comparedFields = [
  "czxid",
  "mzxid",
  "ctime",
  "mtime",
  "version",
  "cversion",
  "aversion",
  "numChildren",
  "dataLength",
] as const;

function isSameStat(own: Stat, other: Record<keyof Stat, bigint | number>): boolean {
  const { ephemeralOwner } = other;
  // Some versions show the marks of containers and TTL nodes, which are negative, as owners.
  const isSameOwner =
    own.ephemeralOwner === ephemeralOwner || (own.ephemeralOwner === 0n && ephemeralOwner < 0n);
  return isSameOwner && comparedFields.every((field) => BigInt(own[field]) === BigInt(other[field]));
}
