import type { Codec } from "../jute/schema.ts";
import { OpCode, requestTypes } from "../opcodes.ts";
import { MultiRequest, MultiResponse } from "./multiRecords.ts";

/** Tables of the record that is the body of each frame (spec/client.md#opcodes). */

/** Request bodies by opcode. Opcodes that no client may send are missing, except createSession. */
export const requestBodies = {
  ...recordsOf("request"),
  [OpCode.multi]: MultiRequest,
  [OpCode.multiRead]: MultiRequest,
} as const;

/**
 * Reply bodies by the opcode of the request, for ReplyHeader.err 0. With any other err, the frame ends after
 * the header. There are two exceptions: a failed sasl has a null token, and a multiRead that held a write has
 * the results so far.
 */
export const replyBodies = {
  ...recordsOf("reply"),
  [OpCode.multi]: MultiResponse,
  [OpCode.multiRead]: MultiResponse,
} as const;

type RequestTypes = typeof requestTypes;
type Records<Column extends "request" | "reply"> = {
  readonly [
    K in keyof RequestTypes as RequestTypes[K][Column] extends null ? never : K
  ]: RequestTypes[K][Column];
};

function recordsOf<Column extends "request" | "reply">(column: Column): Records<Column> {
  const records = Object.entries(requestTypes).map(([opCode, type]) => [opCode, type[column]] as const);
  return Object.fromEntries(records.filter(([, record]) => record !== null)) as Records<Column>;
}

// The annotations keep these tables out of the client's browser bundle, which does not use them.
const requestBodyByOpCode = /* @__PURE__ */ indexByOpCode(requestBodies);
const replyBodyByOpCode = /* @__PURE__ */ indexByOpCode(replyBodies);

function indexByOpCode(table: Readonly<Record<number, unknown>>): Map<number, Codec<unknown>> {
  return new Map(Object.entries(table).map(([opCode, body]) => [Number(opCode), body as Codec<unknown>]));
}

/** Returns the codec of a request's body, or undefined if no client may send this opcode. */
export function requestBodyOf(opCode: number): Codec<unknown> | undefined {
  return requestBodyByOpCode.get(opCode);
}

/** Returns the codec of a successful reply's body, or undefined if there is no such reply. */
export function replyBodyOf(opCode: number): Codec<unknown> | undefined {
  return replyBodyByOpCode.get(opCode);
}
