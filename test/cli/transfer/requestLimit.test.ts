import { expect } from "chai";
import { reconcile } from "../../../src/cli/transfer/applyImportOrRestore.ts";
import { readServerTree } from "../../../src/cli/transfer/readServerTree.ts";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { startServer } from "../../../src/index.ts";

describe("a restore to a server with another jute.maxbuffer", function () {
  this.timeout(60_000);

  /** Restores znodes of these sizes to a server that has only /newer. Returns its error and znode sizes. */
  async function restore(sizes: number[], maxBufferBytes: number) {
    const source = await startServer({ config: { "jute.maxbuffer": 4_000_000 } });
    const sourceClient = await connect(source.connectString);
    for (const [i, size] of sizes.entries()) await sourceClient.create(`/n${i}`, "x".repeat(size));
    const tree = await readServerTree(sourceClient, () => null);
    await sourceClient.close();
    await source.stop();

    const target = await startServer({ config: { "jute.maxbuffer": maxBufferBytes } });
    const zk = await connect(target.connectString);
    await zk.create("/newer", "1");
    const error = await reconcile(
      zk,
      { tree, path: "/", shouldPrune: true, isAncestorOnly: () => false },
      {
        skipConfirmation: true,
        maxSequenceSkips: 1000,
        signal: new AbortController().signal,
        print: () => undefined,
        readTree: () => readServerTree(zk, () => null),
      },
    ).then(() => "", String);
    const paths = ["/newer", ...sizes.map((_, i) => `/n${i}`)];
    const stats = await Promise.all(paths.map((path) => zk.exists(path)));
    await zk.close();
    await target.stop();
    return { error, sizes: stats.flatMap((stat) => stat?.dataLength ?? []) };
  }

  for (const [title, sizes, maxBufferBytes] of [
    ["writes a znode above 1 MB if the limit is raised", [10, 1_500_000], 4_000_000],
    ["splits the transactions if the limit is lowered", Array<number>(10).fill(30_000), 100_000],
    ["writes a znode that only a setData of exactly the limit can write", [100_000 - 23], 100_000],
  ] as const)
    it(title, async () => {
      expect(await restore([...sizes], maxBufferBytes)).to.deep.equal({ error: "", sizes });
    });

  it("changes nothing if a znode is too large", async () => {
    const { error, sizes } = await restore([10, 100_000 - 22], 100_000);
    expect(error).to.match(/\/n1 needs a request of 100,001 bytes.*raise jute.maxbuffer/);
    expect(sizes).to.deep.equal([1]);
  });
});
