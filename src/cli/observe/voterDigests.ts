import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { hostAndPort } from "../../server/runtime/serverAddress.ts";

/** The voters' digests at the latest transaction for which the responding voters have one. */
export interface VoterDigests {
  readonly zxid: bigint;
  /** Sorted voter IDs, keyed by digest as an unsigned 64-bit integer. */
  readonly idsByDigest: ReadonlyMap<bigint, readonly number[]>;
}

/** One voter's digests, keyed by zxid. */
export interface DigestHistory {
  readonly id: number;
  readonly digests: ReadonlyMap<bigint, bigint>;
}

const answerMsMax = 4000;

/**
 * Returns the default AdminServer URLs of the voters that use the default client port. Servers do not
 * advertise their AdminServer port, and on other hosts, port 8080 may belong to a different program.
 *
 * @param readers The client addresses that the user specified.
 */
export function usualAdminServers(voters: readonly QuorumServer[], readers: readonly string[]): string[] {
  return voters.flatMap(({ addresses: [{ host }], clientAddress }) =>
    clientAddress?.port === 2181 || readers.includes(hostAndPort(host, 2181))
      ? [`http://${hostAndPort(host, 8080)}/commands`]
      : [],
  );
}

/**
 * Fetches the digests from an AdminServer. ZooKeeper 3.6 and later record one for every 128th transaction.
 * Resolves with null if the server does not respond or is not one of the voters.
 */
export async function askDigests(
  url: string,
  voters: readonly QuorumServer[],
): Promise<DigestHistory | null> {
  const ask = async (command: string): Promise<string> => {
    const signal = AbortSignal.timeout(answerMsMax);
    return (await fetch(`${url}/${command}`, { signal, redirect: "error" })).text();
  };
  try {
    const id = Number(/"server_id"\s*:\s*(\d+)/.exec(await ask("configuration"))?.[1]);
    if (!voters.some(({ sid }) => Number(sid) === id)) return null;
    const digests = new Map<bigint, bigint>();
    // JSON.parse would lose precision on 64-bit numbers.
    for (const [entry] of (await ask("hash")).matchAll(/\{[^{}]*\}/g)) {
      const [zxid, digest] = ["zxid", "digest"].map(
        (name) => new RegExp(`"${name}"\\s*:\\s*(-?\\d+)`).exec(entry)?.[1],
      );
      if (zxid !== undefined && digest !== undefined)
        digests.set(BigInt(zxid), BigInt.asUintN(64, BigInt(digest)));
    }
    return digests.size === 0 ? null : { id, digests };
  } catch {
    return null;
  }
}

/**
 * Compares the voters at the latest transaction for which the largest number of them have a digest. Older
 * digests may be wrong on a voter that was loading a snapshot. Returns null if no two voters have a zxid in
 * common.
 */
export function compareVoters(histories: readonly DigestHistory[]): VoterDigests | null {
  const byId = new Map(histories.toSorted((a, b) => a.id - b.id).map(({ id, digests }) => [id, digests]));
  const counts = new Map<bigint, number>();
  for (const digests of byId.values())
    for (const zxid of digests.keys()) counts.set(zxid, (counts.get(zxid) ?? 0) + 1);
  const [zxid, count] = [...counts].reduce(
    (best, next) => (next[1] > best[1] || (next[1] === best[1] && next[0] > best[0]) ? next : best),
    [0n, 0],
  );
  if (count < 2) return null;
  const idsByDigest = new Map<bigint, number[]>();
  for (const [id, digests] of byId) {
    const digest = digests.get(zxid);
    if (digest !== undefined) idsByDigest.set(digest, [...(idsByDigest.get(digest) ?? []), id]);
  }
  return { zxid, idsByDigest };
}
