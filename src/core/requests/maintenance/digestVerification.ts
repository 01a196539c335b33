import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { charsetHint } from "../../jvm/strings.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { DigestMismatch } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";
import type { CoreContext } from "../coreContext.ts";

type PathFacts = Pick<Tree, "hasDeferredDigests" | "hasNonAsciiPaths">;

/** Lists what can cause a digest mismatch. The digests themselves do not show which cause applies. */
export function describeMismatchCauses(tree: PathFacts): string {
  const causes =
    "The cause is unknown: a server may have missed a restore, or have corrupt or modified data files";
  return tree.hasDeferredDigests || tree.hasNonAsciiPaths() ? `${causes}; ${charsetHint}` : causes;
}

/** Returns the log message for a mismatch between a digest on disk and the tree's digest. */
export function toMismatchLogMessage(
  { zxid, expected, actual }: DigestMismatch,
  tree: PathFacts,
): LogMessage {
  return {
    level: "warn",
    message: "tree digest differs from the one on disk",
    details: {
      zxid: formatHex(zxid),
      expected: formatHex(expected),
      actual: formatHex(actual),
      hint: describeMismatchCauses(tree),
    },
  };
}

/**
 * Batch size and interval for background verification. A million nodes take ten seconds at 10% CPU, and each
 * batch delays client requests by at most 0.1 ms.
 */
const verifyBatchSize = 200;
const verifyIntervalMs = 2;

/**
 * Verifies the tree against its snapshot's digest in the background, a few nodes at a time. Used when this
 * check was deferred at startup.
 */
export class DigestVerifier {
  readonly #server: CoreContext;
  #nextRunMs: number;

  constructor(server: CoreContext) {
    this.#server = server;
    this.#nextRunMs = server.clock.monotonicMs + verifyIntervalMs;
  }

  get nextDueMs(): number {
    return this.#server.tree.hasDeferredDigests ? this.#nextRunMs : Infinity;
  }

  tick(): void {
    const { tree, clock, metrics, effects, prep } = this.#server;
    if (clock.monotonicMs < this.nextDueMs) return;
    this.#nextRunMs = clock.monotonicMs + verifyIntervalMs;
    const mismatch = tree.computeDeferredDigests(verifyBatchSize);
    if (mismatch === null) return;
    prep.changes.correctDigest(mismatch.actual - mismatch.expected);
    metrics.counters.digestMismatchesCount.add(1);
    effects.report(toMismatchLogMessage(mismatch, tree));
  }
}
