import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ACL, Stat } from "../../../protocol/records/client.ts";
import { decodeUtf8, encodeUtf8 } from "../../core/auth/utf8AndLatin1.ts";
import { noNode, type NodeRef } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { readTtlMs, type OwnerKind } from "../../core/tree/znode/ephemeralOwner.ts";
import { StatOffset } from "../../core/tree/znode/statLayout.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";

/**
 * Control characters that indicate binary data. Checking for valid UTF-8 is not enough, because
 * binary-encoded numbers often pass that check.
 */
// oxlint-disable-next-line no-control-regex
const controlCharPattern = /[\0-\x08\x0b\x0c\x0e-\x1f]/;
const replacementChar = "\ufffd";

/** Number of leading bytes to check first, which is enough to detect most binary data. */
const sniffBytes = 1024;

function hasTextPrefix(data: Uint8Array): boolean {
  let end = sniffBytes;
  // Back up to a character boundary. A character has at most three continuation bytes.
  while (end > sniffBytes - 3 && data[end] >> 6 === 2) end--;
  return decodeText(data.subarray(0, end)) !== null;
}

/**
 * Decodes data as UTF-8 text. Returns null if the data is invalid UTF-8 or contains control characters other
 * than tab, CR and LF.
 */
export function decodeText(data: Uint8Array): string | null {
  if (data.length > sniffBytes && !hasTextPrefix(data)) return null;
  const text = decodeUtf8(data);
  if (controlCharPattern.test(text)) return null;
  // The decoder substitutes U+FFFD for invalid UTF-8, but the data may also contain that character
  // legitimately.
  return text.includes(replacementChar) && !isSameData(encodeUtf8(text), data) ? null : text;
}

export function isSameData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** A znode's data, ACL and metadata, as returned by a `ZnodeSource`. */
export interface Znode {
  /** A view of the tree's memory, valid until the tree is next modified. */
  readonly data: Uint8Array | null;
  readonly acl: readonly ACL[];
  /** `void` is a regular persistent znode, and `normal` is an ephemeral znode. */
  readonly kind: OwnerKind;
  /** The ID of the owning session, or 0 if the znode is not ephemeral. */
  readonly session: bigint;
  /** The TTL of a TTL node, in ms. */
  readonly ttlMs: number;
  readonly version: number;
  /** Number of changes to the ACL. */
  readonly aversion: number;
  /** Number of children ever created, which is also the next sequence number. */
  readonly created: number;
}

/** Read-only access to znodes by path, backed by a server's tree or by the part that a client has read. */
export interface ZnodeSource {
  has(path: string): boolean;
  get(path: string): Znode | undefined;
  /** Returns true if the znode exists and is not ephemeral. */
  isPersistent(path: string): boolean;
  /** Returns the names of the children in arbitrary order, in an array that the caller may modify. */
  listChildren(path: string): string[];
}

/** Returns a `ZnodeSource` that is a live view of a server's tree. */
export function createZnodeSource(tree: Tree): ZnodeSource {
  return {
    has: (path) => tree.find(path) !== noNode,
    get(path) {
      const ref = tree.find(path);
      return ref === noNode ? undefined : readStoredZnode(tree, ref);
    },
    isPersistent(path) {
      const ref = tree.find(path);
      return ref !== noNode && tree.getOwnerKind(ref) !== "normal";
    },
    listChildren(path) {
      const ref = tree.find(path);
      return ref === noNode || tree.getChildCount(ref) === 0 ? [] : readChildNames(tree, ref);
    },
  };
}

/** A persistent znode with no data and an open ACL. */
export const emptyZnode: Znode = {
  data: null,
  acl: [],
  kind: "void",
  session: 0n,
  ttlMs: 0,
  version: 0,
  aversion: 0,
  created: 0,
};

/**
 * Returns the number of children ever created under a znode, which is also the next sequence number. Uses an
 * unsigned shift, because `cversion` counts both creates and deletes and can overflow after 2^30 children.
 */
export function computeNextSequence({ cversion, numChildren }: Stat): number {
  return (cversion + numChildren) >>> 1;
}

const maxChildNamesBytes = 2 ** 31 - 1;

/**
 * Maximum amount by which a child's ten-digit suffix may exceed the parent's counter and still be treated as
 * a sequence number. A larger suffix may be an ID or a timestamp, and advancing the counter that far would be
 * expensive.
 */
const maxSequenceGap = 2000;

/**
 * Returns the minimum value that the parent's sequence counter needs once `child` exists, or 0 if `child` has
 * no sequence suffix. With a lower value, sequential creates would eventually collide with `child` and keep
 * failing.
 *
 * @param nextSequence The parent's current sequence counter.
 */
export function computeSequenceAfterChild(child: string, nextSequence: number): number {
  const digits = /\d{10}$/.exec(child)?.[0];
  if (digits === undefined) return 0;
  const minSequence = Number(digits) + 1;
  return minSequence - nextSequence > maxSequenceGap ? 0 : minSequence;
}

/**
 * Visits a znode and all its descendants, parents first. Subtrees for which `isExcluded` returns true are
 * skipped. The tree must not be modified during the iteration.
 */
export function* walkZnodes(
  znodes: ZnodeSource,
  root: string,
  isExcluded: (path: string) => boolean = () => false,
): Generator<[path: string, znode: Znode]> {
  const stack = [root];
  for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
    const znode = znodes.get(path);
    if (znode === undefined || isExcluded(path)) continue;
    yield [path, znode];
    for (const name of znodes.listChildren(path).sort().reverse()) stack.push(getChildPath(path, name));
  }
}

/** Returns those of a path and its ancestors that do not exist, parents first. */
export function listMissingPaths(znodes: Pick<ZnodeSource, "has">, path: string): string[] {
  const paths: string[] = [];
  for (let next = path; !znodes.has(next); next = getParentPath(next)) paths.push(next);
  return paths.reverse();
}

/** Like `walkZnodes`, but over a server's tree. */
export function walkTree(
  tree: Tree,
  root: string,
  isExcluded?: (path: string) => boolean,
): Generator<[path: string, znode: Znode]> {
  return walkZnodes(createZnodeSource(tree), root, isExcluded);
}

/** Reads the znode at `ref` from a server's tree. */
export function readStoredZnode(tree: Tree, ref: NodeRef): Znode {
  const statBlock = tree.getStatBlock(ref);
  const statOffset = tree.getStatOffset(ref);
  const kind = tree.getOwnerKind(ref);
  const ownerOffset = statOffset + StatOffset.ephemeralOwner;
  return {
    data: tree.getData(ref),
    acl: tree.getAcl(ref),
    kind,
    session: kind === "normal" ? statBlock.getLong(ownerOffset) : 0n,
    ttlMs: kind === "ttl" ? readTtlMs(statBlock, ownerOffset) : 0,
    version: statBlock.getInt(statOffset + StatOffset.version),
    aversion: statBlock.getInt(statOffset + StatOffset.aversion),
    created: statBlock.getInt(statOffset + StatOffset.cversion),
  };
}

/** Returns the names of the children in unspecified order. */
export function readChildNames(tree: Tree, ref: NodeRef): string[] {
  const writer = new JuteWriter();
  tree.writeChildren(ref, writer);
  const reader = new JuteReader(writer.view(), 0, writer.length, maxChildNamesBytes);
  return Array.from({ length: reader.readVectorCount(4) }, () => reader.readString() ?? "");
}

/**
 * Returns true if the ACL is redacted. Servers replace password hashes with `x` for clients without the admin
 * permission.
 */
export function isRedactedAcl(acl: readonly ACL[]): boolean {
  return acl.some(({ id }) => id.scheme === "digest" && id.id?.endsWith(":x") === true);
}
