import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { steadyMs } from "../../../src/node/realTime.ts";
import type { GuestServer } from "../../../src/server/peers/guest.ts";
import { Comparison } from "../../../src/cli/observe/comparison.ts";
import type { FoundEnsemble } from "../../../src/cli/observe/findEnsemble.ts";

describe("persistent leader digest mismatches with no differing znode", () => {
  /** Returns what the observer reports and logs. */
  async function observe(hasNonAsciiPaths: boolean): Promise<unknown[]> {
    const events: unknown[] = [];
    const tree = { owesDigests: false, hasNonAsciiPaths: () => hasNonAsciiPaths };
    const server = {
      context: { log: { warn: (text: string) => events.push(text) }, machines: { core: null } },
      data: { loader: { fitsDigest: true }, tree },
      member: { peer: { currentVote: { leader: 1n } } },
    };
    const comparison = new Comparison(
      server as unknown as GuestServer,
      { version: "3.9.6" } as FoundEnsemble,
      {},
      {
        tell: (line) => events.push(line),
        differs: () => events.push("different"),
        failed: () => expect.fail(),
      },
    );
    const op = { type: OpCode.setData, record: { path: "/a", data: null, version: 1 } };
    for (const [i, gap] of [0n, 7n, 7n].entries())
      comparison.digests.applied(BigInt(i), op, gap, () => false, steadyMs() - 60_000);
    for (let i = 0; i < 2; i++) {
      comparison.tick();
      await setImmediate();
    }
    return events;
  }

  it("end the observation if all paths are ASCII", async () => {
    expect(await observe(false)).to.deep.equal(["different"]);
  });

  it("make the observer compare znodes instead if JVM charsets could explain them", async () => {
    const [warning, ...events] = await observe(true);
    expect(warning).to.include("JVM charsets");
    expect(events).to.deep.equal([{ event: "proof", proof: "reads" }]);
  });
});
