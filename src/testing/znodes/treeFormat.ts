import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { decodeItem, encodeItem } from "../../client/recipes/queueItemCodec.ts";
import { decodeText } from "../../client/subtree/znodeSource.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isValidPath } from "../../util/znodePaths.ts";
import { toServerPath } from "../cluster/chroot.ts";
import { parseSessionId } from "../cluster/sessionIds.ts";

/**
 * A znode in a `TreeSpec`: either its data as a string, or an object for binary data, queue items and
 * ephemeral znodes.
 */
export type TreeEntry =
  | string
  | null
  | {
      /**
       * The data, if it is text. Null (for this field or the whole entry) means that the znode has no data,
       * which differs from "".
       */
      readonly data?: string | null;
      /** The base64-encoded data, if it is not text. */
      readonly base64?: string;
      /**
       * The text of a Curator queue item. `tree()` returns it alongside `base64`, and `load()` accepts it
       * without `base64`. Messages written with `putMulti` are separated by newlines.
       */
      readonly queueItem?: string;
      /** ID of the session that owns the znode. */
      readonly ephemeral?: string;
    };

/** Znodes keyed by path. */
export type TreeSpec = Record<string, TreeEntry>;

/** The parsed form of a `TreeEntry`. */
export interface ParsedEntry {
  readonly data: Uint8Array | null;
  /** The session that owns the znode, or 0 if it is not ephemeral. */
  readonly session: bigint;
}

/** Converts a znode to a `TreeEntry`. Null data is returned as "". */
export function toTreeEntry({ data, session }: ParsedEntry): TreeEntry {
  const text = data === null ? "" : decodeText(data);
  const binaryEntry = text === null && data !== null ? toBinaryEntry(data) : null;
  if (session === 0n) return binaryEntry ?? text;
  const ephemeral = formatHex(session);
  return binaryEntry === null ? { data: text, ephemeral } : { ...binaryEntry, ephemeral };
}

function toBinaryEntry(data: Uint8Array): { base64: string; queueItem?: string } {
  const base64 = Buffer.from(data).toString("base64");
  const queueItem = decodeQueueItem(data);
  return queueItem === null ? { base64 } : { base64, queueItem };
}

/** Returns the text of a queue item, or null if the data is not a queue item or its messages are not text. */
function decodeQueueItem(data: Uint8Array): string | null {
  const messages = decodeItem(data);
  if (messages.length === 0 || messages[0] === data) return null;
  const decodedMessages = messages.map(decodeText);
  return decodedMessages.includes(null) ? null : decodedMessages.join("\n");
}

/** Whether a path is reserved for the server. */
export function isReservedPath(path: string): boolean {
  return path === "/zookeeper" || path.startsWith("/zookeeper/");
}

/** Throws a `ZabraError` unless the value is a valid znode path. */
export function assertValidPath(path: unknown): asserts path is string {
  if (typeof path === "string" && isValidPath(path)) return;
  throw new ZabraError(`invalid znode path ${JSON.stringify(path)}`, `expected a path such as "/a/b"`);
}

/**
 * Parses a user-supplied tree and prefixes its paths with `root`. Throws a `ZabraError` that names the first
 * invalid entry.
 */
export function parseTree(input: unknown, root: string): Map<string, ParsedEntry> {
  // Reject iterables such as Map, whose entries are not stored as properties.
  if (typeof input !== "object" || input === null || Symbol.iterator in input)
    throw new ZabraError(
      `a tree must be an object keyed by path, such as {"/a":"text","/a/b":{"base64":"AAE="}}`,
    );
  const entries = new Map<string, ParsedEntry>();
  for (const [path, entry] of Object.entries(input)) {
    assertValidPath(path);
    const serverPath = toServerPath(root, path);
    if (isReservedPath(serverPath))
      throw new ZabraError(`${path} is reserved for the server`, "remove it from the tree");
    entries.set(serverPath, parseEntry(path, entry));
  }
  return entries;
}

const entryFields: ReadonlySet<string> = new Set(["data", "base64", "queueItem", "ephemeral"]);

function parseEntry(path: string, entry: unknown): ParsedEntry {
  if (typeof entry === "string") return { data: Buffer.from(entry), session: 0n };
  if (entry === null) return { data: null, session: 0n };
  const createError = (problem: string): ZabraError =>
    new ZabraError(`${path}: ${problem}`, `expected "text", {"base64":"…"} or {"data":"text"}`);
  if (typeof entry !== "object" || Array.isArray(entry))
    throw createError(`invalid entry ${JSON.stringify(entry)}`);
  const unknownField = Object.keys(entry).find((name) => !entryFields.has(name));
  if (unknownField !== undefined) throw createError(`unknown field ${JSON.stringify(unknownField)}`);
  const { data, base64, queueItem, ephemeral = "0x0" }: Record<string, unknown> = { ...entry };
  const session = tryParseSessionId(ephemeral);
  if (session === undefined) throw createError('"ephemeral" must be a session ID such as 0x1000a2b3c4d0000');
  if (data !== undefined && base64 !== undefined)
    throw createError('"data" and "base64" are mutually exclusive');
  if (base64 !== undefined) {
    if (typeof base64 !== "string" || !isBase64(base64)) throw createError("invalid base64 value");
    const bytes = Buffer.from(base64, "base64");
    if (queueItem !== undefined && queueItem !== decodeQueueItem(bytes))
      throw new ZabraError(`${path}: "queueItem" does not match "base64"`, "remove one of the two fields");
    return { data: bytes, session };
  }
  if (queueItem !== undefined) {
    if (typeof queueItem !== "string") throw createError('"queueItem" must be a string');
    if (data !== undefined) throw createError('"data" and "queueItem" are mutually exclusive');
    return { data: encodeItem(Buffer.from(queueItem)), session };
  }
  if (data === undefined || data === null) return { data: null, session };
  if (typeof data !== "string") throw createError('"data" must be a string');
  return { data: Buffer.from(data), session };
}

/**
 * Whether a string is valid base64, with or without padding. A trailing group of one character is invalid,
 * because it does not encode a full byte.
 */
function isBase64(text: string): boolean {
  return /^[\w+/-]*={0,2}$/.test(text) && text.replace(/(?<!=)=+$/, "").length % 4 !== 1;
}

/** Parses a session ID. A string of only digits is treated as hexadecimal, as in `sessions()`. */
function tryParseSessionId(value: unknown): bigint | undefined {
  try {
    return parseSessionId(value).at(-1);
  } catch {
    return undefined;
  }
}
