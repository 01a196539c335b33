import type { Stat } from "../../protocol/records/client.ts";
import type { ClientPlatform } from "./platform.ts";

/** Data that was read from a znode: a `Buffer` on Node.js, and a `Uint8Array` in browsers. */
export type Bytes = typeof globalThis extends { Buffer: { alloc(size: number): infer NodeBuffer } }
  ? NodeBuffer
  : Uint8Array;

/** Returns the data of a reply. A znode without data reads as empty. */
export function toResultBytes(platform: ClientPlatform, data: Uint8Array | null): Bytes {
  return (data ?? allocateBytes(platform, 0)) as Bytes;
}

export function allocateBytes(platform: ClientPlatform, length: number): Uint8Array {
  return platform.allocateBytes?.(length) ?? new Uint8Array(length);
}

const toJsonDescriptor: PropertyDescriptor = {
  // The 64-bit fields become decimal strings, because a JSON number cannot hold a zxid or a session ID.
  value(this: Stat): Record<string, string | number> {
    return Object.fromEntries(
      Object.entries(this).map(([name, value]) => [name, typeof value === "bigint" ? `${value}` : value]),
    );
  },
  writable: true,
  configurable: true,
};

/**
 * Lets `JSON.stringify` accept a stat. The method is a non-enumerable own property, because a stat with its
 * own class would no longer be deeply equal to an object literal.
 */
export function toResultStat(stat: Stat): Stat {
  return Object.defineProperty(stat, "toJSON", toJsonDescriptor);
}
