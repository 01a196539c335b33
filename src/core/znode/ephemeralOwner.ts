import type { StatBlock } from "./statLayout.ts";

/** The meaning of a stored ephemeralOwner (EphemeralType; spec/client.md#node-kinds). */
export type OwnerKind = "void" | "normal" | "container" | "ttl";

/** Settings for interpreting ephemeralOwner. They must be the same on every ensemble member. */
export interface OwnerRules {
  /** extendedTypesEnabled: an owner whose top byte is 0xff encodes a TTL. */
  readonly extendedTypesEnabled: boolean;
  /** emulate353TTLNodes: any negative owner except the container marker encodes a TTL. */
  readonly emulate353TTLNodes: boolean;
}

/** The ephemeralOwner of containers. */
export const containerOwner = -0x8000_0000_0000_0000n;
/** Maximum TTL in ms: 40 bits. */
export const ttlMsMax = 0xff_ffff_ffffn;
const ttlTop = -0x0100_0000_0000_0000n;

/**
 * Returns the ephemeralOwner for a node with this TTL (1..ttlMsMax ms). `emulate353TTLNodes` affects only how
 * owners are decoded.
 */
export function ttlOwner(ttlMs: bigint): bigint {
  return ttlTop | ttlMs;
}

/** Classifies the owner stored in the eight bytes at offset `at`. */
export function ownerKindAt(stats: StatBlock, at: number, rules: OwnerRules): OwnerKind {
  const high = stats.int(at);
  const low = stats.int(at + 4);
  if ((high | low) === 0) return "void";
  const container = high === -0x80000000 && low === 0;
  if (rules.extendedTypesEnabled) {
    if (rules.emulate353TTLNodes && high < 0 && !container) return "ttl";
    // Bits 40 to 55 hold the extended type. The only defined type is 0, for TTL.
    if (high >>> 24 === 0xff && (high & 0x00ffff00) === 0) return "ttl";
  }
  return container ? "container" : "normal";
}

/** Returns the TTL in ms of an owner of kind "ttl". */
export function ttlMsAt(stats: StatBlock, at: number): number {
  return (stats.int(at) & 0xff) * 0x1_0000_0000 + (stats.int(at + 4) >>> 0);
}

/**
 * Returns false for a TTL node's owner, which looks like a session from server 255 unless
 * extendedTypesEnabled is set.
 */
export function mayBeSession(owner: bigint): boolean {
  return owner >> 56n !== -1n;
}
