import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect } from "chai";
import type { QuorumServer } from "../../../src/core/quorum/quorumServer.ts";
import type { GuestServer } from "../../../src/server/peers/guest.ts";
import { Comparison } from "../../../src/cli/observe/comparison.ts";
import type { FoundEnsemble } from "../../../src/cli/observe/findEnsemble.ts";
import type { ReportLine } from "../../../src/cli/observe/reportLines.ts";

describe("voters whose AdminServers report different digests", () => {
  const ids = [1, 2, 3];
  const admin = createServer(({ url = "" }, response) => {
    const id = Number(url.split("/")[1]);
    response.setHeader("connection", "close");
    response.end(JSON.stringify({ server_id: id, digests: [{ zxid: 128, digest: id === 1 ? 7 : 8 }] }));
  });
  before(() => once(admin.listen(0, "127.0.0.1"), "listening"));
  after(() => void admin.close());

  /**
   * Polls the voters once per argument. Each argument specifies whether the tree has non-ASCII paths during
   * that poll.
   */
  async function poll(...hasNonAsciiPaths: boolean[]): Promise<ReportLine[]> {
    const tree = { owesDigests: false, hasNonAsciiPaths: () => false };
    const context = { log: { warn: () => undefined } };
    const server = { context, data: { loader: { fitsDigest: true }, tree, lastZxid: 200n } };
    const lines: ReportLine[] = [];
    const comparison = new Comparison(
      server as unknown as GuestServer,
      { version: "3.9.6" } as FoundEnsemble,
      {},
      { tell: (line) => void lines.push(line), differs: () => expect.fail(), failed: () => expect.fail() },
    );
    const urls = ids.map((id) => `http://127.0.0.1:${(admin.address() as AddressInfo).port}/${id}`);
    const voters = ids.map((id) => ({ sid: BigInt(id) }) as QuorumServer);
    for (const each of hasNonAsciiPaths) {
      tree.hasNonAsciiPaths = () => each;
      await comparison.lookAtVoters(urls, voters);
    }
    return lines;
  }

  it("are reported if all paths are ASCII", async () => {
    expect((await poll(false, false))[0]).to.deep.include({ event: "voters-differ", outliers: [1] });
  });

  it("are not reported without a differing znode if JVM charsets could explain the mismatch", async () => {
    expect(await poll(true, true, true)).to.deep.equal([]);
  });

  it("are not reported if a non-ASCII path was deleted after that digest", async () => {
    expect(await poll(true, false, false)).to.deep.equal([]);
  });
});
