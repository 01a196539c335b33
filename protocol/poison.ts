declare const process: { readonly env?: Record<string, string | undefined> } | undefined;

/**
 * Whether memory is overwritten when it is released or allocated without initialization. The test runner and
 * the simulator enable this, so that a stale view fails at once instead of only under load.
 */
export const isPoisonEnabled: boolean =
  typeof process !== "undefined" && process.env?.["ZABRA_TEST_POISON"] === "1";

/** Overwrites bytes[start, end). Call this only if `isPoisonEnabled` is true. */
export function poison(bytes: Uint8Array, start: number, end: number): void {
  bytes.fill(0xee, start, Math.min(end, bytes.length));
}
