import type { Tree } from "../../tree/tree.ts";

/** Maximum number of snapshots to request from the same leader without reaching a matching digest. */
const snapshotsMax = 2;

interface Attempts {
  /** The digest difference that triggered each snapshot. */
  readonly gaps: bigint[];
  /** The reason mismatches with this leader are ignored, or null if they are not. */
  cause: "charset" | "unknown" | null;
}

/**
 * Decides whether another snapshot could repair a digest mismatch. Its state persists across role changes.
 *
 * If the mismatch recurs right after a snapshot, the tree is a copy of the leader's, so the leader must be
 * computing digests differently. Further snapshots would only disconnect clients and could cause a loss of
 * quorum. That leader may itself be corrupt, so mismatches with a different leader are not ignored.
 */
export class DigestRecovery {
  readonly #byLeader = new Map<bigint, Attempts>();

  onMatch(tree: Tree): void {
    if (this.#byLeader.size === 0) return;
    // A match on an all-ASCII tree reveals nothing about the charset. Clearing the entry would make the next
    // non-ASCII path restart the attempts.
    for (const [sid, { cause }] of this.#byLeader)
      if (cause !== "charset" || tree.hasNonAsciiPaths()) this.#byLeader.delete(sid);
  }

  /** Returns whether snapshots have already failed to repair mismatches with this leader. */
  isIgnored(leader: bigint, tree: Tree): boolean {
    const cause = this.#byLeader.get(leader)?.cause ?? null;
    if (cause !== "charset" || tree.hasNonAsciiPaths()) return cause !== null;
    this.#byLeader.delete(leader);
    return false;
  }

  /** Returns whether to request a snapshot. If not, mismatches are ignored until a digest matches. */
  shouldRetry(leader: bigint, tree: Tree, gap: bigint): boolean {
    const attempts = this.#byLeader.get(leader) ?? { gaps: [], cause: null };
    this.#byLeader.set(leader, attempts);
    if (attempts.gaps.length < snapshotsMax && !attempts.gaps.includes(gap)) attempts.gaps.push(gap);
    else attempts.cause = tree.hasNonAsciiPaths() ? "charset" : "unknown";
    return attempts.cause === null;
  }
}
