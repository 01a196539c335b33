import { expect } from "chai";
import { PeerData } from "../../../../../src/core/zab/peer/peerData.ts";
import type { SnapshotStream } from "../../../../../src/core/zab/peer/peerDisk.ts";
import { LogProgress, PeerHistory } from "../../../../../src/core/zab/peer/peerTxnHistory.ts";
import { syncProgressIntervalMs } from "../../../../../src/core/zab/roleInterfaces.ts";
import { createConfig, noop, stub } from "./fixtures.ts";

/** Creates a history whose disk records each operation, and leaves it pending. */
function setUp({ currentEpoch = 1, stream = null as object | null } = {}) {
  const calls: string[] = [];
  const digestChecks: boolean[] = [];
  let lastArgs: unknown[] = [];
  const loader = {
    isDigestValid: true,
    hasPossibleGap: false,
    shouldCompareDigests: true,
    applyTxn: () => digestChecks.push(loader.shouldCompareDigests),
  };
  const tree = { setData: () => calls.push("write znode") };
  const data = new PeerData(
    stub(tree),
    stub(),
    stub({ clear: noop }),
    stub(loader),
    { accepted: 1, current: currentEpoch },
    0n,
  );
  const disk = new Proxy(
    {},
    {
      get:
        (_, name) =>
        (...args: unknown[]) =>
          void (calls.push(String(name)), (lastArgs = args)),
    },
  );
  const config = { committed: createConfig("1,2,3") };
  const clock = { monotonicMs: 0, wallMs: 0 };
  const io = {
    disk,
    master: { beginSnapshot: () => stream },
    learners: { beginStream: () => stream },
    report: () => calls.push("log"),
  };
  const history = new PeerHistory(data, stub(config), stub(io), clock);
  /** Completes the last disk operation. */
  const complete = (result: unknown): void => (lastArgs.at(-1) as (result: unknown) => void)(result);
  return { history, data, loader, config, clock, calls, digestChecks, complete, getLastArgs: () => lastArgs };
}

describe("LogProgress", () => {
  it("runs each callback once, as soon as its transaction is on disk", () => {
    const progress = new LogProgress(noop);
    const zxids: bigint[] = [];
    const waitFor = (zxid: bigint): void => progress.whenLogged(zxid, () => zxids.push(zxid));
    progress.onAppended(3n);
    progress.onLogged(1n);
    for (const zxid of [1n, 2n, 3n]) waitFor(zxid);
    expect(zxids).to.deep.equal([1n]);
    progress.onLogged(2n);
    expect(zxids).to.deep.equal([1n, 2n]);
    progress.onLogged(3n);
    waitFor(9n);
    expect(zxids).to.deep.equal([1n, 2n, 3n, 9n]);
  });
});

describe("PeerHistory when its data is replaced", () => {
  it("streams nothing on a closed connection", () => {
    const { history, calls } = setUp();
    history.stream(stub(), null, noop, noop);
    history.receiveSnapshot(1n, noop);
    expect(calls).to.deep.equal([]);
  });

  it("continues at the zxid of a truncation", () => {
    const { history, data, complete } = setUp();
    const results: boolean[] = [];
    history.truncate(7n, (isTruncated) => results.push(isTruncated));
    complete(true);
    expect([results, data.lastZxid]).to.deep.equal([[true], 7n]);
  });

  it("keeps its position after a failed truncation, and needs a snapshot if the files are corrupt", () => {
    for (const isCorrupt of [true, false]) {
      const { history, data, complete } = setUp();
      const results: boolean[] = [];
      history.truncate(7n, (isTruncated) => results.push(isTruncated));
      if (isCorrupt) data.corruption = stub();
      complete(false);
      expect([results, data.lastZxid, history.needsSnapshot]).to.deep.equal([[false], 0n, isCorrupt]);
    }
  });

  it("needs a snapshot after a reload only if the loaded tree is suspect", () => {
    for (const isDigestValid of [true, false]) {
      const { history, loader, complete } = setUp();
      history.reload(noop);
      loader.isDigestValid = isDigestValid;
      complete(0n);
      expect(history.needsSnapshot).to.equal(!isDigestValid);
    }
  });

  it("logs the progress of a snapshot once per interval, and not at its end", async () => {
    const chunks = [Uint8Array.of(1), Uint8Array.of(2), null];
    const { history, clock, calls, getLastArgs } = setUp({ stream: { next: async () => chunks.shift() } });
    history.receiveSnapshot(1n, noop);
    const logCounts: number[] = [];
    for (let i = 0; i < 3; i++) {
      clock.monotonicMs = i * syncProgressIntervalMs;
      await (getLastArgs()[1] as SnapshotStream).next();
      logCounts.push(calls.filter((call) => call === "log").length);
    }
    expect(logCounts).to.deep.equal([0, 1, 1]);
  });

  it("checks the digest of a fuzzy snapshot only after the last transaction", () => {
    const { history, digestChecks } = setUp();
    history.saveSnapshot(
      2n,
      [1n, 2n].map((zxid) => ({ zxid, data: Uint8Array.of() })),
      noop,
    );
    expect(digestChecks).to.deep.equal([false, true]);
  });

  for (const [title, currentEpoch, change, isSaved] of [
    ["saves a verified tree at shutdown", 1, noop, true],
    ["does not save a tree that has never synchronized", 0, noop, false],
    [
      "does not save a tree that needs a snapshot",
      1,
      (history: PeerHistory) => (history.needsSnapshot = true),
      false,
    ],
    [
      "does not save a tree that is being replaced",
      1,
      (history: PeerHistory) => history.receiveSnapshot(1n, noop),
      false,
    ],
  ] as const)
    it(title, async () => {
      const { history, calls } = setUp({ currentEpoch });
      change(history);
      await history.applyLogTail();
      await history.saveFinalSnapshot(true);
      expect(calls).to.deep.equal(isSaved ? ["applyLogTail", "saveFinalSnapshot"] : []);
    });

  it("rewrites the configuration znode unless suspended clients have seen that version", () => {
    const { history, data, config, calls } = setUp();
    const countWrites = (): number => (history.writeConfigNode(), calls.splice(0).length);
    expect([countWrites(), countWrites()]).to.deep.equal([1, 1]);
    data.suspendedClients = stub();
    expect(countWrites()).to.equal(0);
    config.committed = createConfig("1,2", 2n);
    expect(countWrites()).to.equal(1);
  });

  it("does not write the configuration znode on an unlisted observer", () => {
    const { history, data, calls } = setUp();
    data.unlistedObserver = stub();
    history.writeConfigNode();
    expect(calls).to.deep.equal([]);
  });
});
