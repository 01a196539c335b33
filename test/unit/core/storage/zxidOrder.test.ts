import { expect } from "chai";
import { ZxidOrderChecker } from "../../../../src/core/storage/logGapsAndDuplicates.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";

/**
 * Feeds zxids to a `ZxidOrderChecker` and returns "<results> | <last zxid> | <n> warnings". Each result is
 * the zxid if accepted, "-" if skipped, or an error code. Pass `[zxid, -1]` for an error transaction.
 */
function checkZxids(snapshotZxid: bigint, ...zxids: (bigint | [bigint, number])[]): string {
  const warnings: string[] = [];
  const checker = new ZxidOrderChecker(snapshotZxid, (message) => void warnings.push(message));
  const results: string[] = [];
  for (const entry of zxids) {
    const [zxid, type] = Array.isArray(entry) ? entry : [entry, 5];
    const body = new Uint8Array(32);
    const view = new DataView(body.buffer);
    view.setBigInt64(12, zxid);
    view.setInt32(28, type);
    try {
      results.push(checker.accept(body, 0, 32, "log.1", 16) ? zxid.toString(16) : "-");
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      results.push(error.code);
    }
  }
  checker.reportIgnoredTxns();
  return `${results.join(" ")} | ${checker.lastZxid.toString(16)} | ${warnings.length} warnings`;
}

describe("ZxidOrderChecker", () => {
  const epoch1 = 1n << 32n;
  const epoch2 = 2n << 32n;
  const cases: [what: string, found: string, expected: string][] = [
    [
      "accepts only the transactions after the snapshot",
      checkZxids(2n, 1n, 2n, 3n, 4n),
      "- - 3 4 | 4 | 0 warnings",
    ],
    ["rejects a gap", checkZxids(0n, 1n, 3n), "1 GAP | 1 | 0 warnings"],
    ["accepts a gap that the snapshot covers", checkZxids(9n, 1n, 3n), "- - | 9 | 0 warnings"],
    ["rejects a gap directly after the snapshot", checkZxids(5n, 7n), "GAP | 5 | 0 warnings"],
    [
      "accepts a new epoch that starts at counter 1",
      checkZxids(5n, epoch1 + 1n, epoch1 + 2n, epoch2 + 1n),
      "100000001 100000002 200000001 | 200000001 | 0 warnings",
    ],
    ["rejects a new epoch that starts above counter 1", checkZxids(5n, epoch1 + 2n), "GAP | 5 | 0 warnings"],
    [
      "lets a standalone server's counter overflow into the next epoch",
      checkZxids(epoch1 - 1n, epoch1, epoch1 + 1n),
      "100000000 100000001 | 100000001 | 0 warnings",
    ],
    [
      "tolerates an error transaction that ZooKeeper logged with a duplicate zxid",
      checkZxids(0n, 1n, [1n, -1], 2n),
      "1 - 2 | 2 | 0 warnings",
    ],
    [
      "skips an out-of-order transaction with a warning",
      checkZxids(0n, 1n, 2n, 1n, 3n),
      "1 2 - 3 | 3 | 1 warnings",
    ],
    [
      "warns only once about multiple duplicate transactions",
      checkZxids(0n, 1n, 2n, 1n, 2n, 3n, 2n, 3n, 4n),
      "1 2 - - 3 - - 4 | 4 | 1 warnings",
    ],
  ];
  for (const [title, actual, expected] of cases) it(title, () => expect(actual).to.equal(expected));
});
