import assert from "node:assert/strict";
import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { SessionPasswords } from "../../../../../src/core/requests/sessions/sessionPasswords.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import { PeerData } from "../../../../../src/core/zab/peer/peerData.ts";
import { QuorumPeer } from "../../../../../src/core/zab/peer/quorumPeer.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createConfig, createDiscoveryPackets, noop, override, readPackets, stub } from "./fixtures.ts";

const { LOOKING, FOLLOWING, LEADING } = PeerState;
const preVote = { version: VoteVersion.preVoteReply };

/** Server 1 with a stub for its I/O. Disk operations complete in `drainDisk`. */
class TestPeer {
  readonly clock = { monotonicMs: 0, wallMs: 0 };
  readonly events: string[] = [];
  readonly warnings: string[] = [];
  readonly stateWrites: string[] = [];
  readonly data: PeerData;
  readonly peer: QuorumPeer;
  readonly server = {
    stopped: false,
    expiry: {
      onElected: (remainingMs: number) => remainingMs > 0 && this.events.push("extend"),
    },
    writePath: { close: noop, getOutstanding: () => [] },
    asLearner: { revalidator: {} },
    clock: this.clock,
    endRole: this.record("end role"),
  };
  /** The learner that has dialed last. */
  learner: object = {};
  readonly #diskCallbacks: (() => void)[] = [];

  constructor(options: object = {}, dataState: object = {}) {
    const loader = { isDigestValid: true, hasPossibleGap: false };
    this.data = new PeerData(
      stub({ setData: noop, findFirstCreationMs: () => 0 }),
      stub(),
      new CommittedLog(),
      stub(loader),
      { accepted: 1, current: 1 },
      0n,
    );
    Object.assign(this.data, dataState, { replace: noop });
    if ("hasLostLogs" in dataState) this.data.markLogsLost();
    const defer = (done: () => void) => this.#diskCallbacks.push(done);
    const io = {
      disk: {
        whenIdle: defer,
        writeHistoryRecord: () => this.stateWrites.push("history"),
        rewriteEpochs: () => this.stateWrites.push("epochs"),
        writeCommittedZxid: noop,
        writeSessionSecret: noop,
        writeEpoch: (_kind: string, _epoch: number, done: () => void) => defer(done),
        reload: (done: (zxid: bigint) => void) => (this.events.push("reload"), defer(() => done(0n))),
        install: (_: object, done: () => void) => (this.events.push("install"), defer(done)),
        stream: (...args: (() => void)[]) => defer(args[3]),
        deleteLogs: noop,
        openReader: () => ({ close: noop }),
        readCommittedZxid: noop,
      },
      network: { notify: noop, onReconfigured: noop, replaceConnections: noop },
      master: {
        dial: (_: bigint, learner: object) => (this.learner = learner),
        flushToLeader: noop,
        disconnect: noop,
      },
      learners: {
        listen: noop,
        stopListening: noop,
        flushToLearner: noop,
        closeLearner: noop,
        beginStream: () => ({}),
      },
      clientListener: {
        startServing: (_: object, mode: string) => (this.events.push(mode), this.server),
        stopServing: this.record("stop serving"),
      },
      configFiles: { saveCommitted: noop, saveProposed: noop },
      report: (level: string, message: string) => level === "warn" && this.warnings.push(message),
    };
    const defaults = {
      ...defaultEnsembleConfig,
      sid: 1n,
      isParticipant: true,
      config: createConfig("1,2,3", 1n),
      lastSeenConfig: null,
      reconfigEnabled: true,
      keepConnections: false,
      tickTimeMs: 2000,
      observerDelayMs: 0,
      maxJuteLength: 1024,
      maxOutboundBytes: 1 << 20,
      election: defaultEnsembleConfig,
      maxGraceMs: 0,
    };
    this.peer = new QuorumPeer(stub({ ...defaults, ...options }), this.data, stub(io), this.clock, () => 0);
    this.peer.start();
  }

  record(event: string): () => void {
    return () => void this.events.push(event);
  }

  drainDisk(): void {
    while (this.#diskCallbacks.length > 0) this.#diskCallbacks.shift()?.();
  }

  receive(sid: bigint, fields: object = {}): this {
    const vote = {
      state: LOOKING,
      leader: sid,
      zxid: 0n,
      peerEpoch: 1n,
      electionEpoch: 1n,
      version: 2,
      config: null,
    };
    this.peer.handleNotification(sid, stub({ ...vote, ...fields }));
    return this;
  }

  tick(durationMs: number): this {
    this.clock.monotonicMs += durationMs;
    this.peer.tick();
    return this;
  }

  follow(): this {
    return this.receive(2n, { state: FOLLOWING, leader: 3n }).receive(3n, { state: LEADING });
  }

  lead(voterSids = [2n]): this {
    for (const sid of voterSids) this.receive(sid, { leader: 1n });
    return this.tick(200);
  }

  /** Makes the leader report that it serves clients. */
  establishLeader(): this {
    override(this.peer.leader, { server: this.server });
    this.peer.onEstablished(stub({ kind: "leader" }), 1);
    return this;
  }

  endRole(info: object = {}): void {
    this.peer.onRoleEnd(
      stub({ server: this.server, uncommitted: [], reason: "closed", isDirty: false, ...info }),
    );
  }

  restore(): boolean {
    return this.peer.restore(stub({ zxid: 9n }), stub(), (isRestored) =>
      this.events.push(`restored ${isRestored}`),
    );
  }
}

describe("the connectivity of a peer", () => {
  it("lists the other voters that are unresponsive or have no data", () => {
    const { peer } = new TestPeer({ config: createConfig("1,2,3,4") })
      .receive(2n, { zxid: -1n })
      .receive(3n, { zxid: -1n })
      .receive(3n);
    expect(peer.getConnectivity()).to.deep.include({
      state: "looking",
      unresponsiveSids: [4n],
      sidsWithoutData: [2n],
      isAbstaining: false,
    });
  });

  it("does not list a voter without data that has not voted in this outage", () => {
    const member = new TestPeer().follow().receive(2n, { zxid: -1n });
    member.peer.onEstablished(stub({ kind: "learner" }), 1);
    member.clock.monotonicMs += 5000;
    member.endRole();
    expect(member.peer.getConnectivity()).to.deep.include({
      unresponsiveSids: [2n, 3n],
      sidsWithoutData: [],
    });
  });

  it("measures an outage from the end of the last role that served", () => {
    const member = new TestPeer().tick(1000).follow();
    member.endRole({ server: null });
    expect(member.tick(500).peer.getConnectivity()).to.include({ durationMs: 1500 });
    member.drainDisk();
    member.follow().peer.onEstablished(stub({ kind: "learner" }), 1);
    expect(member.tick(100).peer.getConnectivity()).to.include({ durationMs: 0 });
    member.endRole();
    expect(member.tick(300).peer.getConnectivity()).to.include({ durationMs: 300 });
  });

  it("counts a voter as responsive if it voted up to one tick before the outage", () => {
    const member = new TestPeer().follow();
    member.peer.onEstablished(stub({ kind: "learner" }), 1);
    member.tick(1).receive(2n).tick(2000).endRole();
    expect(member.peer.getConnectivity()).to.deep.include({ unresponsiveSids: [3n] });
  });

  it("lists a voter whose connection is lost after its vote, until it votes again", () => {
    const member = new TestPeer().receive(2n, { zxid: -1n }).receive(3n, { zxid: -1n });
    member.peer.onElectionConnectionLost(2n);
    expect(member.peer.getConnectivity()).to.deep.include({ unresponsiveSids: [2n] });
    expect(member.receive(2n, { zxid: -1n }).peer.getConnectivity()).to.deep.include({
      unresponsiveSids: [],
    });
  });

  it("does not remember the vote of an unknown server", () => {
    const member = new TestPeer().receive(4n).receive(2n, { config: createConfig("1,2,4", 2n).text });
    expect(member.peer.getConnectivity()).to.deep.include({ unresponsiveSids: [4n] });
  });

  it("shows that an empty member abstains", () => {
    const { peer } = new TestPeer({}, { epochs: { accepted: 0, current: 0 } }).receive(2n);
    expect(peer.getConnectivity()).to.include({ isAbstaining: true });
  });

  it("shows the role and its progress", () => {
    expect(new TestPeer().lead().peer.getConnectivity()).to.include({ state: "leading" });
    const observer = new TestPeer({ sid: 9n, isParticipant: false }).follow();
    expect(observer.peer.getConnectivity()).to.include({
      state: "observing",
      isEstablished: false,
      isDialing: true,
    });
    const { peer, learner, server } = new TestPeer().follow();
    override(learner, { server, isConnected: true });
    expect(peer.getConnectivity()).to.include({ state: "following", isEstablished: true, isDialing: false });
  });
});

describe("an empty member that has not joined a leader", () => {
  const leads = { state: LEADING };
  const follows = (leader: bigint, peerEpoch = 1n) => ({ state: FOLLOWING, leader, peerEpoch });
  const lost = null;
  const start = () =>
    new TestPeer({ config: createConfig("1,2,3,4,5") }, { epochs: { accepted: 0, current: 0 } });

  for (const [situation, events, leader] of [
    [
      "a voter leads",
      [
        [2n, {}],
        [3n, leads],
      ],
      3n,
    ],
    ["a voter follows a server that has not voted", [[2n, follows(3n)]], 3n],
    ["a voter follows another server with this ID", [[2n, follows(1n)]], 1n],
    [
      "a voter that has never voted is lost, and another leads",
      [
        [2n, lost],
        [3n, leads],
      ],
      3n,
    ],
    ["a voter tries to follow this server", [[2n, follows(1n, 0n)]], null],
    [
      "a voter tries to follow a LOOKING server",
      [
        [2n, follows(3n)],
        [3n, {}],
      ],
      null,
    ],
    [
      "two voters try to follow each other",
      [
        [2n, follows(3n)],
        [3n, follows(2n)],
      ],
      null,
    ],
    [
      "the only follower is lost",
      [
        [2n, follows(3n)],
        [2n, lost],
      ],
      null,
    ],
    [
      "the leader is lost",
      [
        [2n, follows(3n)],
        [3n, leads],
        [3n, lost],
      ],
      null,
    ],
    ["a follower has sent only a pre-vote", [[2n, { ...follows(3n), ...preVote }]], null],
  ] as const)
    it(`${leader === null ? "offers" : "does not offer"} the override if ${situation}`, () => {
      const member = start().receive(4n);
      for (const [sid, fields] of events)
        if (fields === lost) member.peer.onElectionConnectionLost(sid);
        else member.receive(sid, fields);
      const connectivity = member.tick(1500).peer.getConnectivity();
      assert(connectivity.state === "looking");
      expect(connectivity.isLeaderReported).to.equal(leader === null ? undefined : true);
      expect(connectivity.waitReason).to.include(
        leader === null ? "initialize" : `another member reports that server ${leader} is the leader`,
      );
      expect(member.warnings).to.deep.equal(leader === null ? [connectivity.waitReason] : []);
    });

  it("logs its reason once the reported leader is gone", () => {
    const member = start().receive(4n).receive(3n, leads).tick(1500);
    expect(member.receive(3n).tick(100).warnings.join()).to.include("initialize");
  });
});

describe("a peer whose voter follows another leader", () => {
  const followsServer5 = { state: FOLLOWING, leader: 5n };
  const leadFiveVoters = () => new TestPeer({ config: createConfig("1,2,3,4,5") }).lead([2n, 3n]);

  it("stops leading only if it needs that voter and is not established", () => {
    for (const [member, sid, isLeader] of [
      [leadFiveVoters(), 2n, false],
      [leadFiveVoters(), 4n, true],
      [leadFiveVoters().establishLeader(), 2n, true],
    ] as const)
      expect(member.receive(sid, preVote).receive(sid, followsServer5).peer.hasRole).to.equal(isLeader);
  });

  it("does not stop leading for an unknown server, a LOOKING vote or a supporter", () => {
    for (const [sid, vote] of [
      [7n, followsServer5],
      [3n, { leader: 5n }],
      [3n, { state: FOLLOWING, leader: 1n }],
    ] as const) {
      const member = leadFiveVoters().receive(2n, followsServer5);
      expect(member.receive(sid, preVote).receive(sid, vote).peer.hasRole).to.equal(true);
    }
  });

  it("stops following only if that voter is its leader, and it has not connected", () => {
    for (const [sid, isConnected, hasRole] of [
      [3n, false, false],
      [2n, false, true],
      [3n, true, true],
    ] as const) {
      const member = new TestPeer().follow();
      override(member.learner, { isConnected });
      expect(member.receive(sid, preVote).receive(sid, followsServer5).peer.hasRole).to.equal(hasRole);
    }
  });

  it("does not check its support once it is established", () => {
    const member = new TestPeer().lead().establishLeader();
    override(member.peer.leader, { onSupportLost: member.record("support lost") });
    expect(member.tick(1).events).to.deep.equal(["leader"]);
  });
});

describe("a peer that starts serving", () => {
  it("extends the sessions after an early election only as a leader", () => {
    const follower = new TestPeer().receive(2n, { version: VoteVersion.preVoteRequest }).follow();
    follower.peer.onEstablished(stub({ kind: "learner" }), 1);
    follower.peer.onLearnerServing();
    expect(follower.events).to.deep.equal(["follower"]);

    const { events } = new TestPeer()
      .receive(2n, { version: VoteVersion.preVoteRequest })
      .lead()
      .establishLeader();
    expect(events).to.deep.equal(["leader", "extend"]);
  });

  it("accepts observers only as a follower", () => {
    for (const isParticipant of [true, false]) {
      const { peer, events } = new TestPeer({ sid: 9n, isParticipant, hasObserverMasters: true }).follow();
      peer.onEstablished(stub({ kind: "learner" }), 1);
      expect([events, peer.observerMaster !== null]).to.deep.equal([
        [isParticipant ? "follower" : "observer"],
        isParticipant,
      ]);
    }
  });

  it("tells the metrics whether it leads, and whether a role has served", () => {
    const calls: boolean[] = [];
    const [leader, follower] = [new TestPeer().lead(), new TestPeer().follow()];
    const record = (value: boolean) => calls.push(value);
    for (const { peer } of [leader, follower])
      override(peer.electionMetrics, { onServing: record, onRoleEnd: record });
    leader.establishLeader().endRole();
    follower.peer.onEstablished(stub({ kind: "learner" }), 1);
    follower.endRole({ server: null });
    expect(calls).to.deep.equal([true, true, false, false]);
  });

  it("sends a snapshot instead of a DIFF if that is forced, or if zxids are ambiguous", () => {
    const types = [{}, { forceSnapshot: true }, { queryOracle: () => false }].map((options) => {
      const member = new TestPeer({ config: createConfig("1,2"), ...options }).lead();
      const handler = member.peer.accept("follower") ?? expect.fail("the peer does not lead");
      for (const packet of createDiscoveryPackets(2n, PacketType.FOLLOWERINFO)) {
        member.peer.handleLearnerPacket(handler, packet);
        member.drainDisk();
      }
      return readPackets(handler)[1].type;
    });
    expect(types).to.deep.equal([PacketType.DIFF, PacketType.SNAP, PacketType.SNAP]);
  });
});

describe("a peer whose role ends", () => {
  it("ignores the connection of its former learner", () => {
    const member = new TestPeer().follow();
    member.endRole();
    const record = member.record("input");
    const learner = stub<never>({ onConnect: record, handlePacket: record, onConnectionLost: record });
    member.peer.onLeaderConnect(learner);
    member.peer.handleLeaderPacket(learner, stub());
    member.peer.onLeaderDisconnect(learner, "closed");
    expect(member.events).to.not.include("input");
  });

  for (const [title, info, expectedEvents, servedConfigVersion] of [
    ["stops serving", {}, ["end role", "stop serving"], 1n],
    ["has nothing to stop if it has not served", { server: null }, [], null],
    ["reloads a tree that has diverged", { isDirty: true }, ["end role", "stop serving", "reload"], null],
  ] as const)
    it(title, () => {
      const member = new TestPeer().follow();
      member.endRole(info);
      member.drainDisk();
      expect([member.events, member.peer.state]).to.deep.equal([expectedEvents, LOOKING]);
      expect(member.peer.historyView.servedConfigVersion).to.equal(servedConfigVersion);
    });

  it("remembers the local sessions for read-only mode", () => {
    const member = new TestPeer({ readOnlyModeEnabled: true }).follow();
    override(member.server, { localSessions: { getLocalBuckets: member.record("list sessions") } });
    member.endRole();
    expect(member.events).to.include("list sessions");
  });

  it("has no local sessions to remember if it has not served", () => {
    const member = new TestPeer({ readOnlyModeEnabled: true }).follow();
    member.endRole({ server: null });
    member.drainDisk();
    expect(member.peer.state).to.equal(LOOKING);
  });

  it("keeps the connections unless the server has not served or is stopping", () => {
    for (const state of ["serving", "not serving", "server stopped", "peer stopped"]) {
      const member = new TestPeer({ keepConnections: true }).follow();
      override(member.peer.retention, { onRoleEnd: member.record("keep") });
      member.server.stopped = state === "server stopped";
      if (state === "peer stopped") member.peer.stop();
      member.endRole(state === "not serving" ? { server: null } : {});
      expect(member.events.includes("keep"), state).to.equal(state === "serving");
    }
  });

  it("keeps no connections as an unlisted observer", () => {
    expect(new TestPeer({ keepConnections: true }, { unlistedObserver: {} }).peer.retention).to.equal(null);
  });

  for (const [title, designatedSid, change, state] of [
    ["leads if it is designated", 1n, "none", LEADING],
    ["does not lead with a suspect tree", 1n, "suspect", LOOKING],
    ["follows a designated leader with a suspect tree", 2n, "suspect", FOLLOWING],
    ["does not follow a designated leader with corrupt files", 2n, "corrupt", LOOKING],
  ] as const)
    it(title, () => {
      const member = new TestPeer().follow();
      member.peer.activateConfig(createConfig("1,2", 2n), designatedSid, 0n);
      if (change === "suspect") override(member.peer.historyView, { needsSnapshot: true });
      if (change === "corrupt") member.data.corruption = stub();
      member.endRole();
      member.drainDisk();
      expect([member.peer.state, member.peer.leader !== null]).to.deep.equal([state, state === LEADING]);
    });
});

describe("a peer that follows a leader whose election connection is lost", () => {
  /** Returns how many refused connections the learner tries. Server 4 becomes a member after `lose`. */
  function countDials(lose: (member: TestPeer) => void, initialMembers = "1,2,4"): number {
    const member = new TestPeer({ config: createConfig(initialMembers, 1n) });
    lose(member);
    member.receive(2n, { config: createConfig("1,2,4", 2n).text });
    member.receive(2n, { leader: 4n, electionEpoch: 5n }).tick(200);
    let count = 0;
    for (; member.peer.hasRole; count++) {
      member.peer.onLeaderDisconnect(stub(member.learner), "refused");
      member.tick(1000);
    }
    return count;
  }
  const lose = (member: TestPeer) => (member.peer.onElectionConnectionLost(4n), member);

  it("dials less often, unless the leader has voted since", () => {
    const usualCount = countDials(noop);
    expect(countDials(lose)).to.be.below(usualCount);
    expect(countDials((member) => lose(member).receive(4n, preVote))).to.be.below(usualCount);
    expect(countDials((member) => lose(member).receive(4n))).to.equal(usualCount);
  });

  it("does not remember the lost connection of an unknown server", () => {
    expect(countDials(lose, "1,2,3")).to.equal(countDials(noop));
  });
});

describe("a peer that has stopped", () => {
  it("disconnects from its leader once", () => {
    const member = new TestPeer().follow();
    override(member.learner, { stop: member.record("stop") });
    member.peer.stop();
    member.peer.stop();
    expect(member.events).to.deep.equal(["stop"]);
  });

  it("neither decides an election nor takes a role", () => {
    const candidate = new TestPeer().receive(2n);
    candidate.peer.stop();
    expect(candidate.tick(200).peer.state).to.equal(LOOKING);
    const member = new TestPeer();
    member.peer.stop();
    expect(member.follow().peer.hasRole).to.equal(false);
  });

  it("starts no election after its last role", () => {
    const member = new TestPeer().follow();
    member.endRole();
    member.peer.stop();
    member.drainDisk();
    expect(member.peer.state).to.equal(FOLLOWING);
  });

  it("does not reload a tree that has diverged", () => {
    const member = new TestPeer().follow();
    member.endRole({ isDirty: true });
    member.peer.stop();
    member.drainDisk();
    expect(member.events).to.not.include("reload");
  });

  it("starts no election when a reload of its tree completes", () => {
    const member = new TestPeer().follow();
    let completeReload = noop;
    override(member.peer.historyView, { reload: (done: () => void) => (completeReload = done) });
    member.endRole({ isDirty: true });
    member.drainDisk();
    member.peer.stop();
    completeReload();
    expect(member.peer.state).to.equal(FOLLOWING);
  });

  it("rejects a restore, whatever its role", () => {
    const member = new TestPeer().lead().establishLeader();
    const { leader } = member.peer;
    member.peer.stop();
    override(member.peer, { leader });
    expect(member.restore()).to.equal(false);
  });

  it("does not install a restored state, or start an election for it", () => {
    for (const shouldStopFirst of [true, false]) {
      const member = new TestPeer().lead().establishLeader();
      member.restore();
      if (shouldStopFirst) member.peer.stop();
      else override(member.peer.leader, { stepDown: () => (member.peer.stop(), member.endRole()) });
      member.drainDisk();
      expect([member.events.includes("install"), member.peer.state]).to.deep.equal([
        !shouldStopFirst,
        LEADING,
      ]);
    }
  });
});

describe("a restore", () => {
  it("requires an established leader without another restore", () => {
    const members = [new TestPeer(), new TestPeer().lead(), new TestPeer().lead().establishLeader()];
    expect([...members, members[2]].map((member) => member.restore())).to.deep.equal([
      false,
      false,
      true,
      false,
    ]);
  });

  it("starts the election as soon as the state is installed, and completes only once a quorum has it", () => {
    const member = new TestPeer().lead().establishLeader();
    member.restore();
    const states: PeerState[] = [];
    const leader = member.peer.leader ?? expect.fail("the peer does not lead");
    const stepDown = leader.stepDown.bind(leader);
    override(leader, { stepDown: (reason: string) => (stepDown(reason), states.push(member.peer.state)) });
    member.drainDisk();
    expect([states, member.events]).to.deep.equal([[LOOKING], ["leader", "install"]]);
  });

  it("waits for the disk if the leader steps down during the installation", () => {
    const member = new TestPeer().lead().establishLeader();
    member.restore();
    member.peer.leader?.stepDown("no quorum");
    member.drainDisk();
    expect([member.peer.state, member.events]).to.deep.equal([LOOKING, ["leader", "install"]]);
  });

  it("succeeds if the role ends while it waits for a member", () => {
    const member = new TestPeer().lead().establishLeader();
    override(member.peer.leader, { learners: [{ sid: 2n, phase: "serving" }], stepDown: noop });
    override(member.peer.leader?.learners, { get: noop });
    member.restore();
    member.drainDisk();
    member.establishLeader();
    expect(member.events).to.not.include("restored true");
    member.endRole();
    expect(member.events).to.include("restored true");
  });
});

describe("a peer with an identity", () => {
  const history = { id: 1n, baseZxid: 0n, firstEpoch: 1, originTimeMs: 0n, epochs: [] };
  const historyRecord = { history, epoch: 1, isCommitted: true, sharedConfigVersion: null };
  const otherHistory = { history: { ...history, id: 2n } };

  function createMember(options: object = {}, dataState: object = {}): TestPeer {
    const member = new TestPeer(options, { historyRecord, ...dataState });
    Object.assign(member.data.tree, { hasClientData: true });
    return member;
  }

  function serve(member: TestPeer): TestPeer {
    member.follow().peer.onEstablished(stub({ kind: "learner" }), 1);
    member.stateWrites.length = 0;
    return member;
  }

  it("reports another history only if a member has it", () => {
    const member = createMember().receive(4n, otherHistory);
    expect(member.peer.getConnectivity()).not.to.have.property("hasOtherHistory");
    expect(member.receive(2n, otherHistory).peer.getConnectivity()).to.include({ hasOtherHistory: true });
  });

  it("waits a second for further members before it warns of another history", () => {
    const member = createMember().tick(500).receive(2n, otherHistory).tick(500);
    expect(member.warnings).to.deep.equal([]);
    expect(member.tick(500).warnings.join()).to.include("another history");
  });

  it("warns of another history although a leader is reported", () => {
    const member = createMember({ config: createConfig("1,2,3,4,5") }).receive(4n, otherHistory);
    member.receive(2n, { state: FOLLOWING, leader: 3n });
    expect(member.tick(1000).warnings.join()).to.include("another history");
  });

  for (const isLasting of [true, false])
    it(`warns ${isLasting ? "again of a lasting" : "no more of a passing"} conflict after another warning`, () => {
      const member = createMember({}, { hasLostLogs: true }).tick(1000).receive(2n, otherHistory);
      if (!isLasting) member.peer.onElectionConnectionLost(2n);
      expect(member.tick(1000).warnings).to.have.length(isLasting ? 2 : 1);
    });

  it("does not warn of another history while it serves", () => {
    const member = serve(createMember()).receive(2n, otherHistory);
    expect(member.tick(1000).warnings).to.deep.equal([]);
  });

  it("has a file for an identity, or for its other voters", () => {
    const records = [{}, { history: null }, { history: null, sharedConfigVersion: 1n }];
    const members = records.map((changes) =>
      createMember({}, { historyRecord: { ...historyRecord, ...changes } }),
    );
    expect(members.map(({ peer }) => peer.hasHistoryFile)).to.deep.equal([true, false, true]);
  });

  function createPasswords(version: number | null): { sessionPasswords: SessionPasswords } {
    const key = new Uint8Array(32);
    const secret = version === null ? null : { version, key };
    return { sessionPasswords: Object.assign(new SessionPasswords(true, stub(), key), { secret }) };
  }

  it("has a file for a secret", () => {
    const members = [{}, createPasswords(null), createPasswords(0)].map((state) => createMember({}, state));
    expect(members.map(({ peer }) => peer.hasSecretFile)).to.deep.equal([false, false, true]);
  });

  it("takes no version of the secret from another history", () => {
    const state = createPasswords(0);
    const member = createMember({}, state).receive(2n, { leader: 1n, history, secretVersion: 0 }).tick(200);
    member.receive(3n, { ...otherHistory, secretVersion: 8 });
    expect(state.sessionPasswords.secret?.version).to.equal(1);
  });

  it("announces a switch of passwords at once, but only as an established leader", () => {
    const member = createMember({}, createPasswords(0));
    member.receive(2n, { leader: 1n, history, secretVersion: 0 }).tick(200);
    override(member.peer.leader, { pingLearners: member.record("ping") });
    member.receive(3n, { history, secretVersion: 0 }).establishLeader();
    for (const secretVersion of [0, undefined, undefined]) member.receive(3n, { history, secretVersion });
    expect(member.events.filter((event) => event === "ping")).to.have.length(1);
  });

  it("writes its deleted state files again only while it serves", () => {
    const members = [createMember(), serve(createMember()), serve(createMember())];
    members[2].peer.stop();
    for (const { peer } of members) peer.rewriteStateFiles();
    expect(members.map(({ stateWrites }) => stateWrites)).to.deep.equal([[], ["history", "epochs"], []]);
  });

  it("records a new member list only once it serves", () => {
    const members = [createMember().follow(), serve(createMember())];
    for (const { peer } of members) peer.activateConfig(createConfig("1,2,3,4", 5n), null, 5n);
    expect(members.map(({ data }) => data.historyRecord.sharedConfigVersion)).to.deep.equal([null, 5n]);
  });
});
