import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { DiscoveredEnsemble } from "../../../src/cli/observe/discoverEnsemble.ts";
import { EnsembleVerifier } from "../../../src/cli/observe/ensembleVerifier.ts";
import { monotonicMs } from "../../../src/node/realTime.ts";
import type { ObserverServer } from "../../../src/server/peers/memberDeps.ts";

describe("a persistent, unexplained digest mismatch between the observer and the leader", () => {
  /** Simulates the mismatch and returns the events and warnings that the observer emits. */
  async function simulateMismatch(hasNonAsciiPaths: boolean): Promise<unknown[]> {
    const events: unknown[] = [];
    const tree = { hasDeferredDigests: false, hasNonAsciiPaths: () => hasNonAsciiPaths };
    const server = {
      context: { log: { warn: (text: string) => events.push(text) }, stateMachines: { core: null } },
      data: { loader: { isDigestValid: true }, tree },
      member: { peer: { currentVote: { leader: 1n } } },
    };
    const verifier = new EnsembleVerifier(
      server as unknown as ObserverServer,
      { version: "3.9.6" } as DiscoveredEnsemble,
      {},
      {
        onReport: (line) => events.push(line),
        onDifference: () => events.push("different"),
        onError: () => expect.fail(),
      },
    );
    const op = { type: OpCode.setData, record: { path: "/a", data: null, version: 1 } };
    for (const [i, digestDelta] of [0n, 7n, 7n].entries())
      verifier.digestVerifier.onApplied(BigInt(i), op, digestDelta, () => false, monotonicMs() - 60_000);
    for (let i = 0; i < 2; i++) {
      verifier.tick();
      await setImmediate();
    }
    return events;
  }

  it("is reported as data divergence if all paths are ASCII", async () => {
    expect(await simulateMismatch(false)).to.deep.equal(["different"]);
  });

  it("triggers a fallback to znode comparison if the tree has non-ASCII paths", async () => {
    const [warning, ...events] = await simulateMismatch(true);
    expect(warning).to.include("JVM charsets");
    expect(events).to.deep.equal([{ event: "proof", proof: "reads" }]);
  });
});
