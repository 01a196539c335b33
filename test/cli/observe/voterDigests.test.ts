import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect } from "chai";
import type { DiscoveredEnsemble } from "../../../src/cli/observe/discoverEnsemble.ts";
import { EnsembleVerifier } from "../../../src/cli/observe/ensembleVerifier.ts";
import type { ReportLine } from "../../../src/cli/observe/outputFormat.ts";
import type { QuorumServer } from "../../../src/core/zab/quorum/quorumServer.ts";
import type { ObserverServer } from "../../../src/server/peers/memberDeps.ts";

describe("EnsembleVerifier.pollVoters with differing voter digests", () => {
  const voterIds = [1, 2, 3];
  const mockAdminServer = createServer(({ url = "" }, response) => {
    const id = Number(url.split("/")[1]);
    response.setHeader("connection", "close");
    response.end(JSON.stringify({ server_id: id, digests: [{ zxid: 128, digest: id === 1 ? 7 : 8 }] }));
  });
  before(() => once(mockAdminServer.listen(0, "127.0.0.1"), "listening"));
  after(() => void mockAdminServer.close());

  /**
   * Polls the voters once for each entry in `nonAsciiFlags`, which sets whether the tree has non-ASCII paths
   * during that poll. Returns the report lines.
   */
  async function pollVoters(...nonAsciiFlags: boolean[]): Promise<ReportLine[]> {
    const tree = { hasDeferredDigests: false, hasNonAsciiPaths: () => false };
    const context = { log: { warn: () => undefined } };
    const server = { context, data: { loader: { isDigestValid: true }, tree, lastZxid: 200n } };
    const reportLines: ReportLine[] = [];
    const verifier = new EnsembleVerifier(
      server as unknown as ObserverServer,
      { version: "3.9.6" } as DiscoveredEnsemble,
      {},
      {
        onReport: (line) => void reportLines.push(line),
        onDifference: () => expect.fail(),
        onError: () => expect.fail(),
      },
    );
    const urls = voterIds.map(
      (id) => `http://127.0.0.1:${(mockAdminServer.address() as AddressInfo).port}/${id}`,
    );
    const voters = voterIds.map((id) => ({ sid: BigInt(id) }) as QuorumServer);
    for (const hasNonAsciiPaths of nonAsciiFlags) {
      tree.hasNonAsciiPaths = () => hasNonAsciiPaths;
      await verifier.pollVoters(urls, voters);
    }
    return reportLines;
  }

  it("reports the mismatch if all paths are ASCII", async () => {
    expect((await pollVoters(false, false))[0]).to.deep.include({ event: "voters-differ", outliers: [1] });
  });

  it("does not report the mismatch if the tree has non-ASCII paths", async () => {
    expect(await pollVoters(true, true, true)).to.deep.equal([]);
  });

  it("ignores a mismatch in digests recorded while a non-ASCII path existed", async () => {
    expect(await pollVoters(true, false, false)).to.deep.equal([]);
  });
});
