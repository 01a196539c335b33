import { expect } from "chai";
import { PeerState, type HistoryId, type Notification } from "../../../../../protocol/records/election.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import type { HistoryRecord } from "../../../../../src/core/storage/historyFile.ts";
import { HistoryGuard } from "../../../../../src/core/zab/peer/historyGuard.ts";

/** Takes the ID, the epoch and the last counter of each entry. */
const listEpochs = (...entries: [number, number, number][]) =>
  entries.map(([id, epoch, counter]) => ({ id: BigInt(id), endZxid: makeZxid(epoch, counter) }));
const own: HistoryId = {
  id: 1n,
  baseZxid: 0n,
  firstEpoch: 1,
  originTimeMs: 0n,
  epochs: listEpochs([1, 1, 4], [2, 2, 0]),
};
const withEpochs = (...entries: [number, number, number][]) => ({ ...own, epochs: listEpochs(...entries) });
/** A history that began empty. */
const other: HistoryId = { ...own, id: 2n, epochs: [] };
/** A history that has inherited the member's data. */
const heir: HistoryId = { ...other, baseZxid: makeZxid(2, 5), firstEpoch: 3, originTimeMs: 100n };
/** A history that has inherited all but the member's last two transactions. */
const shorter: HistoryId = { ...heir, baseZxid: makeZxid(2, 3) };

const defaults = {
  history: own as HistoryId | null,
  lastZxid: makeZxid(2, 5),
  committedZxid: 0n,
  currentEpoch: 2,
  hasClientData: true,
  hasHadClientData: true,
  /** The ctime of each persistent znode. */
  creationTimes: [100],
  /** The times of the transactions 2:3 and 2:5. */
  txnTimes: [] as number[],
  dataLoss: null as string | null,
  isUnlisted: false,
};
type Changes = Partial<typeof defaults>;

function createMember(changes: Changes = {}) {
  const state = { ...defaults, ...changes };
  const calls = { scans: 0, copies: 0, records: [] as HistoryRecord[] };
  const tree = {
    hasClientData: state.hasClientData,
    hasHadClientData: state.hasHadClientData,
    creationByPath: { "/a": "1", "/b": "2" } as Record<string, string>,
    findFirstCreationMs(onlyTimeMs?: number) {
      calls.scans++;
      return state.creationTimes.find((timeMs) => timeMs === (onlyTimeMs ?? timeMs)) ?? 0;
    },
    listEarlyZnodes: () => (state.hasClientData ? Object.keys(tree.creationByPath) : []),
    describeCreation: (path: string) => tree.creationByPath[path] ?? null,
  };
  const data = {
    tree,
    lastZxid: state.lastZxid,
    dataLoss: state.dataLoss,
    corruption: state.dataLoss === "corrupt" ? {} : null,
    unlistedObserver: state.isUnlisted ? {} : null,
    epochs: { accepted: state.currentEpoch, current: state.currentEpoch },
    historyRecord: { history: state.history, epoch: 2, isCommitted: true, sharedConfigVersion: null },
    committedLog: state.txnTimes.map((timeMs, i) => {
      const header = Buffer.alloc(32);
      header.writeBigInt64BE(BigInt(timeMs), 20);
      return { zxid: makeZxid(2, 3 + 2 * i), data: header };
    }),
  };
  const disk = {
    copyCurrentData: () => void calls.copies++,
    writeHistoryRecord: (record: HistoryRecord) => void calls.records.push(record),
  };
  const guard = new HistoryGuard(data as never, { disk } as never);
  guard.getCommittedZxid = () => state.committedZxid;
  return { guard, data, tree, calls, state };
}

describe("HistoryGuard", () => {
  const noIdentity = { history: null };
  const noClientData = { hasClientData: false, hasHadClientData: false };
  const reused = withEpochs([1, 1, 4], [9, 2, 0]);
  const continued = withEpochs([1, 1, 4], [2, 2, 5], [3, 3, 0]);

  describe("when it meets a leader", () => {
    const cases: [string, Changes, HistoryId | null, string, number?][] = [
      ["rejects another history", {}, other, "reject"],
      ["lets an unlisted observer mirror another history", { isUnlisted: true }, other, "sync"],
      ["protects a history whose znodes were deleted", { hasClientData: false }, other, "reject"],
      [
        "ignores a standalone server's deleted znodes",
        { hasClientData: false, lastZxid: 5n },
        other,
        "snapshot",
      ],
      ["protects corrupt data", { ...noClientData, dataLoss: "corrupt" }, other, "reject"],
      [
        "does not protect corrupt data without an identity",
        { ...noClientData, ...noIdentity, dataLoss: "corrupt" },
        { ...other, firstEpoch: 3 },
        "snapshot",
      ],
      ["requests a snapshot from a history that has inherited its data", {}, heir, "snapshot"],
      ["rejects a history with another origin", { creationTimes: [200] }, heir, "reject"],
      ["rejects a history without an origin if it has one", {}, { ...heir, originTimeMs: 0n }, "reject"],
      [
        "does not compare the origin of corrupt data",
        { creationTimes: [200], dataLoss: "corrupt" },
        heir,
        "snapshot",
      ],
      ["does not compare origins if it has none", { creationTimes: [] }, heir, "snapshot"],
      ["synchronizes as usual without an identity", noIdentity, heir, "sync"],
      ["requests a snapshot of a history that began empty", noIdentity, other, "snapshot"],
      ["needs no snapshot if it is empty", { ...noClientData, lastZxid: 0n }, other, "sync"],
      ["synchronizes as usual with a leader without an identity", {}, null, "sync", 2],
      ["synchronizes as usual in its own epoch", {}, own, "sync", 2],
      ["synchronizes as usual in a later epoch", {}, continued, "sync"],
      ["requests a snapshot in a reused epoch", {}, reused, "snapshot", 2],
      ["takes no epoch for reused without an identity", noIdentity, { ...heir, firstEpoch: 2 }, "sync", 2],
      [
        "takes no epoch for reused that it has no transaction of",
        { lastZxid: makeZxid(1, 4) },
        reused,
        "sync",
        2,
      ],
      [
        "requests a snapshot at the start of a reused epoch",
        { lastZxid: makeZxid(2, 0) },
        reused,
        "snapshot",
        2,
      ],
    ];
    for (const [title, changes, history, admission, epoch = 3] of cases)
      it(title, () => expect(createMember(changes).guard.admitLeader(history, epoch)).to.equal(admission));

    const committed = { committedZxid: makeZxid(2, 5) };
    const atEpochStart = { lastZxid: makeZxid(2, 0), committedZxid: makeZxid(2, 0) };
    const forks: [string, Changes, HistoryId, boolean][] = [
      ["has its last commit", committed, continued, false],
      ["still leads the epoch of its last commit", committed, own, false],
      ["has ended an epoch before its last commit", committed, withEpochs([2, 2, 4], [3, 3, 0]), true],
      ["has ended an epoch before its uncommitted writes", {}, withEpochs([2, 2, 4], [3, 3, 0]), false],
      ["lacks the epoch of its last commit", committed, withEpochs([1, 1, 4], [3, 3, 9], [4, 4, 0]), true],
      ["lists only later epochs", committed, withEpochs([70, 70, 9], [71, 71, 0]), true],
      [
        "has inherited its last commit",
        committed,
        { ...withEpochs([4, 4, 0]), baseZxid: makeZxid(2, 5) },
        false,
      ],
      ["has reused its epoch, and has had another", {}, withEpochs([9, 2, 9], [3, 3, 0]), true],
      [
        "has reused the epoch of its last commit",
        { committedZxid: makeZxid(1, 4) },
        withEpochs([9, 1, 9], [3, 3, 0]),
        true,
      ],
      ["does not know the ID of its epoch", committed, withEpochs([0, 2, 5], [3, 3, 0]), false],
      [
        "has an epoch whose ID the member does not know",
        { ...committed, history: withEpochs() },
        continued,
        false,
      ],
      ["lacks only its empty epoch", atEpochStart, withEpochs([1, 1, 4], [3, 3, 0]), false],
      ["lacks a commit before its empty epoch", atEpochStart, withEpochs([1, 1, 3], [3, 3, 0]), true],
    ];
    for (const [title, changes, history, isFork] of forks)
      it(`${isFork ? "requests a snapshot" : "synchronizes as usual"} if the leader ${title}`, () => {
        expect(createMember(changes).guard.admitLeader(history, 9)).to.equal(isFork ? "snapshot" : "sync");
      });

    it("scans the tree again only if the origin or the tree has changed", () => {
      const { guard, data, calls, state } = createMember();
      guard.admitLeader(heir, 3);
      guard.admitLeader(heir, 3);
      expect(calls.scans).to.equal(1);
      expect(guard.admitLeader({ ...heir, originTimeMs: 50n }, 3)).to.equal("reject");
      state.creationTimes = [50];
      data.lastZxid--;
      expect(guard.admitLeader({ ...heir, originTimeMs: 50n }, 3)).to.equal("snapshot");
    });
  });

  describe("in an election", () => {
    it("reports another history once, until the member has none", () => {
      const { guard } = createMember();
      expect([other, other, own, other].map((history) => guard.onNotification(2n, history))).to.deep.equal([
        true,
        false,
        false,
        true,
      ]);
      guard.onNotification(2n, undefined);
      expect(guard.conflict).to.equal(null);
    });

    it("finds no conflict on an unlisted observer", () => {
      expect(createMember({ isUnlisted: true }).guard.onNotification(2n, other)).to.equal(false);
    });

    it("ignores the configuration of another history, but not its vote for this one", () => {
      const { guard } = createMember();
      const vote = { state: PeerState.LOOKING, leader: 1n, config: "server.2=b:1:2" } as Notification;
      guard.onNotification(2n, other);
      expect(guard.filterNotification(2n, vote, 1n)).to.deep.equal({ ...vote, config: "" });
    });
  });

  describe("before a synchronization discards data", () => {
    interface Sync {
      readonly history?: HistoryId | null;
      readonly epoch?: number;
      readonly leaderZxid?: bigint;
      readonly zxid?: bigint;
      readonly hasDiverged?: boolean;
      readonly creationByPath?: Record<string, string>;
    }
    const [early, last, late] = [makeZxid(2, 3), makeZxid(2, 5), makeZxid(3, 9)];
    const committed = { committedZxid: last };

    function admit(changes: Changes, { history = own, epoch = 3, leaderZxid = last }: Sync) {
      const member = createMember(changes);
      member.guard.onElected(leaderZxid);
      member.guard.admitLeader(history, epoch);
      return member;
    }

    const truncations: [string, Changes, Sync, number][] = [
      ["uncommitted transactions", { committedZxid: early }, { leaderZxid: early }, 0],
      ["committed transactions", committed, {}, 1],
      [
        "committed transactions without a client's znode",
        { ...committed, ...noClientData },
        { leaderZxid: early },
        0,
      ],
      ["the start of an epoch", { committedZxid: makeZxid(3, 0) }, { epoch: 4 }, 0],
      ["transactions for a leader without an identity", {}, { history: null }, 1],
      ["transactions of a reused epoch", {}, { history: reused, epoch: 2 }, 1],
    ];
    for (const [title, changes, sync, copies] of truncations)
      it(`makes ${copies} copies before it truncates ${title}`, () => {
        const { guard, calls } = admit(changes, sync);
        guard.beforeTruncate(early);
        expect(calls.copies).to.equal(copies);
      });

    const corrupt = { dataLoss: "corrupt" };
    const unknown = { history: null, leaderZxid: early };
    const snapshots: [string, Changes, Sync, number][] = [
      ["its own history", committed, {}, 0],
      ["its own history, without its uncommitted transactions", {}, { leaderZxid: early, zxid: early }, 0],
      ["its own history, in which its znodes are gone", {}, { creationByPath: {} }, 0],
      ["the leader that has committed its transactions", committed, { leaderZxid: early, epoch: 2 }, 0],
      ["a leader that was elected without its commits", committed, { leaderZxid: early }, 1],
      [
        "such a leader, if it has no client's znode",
        { ...committed, ...noClientData },
        { leaderZxid: early },
        0,
      ],
      ["a zxid before its commits", committed, { zxid: early }, 1],
      ["its own history, after a digest mismatch", {}, { hasDiverged: true }, 1],
      ["an unknown history, after a digest mismatch", {}, { history: null, hasDiverged: true }, 0],
      ["the same origin, after corruption", corrupt, { hasDiverged: true }, 0],
      ["another origin, after corruption", corrupt, { hasDiverged: true, creationByPath: {} }, 1],
      ["an unknown history with one of its znodes", {}, { history: null, creationByPath: { "/b": "2" } }, 0],
      ["an unknown history with other znodes", {}, { history: null, creationByPath: { "/a": "9" } }, 1],
      ["an unknown history that ends earlier", {}, { history: null, zxid: early }, 1],
      ["a leader that lacks its last second", { txnTimes: [0, 1000] }, unknown, 0],
      ["a leader that lacks more than its last second", { txnTimes: [0, 1001] }, unknown, 1],
      ["a leader that lacks an unknown period", {}, unknown, 1],
      ["a history that has inherited less", noIdentity, { history: shorter }, 1],
      [
        "a history that has inherited an earlier state that it has followed",
        noIdentity,
        { history: { ...shorter, firstEpoch: 2 } },
        0,
      ],
    ];
    for (const [title, changes, sync, copies] of snapshots)
      it(`makes ${copies} copies before it stores a snapshot of ${title}`, () => {
        const { guard, tree, calls } = admit(changes, sync);
        guard.beforeReceiveSnapshot(sync.zxid ?? late, sync.hasDiverged ?? false);
        tree.creationByPath = sync.creationByPath ?? tree.creationByPath;
        guard.beforeSaveSnapshot(sync.zxid ?? late);
        expect(calls.copies).to.equal(copies);
      });

    it("gives up its identity before it stores another history's snapshot", () => {
      for (const [history, identities] of [
        [own, []],
        [heir, [null]],
      ] as const) {
        const { guard, calls } = admit({}, { history });
        guard.beforeSaveSnapshot(late);
        expect(calls.records.map((record) => record.history)).to.deep.equal(identities);
      }
    });
  });

  describe("in its record", () => {
    it("adopts another identity only with the current epoch", () => {
      const { guard } = createMember();
      guard.admitLeader(heir, 3);
      expect(guard.prepareRecord("accepted", 3)).to.equal(null);
      expect(guard.prepareRecord("current", 3)).to.include({ history: heir, epoch: 3, isCommitted: false });
    });

    it("adopts the epochs of a fork only with the current epoch", () => {
      const { guard } = createMember();
      guard.admitLeader(reused, 3);
      expect(guard.prepareRecord("accepted", 3)).to.include({ history: own, epoch: 3 });
      expect(guard.prepareRecord("current", 3)).to.include({ history: reused, isCommitted: true });
    });

    it("stores its own epochs when it leads after it has met a fork", () => {
      const { guard } = createMember();
      guard.admitLeader(reused, 2);
      const history = guard.chooseHistory(makeZxid(2, 5), 3, () => 0.5);
      expect(guard.prepareRecord("accepted", 3)).to.include({ history });
    });

    const elections: [string, HistoryId, bigint, [number, number, number][]][] = [
      [
        "ends its last epoch",
        own,
        makeZxid(2, 5),
        [
          [1, 1, 4],
          [2, 2, 5],
        ],
      ],
      ["omits an empty epoch", own, makeZxid(2, 0), [[1, 1, 4]]],
      ["omits the data that it has not received", continued, makeZxid(1, 2), [[1, 1, 2]]],
      ["lists an epoch whose ID it does not know", withEpochs([3, 3, 0]), makeZxid(2, 5), [[0, 2, 5]]],
    ];
    for (const [title, history, lastZxid, entries] of elections)
      it(`${title} when it leads`, () => {
        const { epochs } = createMember({ history }).guard.chooseHistory(lastZxid, 4, () => 0);
        expect(epochs).to.deep.equal(listEpochs(...entries, [0, 4, 0]));
      });

    it("lists at most 64 epochs", () => {
      const history = withEpochs(
        ...Array.from({ length: 64 }, (_, i): [number, number, number] => [1, i, 1]),
      );
      const { epochs } = createMember({ history }).guard.chooseHistory(makeZxid(63, 1), 64, () => 0);
      expect(epochs).to.deep.equal([...history.epochs.slice(1), ...listEpochs([0, 64, 0])]);
    });

    it("notes each change between serving alone and with other voters", () => {
      const { guard, calls } = createMember();
      for (const sids of [[1n], [1n, 2n], [1n, 2n], [1n]])
        guard.onServing({ votingMembers: new Set(sids), version: 7n } as never, 1n);
      expect(calls.records.map((record) => record.sharedConfigVersion)).to.deep.equal([7n, null]);
    });

    for (const isUnlisted of [false, true])
      it(`writes ${isUnlisted ? "nothing on an unlisted observer" : "a deleted file again"}`, () => {
        const { guard, calls } = createMember({ isUnlisted });
        guard.onServing({ votingMembers: new Set([2n]), version: 7n } as never, 1n);
        guard.rewriteRecord();
        expect(calls.records).to.have.length(isUnlisted ? 0 : 2);
      });
  });
});
