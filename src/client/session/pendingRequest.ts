import { ErrorCode } from "../../../protocol/errorCodes.ts";
import type { JuteReader } from "../../../protocol/jute/reader.ts";
import type { Codec, Infer } from "../../../protocol/jute/schema.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode, requestTypes } from "../../../protocol/opcodes.ts";
import { replyBodies, requestBodies } from "../../../protocol/records/bodiesByOpcode.ts";
import { ConnectionLossError, createErrorFromCode } from "../errors.ts";

const writeOpCodes: ReadonlySet<number> = new Set(
  Object.entries(requestTypes).flatMap(([type, { kind }]) => (kind === "write" ? [Number(type)] : [])),
);

/** Number of connection losses after which an in-flight read is no longer retried. */
const maxConnectionLosses = 8;
/**
 * Number of connection losses after which a request is sent with no other requests in flight, so that it
 * cannot cause them to fail.
 */
const isolationLossThreshold = 2;
/** Default maximum request size that servers accept (jute.maxbuffer), in bytes. */
export const defaultMaxRequestBytes = 0xfffff;

/** The request types that a client may send. */
export type RequestType = keyof typeof requestBodies & keyof typeof replyBodies;
/** The request body and the successful reply body for a request type. */
export type RequestBody<Type extends RequestType> = Infer<(typeof requestBodies)[Type]>;
export type ReplyBody<Type extends RequestType> = Infer<(typeof replyBodies)[Type]>;

/** A reply's body, and the zxid in its header. */
export interface CallResult<Body> {
  readonly body: Body;
  readonly zxid: bigint;
}

/** A pending request of any type. */
export type AnyCall = Omit<Call, "reply" | "noNodeBody">;

/**
 * A single request, from its creation until its promise settles. A request may be queued while disconnected,
 * and may be resent on several connections.
 */
export class Call<Type extends RequestType = RequestType> {
  readonly type: Type;
  /** The path as passed by the caller, for error messages. */
  readonly path: string;
  readonly reply: Promise<CallResult<ReplyBody<Type>>>;
  readonly #record: RequestBody<Type>;
  readonly #codec: Codec<unknown>;
  /** The xid that the response will carry. */
  xid = 0;
  /**
   * False until the request is sent. An unsent request, even a write, can safely be retried on another
   * server.
   */
  wasSent = false;
  /** When the request was sent, according to `ClientPlatform.nowMs`. */
  sentMs = 0;
  /** Size of the request on the wire. */
  bytes = 0;
  /** If set, a NONODE response resolves the call with this body, which saves the cost of an error. */
  noNodeBody: ReplyBody<Type> | undefined;
  #encodedBody: Uint8Array | null = null;
  #connectionLossCount = 0;
  #resolve: (reply: CallResult<ReplyBody<Type>>) => void = () => {};
  #reject: (reason: unknown) => void = () => {};
  #isSettled = false;

  constructor(type: Type, path: string, record: RequestBody<Type>) {
    this.type = type;
    this.path = path;
    this.#record = record;
    this.#codec = requestBodies[type];
    this.reply = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** True if the request can be resent after its response was lost. */
  get isRetryable(): boolean {
    return (
      !writeOpCodes.has(this.type) &&
      this.#connectionLossCount < maxConnectionLosses &&
      this.bytes <= defaultMaxRequestBytes
    );
  }

  /** True if the request itself may have caused the connection losses. */
  get isSuspect(): boolean {
    return this.#connectionLossCount >= isolationLossThreshold;
  }

  /** True if a successful response proves that the server is connected to a quorum. */
  get needsQuorum(): boolean {
    return writeOpCodes.has(this.type) || this.type === OpCode.sync;
  }

  /** True if the promise has settled, so no caller is waiting for the response. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  write(writer: JuteWriter): void {
    if (this.#encodedBody === null) this.#codec.write(writer, this.#record);
    else writer.writeBytes(this.#encodedBody);
  }

  /** Encodes a write before it is queued, because the caller may reuse the data buffer in the meantime. */
  encode(): void {
    if (this.#isSettled || !writeOpCodes.has(this.type)) return;
    try {
      this.#encodedBody ??= this.#codec.encode(this.#record);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Resolves the call with the body of a successful response. */
  complete(reader: JuteReader, zxid: bigint): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    const replyCodec: Codec<unknown> = replyBodies[this.type];
    try {
      this.#resolve({ body: replyCodec.read(reader) as ReplyBody<Type>, zxid });
    } catch (error) {
      this.#reject(error);
    }
  }

  /** Settles the call with the error code of a response. */
  completeWithError(code: number, zxid: bigint): void {
    if (code !== ErrorCode.NONODE || this.noNodeBody === undefined)
      return this.fail(createErrorWithoutStack(code, this.path));
    this.#isSettled = true;
    this.#resolve({ body: this.noNodeBody, zxid });
  }

  /** Increments the connection loss count if the request was sent. */
  markLost(): void {
    if (this.wasSent) this.#connectionLossCount++;
  }

  fail(reason: unknown): void {
    this.#isSettled = true;
    this.#reject(reason);
  }
}

/** Skips the stack trace, which is expensive and would show only the socket's callbacks. */
function createErrorWithoutStack(code: number, path: string): Error {
  const limit: unknown = Reflect.get(Error, "stackTraceLimit");
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return createErrorFromCode(code, path);
  } finally {
    Reflect.set(Error, "stackTraceLimit", limit);
  }
}

export function createConnectionLossError({ path, bytes, isSuspect }: AnyCall): ConnectionLossError {
  const message = isSuspect
    ? "repeated connection loss on this request"
    : `connection lost on a request of ${bytes} bytes, which may exceed jute.maxbuffer (default ` +
      `${defaultMaxRequestBytes})`;
  if (!isSuspect && bytes <= defaultMaxRequestBytes) return new ConnectionLossError(path);
  const error = new ConnectionLossError(path, path === "" ? message : `${path}: ${message}`);
  // Flag an oversized request so that `keepSession` does not retry it.
  return Object.assign(error, { isOversized: bytes > defaultMaxRequestBytes });
}
