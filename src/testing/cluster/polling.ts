import { setTimeout } from "../../node/realTime.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ClusterMember } from "./clusterMember.ts";

/** Maximum time that an operation waits for a leader. An election takes less than a second. */
const leaderTimeoutMs = 10_000;

/** Polls `predicate`. Resolves with true once it returns true, or with false after `timeoutMs`. */
export function pollUntil(predicate: () => boolean, timeoutMs = Infinity): Promise<boolean> {
  return new Promise((resolve) => {
    let remainingMs = timeoutMs;
    const poll = (): void => {
      if (predicate()) return resolve(true);
      if (remainingMs-- <= 0) return resolve(false);
      setTimeout(poll, 1);
    };
    poll();
  });
}

/**
 * Waits for a leader and resolves with it. Resolves with undefined if the wait times out or `isCanceled`
 * returns true first.
 */
export async function waitForLeader<Member extends { readonly isLeader: boolean }>(
  members: readonly Member[],
  isCanceled = (): boolean => false,
): Promise<Member | undefined> {
  const findLeader = (): Member | undefined => members.find(({ isLeader }) => isLeader);
  await pollUntil(() => isCanceled() || findLeader() !== undefined, leaderTimeoutMs);
  return findLeader();
}

/** Resolves with the leader, or rejects if there is none. */
export async function requireLeader(members: readonly ClusterMember[]): Promise<ClusterMember> {
  const leader = await waitForLeader(members);
  if (leader !== undefined) return leader;
  throw new ZabraError(
    "cannot write because there is no leader",
    "start, resume or rejoin enough servers to form a quorum",
  );
}
