import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import { noHistoryRecord } from "../../../../../src/core/storage/historyFile.ts";
import { HistoryGuard } from "../../../../../src/core/zab/peer/historyGuard.ts";
import { LookingState } from "../../../../../src/core/zab/peer/lookingState.ts";
import { PeerRole } from "../../../../../src/core/zab/peer/peerRole.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { ZabraError } from "../../../../../src/util/zabraError.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createConfig, noop, stub } from "./fixtures.ts";

/** Creates the LOOKING state of server 1. By default, it has data, and the voters are 1, 2 and 3. */
function setUp({
  members = "1,2,3",
  isParticipant = true,
  dataLoss = null as string | null,
  needsSnapshot = false,
  isAhead = false,
} = {}) {
  const clock = { monotonicMs: 0 };
  const events: string[] = [];
  const data = {
    dataLoss,
    corruption: null,
    lastZxid: 0n,
    historyRecord: noHistoryRecord,
    epochs: { current: dataLoss === null ? 1 : 0 },
    dropSuspendedClients: noop,
  };
  const listener = { onElected: () => events.push("elected"), adoptConfig: () => false };
  const lookingState = new LookingState(
    stub({
      options: {
        sid: 1n,
        election: defaultEnsembleConfig,
        initLimit: 10,
        tickTimeMs: 2000,
        observerDelayMs: 1000,
        readOnlyModeEnabled: true,
        reconfigEnabled: true,
      },
      config: { isParticipant, electionConfigs: { committed: createConfig(members), lastSeen: null } },
      history: {
        data,
        guard: new HistoryGuard(stub(data), stub()),
        passwordSwitch: {},
        needsSnapshot,
        isSettled: true,
        lastLoggedZxid: 0n,
      },
      io: {
        report: (level: string) => level === "warn" && events.push("warn"),
        network: { notify: noop },
        clientListener: {
          startServing: () => (events.push("serve reads"), { endRole: noop }),
          stopServing: () => events.push("stop reads"),
        },
      },
      clock,
      role: new PeerRole(),
      voters: new VoterTable(),
      learnerManager: { isAhead, onCandidacy: () => events.push("early candidate") },
      electionMetrics: { onElectionStart: () => events.push("start"), onElectionEnd: noop },
      commitTracker: { isTreeCommitted: true },
    }),
    () => 0.5,
    stub(listener),
  );
  const receive = (sid: bigint, fields: object = {}): void => {
    const vote = {
      state: PeerState.LOOKING,
      leader: sid,
      zxid: 0n,
      peerEpoch: 1n,
      electionEpoch: 1n,
      version: 2,
      config: null,
    };
    lookingState.handleVote(sid, lookingState.decode(sid, stub({ ...vote, ...fields }), true));
  };
  const tickAt = (nowMs: number): void => {
    clock.monotonicMs = nowMs;
    lookingState.tick();
    lookingState.applyDecision();
  };
  return { lookingState, clock, events, listener, receive, tickAt };
}

describe("LookingState", () => {
  it("delays the election only on an observer", () => {
    for (const isParticipant of [true, false]) {
      const { lookingState, events, tickAt } = setUp({ isParticipant });
      lookingState.scheduleElection();
      expect(events).to.deep.equal(isParticipant ? ["start"] : []);
      tickAt(500);
      expect(events).to.deep.equal(["start"]);
    }
  });

  it("does not start read-only mode in the tick that decides the election", () => {
    const { lookingState, events, receive, tickAt } = setUp();
    lookingState.startElection();
    receive(2n);
    tickAt(2000);
    expect(events).to.deep.equal(["start", "elected"]);
  });

  it("does not warn that it abstains once it has found a leader", () => {
    const { lookingState, events, receive, tickAt } = setUp({ dataLoss: "empty" });
    lookingState.startElection();
    receive(2n, { state: PeerState.FOLLOWING, leader: 3n });
    receive(3n, { state: PeerState.LEADING });
    tickAt(1000);
    expect(events).to.deep.equal(["start", "elected"]);
  });

  it("is an early candidate only with a healthy tree", () => {
    for (const needsSnapshot of [true, false]) {
      const { lookingState, events } = setUp({ members: "2,3", isAhead: true, needsSnapshot });
      lookingState.startElection();
      expect(events.includes("early candidate")).to.equal(!needsSnapshot);
    }
  });

  it("does not restart the election if the peer finds the members unchanged", () => {
    const { lookingState, events, receive } = setUp();
    lookingState.startElection();
    receive(2n, { config: createConfig("1,2", 5n).text });
    lookingState.applyDecision();
    expect(events).to.deep.equal(["start"]);
  });

  it("counts a vote whose configuration is missing, empty or invalid", () => {
    // The last configuration has the ID that stands for no server.
    for (const config of [null, "", "server.1=invalid", `server.${-(2n ** 63n)}=h:1:2\nversion=5`]) {
      const { lookingState, events, receive, tickAt } = setUp();
      lookingState.startElection();
      receive(2n, { config });
      tickAt(200);
      expect(events).to.include("elected");
    }
  });

  describe("when it parses the configuration of a vote", () => {
    const descriptor = Object.getOwnPropertyDescriptor(QuorumConfig, "fromText") ?? {};

    afterEach(() => void Object.defineProperty(QuorumConfig, "fromText", descriptor));

    it("parses a repeated configuration once, despite votes without a configuration", () => {
      const { receive } = setUp();
      const config = createConfig("1,2,3");
      const texts: string[] = [];
      QuorumConfig.fromText = (text) => (texts.push(text), config);
      for (const text of [config.text, null, "", config.text]) receive(2n, { config: text });
      expect(texts).to.deep.equal([config.text]);
    });

    it("does not adopt a configuration whose normalized text is invalid", () => {
      const { lookingState, events, listener, receive } = setUp();
      const config = createConfig("1,2", 5n);
      QuorumConfig.fromText = (text) => {
        if (text === config.text) throw new ZabraError("invalid", "");
        return config;
      };
      listener.adoptConfig = () => events.push("adopt") > 0;
      lookingState.startElection();
      receive(2n, { config: "x" });
      expect(events).to.deep.equal(["start"]);
    });

    it("does not hide a bug in the parser", () => {
      const { receive } = setUp();
      QuorumConfig.fromText = () => {
        throw new TypeError("bug");
      };
      expect(() => receive(2n, { config: "x" })).to.throw(TypeError);
    });
  });
});
