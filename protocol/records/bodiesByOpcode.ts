import type { Codec } from "../jute/schema.ts";
import { OpCode, requestTypes } from "../opcodes.ts";
import { MultiRequest, MultiResponse } from "./multiRecords.ts";

/** Tables that map each opcode to the record type of its frame body (spec/client.md#opcodes). */

/** Request bodies by opcode. Opcodes that clients may not send are omitted, except for createSession. */
export const requestBodies = {
  ...getRecordsByOpCode("request"),
  [OpCode.multi]: MultiRequest,
  [OpCode.multiRead]: MultiRequest,
} as const;

/**
 * Reply bodies by request opcode, for replies whose ReplyHeader.err is 0. With any other err, the frame ends
 * after the header. There are two exceptions: a failed sasl reply carries a null token, and the reply to a
 * multiRead that contains a write carries the results of the operations before the write.
 */
export const replyBodies = {
  ...getRecordsByOpCode("reply"),
  [OpCode.multi]: MultiResponse,
  [OpCode.multiRead]: MultiResponse,
} as const;

type RequestTypes = typeof requestTypes;
type RecordsByOpCode<Column extends "request" | "reply"> = {
  readonly [
    K in keyof RequestTypes as RequestTypes[K][Column] extends null ? never : K
  ]: RequestTypes[K][Column];
};

function getRecordsByOpCode<Column extends "request" | "reply">(column: Column): RecordsByOpCode<Column> {
  const records = Object.entries(requestTypes).map(([opCode, type]) => [opCode, type[column]] as const);
  return Object.fromEntries(records.filter(([, record]) => record !== null)) as RecordsByOpCode<Column>;
}

const requestBodyByOpCode = indexByOpCode(requestBodies);
const replyBodyByOpCode = indexByOpCode(replyBodies);

function indexByOpCode(table: Readonly<Record<number, unknown>>): Map<number, Codec<unknown>> {
  return new Map(Object.entries(table).map(([opCode, body]) => [Number(opCode), body as Codec<unknown>]));
}

/** Returns the codec for a request body, or undefined if clients may not send this opcode. */
export function getRequestCodec(opCode: number): Codec<unknown> | undefined {
  return requestBodyByOpCode.get(opCode);
}

/** Returns the codec for the body of a successful reply, or undefined if the opcode has none. */
export function getReplyCodec(opCode: number): Codec<unknown> | undefined {
  return replyBodyByOpCode.get(opCode);
}
