import { chainSpan, isMadeFor, isWithin } from "./certificateUse.ts";
import type { KeyUse } from "./certificateUse.ts";
import type { KeyStoreEntry } from "./keyStore.ts";
import { certificateIsFor } from "./peerName.ts";

/** The criteria for selecting a certificate during a handshake. */
export interface KeyWish {
  readonly use: KeyUse;
  readonly nowMs: number;
  /** The host name that the client requested. */
  readonly hostName?: string | undefined;
  /** Key types that the peer can verify. Undefined means all types. */
  readonly kinds?: ReadonlySet<string> | undefined;
}

/**
 * Selects the keys whose certificates may be presented in a handshake. Like the JDK's key manager, prefers
 * the first of the best matches. If several key types (RSA, EC) match equally well, returns the first key of
 * each type, and OpenSSL picks the type that the peer prefers.
 */
export function chooseKeys(entries: readonly KeyStoreEntry[], wish: KeyWish): readonly KeyStoreEntry[] {
  const { kinds } = wish;
  const known = kinds === undefined ? entries : entries.filter(({ kind }) => kinds.has(kind));
  // If the peer supports none of the key types, OpenSSL reports that in its alert.
  const ranked = (known.length === 0 ? entries : known).map((entry) => ({
    entry,
    flaw: flawOf(entry, wish),
  }));
  const least = Math.min(...ranked.map(({ flaw }) => flaw));
  const chosen = new Map<string, KeyStoreEntry>();
  for (const { entry, flaw } of ranked)
    if (flaw === least && !chosen.has(entry.kind)) chosen.set(entry.kind, entry);
  return [...chosen.values()];
}

/**
 * Ranks a key, where 0 is the best match. Uses the JDK's order, from least to most severe: host name
 * mismatch, outside the validity period, wrong key usage.
 */
function flawOf({ chain }: KeyStoreEntry, { use, nowMs, hostName }: KeyWish): number {
  const [own] = chain;
  if (!isMadeFor(own, use)) return 3;
  if (!isWithin(chainSpan(chain), nowMs)) return 2;
  return hostName === undefined || certificateIsFor(own, hostName) ? 0 : 1;
}
