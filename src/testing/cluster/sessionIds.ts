import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatValue } from "./formatValue.ts";

/**
 * Parses a session ID in any format that clients use: hexadecimal as shown by `sessions()` (with or without
 * 0x), a signed or unsigned number, the eight bytes that node-zookeeper-client returns, or kazoo's tuple of
 * ID and password.
 *
 * @returns The possible IDs, most likely first. A string of digits can be valid as both decimal and
 *   hexadecimal.
 */
export function parseSessionId(value: unknown): readonly bigint[] {
  if (Array.isArray(value) && value.length === 2 && !Array.isArray(value[0])) return parseSessionId(value[0]);
  if (typeof value === "bigint" || (typeof value === "number" && Number.isSafeInteger(value)))
    return [BigInt.asIntN(64, BigInt(value))];
  if (ArrayBuffer.isView(value) && value.byteLength === 8)
    return [new DataView(value.buffer, value.byteOffset).getBigInt64(0)];
  if (typeof value === "string") {
    const decimalIds = /^-?\d{1,20}$/.test(value) ? [BigInt.asIntN(64, BigInt(value))] : [];
    const hexId = parseHex(value.toLowerCase());
    const candidates = hexId === null ? decimalIds : [...decimalIds, hexId];
    if (candidates.length > 0) return candidates;
  }
  const hint = typeof value === "number" ? "; a number this large has lost precision" : "";
  throw new ZabraError(
    `invalid session ID: ${formatValue(value)}`,
    `use the ID as returned by sessions(), such as "0x1000a2b3c4d0000"${hint}`,
  );
}
