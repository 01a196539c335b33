import { createHash } from "node:crypto";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { Stat } from "../../../protocol/records/client.ts";
import { aclEntries, type AclEntry } from "../../client/aclForm.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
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

/** Copies a znode, omitting data longer than `dataBytesMax`. Returns null if the znode does not exist. */
export function copyZnode(tree: Tree, path: string, dataBytesMax: number): Znode | null {
  const ref = tree.find(path);
  if (ref === noNode) return null;
  const writer = new JuteWriter(128);
  tree.writeStat(ref, writer);
  const stat = Stat.decode(writer.view());
  const data = stat.dataLength > dataBytesMax ? null : new Uint8Array(tree.data(ref) ?? []);
  return { path, data, stat, acl: aclEntries(tree.acl(ref)) };
}

/** Returns whether a znode is unchanged since it was copied. */
export function isUnchanged(tree: Tree, { path, stat }: Znode): boolean {
  const now = copyZnode(tree, path, -1)?.stat;
  return now !== undefined && isSameStat(stat, now) && stat.pzxid === now.pzxid;
}

/**
 * The result of comparing a znode with a server's copy:
 * - `partial`: the visible parts are equal, but the server withholds the data or a password hash.
 * - `hidden`: the server denies access, which may be consistent with the observer's ACL.
 */
export type ZnodeResult = "same" | "partial" | "hidden" | "different";

/** Returns the identities that a session has on every server, as `scheme:id`. */
export function knownIdentities({ auth = [] }: ConnectOptions): ReadonlySet<string> {
  const digestIds = auth
    .filter(({ scheme }) => scheme === "digest")
    .map((entry) => Buffer.from(entry.auth))
    // The hash of non-ASCII credentials depends on the server's charset.
    .filter((bytes) => bytes.every((byte) => byte < 0x80))
    .map(
      (bytes) =>
        `digest:${bytes.toString().split(":")[0]}:${createHash("sha1").update(bytes).digest("base64")}`,
    );
  return new Set(["world:anyone", ...digestIds]);
}

/**
 * Compares a znode with a server's copy.
 *
 * @param identities See `knownIdentities`. Other identities, such as a superuser, may be valid on only some
 *   servers.
 */
export async function compareZnode(
  own: Znode,
  zk: ZooKeeper,
  identities: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<ZnodeResult> {
  const [access, content] = await Promise.all([
    zk.getAcl(own.path, { signal }).catch(classifyError),
    own.data === null ? null : zk.get(own.path, { signal }).catch(classifyError),
  ]);
  if (access === "missing" || content === "missing") return "different";
  if (access === "hidden") {
    const isGranted = own.acl.some(
      ({ scheme, id, perms }) => /[ra]/.test(perms) && identities.has(`${scheme}:${id}`),
    );
    return isGranted ? "different" : "hidden";
  }
  const isSameData =
    content === null ||
    content === "hidden" ||
    own.data === null ||
    Buffer.compare(own.data, content.data) === 0;
  if (!isSameData || !isSameStat(own.stat, access.stat) || !isSameAcl(own.acl, access.acl))
    return "different";
  const isMasked = access.acl.some(({ scheme, id }) => scheme === "digest" && id.endsWith(":x"));
  return isMasked || content === "hidden" ? "partial" : "same";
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

/** Excludes pzxid, on which even Apache ZooKeeper servers can disagree after a snapshot (ZOOKEEPER-3125). */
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
  // Some ZooKeeper versions expose the negative markers for containers and TTL nodes as the ephemeral owner.
  const isSameOwner =
    own.ephemeralOwner === ephemeralOwner || (own.ephemeralOwner === 0n && ephemeralOwner < 0n);
  return isSameOwner && comparedFields.every((field) => BigInt(own[field]) === BigInt(other[field]));
}
