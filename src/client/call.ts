import type { JuteReader } from "../../protocol/jute/reader.ts";
import type { Codec, Infer } from "../../protocol/jute/schema.ts";
import type { JuteWriter } from "../../protocol/jute/writer.ts";
import { OpCode, requestTypes } from "../../protocol/opcodes.ts";
import { replyBodies, requestBodies } from "../../protocol/records/bodiesByOpcode.ts";

const writes: ReadonlySet<number> = new Set(
  Object.entries(requestTypes).flatMap(([type, { kind }]) => (kind === "write" ? [Number(type)] : [])),
);

/** Number of connection losses after which an in-flight read is no longer retried. */
const lossesMax = 8;
/**
 * After this many connection losses, a request is sent only when no other request is in flight, so that it
 * cannot cause others to fail.
 */
const lossesTogether = 2;
/** Default maximum request size that servers accept (jute.maxbuffer), in bytes. */
export const requestBytesUsual = 0xfffff;

/** The request types that a client may send. */
export type AskedType = keyof typeof requestBodies & keyof typeof replyBodies;
/** The request body and the successful reply body for a request type. */
export type RecordOf<Type extends AskedType> = Infer<(typeof requestBodies)[Type]>;
export type ReplyOf<Type extends AskedType> = Infer<(typeof replyBodies)[Type]>;

/** A reply's body, and the zxid in its header. */
export interface Answer<Reply> {
  readonly body: Reply;
  readonly zxid: bigint;
}

/** A pending request of any type. */
export type AnyCall = Omit<Call, "answer">;

/**
 * A single request, from its creation until its promise settles. It may wait for a connection and may span
 * several connections.
 */
export class Call<Type extends AskedType = AskedType> {
  readonly type: Type;
  /** The path as passed by the caller, for error messages. */
  readonly path: string;
  readonly answer: Promise<Answer<ReplyOf<Type>>>;
  readonly #record: RecordOf<Type>;
  readonly #body: Codec<unknown>;
  /** The xid that the response will carry. */
  xid = 0;
  /** False until the request is sent. An unsent request, even a write, can safely go to another server. */
  wasSent = false;
  /** When the request was sent, according to `ClientWorld.nowMs`. */
  sentMs = 0;
  /** Size of the request on the wire. */
  bytes = 0;
  #kept: Uint8Array | null = null;
  #losses = 0;
  #resolve: (answer: Answer<ReplyOf<Type>>) => void = () => {};
  #reject: (reason: unknown) => void = () => {};
  #isSettled = false;

  constructor(type: Type, path: string, record: RecordOf<Type>) {
    this.type = type;
    this.path = path;
    this.#record = record;
    this.#body = requestBodies[type];
    this.answer = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** True if the request can be resent after its response was lost. */
  get isRepeatable(): boolean {
    return !writes.has(this.type) && this.#losses < lossesMax && this.bytes <= requestBytesUsual;
  }

  /** True if the request itself may have caused the connection losses. */
  get isSuspect(): boolean {
    return this.#losses >= lossesTogether;
  }

  /** True if a successful response proves that the server is connected to a quorum. */
  get needsMajority(): boolean {
    return writes.has(this.type) || this.type === OpCode.sync;
  }

  /** True if the promise has settled, so no caller is waiting for the response. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  write(writer: JuteWriter): void {
    if (this.#kept === null) this.#body.write(writer, this.#record);
    else writer.writeBytes(this.#kept);
  }

  /** Encodes a write that must be queued, because the caller may reuse the data array before it is sent. */
  keep(): void {
    if (this.#isSettled || !writes.has(this.type)) return;
    try {
      this.#kept ??= this.#body.encode(this.#record);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Resolves the call with the body of a successful response. */
  succeed(reader: JuteReader, zxid: bigint): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    const reply: Codec<unknown> = replyBodies[this.type];
    try {
      this.#resolve({ body: reply.read(reader) as ReplyOf<Type>, zxid });
    } catch (error) {
      this.#reject(error);
    }
  }

  /**
   * Records that the connection was lost before the response arrived. Counts only if the request was sent.
   */
  lose(): void {
    if (this.wasSent) this.#losses++;
  }

  fail(reason: unknown): void {
    this.#isSettled = true;
    this.#reject(reason);
  }
}
