import { expect } from "chai";
import { notificationVersion, PeerState, type Notification } from "../../../../protocol/records/election.ts";
import type { ElectionConfig } from "../../../../src/core/election/electionConfig.ts";
import type { Standing } from "../../../../src/core/election/electionEffects.ts";
import { FastLeaderElection } from "../../../../src/core/election/fastLeaderElection.ts";
import { noVote } from "../../../../src/core/election/vote.ts";
import { majorityOf } from "./simulatedVoters.ts";

const three = majorityOf([1n, 2n, 3n]);

/** The server under test. Records the effects that its election emits. */
class Subject {
  readonly sent: [bigint, Notification][] = [];
  readonly decisions: [PeerState, bigint][] = [];
  readonly adopted: [bigint, boolean][] = [];
  readonly looking: bigint[] = [];
  stoodInDoubtCount = 0;
  readonly election: FastLeaderElection;
  readonly #sid: bigint;
  readonly #zxid: bigint;
  readonly #config: ElectionConfig;
  readonly #isParticipant: boolean;
  readonly #isInDoubt: boolean;
  readonly #standsEarly: boolean;
  readonly #epoch: bigint;
  readonly #hasOverride: boolean;

  constructor(
    sid = 2n,
    {
      zxid = 5n,
      config = three,
      isParticipant = true,
      reconfigEnabled = false,
      isInDoubt = false,
      standsEarly = false,
      epoch = 1n,
      hasOverride = false,
    } = {},
  ) {
    this.#epoch = epoch;
    this.#hasOverride = hasOverride;
    this.#isInDoubt = isInDoubt;
    this.#standsEarly = standsEarly;
    this.#sid = sid;
    this.#zxid = zxid;
    this.#config = config;
    this.#isParticipant = isParticipant;
    this.election = new FastLeaderElection(
      this.#standing(),
      { committed: config, lastSeen: null },
      {
        send: (to, notification) => this.sent.push([to, notification]),
        decided: (state, vote) => this.decisions.push([state, vote.leader]),
        adopt: (adopted, restart) => this.adopted.push([adopted.version, restart]),
        isLooking: (looking) => this.looking.push(looking),
        standsInDoubt: () => this.stoodInDoubtCount++,
      },
      { reconfigEnabled, doubtPatienceMs: 5000 },
    );
  }

  #standing(): Standing {
    return {
      sid: this.#sid,
      isParticipant: this.#isParticipant,
      lastLoggedZxid: this.#zxid,
      currentEpoch: this.#epoch,
      hasOverride: this.#hasOverride,
      isInDoubt: this.#isInDoubt,
      standsEarly: this.#standsEarly,
    };
  }

  look(nowMs = 0): this {
    this.election.look(this.#standing(), { committed: this.#config, lastSeen: null }, nowMs);
    return this;
  }

  /**
   * Returns the notifications sent since the last call, formatted as `recipient: leader zxid round epoch`.
   */
  said(): string[] {
    return this.sent
      .splice(0)
      .map(
        ([to, { leader, zxid, electionEpoch, peerEpoch }]) =>
          `${to}: ${leader} ${zxid} ${electionEpoch} ${peerEpoch}`,
      );
  }

  hear(
    from: bigint,
    vote: Partial<Notification>,
    nowMs = 0,
    senderConfig: ElectionConfig | null = null,
  ): void {
    const usual = { leader: from, zxid: 5n, electionEpoch: 1n, peerEpoch: 1n, state: PeerState.LOOKING };
    const notification = { ...usual, version: notificationVersion, config: "", ...vote };
    this.election.heard(from, { ...notification, senderConfig }, nowMs);
  }
}

describe("fast leader election", () => {
  it("does not lead without a database, even if followers from before a restart still vote for it", () => {
    for (const [zxid, decisions] of [
      [5n, [[PeerState.LEADING, 2n]]],
      [-1n, []],
    ] as const) {
      const subject = new Subject(2n, { zxid }).look();
      for (const sid of [1n, 3n]) subject.hear(sid, { leader: 2n, state: PeerState.FOLLOWING });
      expect(subject.decisions).to.deep.equal(decisions);
    }
  });

  it("does not run for leader with a digest mismatch if the other LOOKING server has no database", () => {
    for (const [zxid, count] of [
      [4n, 1],
      [-1n, 0],
    ] as const) {
      const subject = new Subject(3n, { isInDoubt: true, hasOverride: true }).look();
      subject.hear(1n, { zxid });
      subject.election.tick(6000);
      expect(subject.stoodInDoubtCount).to.equal(count);
    }
  });

  it("polls at least every two seconds without a database, since leaders are not announced to it", () => {
    const { election } = new Subject(2n, { zxid: -1n }).look();
    for (let count = 0; count < 10; count++) {
      const nowMs = election.deadlineMs;
      election.tick(nowMs);
      expect(election.deadlineMs - nowMs).to.be.within(200, 2000);
    }
  });

  it("sends its own vote to all other voters with its zxid, round, epoch and committed config", () => {
    const subject = new Subject().look();
    expect(subject.sent.map(([, { state, config }]) => [state, config])).to.deep.equal([
      [PeerState.LOOKING, three.text],
      [PeerState.LOOKING, three.text],
    ]);
    expect(subject.said()).to.deep.equal(["1: 2 5 1 1", "3: 2 5 1 1"]);
  });

  it("prefers the higher epoch, then the higher zxid, then the higher server ID", () => {
    const better: Partial<Notification>[] = [
      { leader: 1n, peerEpoch: 2n, zxid: 0n },
      { leader: 1n, zxid: 6n },
      { leader: 3n },
    ];
    for (const vote of better) {
      const subject = new Subject().look();
      subject.said();
      subject.hear(3n, vote);
      const { leader, zxid = 5n, peerEpoch = 1n } = vote;
      expect(subject.said()).to.deep.equal([
        `1: ${leader} ${zxid} 1 ${peerEpoch}`,
        `3: ${leader} ${zxid} 1 ${peerEpoch}`,
      ]);
    }
    const subject = new Subject().look();
    subject.said();
    subject.hear(3n, { leader: 3n, zxid: 4n });
    subject.hear(1n, { leader: 3n, peerEpoch: 0n, zxid: 9n });
    subject.hear(1n, { leader: 1n });
    expect(subject.said()).to.deep.equal([]);
  });

  it("never prefers a server with zero weight", () => {
    const config = majorityOf([1n, 2n, 3n], 0n, new Map([[3n, 0]]));
    const subject = new Subject(2n, { config }).look();
    subject.said();
    subject.hear(3n, { leader: 3n, zxid: 100n });
    expect(subject.said()).to.deep.equal([]);
  });

  it("counts a vote that arrived shortly before this server detected the loss of the leader", () => {
    for (const [noticedMs, isCounted] of [
      [1200, true],
      [1201, false],
    ] as const) {
      const subject = new Subject(1n).look();
      subject.hear(2n, { leader: 3n, state: PeerState.FOLLOWING });
      subject.hear(3n, { leader: 3n, state: PeerState.LEADING });
      expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
      subject.hear(2n, { leader: 2n, electionEpoch: 2n }, 1000);
      subject.said();
      subject.look(noticedMs);
      const own = ["2: 1 5 2 1", "3: 1 5 2 1"];
      expect(subject.said()).to.deep.equal(isCounted ? [...own, "2: 2 5 2 1", "3: 2 5 2 1"] : own);
    }
  });

  it("elects this server when a quorum votes for it and no better vote arrives within 200 ms", () => {
    const subject = new Subject(3n).look();
    subject.hear(2n, { leader: 3n }, 10);
    subject.election.tick(209);
    expect(subject.decisions).to.deep.equal([]);
    expect(subject.election.deadlineMs).to.equal(210);
    subject.election.tick(210);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });

  it("restarts the 200 ms wait on each message and resumes voting on a better proposal", () => {
    const subject = new Subject(2n).look();
    subject.hear(1n, { leader: 2n }, 0);
    subject.hear(1n, { leader: 2n }, 150);
    subject.election.tick(200);
    expect(subject.decisions).to.deep.equal([]);
    subject.said();
    subject.hear(3n, {}, 300);
    expect(subject.said()).to.deep.equal(["1: 3 5 1 1", "3: 3 5 1 1"]);
    subject.election.tick(500);
    expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  it("does not count votes that differ in any of the four fields", () => {
    for (const vote of [{ zxid: 4n }, { peerEpoch: 0n }, { leader: 1n }]) {
      const subject = new Subject(2n).look();
      subject.hear(1n, { leader: 2n, ...vote }, 0);
      expect(subject.election.deadlineMs).to.equal(200);
      subject.election.tick(200);
      expect(subject.decisions).to.deep.equal([]);
    }
  });

  it("adopts a newer round, discards older votes and proposes the better candidate", () => {
    const subject = new Subject(2n, { config: majorityOf([1n, 2n, 3n, 4n, 5n]) }).look();
    subject.hear(1n, { leader: 2n });
    subject.said();
    subject.hear(3n, { leader: 1n, zxid: 4n, electionEpoch: 7n }, 10);
    expect(subject.election.logicalClock).to.equal(7n);
    expect(subject.said()[0]).to.equal("1: 2 5 7 1");
    subject.hear(4n, { leader: 2n, electionEpoch: 7n }, 10);
    // If the vote from the older round still counted, there would be three votes, which is a quorum.
    subject.election.tick(210);
    expect(subject.decisions).to.deep.equal([]);
    subject.hear(5n, { leader: 2n, electionEpoch: 7n }, 210);
    subject.election.tick(410);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("wraps the logical clock around after another server sends the maximum round", () => {
    const subject = new Subject(2n).look();
    const last = 2n ** 63n - 1n;
    subject.hear(3n, { leader: 3n, electionEpoch: last });
    subject.look().said();
    expect(subject.election.logicalClock).to.equal(-(2n ** 63n));
    subject.hear(1n, { leader: 2n, electionEpoch: -(2n ** 63n) });
    subject.election.tick(200);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("checks only for better proposals during the final wait, as ZooKeeper does", () => {
    const subject = new Subject(2n).look();
    subject.hear(1n, { leader: 2n });
    subject.hear(3n, { leader: 1n, zxid: 4n, electionEpoch: 7n }, 10);
    expect(subject.election.logicalClock).to.equal(1n);
    subject.election.tick(210);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("replies to a voter in an older round with its own proposal and ignores that vote", () => {
    const subject = new Subject(2n).look().look();
    subject.said();
    subject.hear(3n, { electionEpoch: 1n });
    expect(subject.said()).to.deep.equal(["3: 2 5 2 1"]);
  });

  it("never elects a server outside the configuration, even if a quorum votes for it", () => {
    const subject = new Subject().look();
    for (const voter of [1n, 3n]) subject.hear(voter, { leader: 99n, zxid: 1000n });
    subject.election.tick(1000);
    expect(subject.decisions).to.deep.equal([]);
  });

  it("ignores a voter outside the configuration but replies with its current vote and clock", () => {
    const subject = new Subject(2n).look();
    subject.said();
    subject.hear(99n, { leader: 99n, zxid: 1000n, electionEpoch: 50n });
    expect(subject.said()).to.deep.equal(["99: 2 5 1 1"]);
    subject.hear(3n, { leader: 99n, zxid: 1000n });
    expect(subject.said()).to.deep.equal([]);
    expect(subject.election.logicalClock).to.equal(1n);
  });

  it("joins an established leader confirmed by the leader and a quorum, and adopts their round", () => {
    const subject = new Subject(1n).look();
    const settled = { leader: 3n, zxid: 2n, electionEpoch: 9n, peerEpoch: 4n };
    subject.hear(2n, { ...settled, state: PeerState.FOLLOWING });
    expect(subject.decisions).to.deep.equal([]);
    subject.hear(3n, { ...settled, zxid: 1n, state: PeerState.LEADING });
    expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
    expect(subject.election.logicalClock).to.equal(9n);
  });

  it("does not join a leader that has not itself confirmed that it is leading", () => {
    const subject = new Subject(1n, { config: majorityOf([1n, 2n, 3n, 4n, 5n]) }).look();
    for (const sid of [2n, 3n, 4n])
      subject.hear(sid, { leader: 5n, electionEpoch: 9n, state: PeerState.FOLLOWING });
    expect(subject.decisions).to.deep.equal([]);
  });

  it("replies to a LOOKING server with its leader, election round and current epoch", () => {
    const subject = new Subject(2n).look();
    subject.hear(3n, { leader: 3n }, 0);
    subject.election.tick(200);
    subject.election.established(6n);
    subject.said();
    subject.hear(1n, { electionEpoch: 12n }, 1000);
    expect(subject.sent.map(([, { state }]) => state)).to.deep.equal([PeerState.FOLLOWING]);
    expect(subject.said()).to.deep.equal(["1: 3 5 1 6"]);
    expect(subject.looking).to.deep.equal([1n]);
    subject.hear(1n, { state: PeerState.FOLLOWING }, 1000);
    expect(subject.said()).to.deep.equal([]);
  });

  it("resends its votes with exponential backoff from 200 ms up to one minute", () => {
    const subject = new Subject(1n).look();
    const waits: number[] = [];
    for (let nowMs = 0; waits.length < 11;) {
      waits.push(subject.election.deadlineMs - nowMs);
      nowMs = subject.election.deadlineMs;
      subject.said();
      subject.election.tick(nowMs);
      expect(subject.said()).to.deep.equal(["2: 1 5 1 1", "3: 1 5 1 1"]);
    }
    expect(waits).to.deep.equal([200, 400, 800, 1600, 3200, 6400, 12800, 25600, 51200, 60000, 60000]);
  });

  it("resends its votes even if worse votes keep arriving", () => {
    const subject = new Subject(3n).look();
    subject.said();
    const said: number[] = [];
    for (let nowMs = 190; nowMs < 2000; nowMs += 190) {
      subject.hear(2n, { zxid: 4n }, nowMs);
      subject.election.tick(nowMs);
      if (subject.said().length > 0) said.push(nowMs);
    }
    // The votes are resent after 400 ms, and again after another 800 ms.
    expect(said).to.deep.equal([570, 1520]);
  });

  it("never proposes an observer, which only learns the result", () => {
    const subject = new Subject(9n, { isParticipant: false }).look();
    expect(subject.said()).to.deep.equal(
      [1n, 2n, 3n].map((sid) => `${sid}: ${noVote} ${noVote} 1 ${noVote}`),
    );
    subject.hear(2n, { leader: 3n, state: PeerState.FOLLOWING, electionEpoch: 4n });
    subject.hear(3n, { leader: 3n, state: PeerState.LEADING, electionEpoch: 4n });
    expect(subject.decisions).to.deep.equal([[PeerState.OBSERVING, 3n]]);
  });

  it("proposes no candidate while it is not a voter in the configuration", () => {
    const subject = new Subject(4n).look();
    expect(subject.said()[0]).to.equal(`1: ${noVote} 5 1 1`);
  });

  it("ignores votes from servers that have no log", () => {
    const subject = new Subject(2n).look();
    subject.said();
    subject.hear(3n, { zxid: -1n, peerEpoch: 9n });
    expect(subject.said()).to.deep.equal([]);
  });

  it("elects itself right away when it is the only voter", () => {
    const subject = new Subject(1n, { config: majorityOf([1n]) }).look();
    subject.election.tick(200);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 1n]]);
  });

  it("adopts a newer configuration and stops the election if the membership differs", () => {
    const newer = majorityOf([1n, 2n, 3n], 5n);
    const larger = majorityOf([1n, 2n, 3n, 4n], 6n);
    const subject = new Subject(2n, { reconfigEnabled: true }).look();
    subject.hear(1n, { leader: 2n }, 0, newer);
    expect(subject.adopted).to.deep.equal([[5n, false]]);
    expect(subject.election.deadlineMs).to.equal(200);
    subject.hear(3n, {}, 0, larger);
    expect(subject.adopted).to.deep.equal([
      [5n, false],
      [6n, true],
    ]);
    expect(subject.election.deadlineMs).to.equal(Number.POSITIVE_INFINITY);
    subject.hear(1n, { leader: 2n }, 0);
    subject.election.tick(1000);
    expect(subject.decisions).to.deep.equal([]);
  });

  it("adopts no configuration if reconfiguration is disabled or the election is over", () => {
    const larger = majorityOf([1n, 2n, 3n, 4n], 6n);
    const subject = new Subject(2n).look();
    subject.hear(1n, { leader: 2n }, 0, larger);
    subject.election.tick(200);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
    const settled = new Subject(1n, { config: majorityOf([1n]), reconfigEnabled: true }).look();
    settled.election.tick(200);
    settled.hear(1n, {}, 300, larger);
    expect([subject.adopted, settled.adopted]).to.deep.equal([[], []]);
  });

  it("also requires a quorum in the newer last-seen configuration", () => {
    const decisions: PeerState[] = [];
    const standing = { sid: 3n, isParticipant: true, lastLoggedZxid: 5n, currentEpoch: 1n };
    const configs = { committed: three, lastSeen: majorityOf([3n, 4n, 5n], 8n) };
    const election = new FastLeaderElection(standing, configs, {
      send: () => {},
      decided: (state) => decisions.push(state),
      adopt: () => {},
      isLooking: () => {},
      standsInDoubt: () => {},
    });
    election.look(standing, configs, 0);
    const vote = { leader: 3n, zxid: 5n, electionEpoch: 1n, peerEpoch: 1n, state: PeerState.LOOKING };
    const hear = (sid: bigint): void =>
      election.heard(sid, { ...vote, version: 2, config: "", senderConfig: null }, 0);
    hear(1n);
    hear(2n);
    expect(election.deadlineMs).to.equal(200);
    election.tick(200);
    expect(decisions).to.deep.equal([]);
    hear(4n);
    election.tick(400);
    expect(decisions).to.deep.equal([PeerState.LEADING]);
  });

  it("joins an established leader using the committed configuration, not a newer uncommitted one", () => {
    const decisions: [PeerState, bigint][] = [];
    const standing = { sid: 3n, isParticipant: true, lastLoggedZxid: 9n, currentEpoch: 1n };
    const configs = { committed: three, lastSeen: majorityOf([1n, 3n], 8n) };
    const election = new FastLeaderElection(standing, configs, {
      send: () => {},
      decided: (state, { leader }) => decisions.push([state, leader]),
      adopt: () => {},
      isLooking: () => {},
      standsInDoubt: () => {},
    });
    election.look(standing, configs, 0);
    const vote = {
      leader: 2n,
      zxid: 5n,
      electionEpoch: 7n,
      peerEpoch: 2n,
      version: 2,
      config: "",
      senderConfig: null,
    };
    election.heard(1n, { ...vote, state: PeerState.FOLLOWING }, 0);
    expect(decisions).to.deep.equal([]);
    election.heard(2n, { ...vote, state: PeerState.LEADING }, 0);
    expect(decisions).to.deep.equal([[PeerState.FOLLOWING, 2n]]);
  });

  it("backs candidates with shorter logs as a non-voter, leaving its extra entries to the leader", () => {
    const joining = new Subject(9n, { zxid: 7n }).look();
    expect(joining.said()[0]).to.equal(`1: ${noVote} 7 1 1`);
    joining.hear(2n, {});
    expect(joining.said()[0]).to.equal("1: 2 5 1 1");
  });

  it("runs as a non-voter if the last leader was behind it, and joins that leader only in a new epoch", () => {
    const joining = new Subject(9n, { zxid: 7n, standsEarly: true, isParticipant: false }).look();
    expect(joining.said()[0]).to.equal("1: 9 7 1 1");
    const settle = (peerEpoch: bigint): void => {
      joining.hear(1n, { leader: 2n, state: PeerState.FOLLOWING, peerEpoch });
      joining.hear(2n, { state: PeerState.LEADING, peerEpoch });
    };
    settle(1n);
    expect(joining.decisions).to.deep.equal([]);
    settle(2n);
    expect(joining.decisions).to.deep.equal([[PeerState.OBSERVING, 2n]]);
  });

  it("does not propose itself if it cannot be elected", () => {
    const observer = new Subject(9n, { isParticipant: false }).look();
    observer.said();
    observer.hear(8n, {});
    expect(observer.said()).to.deep.equal([`8: ${noVote} ${noVote} 1 ${noVote}`]);
  });

  it("adopts an older round once as a non-voter and does not reply, to avoid an endless exchange", () => {
    const observer = new Subject(9n, { isParticipant: false }).look().look();
    observer.said();
    observer.hear(2n, { electionEpoch: 1n });
    expect(observer.said()).to.deep.equal(["1: 2 5 1 1", "2: 2 5 1 1", "3: 2 5 1 1"]);
    observer.hear(1n, { electionEpoch: 0n });
    expect(observer.said()).to.deep.equal([]);
    const voter = new Subject(3n).look().look();
    voter.said();
    voter.hear(2n, { electionEpoch: 1n });
    expect(voter.said()).to.deep.equal(["2: 3 5 2 1"]);
  });
});

describe("fast leader election on an empty server", () => {
  const noData = { zxid: 0n, peerEpoch: 0n };
  const empty = (options = {}): Subject => new Subject(2n, { zxid: 0n, epoch: 0n, ...options }).look();
  const decisionsAfterWait = (subject: Subject): unknown => {
    subject.election.tick(10_000);
    return subject.decisions;
  };

  for (const [what, vote] of [
    ["has transactions", {}],
    ["has followed a leader, but has no transactions", { zxid: 0n }],
  ] as const)
    it(`abstains while one voter is down and the other ${what}`, () => {
      const subject = empty();
      subject.hear(1n, vote);
      expect(decisionsAfterWait(subject)).to.deep.equal([]);
      expect(subject.said().filter((line) => !line.endsWith(": 2 0 1 0"))).to.deep.equal([]);
      expect(subject.election.awaitedVoters).to.deep.equal([3n]);
    });

  it("abstains if it has only a standalone snapshot and the other voter has an epoch", () => {
    const subject = empty({ zxid: 9n });
    subject.hear(1n, { zxid: 0x1_0000_0005n });
    expect(decisionsAfterWait(subject)).to.deep.equal([]);
    expect(subject.election.awaitedVoters).to.deep.equal([3n]);
  });

  it("abstains after its first synchronization was interrupted", () => {
    const subject = empty({ zxid: 0x1_0000_0009n });
    subject.hear(1n, { zxid: 0x1_0000_0005n });
    expect(decisionsAfterWait(subject)).to.deep.equal([]);
  });

  for (const [what, vote, leader] of [
    ["is empty, too", noData, 1n],
    ["has no database", { zxid: -1n, peerEpoch: -1n }, 1n],
    ["has corrupt data", { zxid: -1n, peerEpoch: 0n }, null],
    ["has a digest mismatch", { leader: 2n, zxid: noVote, peerEpoch: noVote }, null],
  ] as const)
    it(`${leader === null ? "abstains" : "votes"} if the last voter ${what}`, () => {
      const subject = empty();
      subject.hear(1n, {});
      subject.hear(3n, vote);
      subject.election.tick(1000);
      expect(decisionsAfterWait(subject)).to.deep.equal(
        leader === null ? [] : [[PeerState.FOLLOWING, leader]],
      );
      expect(subject.election.hasAbstained).to.equal(false);
    });

  it("withdraws its vote for another empty server when it learns of an existing ensemble", () => {
    const subject = empty();
    subject.hear(3n, noData);
    subject.hear(1n, { leader: 2n, zxid: noVote, peerEpoch: noVote }, 100);
    expect(decisionsAfterWait(subject)).to.deep.equal([]);
  });

  it("does not elect an empty server after the voter with standalone data has gone down", () => {
    const subject = empty();
    subject.hear(1n, { peerEpoch: 0n });
    subject.look().hear(3n, { ...noData, electionEpoch: 2n });
    expect(decisionsAfterWait(subject)).to.deep.equal([]);
  });

  it("votes for a server with standalone data without waiting for the third voter", () => {
    const subject = empty();
    subject.hear(1n, { peerEpoch: 0n });
    expect(decisionsAfterWait(subject)).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("votes after the first leader, which it helped elect, fails", () => {
    const subject = empty();
    subject.hear(3n, noData);
    subject.election.tick(200);
    subject.look(300).hear(1n, { zxid: 0n, electionEpoch: 2n }, 300);
    expect(decisionsAfterWait(subject)).to.deep.equal([
      [PeerState.FOLLOWING, 3n],
      [PeerState.FOLLOWING, 1n],
    ]);
  });

  it("votes if the operator override is set", () => {
    const subject = empty({ hasOverride: true });
    subject.hear(1n, {});
    expect(decisionsAfterWait(subject)).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("joins a leader elected by the other voters without counting toward its epoch", () => {
    const subject = empty();
    subject.hear(1n, { leader: 3n, state: PeerState.FOLLOWING });
    subject.hear(3n, { state: PeerState.LEADING });
    expect([subject.decisions, subject.election.hasAbstained]).to.deep.equal([
      [[PeerState.FOLLOWING, 3n]],
      true,
    ]);
  });

  it("does not lead even if followers from before its restart still vote for it", () => {
    const subject = empty();
    for (const sid of [1n, 3n]) subject.hear(sid, { leader: 2n, state: PeerState.FOLLOWING });
    expect(subject.decisions).to.deep.equal([]);
  });
});

describe("fast leader election with a digest mismatch", () => {
  const doubting = (): Subject => new Subject(3n, { isInDoubt: true }).look();

  it("defers its candidacy and supports a server that has all of its logged transactions", () => {
    const subject = doubting();
    // This vote ranks below all others and names a server that ZooKeeper peers recognize.
    expect(subject.said()).to.deep.equal([`1: 1 ${noVote} 1 ${noVote}`, `2: 2 ${noVote} 1 ${noVote}`]);
    subject.hear(1n, {}, 10);
    expect(subject.said()).to.deep.equal(["1: 1 5 1 1", "2: 1 5 1 1"]);
    subject.election.tick(210);
    expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
    expect([subject.stoodInDoubtCount, subject.election.deadlineMs]).to.deep.equal([0, Infinity]);
  });

  it("votes neither for itself nor for a server that is behind it", () => {
    const subject = doubting();
    subject.said();
    subject.hear(1n, { zxid: 4n });
    subject.hear(1n, { zxid: 9n, peerEpoch: 0n });
    subject.hear(2n, { leader: 3n });
    subject.hear(1n, { zxid: 4n, electionEpoch: 2n });
    expect(subject.said()).to.deep.equal([`1: 1 ${noVote} 2 ${noVote}`, `2: 2 ${noVote} 2 ${noVote}`]);
    for (const sid of [1n, 2n])
      subject.hear(sid, { leader: 3n, electionEpoch: 2n, state: PeerState.FOLLOWING });
    expect(subject.decisions).to.deep.equal([]);
  });

  const mismatch = { leader: 3n, zxid: noVote, peerEpoch: noVote };

  for (const [what, votes, count] of [
    ["waits while a voter is down and the other is behind", [{ zxid: 4n }], 0],
    ["waits while a voter is down and the other has a mismatch, too", [mismatch], 0],
    ["waits while a voter with a good tree is behind", [mismatch, { zxid: 4n }], 0],
    ["stands for leader if every voter has a mismatch", [mismatch, mismatch], 1],
    [
      "stands for leader if every voter has a mismatch or is empty",
      [mismatch, { zxid: 0n, peerEpoch: 0n }],
      1,
    ],
  ] as const)
    it(what, () => {
      const subject = doubting();
      for (const [i, vote] of votes.entries()) subject.hear(BigInt(i + 1), vote);
      for (let now = 0; now < 600_000; now = subject.election.deadlineMs) subject.election.tick(now);
      expect(subject.stoodInDoubtCount).to.equal(count);
    });

  it("runs for leader with an override if a quorum is LOOKING and no candidate appears in time", () => {
    const subject = new Subject(3n, { isInDoubt: true, hasOverride: true }).look();
    // Without contact with other voters, the server waits indefinitely.
    for (let now = 0; now < 60_000; now = subject.election.deadlineMs) subject.election.tick(now);
    expect(subject.stoodInDoubtCount).to.equal(0);
    subject.hear(1n, { zxid: 4n }, 60_000);
    for (let now = 60_000; now < 65_000; now = subject.election.deadlineMs) subject.election.tick(now);
    expect([subject.stoodInDoubtCount, subject.election.deadlineMs]).to.deep.equal([0, 65_000]);
    subject.said();
    subject.election.tick(65_000);
    expect([subject.stoodInDoubtCount, subject.said()]).to.deep.equal([1, ["1: 3 5 1 1", "2: 3 5 1 1"]]);
    subject.hear(1n, { leader: 3n }, 65_010);
    subject.election.tick(65_210);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });

  it("waits only briefly for other candidates after an unsuccessful candidacy", () => {
    const subject = doubting();
    for (const sid of [1n, 2n]) subject.hear(sid, mismatch);
    subject.election.tick(5000);
    subject.look(6000);
    for (const sid of [1n, 2n]) subject.hear(sid, { ...mismatch, electionEpoch: 2n }, 6010);
    subject.election.tick(6209);
    expect(subject.stoodInDoubtCount).to.equal(1);
    subject.election.tick(6210);
    expect(subject.stoodInDoubtCount).to.equal(2);
  });

  it("joins an established leader, even if that leader was behind it when elected", () => {
    const subject = doubting();
    const settled = { leader: 2n, zxid: 1n, electionEpoch: 7n, peerEpoch: 1n };
    subject.hear(1n, { ...settled, state: PeerState.FOLLOWING });
    subject.hear(2n, { ...settled, state: PeerState.LEADING });
    expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 2n]]);
  });

  it("supports a voter with an intact tree even if its own weight is a quorum", () => {
    const config: ElectionConfig = { ...three, containsQuorum: (sids) => sids.has(3n) };
    const subject = new Subject(3n, { isInDoubt: true, config }).look();
    subject.election.tick(1000);
    expect(subject.decisions).to.deep.equal([]);
    subject.hear(1n, {}, 1000);
    subject.election.tick(1200);
    expect(subject.decisions).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("does not wait if it is the only server", () => {
    const subject = new Subject(3n, { isInDoubt: true, config: majorityOf([3n]) }).look();
    subject.election.tick(200);
    expect(subject.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });
});
