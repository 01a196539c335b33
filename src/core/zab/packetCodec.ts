import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { canHoldRequestsZxid } from "../../../protocol/records/extensions.ts";
import { PacketType, RevalidateRequest, type QuorumPacket } from "../../../protocol/records/quorum.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { AuthId } from "../auth/authId.ts";
import type { ValidationRequest } from "../requests/serverRole.ts";
import { readTxn } from "../requests/writes/txnOp.ts";
import { QuorumConfig } from "./quorum/quorumConfig.ts";

/** Writes a QuorumPacket without authinfo, which is the common case. Allocates no objects. */
export function writePacket(
  out: JuteWriter,
  type: PacketType,
  zxid: bigint,
  data: Uint8Array | null = null,
): void {
  out.writeInt(type);
  out.writeLong(zxid);
  out.writeBuffer(data);
  out.writeInt(-1);
}

/** Writes a REQUEST packet containing a LearnerRequest. Allocates no objects. */
export function writeRequest(
  out: JuteWriter,
  sessionId: bigint,
  cxid: number,
  type: number,
  body: Uint8Array,
  authIds: readonly AuthId[] | null,
): void {
  out.writeInt(PacketType.REQUEST);
  out.writeLong(-1n);
  const frameStart = out.beginFrame();
  out.writeLong(sessionId);
  out.writeInt(cxid);
  out.writeInt(type);
  out.writeOrShare(body);
  out.endFrame(frameStart);
  if (authIds === null) return out.writeInt(-1);
  out.writeInt(authIds.length);
  for (const { scheme, id } of authIds) {
    out.writeString(scheme);
    out.writeString(id);
  }
}

/** Decodes a learner's REVALIDATE. Throws JuteError if the data is malformed. */
export function decodeValidationRequest({ zxid, data }: QuorumPacket): ValidationRequest {
  const { sessionId, timeout } = RevalidateRequest.decode(data ?? emptyBytes);
  return { sessionId, timeoutMs: timeout, canHoldRequests: zxid === canHoldRequestsZxid };
}

/** Offset of the time field in a transaction header, after the client ID, cxid, and zxid. */
const timeOffset = 20;
/** Offset of the type field, which follows the time. */
const typeOffset = 28;

/** Returns a transaction's Unix timestamp in ms, as set by the leader, or 0 if the data is too short. */
export function readTxnTime(data: Uint8Array): bigint {
  if (data.length < typeOffset) return 0n;
  return new DataView(data.buffer, data.byteOffset).getBigInt64(timeOffset);
}

/** Returns true if `data` is a reconfig transaction. */
function isReconfigTxn(data: Uint8Array): boolean {
  // This runs for every proposal, so inspect the raw bytes instead of decoding.
  return (
    data.length >= typeOffset + 4 &&
    data[typeOffset] === 0 &&
    data[typeOffset + 1] === 0 &&
    data[typeOffset + 2] === 0 &&
    data[typeOffset + 3] === OpCode.reconfig
  );
}

/**
 * Returns the configuration in a reconfig transaction, or null for other transactions. Throws JuteError if
 * the data is malformed.
 */
export function readTxnConfig(data: Uint8Array): QuorumConfig | null {
  if (!isReconfigTxn(data)) return null;
  const { op } = readTxn(new JuteReader(data));
  return op.type === OpCode.reconfig ? readConfig(op.record.data ?? emptyBytes) : null;
}

/** Decodes a configuration from the wire. Throws JuteError. */
export function readConfig(bytes: Uint8Array): QuorumConfig {
  try {
    return QuorumConfig.fromText(new JuteReader(bytes).readText(bytes.length));
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    throw new JuteError("VALUE", 0, error.message, "configuration");
  }
}

const emptyBytes = new Uint8Array(0);
