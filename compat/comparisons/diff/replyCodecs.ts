import type { JuteReader } from "../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import * as records from "../../../protocol/records/client.ts";
import { MultiResponse } from "../../../protocol/records/multiRecords.ts";
import { int, record } from "../../../protocol/jute/schema.ts";
import { opCodeName } from "../../../protocol/opcodes.ts";
import type { PlainRequest } from "./steps.ts";

/** A type-erased codec for a reply body. */
export interface ReplyCodec {
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown): Uint8Array;
}

/**
 * Erases a codec's record type. The cast is safe because `encode` only receives values returned by `decode`.
 */
function eraseType<T>(codec: {
  decode(bytes: Uint8Array): T;
  encode(value: T): Uint8Array;
  read(reader: JuteReader): T;
  write(writer: JuteWriter, value: T): void;
}): ReplyCodec {
  return { decode: (bytes) => codec.decode(bytes), encode: (value) => codec.encode(value as T) };
}

/** The body of a successful addWatch reply: a single int. */
const AddWatchResponse = record("AddWatchResponse", { unused: int });

const create2Codec = eraseType(records.Create2Response);
const statCodec = eraseType(records.ExistsResponse);
const multiCodec = eraseType(MultiResponse);

const codecs: Partial<Record<PlainRequest["op"], ReplyCodec>> = {
  create: eraseType(records.CreateResponse),
  create2: create2Codec,
  createContainer: create2Codec,
  createTTL: create2Codec,
  setData: statCodec,
  setACL: statCodec,
  exists: statCodec,
  getData: eraseType(records.GetDataResponse),
  getChildren: eraseType(records.GetChildrenResponse),
  getChildren2: eraseType(records.GetChildren2Response),
  getACL: eraseType(records.GetACLResponse),
  sync: eraseType(records.SyncResponse),
  getEphemerals: eraseType(records.GetEphemeralsResponse),
  getAllChildrenNumber: eraseType(records.GetAllChildrenNumberResponse),
  whoAmI: eraseType(records.WhoAmIResponse),
  addWatch: eraseType(AddWatchResponse),
  sasl: eraseType(records.SASLToken),
  reconfig: eraseType(records.GetDataResponse),
  multi: multiCodec,
  multiRead: multiCodec,
};

const codecByOp = new Map(Object.entries(codecs));

/** Returns the codec for a reply's body, or null if the reply has no body. */
export function getReplyCodec(request: PlainRequest): ReplyCodec | null {
  const op = request.op === "raw" ? opCodeName(request.type) : request.op;
  return codecByOp.get(op) ?? null;
}

export const connectCodec: ReplyCodec = eraseType(records.ConnectResponse);
export const eventCodec: ReplyCodec = eraseType(records.WatcherEvent);
