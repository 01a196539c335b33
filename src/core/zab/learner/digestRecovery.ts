import type { Tree } from "../../tree/tree.ts";

/** Maximum number of snapshots that a member requests from one leader without a matching digest. */
const snapshotsMax = 2;

interface Attempts {
  /** The gap that led to each snapshot. */
  readonly gaps: bigint[];
  /** Why this leader's mismatches are ignored; null if they are not. */
  cause: "charset" | "unknown" | null;
}

/**
 * Decides whether another snapshot can repair a digest mismatch. It outlives the member's roles.
 *
 * If the mismatch returns right after a snapshot, the tree is a copy of the leader's, and the leader computes
 * digests differently. More snapshots would only disconnect clients, and could cost the quorum. That leader
 * may be corrupt, so a mismatch with another leader counts again.
 */
export class DigestRecovery {
  readonly #byLeader = new Map<bigint, Attempts>();

  onMatch(tree: Tree): void {
    if (this.#byLeader.size === 0) return;
    // A digest of ASCII paths says nothing about the charset. The next non-ASCII path would start over.
    for (const [sid, { cause }] of this.#byLeader)
      if (cause !== "charset" || tree.hasNonAsciiPaths()) this.#byLeader.delete(sid);
  }

  /** Whether a mismatch is one that snapshots have already failed to repair. */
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
