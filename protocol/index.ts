/**
 * The package's `./protocol` export: codecs for everything that ZooKeeper sends or stores, and the protocol
 * constants. It performs no I/O and does not need a server.
 */
export { adler32, crc32 } from "./checksums.ts";
export { isLittleEndian, longCell, longHalves, lowerHalf, pathDataVersion, upperHalf } from "./deprecated.ts";
export { ErrorCode, errorCodeName } from "./errorCodes.ts";
export * from "./flags.ts";
export { FrameSplitter, type FrameListener } from "./frameSplitter.ts";
export { JuteError, type JuteErrorCode } from "./jute/juteError.ts";
export { JuteReader, juteLengthMaxDefault } from "./jute/reader.ts";
export * from "./jute/schema.ts";
export { JuteWriter } from "./jute/writer.ts";
export * from "./zxidAndHex.ts";
export { isOpCode, OpCode, opCodeName } from "./opcodes.ts";
export * from "./records/bodiesByOpcode.ts";
export * from "./records/client.ts";
export * from "./records/election.ts";
export { leaseSupport } from "./records/extensions.ts";
export * from "./records/multiRecords.ts";
export * from "./records/quorum.ts";
export * from "./records/snapshot.ts";
export * from "./records/txn.ts";
export * from "./records/txnCodec.ts";

// Names from earlier releases.
export type {
  /** @deprecated Use `FrameListener`. */
  FrameListener as FrameSink,
} from "./frameSplitter.ts";
export {
  /** @deprecated Use `makeZxid`. */
  makeZxid as zxidOf,
  /** @deprecated Use `getEpoch`. */
  getEpoch as epochOf,
  /** @deprecated Use `getCounter`. */
  getCounter as counterOf,
} from "./zxidAndHex.ts";
export {
  /** @deprecated Use `getRequestCodec`. */
  getRequestCodec as requestBodyOf,
  /** @deprecated Use `getReplyCodec`. */
  getReplyCodec as replyBodyOf,
} from "./records/bodiesByOpcode.ts";
