import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { ZabraError } from "../../zabraError.ts";
import { readTxn } from "../../writes/txnOp.ts";

/** Offset of the time field in a transaction header, after the client ID, cxid, and zxid. */
const timeAt = 20;
/** Offset of the type field, which follows the time. */
const typeAt = 28;

/**
 * Returns a transaction's timestamp in ms since 1970, according to the leader's clock, or 0 if the data is
 * too short.
 */
export function timeOfTxn(data: Uint8Array): bigint {
  if (data.length < typeAt) return 0n;
  return new DataView(data.buffer, data.byteOffset).getBigInt64(timeAt);
}

/** Whether the bytes are a reconfig transaction. */
function isReconfig(data: Uint8Array): boolean {
  // This runs for every proposal, so inspect the raw bytes instead of decoding.
  return (
    data.length >= typeAt + 4 &&
    data[typeAt] === 0 &&
    data[typeAt + 1] === 0 &&
    data[typeAt + 2] === 0 &&
    data[typeAt + 3] === OpCode.reconfig
  );
}

/**
 * Returns the configuration in a transaction, or null if there is none. Throws JuteError if it cannot be
 * decoded.
 */
export function configOfTxn(data: Uint8Array): QuorumConfig | null {
  if (!isReconfig(data)) return null;
  const { op } = readTxn(new JuteReader(data));
  return op.type === OpCode.reconfig ? readConfig(op.record.data ?? nothing) : null;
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

const nothing = new Uint8Array(0);
