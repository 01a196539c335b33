import { CreateMode, Xid } from "../../../protocol/flags.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { requestBodyOf } from "../../../protocol/records/bodiesByOpcode.ts";
import {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  WatcherEvent,
} from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import type { AskedPath } from "./faultForm.ts";
import { opNameOf, type OpName } from "./opNames.ts";

/** The fields of a request that are visible to tests. */
export interface AskedRequest {
  readonly xid: number;
  /** Null for a request type that clients are not allowed to send. */
  readonly op: OpName | null;
  readonly paths: readonly AskedPath[];
  /** Paths on which the request sets a watch if it succeeds. */
  readonly watched: readonly string[];
  /** The session that a ConnectRequest tries to resume, or 0 in all other cases. */
  readonly sessionId: bigint;
}

/**
 * Parses a request without its length prefix. A malformed request is reported with no paths. It is still
 * forwarded unchanged, so the server handles it as usual.
 */
export function readRequest(bytes: Uint8Array, isFirst: boolean): AskedRequest {
  const reader = new JuteReader(bytes, 0, bytes.length, Infinity);
  const asked = { xid: 0, op: null, paths: [], watched: [], sessionId: 0n };
  if (isFirst)
    return { ...asked, op: "connect", sessionId: orElse(() => ConnectRequest.read(reader).sessionId, 0n) };
  if (bytes.length < 8) return asked;
  const xid = reader.readInt();
  const type = reader.readInt();
  return { ...asked, xid, op: opNameOf(type), ...orElse(() => readBody(reader, type), {}) };
}

function orElse<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof JuteError) return otherwise;
    throw error;
  }
}

/** Fields that are common to request bodies. */
interface RequestFields {
  readonly path?: string | null;
  readonly prefixPath?: string | null;
  readonly flags?: number;
  readonly watch?: boolean;
}

function readBody(reader: JuteReader, type: number): Partial<AskedRequest> {
  const record: unknown = requestBodyOf(type)?.read(reader);
  if (Array.isArray(record))
    return { paths: record.flatMap(({ record: each }: MultiRequestOp) => pathsIn(each)) };
  if (type === OpCode.setWatches || type === OpCode.setWatches2)
    return {
      watched: Object.values({ ...Object(record) }).flatMap((list) => (Array.isArray(list) ? list : [])),
    };
  const fields: RequestFields = { ...Object(record) };
  const paths = pathsIn(fields);
  const isWatch = fields.watch === true || type === OpCode.addWatch;
  return { paths, watched: isWatch ? paths.map(({ path }) => path) : [] };
}

const sequentialModes: ReadonlySet<number | undefined> = new Set([
  CreateMode.PERSISTENT_SEQUENTIAL,
  CreateMode.EPHEMERAL_SEQUENTIAL,
  CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL,
]);

function pathsIn({ prefixPath = null, path = prefixPath, flags }: RequestFields): AskedPath[] {
  return path === null ? [] : [{ path, isSequential: sequentialModes.has(flags) }];
}

/** A server response: the reply header, or the session fields for the connect response. */
export interface Answer {
  readonly xid: number;
  readonly zxid: bigint;
  readonly err: number;
  /** 0 if the server rejects the session, and in all responses after the connect response. */
  readonly sessionId: bigint;
  readonly timeoutMs: number;
}

const headBytes = 16;

/** Parses a response without its length prefix. */
export function readAnswer(bytes: Uint8Array, isFirst: boolean): Answer {
  const answer = { xid: 0, zxid: 0n, err: 0, sessionId: 0n, timeoutMs: 0 };
  return orElse(() => {
    if (!isFirst) return { ...answer, ...ReplyHeader.decode(bytes) };
    const { sessionId, timeOut: timeoutMs } = ConnectResponse.decode(bytes);
    return { ...answer, sessionId, timeoutMs };
  }, answer);
}

/** Returns the watch event in a server message, or null if the message is a regular response. */
export function readEvent(bytes: Uint8Array, { xid }: Answer): { type: number; path: string } | null {
  if (xid !== Xid.NOTIFICATION) return null;
  const { type, path } = WatcherEvent.decode(bytes, headBytes);
  return { type, path: path ?? "" };
}
