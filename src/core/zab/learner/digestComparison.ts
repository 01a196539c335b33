import { charsetHint } from "../../java/jvmCharset.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import type { DecodedTxn } from "../../writes/txnOp.ts";
import { DigestDoubt } from "./digestDoubt.ts";
import type { DigestRecovery } from "./digestRecovery.ts";
import type { RoleOwner } from "../roleOwner.ts";

/** Maximum number of digest mismatches to log. */
const mismatchesTold = 10;
/** If nothing has been in flight for this long, the leader has applied every transaction that it prepared. */
const idleMs = 100;

/** Compares the digests in the leader's transactions with the local tree and reports mismatches. */
export class DigestComparison {
  readonly #owner: Pick<RoleOwner, "report">;
  readonly #nowMs: () => number;
  readonly #doubt = new DigestDoubt();
  readonly #recovery: DigestRecovery;
  #inFlightCount = 0;
  /** When the last in-flight transaction was applied. Infinity while the leader's load is unknown. */
  #idleSinceMs = Number.POSITIVE_INFINITY;

  constructor(owner: Pick<RoleOwner, "report">, recovery: DigestRecovery, nowMs: () => number) {
    this.#recovery = recovery;
    this.#owner = owner;
    this.#nowMs = nowMs;
  }

  /**
   * Called after the tree is loaded from the leader's snapshot, so that the next mismatch is not attributed
   * to this server.
   */
  trustTree(): void {
    this.#doubt.isOpen = true;
  }

  proposed(): void {
    if (this.#inFlightCount++ === 0 && this.#nowMs() - this.#idleSinceMs >= idleMs)
      this.#doubt.onLeaderIdle();
  }

  /** Checks the tree after a transaction. Returns false if the tree must be replaced by a snapshot. */
  applied(server: ZooKeeperServer, leader: bigint, { header, op, digest }: DecodedTxn): boolean {
    const { tree } = server;
    const { prep, isGuest } = server.options;
    const isCompared = digest !== null && prep.digestEnabled && isGuest !== true;
    const fits = isCompared ? tree.matchesDigest(digest) : null;
    const verdict = this.#doubt.applied(fits, op);
    if (--this.#inFlightCount === 0) this.#idleSinceMs = this.#nowMs();
    if (fits === true) this.#recovery.onMatch(tree);
    if (verdict === "fits" || digest === null) return true;
    server.metrics.counters.digestMismatchesCount.add(1);
    if (this.#recovery.isIgnored(leader, tree)) return true;
    if (verdict === "differs" && !this.#recovery.shouldRetry(leader, tree, tree.digestGap(digest))) {
      this.#owner.report(
        "warn",
        `a new snapshot did not resolve the digest mismatch at ${formatHex(header.zxid)}: this server keeps ` +
          "following, but cannot verify its tree until a digest matches. Check the leader's JVM charset, log and memory, then restart this server",
      );
      return true;
    }
    this.#tellMismatch(server, header.zxid);
    return verdict !== "differs";
  }

  #tellMismatch(server: ZooKeeperServer, zxid: bigint): void {
    if (server.metrics.counters.digestMismatchesCount.value > mismatchesTold) return;
    this.#owner.report(
      "error",
      `tree digest differs from the leader's at ${formatHex(zxid)}: this server may not hold what the others hold; ${charsetHint}`,
    );
  }
}
