import type { ACL } from "../../../protocol/records/client.ts";
import { formatPerms, isSameAcl, parsePermLetter } from "../../core/auth/aclFormat.ts";
import { limitNodeName, statNodeName } from "../../core/tree/quota/statsTrack.ts";
import { maxTtlMs } from "../../core/tree/znode/ephemeralOwner.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { LargeMap, LargeSet } from "../../util/largeCollections.ts";
import { getChildPath, getParentPath, isValidPath } from "../../util/znodePaths.ts";
import { toClientPath } from "../chroot.ts";
import { openAcl } from "./batchOps.ts";
import type { DesiredState, PreservedField } from "./diff.ts";
import {
  builtinPaths,
  isQuotaPath,
  isQuotaStatsPath,
  isServerManaged,
  quotaRoot,
  withQuotaRoot,
} from "./systemPaths.ts";
import {
  decodeText,
  emptyZnode,
  listMissingPaths,
  walkZnodes,
  type Znode,
  type ZnodeSource,
} from "./znodeSource.ts";

/**
 * Stores the znodes parsed from an import file, parents first. Must initially contain `/`, `/zookeeper` and
 * the quota root.
 */
export interface ZnodeStore {
  has(path: string): boolean;
  /** Adds a znode, or replaces a built-in znode such as `/`. */
  put(path: string, znode: Znode): void;
}

const aclOnly: readonly PreservedField[] = ["acl"];

/** Builds a tree from the lines of an export, in file order. */
export class ImportTreeBuilder {
  readonly #store: ZnodeStore;
  readonly #codec: ByteCodec;
  /** Paths that exist only as ancestors and have no line in the import file. */
  readonly #implicitPaths = new LargeSet<string>();
  /** Has no entry for the most common line, which has data and no ACL. */
  readonly #preservedFields = new LargeMap<string, readonly PreservedField[]>();

  readonly #chroot: string;

  /** @param chroot Is prepended to each path. */
  constructor(store: ZnodeStore, codec: ByteCodec, chroot = "") {
    this.#chroot = chroot;
    this.#store = store;
    this.#codec = codec;
    for (const path of builtinPaths) this.#implicitPaths.add(path);
  }

  /**
   * Parses a JSON value and adds its znode to the store. Throws an `InvalidLineError` if it is invalid.
   */
  add(line: string): void {
    const znodeLine = parseLine(line, this.#codec);
    const { data, acl, isContainer, ttlMs, nextSequence, preservedFields } = znodeLine;
    if (this.#chroot !== "" && isQuotaPath(znodeLine.path) && znodeLine.path.endsWith(`/${limitNodeName}`))
      throw new InvalidLineError("a quota cannot be imported under a chroot; remove this line");
    const path = znodeLine.path === "/" ? this.#chroot || "/" : this.#chroot + znodeLine.path;
    if (isServerManaged(path) || isQuotaStatsPath(path))
      throw new InvalidLineError(`${path} is managed by the server; remove this line`);
    const exists = this.#store.has(path);
    if (exists && !this.#implicitPaths.has(path))
      throw new InvalidLineError(`duplicate path ${path}; remove one of the lines`);
    if (exists && !builtinPaths.has(path))
      throw new InvalidLineError(`${path} must precede its descendants; move this line up`);
    this.#ensureAncestors(getParentPath(path));
    if (preservedFields !== aclOnly) this.#preservedFields.set(path, preservedFields);
    this.#implicitPaths.delete(path);
    const kind = exists ? "void" : isContainer ? "container" : ttlMs === 0 ? "void" : "ttl";
    this.#store.put(path, { ...emptyZnode, data, acl, kind, ttlMs, created: nextSequence });
    // Also create the stats znode, because the server tracks quota usage only if that znode exists.
    if (path.startsWith(`${quotaRoot}/`) && path.endsWith(`/${limitNodeName}`)) {
      const statsZnode = { ...emptyZnode, data: this.#codec.encodeUtf8("count=0,bytes=0") };
      this.#store.put(`${getParentPath(path)}/${statNodeName}`, statsZnode);
    }
  }

  #ensureAncestors(path: string): void {
    for (const ancestor of listMissingPaths(this.#store, path)) {
      this.#store.put(ancestor, emptyZnode);
      this.#implicitPaths.add(ancestor);
    }
  }

  /** Returns the desired state described by the imported lines. `tree` must be a view of the store. */
  toDesiredState<Source>(tree: Source): DesiredState<Source> {
    return {
      tree,
      path: this.#chroot || "/",
      shouldPrune: false,
      isAncestorOnly: (path) => this.#implicitPaths.has(path),
      getPreservedFields: (path) => this.#preservedFields.get(path) ?? aclOnly,
    };
  }
}

/** Built-in znodes that are not exported, because they exist on every server and are never modified. */
const unexportedPaths: ReadonlySet<string> = new Set(["/zookeeper", quotaRoot]);

export interface ExportOptions {
  /** Is removed from each path. Quotas are outside a chroot, so they are omitted. */
  readonly chroot?: string;
  /** Whether to omit everything except paths, data and ACLs. */
  readonly isStable?: boolean;
}

/**
 * Yields the export lines for a znode, its descendants and their quotas. The order depends only on the paths,
 * and parents precede their children.
 *
 * @param onSkipped Called for each ephemeral znode, which is not exported.
 */
export function* exportLines(
  tree: ZnodeSource,
  path: string,
  onSkipped: (path: string) => void,
  codec: ByteCodec,
  { chroot = "", isStable = false }: ExportOptions = {},
): Generator<string, undefined> {
  const hasQuotas = chroot === "" && !isStable;
  const isExcluded = (znodePath: string): boolean =>
    isServerManaged(znodePath) || (!hasQuotas && isQuotaPath(znodePath));
  for (const root of withQuotaRoot(path))
    for (const [znodePath, znode] of walkZnodes(tree, root, isExcluded)) {
      if (unexportedPaths.has(znodePath) || isQuotaStatsPath(znodePath)) continue;
      const { kind, data, acl, created } = znode;
      const clientPath = toClientPath(znodePath, chroot);
      if (kind === "normal") onSkipped(clientPath);
      else if (isStable) yield formatLine(clientPath, { ...emptyZnode, data, acl }, 0, codec);
      else
        yield formatLine(
          clientPath,
          znode,
          created > 0 ? countPersistentChildren(tree, znodePath) : 0,
          codec,
        );
    }
}

/** Returns the number of non-ephemeral children of a znode. */
export function countPersistentChildren(tree: ZnodeSource, path: string): number {
  let count = 0;
  for (const name of tree.listChildren(path)) {
    const child = getChildPath(path, name);
    if (tree.isPersistent(child) && !unexportedPaths.has(child)) count++;
  }
  return count;
}

/** A znode parsed from one line of an export file. */
export interface ZnodeLine {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: ACL[];
  readonly isContainer: boolean;
  /** 0 if the znode has no TTL. */
  readonly ttlMs: number;
  /**
   * The sequence number of the next sequential child. On import, the counter is at least the number of
   * children in the export.
   */
  readonly nextSequence: number;
  /** The fields that the line omits, and that an existing znode therefore keeps. */
  readonly preservedFields: readonly PreservedField[];
}

/** Conversions between bytes and strings, implemented for Node and for browsers. */
export interface ByteCodec {
  encodeUtf8(text: string): Uint8Array;
  toBase64(bytes: Uint8Array): string;
  /** May return arbitrary bytes if the string is not valid base64. */
  fromBase64(text: string): Uint8Array;
}

/**
 * Returns the export line for a znode, without a line terminator. Fields with default values are omitted.
 *
 * @param childCount Number of exported children. Importing each child advances the sequence counter by one.
 */
export function formatLine(path: string, znode: Znode, childCount: number, codec: ByteCodec): string {
  const { data, acl, kind, ttlMs, created: nextSequence } = znode;
  const text = data === null ? null : decodeText(data);
  const fields = {
    path,
    ...(text === null && data !== null ? { base64: codec.toBase64(data) } : { data: text }),
    ...(acl.length === 0 || isSameAcl(acl, openAcl) ? {} : { acl: acl.map(formatAclEntry) }),
    ...(kind === "container" ? { container: true } : {}),
    ...(kind === "ttl" ? { ttlMs } : {}),
    ...(nextSequence > childCount ? { next: nextSequence } : {}),
  };
  // Escape invisible characters to make the file readable. This does not change the parsed JSON value.
  return escapeInvisible(JSON.stringify(fields));
}

/** Formats an ACL entry as `scheme:id:permissions`. */
export function formatAclEntry({ perms, id }: ACL): string {
  return `${id.scheme}:${id.id}:${formatPerms(perms)}`;
}

const fieldNames: ReadonlySet<string> = new Set([
  "path",
  "data",
  "base64",
  "acl",
  "container",
  "ttlMs",
  "next",
]);

/** Maximum depth of a path. The cost of creating its ancestors grows with the square of the depth. */
const maxDepth = 32_768;

/** Thrown for an invalid line in an import file. The message describes the problem and how to fix it. */
export class InvalidLineError extends Error {}

/** Parses a line. Throws an `InvalidLineError` if it is invalid. */
export function parseLine(line: string, codec: ByteCodec): ZnodeLine {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    throw new InvalidLineError(
      `${quoteValue(line)} is not valid JSON; expected a line such as {"path":"/a","data":"text"}`,
    );
  }
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new InvalidLineError(
      `${quoteValue(line)} is not a JSON object; expected a line such as {"path":"/a","data":"text"}`,
    );
  const fields: Readonly<Record<string, unknown>> = { ...value };
  const unknownField = Object.keys(fields).find((name) => !fieldNames.has(name));
  if (unknownField !== undefined)
    throw new InvalidLineError(
      `unknown field ${JSON.stringify(unknownField)}; valid fields are ${[...fieldNames].join(", ")}`,
    );
  const { path, container = false, ttlMs = 0, next = 0 } = fields;
  if (typeof path !== "string" || !isValidPath(path))
    throw new InvalidLineError(`invalid path ${quoteValue(path)}; expected a znode path such as "/a/b"`);
  if (path.length > maxDepth && path.split("/", maxDepth + 2).length > maxDepth + 1)
    throw new InvalidLineError(`the path exceeds the limit of ${maxDepth} levels; shorten it`);
  if (typeof container !== "boolean")
    throw new InvalidLineError(`invalid container value ${quoteValue(container)}; set it to true or omit it`);
  if (!isIntegerUpTo(ttlMs, Number(maxTtlMs)) || (container && ttlMs !== 0))
    throw new InvalidLineError(
      `invalid ttlMs ${quoteValue(ttlMs)}; expected milliseconds as an integer (a container cannot ` +
        "have a TTL)",
    );
  if (!isIntegerUpTo(next, 2 ** 31 - 1))
    throw new InvalidLineError(
      `invalid next value ${quoteValue(next)}; expected the next sequence number, such as 42`,
    );
  const { data, base64, acl } = fields;
  if ([data, acl].flat().some((text) => typeof text === "string" && /\p{Cs}/u.test(text)))
    throw new InvalidLineError("a lone surrogate is not valid text; complete the \\u pair, or use base64");
  const isPartial = data === undefined && base64 === undefined;
  const znodeLine: ZnodeLine = {
    path,
    data: parseData(fields, codec),
    acl: parseAcl(acl),
    isContainer: container,
    ttlMs,
    nextSequence: next,
    preservedFields: acl === undefined ? (isPartial ? ["data", "acl"] : aclOnly) : isPartial ? ["data"] : [],
  };
  // JSON.parse keeps only the last value of a repeated field. Each field has one colon outside strings.
  if (line.replace(/\\./g, "").replace(/"[^"]*"|[^":]+/g, "").length > Object.keys(fields).length)
    throw new InvalidLineError("a field appears twice; write one object for each znode");
  return znodeLine;
}

function isIntegerUpTo(value: unknown, max: number): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max;
}

function parseData({ data, base64 }: Readonly<Record<string, unknown>>, codec: ByteCodec): Uint8Array | null {
  if (base64 === undefined) {
    if (data === undefined || data === null) return null;
    if (typeof data === "string") return codec.encodeUtf8(data);
    throw new InvalidLineError(
      `invalid data ${quoteValue(data)}; use a string, or use the base64 field instead`,
    );
  }
  if (data !== undefined)
    throw new InvalidLineError("data and base64 are mutually exclusive; remove one of them");
  const bytes = typeof base64 === "string" ? codec.fromBase64(base64) : null;
  if (bytes === null || codec.toBase64(bytes) !== base64)
    throw new InvalidLineError(`invalid or truncated base64 value ${quoteValue(base64)}`);
  return bytes;
}

function parseAcl(acl: unknown): ACL[] {
  if (acl === undefined) return openAcl;
  const hint = 'expected an array such as ["world:anyone:r","digest:bob:aGFzaA==:cdrwa"]';
  if (!Array.isArray(acl) || acl.length === 0)
    throw new InvalidLineError(`invalid acl ${quoteValue(acl)}; ${hint}`);
  return acl.map((entry: unknown) => {
    const aclEntry = typeof entry === "string" ? parseAclEntry(entry) : null;
    if (aclEntry === null) throw new InvalidLineError(`invalid acl entry ${quoteValue(entry)}; ${hint}`);
    return aclEntry;
  });
}

/** Parses `scheme:id:permissions`. Returns null for any other input. */
export function parseAclEntry(text: string): ACL | null {
  const match = /^([^:]+):([\s\S]*):([cdrwa]*)$/.exec(text);
  if (match === null) return null;
  const [, scheme, id, letters] = match;
  return {
    perms: Array.from(letters, parsePermLetter).reduce((perms, bit) => perms | bit, 0),
    id: { scheme, id },
  };
}

/** Quotes and truncates a value for use in a message. */
function quoteValue(value: unknown): string {
  let valueCount = 0;
  // Skip what would be truncated, because deep nesting would overflow the stack.
  const skipExcess = (_key: string, nested: unknown): unknown => (++valueCount > 60 ? null : nested);
  const text = typeof value === "string" ? value : (JSON.stringify(value, skipExcess) ?? "missing");
  return escapeInvisible(JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text));
}
