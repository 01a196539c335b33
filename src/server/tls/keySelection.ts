import type { KeyStoreEntry } from "./keyStore.ts";
import { getChainValidityPeriod, isUsableFor, isWithinPeriod, type KeyUse } from "./keyUsageAndValidity.ts";
import { isValidForHost } from "./peerVerification.ts";

/** The criteria for selecting a certificate during a handshake. */
export interface KeySelectionCriteria {
  readonly use: KeyUse;
  readonly nowMs: number;
  /** The host name that the client requested. */
  readonly hostName?: string | undefined;
  /** Key types that the peer can verify. Undefined means all types. */
  readonly keyTypes?: ReadonlySet<string> | undefined;
}

/**
 * Selects the keys to offer in a handshake. Like the JDK's key manager, picks the best-ranked key, with ties
 * resolved by store order. If keys of different types (RSA, EC) tie, returns one key per type and lets
 * OpenSSL pick the type that the peer prefers.
 */
export function selectKeys(
  entries: readonly KeyStoreEntry[],
  criteria: KeySelectionCriteria,
): readonly KeyStoreEntry[] {
  const { keyTypes } = criteria;
  const candidates =
    keyTypes === undefined ? entries : entries.filter(({ keyType }) => keyTypes.has(keyType));
  // If the peer supports none of the key types, offer all keys and let OpenSSL report the mismatch.
  const rankedKeys = (candidates.length === 0 ? entries : candidates).map((entry) => ({
    entry,
    rank: rankKey(entry, criteria),
  }));
  const bestRank = Math.min(...rankedKeys.map(({ rank }) => rank));
  const keyByType = new Map<string, KeyStoreEntry>();
  for (const { entry, rank } of rankedKeys)
    if (rank === bestRank && !keyByType.has(entry.keyType)) keyByType.set(entry.keyType, entry);
  return [...keyByType.values()];
}

/**
 * Ranks a key as the JDK does, lower being better: 0 for a full match, 1 for a host name mismatch, 2 if
 * outside the validity period, 3 for the wrong key usage.
 */
function rankKey({ chain }: KeyStoreEntry, { use, nowMs, hostName }: KeySelectionCriteria): number {
  const [leaf] = chain;
  if (!isUsableFor(leaf, use)) return 3;
  if (!isWithinPeriod(getChainValidityPeriod(chain), nowMs)) return 2;
  return hostName === undefined || isValidForHost(leaf, hostName) ? 0 : 1;
}
