import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { hostAndPort } from "../../shell/running/serverAddress.ts";

/** The newest transaction for which the voters that answer have a digest. */
export interface VoterDigests {
  readonly zxid: bigint;
  /** The voters by their digest, as unsigned 64 bits. Ids are in their order. */
  readonly idsByDigest: ReadonlyMap<bigint, readonly number[]>;
}

/** The digests of one voter by zxid. */
export interface DigestHistory {
  readonly id: number;
  readonly digests: ReadonlyMap<bigint, bigint>;
}

const answerMsMax = 4000;

/**
 * Returns the URLs of the commands of voters that have the usual ports. Nobody tells the port of an
 * AdminServer, and another program may have 8080 on other machines.
 *
 * @param readers Client ports that the user has named.
 */
export function usualAdminServers(voters: readonly QuorumServer[], readers: readonly string[]): string[] {
  return voters.flatMap(({ addresses: [{ host }], clientAddress }) =>
    clientAddress?.port === 2181 || readers.includes(hostAndPort(host, 2181))
      ? [`http://${hostAndPort(host, 8080)}/commands`]
      : [],
  );
}

/**
 * Asks an AdminServer for its digests, which it has for every 128th transaction from 3.6 on. Null if it does
 * not answer, or belongs to none of the voters.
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
    // JSON.parse would round the numbers.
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
 * Compares the voters at the newest transaction that most of them have a digest for. Older ones may be wrong
 * on a voter that was loading a snapshot. Null if no two voters have one in common.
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
