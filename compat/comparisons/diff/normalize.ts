import { createHash } from "node:crypto";
import { errorCodeName } from "../../../protocol/errorCodes.ts";
import { generateSessionPassword } from "../../../src/core/jvm/sessionPassword.ts";
import { connectCodec, eventCodec, getReplyCodec, type ReplyCodec } from "./replyCodecs.ts";
import type { Request } from "./steps.ts";
import type { ReceivedItem, StepTrace } from "./trace.ts";

const headerBytes = 16;
const maxDisplayBytes = 1024;
const eventNames = ["none", "NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"];

/**
 * The normalized transcript lines of one step, keyed by connection. Both servers must produce identical
 * lines.
 */
export type StepLines = ReadonlyMap<number, readonly string[]>;

/**
 * Converts one server's responses into lines that must be identical for both servers.
 * - Zxids are replaced by their rank within the sequence, and session IDs by their order of appearance.
 * - Passwords are reduced to whether they match their session, and timestamps to whether they fall within the
 *   step that produced their zxid.
 * - Children are sorted after a restart, because their order then depends on how they were loaded.
 *   `hasRestarted` indicates a restart before this sequence; the sequence may also contain one.
 * - `basePath`, the parent of the root, becomes `$B`.
 *
 * Everything else is shown as received. Raw bytes are included if they differ from what our encoder would
 * write for the decoded record.
 */
export function normalizeTrace(
  trace: readonly StepTrace[],
  basePath: string,
  hasRestarted = false,
): StepLines[] {
  const normalizer = new Normalizer(trace, hasRestarted);
  return trace.map(({ byConn }) => {
    const lines = new Map<number, string[]>();
    for (const [connId, receivedItems] of byConn)
      lines.set(
        connId,
        receivedItems.map((item) => normalizer.formatLine(item).replaceAll(basePath, "$B")),
      );
    return lines;
  });
}

class Normalizer {
  readonly #rankByZxid = new Map<bigint, number>();
  readonly #stepByZxid = new Map<bigint, StepTrace>();
  readonly #timeByZxid = new Map<bigint, bigint>();
  readonly #nameBySession = new Map<bigint, string>();
  readonly #hasRestarted: boolean;
  /** Whether the sequence's own subtree was reloaded by a server restart. */
  readonly #isRootReloaded: boolean;
  #shouldSortChildren = false;

  constructor(trace: readonly StepTrace[], hasRestarted: boolean) {
    this.#hasRestarted = hasRestarted;
    this.#isRootReloaded = trace.some(({ step }) => step.kind === "restart");
    const zxids = new Set<bigint>();
    for (const step of trace)
      for (const received of [...step.byConn.values()].flat()) this.#collectZxids(received, step, zxids);
    const sortedZxids = [...zxids].sort((a, b) => (a < b ? -1 : 1));
    sortedZxids.forEach((zxid, rank) => this.#rankByZxid.set(zxid, rank));
  }

  #collectZxids(received: ReceivedItem, step: StepTrace, zxids: Set<bigint>): void {
    if (received.kind === "closed" || received.kind === "silent") return;
    if (received.kind === "connect" || isCreateSessionReply(received)) return;
    const zxid = received.bytes.readBigInt64BE(4);
    if (zxid > 0n) {
      zxids.add(zxid);
      if (!this.#stepByZxid.has(zxid)) this.#stepByZxid.set(zxid, step);
    }
    if (received.kind === "reply") collectZxids(decodeBody(received.request, received.bytes).value, zxids);
  }

  formatLine(received: ReceivedItem): string {
    switch (received.kind) {
      case "closed":
        return "closed by the server";
      case "silent":
        return "no response";
      case "connect":
        return `connected ${this.#formatConnectResponse(received.bytes)}`;
      case "fence":
        return `fence zxid=${this.#formatZxid(received.bytes.readBigInt64BE(4))} ${received.bytes.toString("hex", 12)}`;
      case "event":
        return this.#formatEvent(received.bytes);
      case "reply":
        return this.#formatReply(received.request, received.bytes);
    }
  }

  #formatConnectResponse(bytes: Buffer): string {
    const readOnlySuffix = bytes.length === 36 ? "" : ` readOnly=${bytes.toString("hex", 36)}`;
    return this.#formatBody(connectCodec, bytes.subarray(0, 36)) + readOnlySuffix;
  }

  #formatEvent(bytes: Buffer): string {
    const type = bytes.length >= headerBytes + 4 ? bytes.readInt32BE(headerBytes) : 0;
    const header = this.#formatHeader(bytes);
    return `event ${eventNames[type] ?? type} ${header} ${this.#formatBody(eventCodec, bytes.subarray(headerBytes))}`;
  }

  #formatReply(request: Request, bytes: Buffer): string {
    if (request.op === "createSession") return `reply to createSession ${this.#formatConnectResponse(bytes)}`;
    const { value, isExact, body } = decodeBody(request, bytes);
    this.#shouldSortChildren = this.#isRootReloaded || (this.#hasRestarted && !isUnderRoot(request));
    const bodyText = value === undefined ? "" : ` ${this.#formatValue(value, "")}`;
    return `reply to ${request.op} ${this.#formatHeader(bytes)}${bodyText}${isExact ? "" : ` bytes=${body.toString("hex")}`}`;
  }

  #formatHeader(bytes: Buffer): string {
    const err = bytes.readInt32BE(12);
    return `xid=${bytes.readInt32BE(0)} zxid=${this.#formatZxid(bytes.readBigInt64BE(4))} err=${err === 0 ? 0 : errorCodeName(err)}`;
  }

  #formatBody(codec: ReplyCodec, bytes: Buffer): string {
    const { value, isExact } = tryDecode(codec, bytes);
    return `${this.#formatValue(value, "")}${isExact ? "" : ` bytes=${bytes.toString("hex")}`}`;
  }

  #formatValue(value: unknown, field: string, parentRecord: object = {}): string {
    if (typeof value === "bigint") return this.#formatLong(value, field, parentRecord);
    if (value instanceof Uint8Array)
      return field === "passwd" ? this.#formatPassword(value, parentRecord) : formatBytes(value);
    if (Array.isArray(value)) {
      const items = value.map((item) => this.#formatValue(item, field, parentRecord));
      if (this.#shouldSortChildren && (field === "children" || field === "ephemerals")) items.sort();
      return `[${items.join(", ")}]`;
    }
    if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "undefined";
    const fields = Object.entries(value).map(
      ([name, item]) => `${name}=${this.#formatValue(item, name, value)}`,
    );
    return `{${fields.join(" ")}}`;
  }

  #formatLong(value: bigint, field: string, parentRecord: object): string {
    switch (field) {
      case "czxid":
      case "mzxid":
      case "pzxid":
        return this.#formatZxid(value);
      case "ctime":
        return this.#formatTime(value, "czxid" in parentRecord ? parentRecord.czxid : null);
      case "mtime":
        return this.#formatTime(value, "mzxid" in parentRecord ? parentRecord.mzxid : null);
      case "ephemeralOwner":
      case "sessionId":
        return this.#formatSession(value);
      default:
        return String(value);
    }
  }

  #formatZxid(zxid: bigint): string {
    const rank = this.#rankByZxid.get(zxid);
    return rank === undefined ? String(zxid) : `#${rank}`;
  }

  #formatSession(id: bigint): string {
    if (id === 0n) return "0";
    const name = this.#nameBySession.get(id) ?? `S${this.#nameBySession.size}`;
    this.#nameBySession.set(id, name);
    return name;
  }

  #formatPassword(password: Uint8Array, parentRecord: object): string {
    const id =
      "sessionId" in parentRecord && typeof parentRecord.sessionId === "bigint" ? parentRecord.sessionId : 0n;
    const isMatch = id !== 0n && Buffer.compare(password, generateSessionPassword(id)) === 0;
    return isMatch ? "of-session" : Buffer.from(password).toString("hex");
  }

  /**
   * Normalizes a timestamp relative to its transaction. The timestamp must be the same wherever that zxid
   * appears, and must fall within the step that produced the zxid.
   */
  #formatTime(timestampMs: bigint, zxid: unknown): string {
    if (timestampMs === 0n || typeof zxid !== "bigint") return String(timestampMs);
    const previousMs = this.#timeByZxid.get(zxid);
    this.#timeByZxid.set(zxid, timestampMs);
    const label =
      previousMs === undefined || previousMs === timestampMs
        ? "t"
        : previousMs < timestampMs
          ? "later-t"
          : "earlier-t";
    const step = this.#stepByZxid.get(zxid);
    if (step === undefined) return `${label}${this.#formatZxid(zxid)}`;
    const prefix = timestampMs < step.startMs ? "before-" : timestampMs > step.endMs ? "after-" : "";
    return `${prefix}${label}${this.#formatZxid(zxid)}`;
  }
}

/** Formats data for display. Long data is reduced to its length and hash. */
function formatBytes(value: Uint8Array): string {
  if (value.length <= maxDisplayBytes) return JSON.stringify(Buffer.from(value).toString("latin1"));
  return `${value.length} bytes with SHA-1 ${createHash("sha1").update(value).digest("hex")}`;
}

/** Checks whether a request accesses only nodes under the sequence's root. */
function isUnderRoot(request: Request): boolean {
  if (request.op === "multiRead") return request.ops.every((op) => isUnderRoot(op));
  return "path" in request && request.path !== null && request.path.startsWith("$R");
}

function isCreateSessionReply(received: ReceivedItem): boolean {
  return received.kind === "reply" && received.request.op === "createSession";
}

interface DecodeResult {
  /** The decoded record, or undefined if the body is missing or cannot be decoded. */
  readonly value: unknown;
  /** Whether re-encoding `value` reproduces the received bytes. */
  readonly isExact: boolean;
}

function decodeBody(request: Request, bytes: Buffer): DecodeResult & { readonly body: Buffer } {
  const body = bytes.subarray(headerBytes);
  const codec = getReplyCodec(request);
  if (body.length === 0 || codec === null) return { value: undefined, isExact: body.length === 0, body };
  return { ...tryDecode(codec, body), body };
}

function tryDecode(codec: ReplyCodec, bytes: Buffer): DecodeResult {
  try {
    const value = codec.decode(bytes);
    return { value, isExact: Buffer.compare(codec.encode(value), bytes) === 0 };
  } catch {
    return { value: undefined, isExact: false };
  }
}

const zxidFields = new Set(["czxid", "mzxid", "pzxid"]);

function collectZxids(value: unknown, zxids: Set<bigint>): void {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const [field, item] of Object.entries(value)) {
    if (typeof item === "bigint" && zxidFields.has(field) && item > 0n) zxids.add(item);
    else collectZxids(item, zxids);
  }
}
