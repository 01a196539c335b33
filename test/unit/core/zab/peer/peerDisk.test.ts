import { expect } from "chai";
import { writeEpoch } from "../../../../../src/core/storage/epochFiles.ts";
import { PeerDisk } from "../../../../../src/core/zab/peer/peerDisk.ts";
import { ZabraError } from "../../../../../src/util/zabraError.ts";
import { createDiskError, SimulatedDisk } from "../../../../simulation/simulatedDisk.ts";
import { noop, stub } from "./fixtures.ts";

/** Creates a disk whose storage records each call, and resolves it with the entry in `results`. */
async function setUp(
  results: Record<string, unknown> = {},
  { tree = {}, corruption = null as object | null, snapshotSizeFactor = 0.5 } = {},
) {
  const calls: string[] = [];
  const warnings: string[] = [];
  const record =
    (name: string) =>
    async (...args: unknown[]) => {
      const hasOption = name === "markComplete" || name === "canServeDiff" || args.at(-1) === "required";
      calls.push(hasOption ? `${name} ${String(args.at(-1))}` : name);
      if (results[name] instanceof Error) throw results[name];
      return results[name];
    };
  const methods = [
    "hasDeletedFiles",
    "drain",
    "takeSnapshot",
    "truncateAfter",
    "recover",
    "replayTail",
    "copyCurrentData",
  ];
  const storage = {
    ...Object.fromEntries(methods.map((name) => [name, record(name)])),
    lastSyncedZxid: results["lastSyncedZxid"],
    needsLogs: results["needsLogs"] === true,
    logDirectory: { isComplete: results["isComplete"] === true, markComplete: record("markComplete") },
    openCatchUpReader: () => ({ canServeDiff: record("canServeDiff"), read: record("read"), close: noop }),
    writeFinalSnapshot: (_: bigint, createSnapshot: unknown) =>
      calls.push(createSnapshot === null ? "record" : "snapshot"),
  };
  const data = {
    tree: { createSnapshot: noop, nodeCount: 1, approximateDataSize: 1, ...tree },
    corruption,
    markLogsLost: () => calls.push("markLogsLost"),
    discard: () => calls.push("discard"),
  };
  const listener = {
    handleInput: (callback: () => void) => callback(),
    onError: () => calls.push("error"),
    warn: (message: string) => warnings.push(message),
    yieldToEventLoop: record("yield"),
  };
  const fileSystem = new SimulatedDisk();
  await fileSystem.makeDirectory("/data");
  for (const kind of ["accepted", "current"] as const) await writeEpoch(fileSystem, "/data", kind, 1);
  const options = { dir: "/data", maxJuteLength: 1024, snapshotSizeFactor };
  return {
    disk: new PeerDisk(options, stub(data), stub(storage), fileSystem, stub(listener)),
    calls,
    warnings,
    fileSystem,
  };
}

describe("PeerDisk", () => {
  for (const [title, kind, results, expectedCalls] of [
    ["does not check the logs for an accepted epoch", "accepted", {}, []],
    [
      "completes the log directory before a current epoch",
      "current",
      { needsLogs: true },
      ["hasDeletedFiles", "markComplete false"],
    ],
    [
      "replaces deleted files before a current epoch, even during a shutdown",
      "current",
      { hasDeletedFiles: true },
      ["hasDeletedFiles", "drain", "takeSnapshot required", "markComplete true"],
    ],
  ] as const)
    it(title, async () => {
      const { disk, calls } = await setUp(results);
      disk.writeEpoch(kind, 2, noop);
      await disk.drained;
      expect(calls).to.deep.equal(expectedCalls);
    });

  it("does not complete an epoch that it cannot write", async () => {
    const { disk, calls, fileSystem } = await setUp();
    fileSystem.faultInjector = ({ path }) => createDiskError("EIO", path);
    disk.writeEpoch("accepted", 2, () => calls.push("done"));
    await disk.drained;
    expect(calls).to.deep.equal(["error"]);
  });

  it("does not truncate data that it could not copy", async () => {
    const { disk, calls } = await setUp({ copyCurrentData: new Error("the disk is full") });
    disk.copyCurrentData(5n, noop);
    disk.truncate(3n, noop);
    await disk.drained;
    expect(calls).to.deep.equal(["copyCurrentData", "error"]);
  });

  it("lifts the size limit of a DIFF on request, unless DIFFs from disk are disabled", async () => {
    for (const [isAnySize, snapshotSizeFactor, factor] of [
      [false, 0.5, 0.5],
      [true, 0.5, Infinity],
      [true, -1, -1],
    ] as const) {
      const { disk, calls } = await setUp({}, { snapshotSizeFactor });
      disk.openReader(0n).canServeDiff(0n, 1n, isAnySize, noop);
      expect(calls).to.deep.equal([`canServeDiff ${factor}`]);
    }
  });

  it("does not read from a closed reader", async () => {
    const { disk, calls } = await setUp();
    const reader = disk.openReader(0n);
    reader.read(0n, 1n, noop);
    reader.close();
    reader.read(1n, 2n, noop);
    expect(calls).to.deep.equal(["read"]);
  });

  it("reports a truncation only if the log was truncated and could be loaded", async () => {
    for (const [truncateAfter, lastZxid, isTruncated] of [
      [true, 5n, true],
      [false, 5n, false],
      [true, -1n, false],
    ] as const) {
      const { disk, calls } = await setUp({ truncateAfter, recover: { lastZxid } });
      disk.truncate(5n, (result) => calls.push(String(result)));
      await disk.drained;
      expect(calls.at(-1)).to.equal(String(isTruncated));
    }
  });

  it("truncates the log before it stores the leader's snapshot only if the log ends later", async () => {
    for (const [lastSyncedZxid, firstCalls] of [
      [5n, []],
      [6n, ["truncateAfter"]],
    ] as const) {
      const { disk, calls } = await setUp({ takeSnapshot: true, lastSyncedZxid });
      disk.saveSnapshot(5n, noop);
      await disk.drained;
      expect(calls).to.deep.equal([...firstCalls, "takeSnapshot", "truncateAfter"]);
    }
  });

  it("keeps the latest committed zxid through a power failure", async () => {
    const { disk, fileSystem } = await setUp();
    for (const zxids of [[0xen], [0xfn], [0x10n, 0x11n], [0x5n]]) {
      for (const zxid of zxids) disk.writeCommittedZxid(zxid);
      await disk.drained;
      const text = Buffer.from(fileSystem.getSyncedFiles("/data").get("committedZxid") ?? []).toString();
      expect(text).to.equal(`0x${zxids.at(-1)?.toString(16)}\n`);
    }
  });

  it("writes only the latest of the committed zxids that wait, and warns once of failures", async () => {
    const { disk, fileSystem, warnings } = await setUp();
    let writeCount = 0;
    fileSystem.onOperation = ({ name }) => {
      if (name !== "write") return undefined;
      writeCount++;
      throw createDiskError("EIO", name);
    };
    for (const zxids of [[1n, 2n, 3n], [4n]]) {
      for (const zxid of zxids) disk.writeCommittedZxid(zxid);
      await disk.drained;
    }
    expect([writeCount, warnings.length]).to.deep.equal([2, 1]);
  });

  it("keeps the log if a shutdown cancels the leader's snapshot", async () => {
    const { disk, calls } = await setUp({ takeSnapshot: false });
    disk.saveSnapshot(5n, () => calls.push("done"));
    await disk.drained;
    expect(calls).to.deep.equal(["takeSnapshot"]);
  });

  const [manyNodes, muchData] = [{ nodeCount: 1e6 }, { approximateDataSize: 1e9 }];
  for (const [title, isOnlyCopy, isComplete, tree, expectedCalls] of [
    ["writes no final snapshot without a complete log directory", false, false, {}, []],
    ["applies the log before a final snapshot", false, true, {}, ["replayTail", "snapshot"]],
    ["only records the shutdown if the tree has many znodes", false, true, manyNodes, ["record"]],
    ["only records the shutdown if the tree has much data", false, true, muchData, ["record"]],
    ["writes a final snapshot of any size if the logs are gone", true, false, manyNodes, ["snapshot"]],
  ] as const)
    it(title, async () => {
      const { disk, calls } = await setUp({ isComplete }, { tree });
      await disk.saveFinalSnapshot(isOnlyCopy);
      expect(calls).to.deep.equal(expectedCalls);
    });

  it("yields to the event loop after each 4 MB of transactions", async () => {
    const { disk, calls } = await setUp();
    const chunk = { length: 3 * 1024 * 1024 };
    await new Promise<void>((resolve, reject) => {
      const stream = { write: () => calls.push("write"), end: noop, fail: reject };
      disk.stream(stub(stream), stub([chunk, chunk, chunk]), noop, resolve);
    });
    expect(calls).to.deep.equal(["write", "write", "yield", "write", "yield"]);
  });

  const corruptionError = new ZabraError("the log is corrupt", "", { code: "DAMAGED_LOG" });
  for (const [title, recover, corruption, expectedCalls] of [
    ["reloads intact data", { hasLostLogs: false }, null, ["recover"]],
    ["notices lost logs when it reloads", { hasLostLogs: true }, null, ["recover", "markLogsLost"]],
    ["discards data that turns out to be corrupt", corruptionError, null, ["recover", "discard"]],
    ["does not reload data that is known to be corrupt", {}, corruptionError, ["discard"]],
    ["fails if a reload fails for another reason", new Error("EIO"), null, ["recover", "error"]],
  ] as const)
    it(title, async () => {
      const { disk, calls } = await setUp({ recover }, { corruption });
      disk.reload(noop);
      await disk.drained;
      expect(calls).to.deep.equal(["drain", ...expectedCalls]);
    });
});
