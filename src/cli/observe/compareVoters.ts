import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import type { ZnodeDifference } from "./compareZnodes.ts";

/** Where the observer's tree differs from the ensemble's. A field is missing if it is unknown. */
export interface DifferenceDetails {
  readonly path?: string;
  /** Servers whose tree differs from the observer's. */
  readonly servers?: readonly number[];
  /** Servers that disagree with the majority. This may be the observer itself. */
  readonly outliers?: readonly number[];
}

/** Returns the servers outside the largest group, or an empty list if there is a tie for the largest. */
export function findOutliers(groups: readonly (readonly number[])[]): number[] {
  const [largestGroup, ...smallerGroups] = groups.toSorted((a, b) => b.length - a.length);
  return smallerGroups.length > 0 && largestGroup.length > smallerGroups[0].length
    ? smallerGroups.flat()
    : [];
}

/**
 * Determines which servers are the outliers for a differing znode. If the voters are tied, those that
 * disagree with the observer are the outliers.
 */
export function describeDifference(
  { path, differingIds, agreeingIds }: ZnodeDifference,
  observerId: number,
): DifferenceDetails {
  const isObserverOutlier = agreeingIds.length === 0;
  if (isObserverOutlier)
    return { path, servers: differingIds, ...(differingIds.length > 1 ? { outliers: [observerId] } : {}) };
  return {
    path,
    servers: differingIds,
    outliers: differingIds.length > agreeingIds.length ? agreeingIds : differingIds,
  };
}

/** The voters' digests at the most recent zxid that they have in common. */
interface VoterDigests {
  readonly zxid: bigint;
  /** Sorted voter IDs, keyed by digest as an unsigned 64-bit integer. */
  readonly idsByDigest: ReadonlyMap<bigint, readonly number[]>;
}

/** One voter's digests, keyed by zxid. */
interface DigestHistory {
  readonly id: number;
  readonly digests: ReadonlyMap<bigint, bigint>;
}

const requestTimeoutMs = 4000;

/**
 * Returns the default AdminServer URLs of the voters that use the default client port. Servers do not
 * advertise their AdminServer port, and on other hosts, port 8080 may belong to a different program.
 *
 * @param clientAddresses The client addresses that the user specified.
 */
export function getDefaultAdminUrls(
  voters: readonly QuorumServer[],
  clientAddresses: readonly string[],
): string[] {
  return voters.flatMap(({ addresses: [{ host }], clientAddress }) =>
    clientAddress?.port === 2181 || clientAddresses.includes(formatHostPort(host, 2181))
      ? [`http://${formatHostPort(host, 8080)}/commands`]
      : [],
  );
}

/**
 * Fetches a voter's digest history from its AdminServer. ZooKeeper 3.6 and later record a digest every 128
 * transactions. Resolves with null if the server does not respond or is not a voter.
 */
export async function fetchDigestHistory(
  url: string,
  voters: readonly QuorumServer[],
): Promise<DigestHistory | null> {
  const runCommand = async (command: string): Promise<string> => {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    return (await fetch(`${url}/${command}`, { signal, redirect: "error" })).text();
  };
  try {
    const id = Number(/"server_id"\s*:\s*(\d+)/.exec(await runCommand("configuration"))?.[1]);
    if (!voters.some(({ sid }) => Number(sid) === id)) return null;
    const digests = new Map<bigint, bigint>();
    // JSON.parse would lose precision on 64-bit numbers.
    for (const [entry] of (await runCommand("hash")).matchAll(/\{[^{}]*\}/g)) {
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
 * Compares the voters' digests at the zxid that the most voters have recorded. Ties go to the latest zxid,
 * because older digests may be wrong on a voter that was loading a snapshot. Returns null if no two voters
 * have a zxid in common.
 */
export function compareVoters(histories: readonly DigestHistory[]): VoterDigests | null {
  const digestsById = new Map(
    histories.toSorted((a, b) => a.id - b.id).map(({ id, digests }) => [id, digests]),
  );
  const voterCountByZxid = new Map<bigint, number>();
  for (const digests of digestsById.values())
    for (const zxid of digests.keys()) voterCountByZxid.set(zxid, (voterCountByZxid.get(zxid) ?? 0) + 1);
  const [zxid, count] = [...voterCountByZxid].reduce(
    (best, next) => (next[1] > best[1] || (next[1] === best[1] && next[0] > best[0]) ? next : best),
    [0n, 0],
  );
  if (count < 2) return null;
  const idsByDigest = new Map<bigint, number[]>();
  for (const [id, digests] of digestsById) {
    const digest = digests.get(zxid);
    if (digest !== undefined) idsByDigest.set(digest, [...(idsByDigest.get(digest) ?? []), id]);
  }
  return { zxid, idsByDigest };
}
