import { formatHex } from "../../../../protocol/longs.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import type { DecodedTxn } from "../../writes/txnOp.ts";
import { DigestDoubt } from "./digestDoubt.ts";
import type { RoleOwner } from "../roleOwner.ts";

/** Maximum number of digest mismatches that are logged. */
const mismatchesTold = 10;

/** Compares the digests of the leader's transactions with this tree, and reports each mismatch. */
export class DigestComparison {
  readonly #owner: Pick<RoleOwner, "report">;
  readonly #nowMs: () => number;
  readonly #doubt = new DigestDoubt();

  constructor(owner: Pick<RoleOwner, "report">, nowMs: () => number) {
    this.#owner = owner;
    this.#nowMs = nowMs;
  }

  /** The tree is a snapshot of the leader, so the next mismatch is not the fault of this server. */
  trustTree(): void {
    this.#doubt.trustTree();
  }

  proposed(): void {
    this.#doubt.proposed(this.#nowMs());
  }

  /** Checks the tree after a transaction. Returns false if it differs from the leader's. */
  applied(server: ZooKeeperServer, { header, digest }: DecodedTxn): boolean {
    const { prep, isGuest } = server.options;
    const isCompared = digest !== null && prep.digestEnabled && isGuest !== true;
    const fits = isCompared ? server.tree.digestSum.is(digest) : null;
    const verdict = this.#doubt.applied(fits, header.type, this.#nowMs());
    if (verdict !== "fits") this.#tellMismatch(server, header.zxid);
    return verdict !== "differs";
  }

  #tellMismatch(server: ZooKeeperServer, zxid: bigint): void {
    const { digestMismatchesCount } = server.metrics.counters;
    digestMismatchesCount.add(1);
    if (digestMismatchesCount.value > mismatchesTold) return;
    this.#owner.report(
      "error",
      `tree digest differs from the leader's at ${formatHex(zxid)}: this server may not hold what the others hold`,
    );
  }
}
