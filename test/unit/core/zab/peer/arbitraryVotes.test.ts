// Assertions terminate the server, so no input on the election port may trip one. These seeded runs send a
// whole peer votes that no correct server would send, in every state of its data and configuration.
import { expect } from "chai";
import { noVote, PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { CommittedLog } from "../../../../../src/core/storage/committedLog.ts";
import type { Learner } from "../../../../../src/core/zab/learner/learner.ts";
import { PeerData } from "../../../../../src/core/zab/peer/peerData.ts";
import { QuorumPeer } from "../../../../../src/core/zab/peer/quorumPeer.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { SeededRandom } from "../../../../simulation/random.ts";
import { createConfig, noop, override, stub } from "./fixtures.ts";

const seedCount = Number(process.env["SEEDS"] ?? 200);
const stepCount = 150;
const maxLong = 2n ** 63n - 1n;
const ensembleZxid = (1n << 32n) + 5n;
const sids = [1n, 2n, 2n, 2n, 3n, 3n, 3n, 4n, 5n, 9n];
const zxids = [noVote, -2n, -1n, 0n, 0n, 5n, ensembleZxid - 1n, ensembleZxid, ensembleZxid + 1n, maxLong];
const epochs = [noVote, -1n, 0n, 0n, 1n, 1n, 1n, 2n, maxLong];
const versions = [0, 2, 2, 2, 2, 2, 2, ...Object.values(VoteVersion)];
const memberLists = ["1,2,3", "1,2,3", "1,2", "1", "2,3", "1,2,3,4,5", "1,4", "3,4,5", "1:observer,2,3"];
const weights = ["", "", "", "", "group.1=1:2:3\nweight.1=0\n", "group.1=1:2:3\nweight.2=5\n"];
const dataStates = [
  ...Array.from({ length: 4 }, () => ({ dataLoss: null, lastZxid: ensembleZxid })),
  { dataLoss: null, lastZxid: ensembleZxid, isSuspect: true },
  { dataLoss: null, lastZxid: ensembleZxid, isSuspect: true, hasOverride: true },
  { dataLoss: null, lastZxid: 0n, hasOverride: true },
  ...[0n, 5n, ensembleZxid].flatMap((lastZxid) => [
    { dataLoss: "empty", lastZxid },
    { dataLoss: "lostLogs", lastZxid },
  ]),
  { dataLoss: "noDatabase", lastZxid: 0n },
  { dataLoss: "corrupt", lastZxid: 0n },
];

/** Server 1, with a stub for its I/O. Its roles never get past discovery unless `establish` is called. */
class FuzzedPeer {
  /** The inputs and outputs so far. */
  readonly trace: unknown[] = [];
  readonly peer: QuorumPeer;
  readonly #random: SeededRandom;
  readonly #clock = { monotonicMs: 0, wallMs: 0 };
  readonly #diskCallbacks: (() => void)[] = [];
  readonly #data: PeerData;
  #lastVote: Notification;
  #learner: Learner | null = null;
  #configVersion = 3n;

  constructor(seed: number) {
    const random = new SeededRandom(seed);
    this.#random = random;
    const state = this.#pick(dataStates);
    const epoch = state.dataLoss === null ? 1 : 0;
    const tree = stub<never>({ setData: noop, findFirstCreationMs: () => 0, getEphemeralOwners: () => [] });
    const loader = stub<never>({ isDigestValid: true, hasPossibleGap: false });
    this.#data = new PeerData(tree, stub(), new CommittedLog(), loader, { accepted: 1, current: epoch }, 0n);
    for (const [name, value] of Object.entries(state))
      Object.defineProperty(this.#data, name, { value, writable: true });
    const config = this.#pickConfig(1n);
    const reconfigEnabled = random.chance(0.5);
    const oracleAnswer = random.chance(0.5);
    const options = {
      ...defaultEnsembleConfig,
      sid: 1n,
      isParticipant: config.servers.get(1n)?.isParticipant ?? true,
      config,
      lastSeenConfig: reconfigEnabled && random.chance(0.5) ? this.#pickConfig(2n) : null,
      reconfigEnabled,
      queryOracle: random.chance(0.3) ? () => oracleAnswer : null,
      readOnlyModeEnabled: random.chance(0.3),
      keepConnections: false,
      tickTimeMs: 500,
      observerDelayMs: this.#pick([0, 1000]),
      election: defaultEnsembleConfig,
      maxGraceMs: 0,
    };
    const vote = { leader: 2n, zxid: ensembleZxid, peerEpoch: 1n, electionEpoch: 1n };
    this.#lastVote = { ...vote, state: PeerState.LOOKING, version: 2, config: config.text };
    this.peer = new QuorumPeer(stub(options), this.#data, stub(this.#createIo()), this.#clock, () => 0.5);
    this.peer.start();
  }

  step(): void {
    const { peer } = this;
    const choice = this.#random.nextInt(100);
    if (choice < 65) this.#receiveVote();
    else if (choice < 85) this.#tick();
    else if (choice < 89) peer.onElectionConnectionLost(this.#pick(sids));
    else if (choice < 91) this.#establish();
    else if (choice < 93) this.#reconfigure();
    else this.#endRole();
    if (this.#random.chance(0.8)) this.#diskCallbacks.shift()?.();
    this.trace.push([choice, peer.state, peer.hasRole, peer.currentVote, peer.nextDueMs]);
  }

  /** Sends a variant of the last vote that was sent or received, so that quorums form. */
  #receiveVote(): void {
    const vary = <T>(value: T, alternatives: readonly T[], rate = 0.15): T =>
      this.#random.chance(rate) ? this.#pick(alternatives) : value;
    const sid = this.#pick(sids);
    const { state, leader, zxid, peerEpoch, electionEpoch: round } = this.#lastVote;
    const rounds = [round - 1n, round + 1n, round + 1n, 1n, -1n, maxLong].map((n) => BigInt.asIntN(64, n));
    const ownState = state === PeerState.LEADING ? PeerState.FOLLOWING : state;
    const config = this.#random.chance(0.1)
      ? this.#pickConfig(this.#pick([0n, 1n, this.#configVersion++]))
      : this.peer.config;
    const vote = {
      state: vary(
        state !== PeerState.LOOKING && sid === leader ? PeerState.LEADING : ownState,
        [0, 0, 0, 1, 2, 3, 7],
      ),
      leader: vary(leader, [...sids, 1n, 1n, noVote]),
      zxid: vary(zxid, zxids),
      peerEpoch: vary(peerEpoch, epochs),
      electionEpoch: vary(round, rounds),
      version: this.#pick(versions),
      config: vary(config.text, ["", "server.1=invalid"], 0.05),
    };
    this.#lastVote = vote;
    this.trace.push(["receive", sid, vote]);
    this.peer.handleNotification(sid, vote);
  }

  #tick(): void {
    const { monotonicMs: nowMs } = this.#clock;
    const dueMs = Math.min(Math.max(nowMs, this.peer.nextDueMs), nowMs + 6000);
    this.#clock.monotonicMs = this.#pick([dueMs, dueMs, dueMs, nowMs + 50, nowMs + 6000]);
    this.peer.tick();
    this.trace.push(this.peer.getConnectivity());
  }

  #establish(): void {
    if (this.peer.masterSid === null) return;
    override(this.#learner, { leaderTimeoutMs: 1000, silentSinceMs: this.#clock.monotonicMs });
    this.peer.onEstablished(stub({ kind: "learner" }), this.#data.epochs.current);
  }

  #reconfigure(): void {
    // A member commits a configuration only after it has synchronized.
    if (this.peer.masterSid === null || this.#data.dataLoss !== null) return;
    const config = this.#pickConfig(this.#configVersion++);
    if (this.peer.activateConfig(config, this.#pick([...config.votingMembers]), ensembleZxid))
      this.#endRole();
  }

  #endRole(): void {
    this.peer.leader?.stepDown("closed", this.#random.chance(0.5));
    // A learner that has received an epoch and is ahead of its leader becomes an early candidate.
    if (this.#random.chance(0.5)) override(this.#learner ?? {}, { epoch: 7 });
    this.#learner?.fail("closed");
  }

  #pickConfig(version: bigint): QuorumConfig {
    const members = this.#pick(memberLists);
    const config = createConfig(members, version);
    return members === "1,2,3" ? QuorumConfig.fromText(this.#pick(weights) + config.text) : config;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.nextInt(items.length)];
  }

  #createIo(): object {
    const record = (...event: unknown[]) => void this.trace.push(event);
    const defer = (done: () => void) => this.#diskCallbacks.push(done);
    const notify = (sid: bigint, vote: Notification): void => {
      record("send", sid, vote);
      if (this.#random.chance(0.3)) this.#lastVote = vote;
    };
    return {
      disk: {
        whenIdle: defer,
        probe: defer,
        writeHistoryRecord: noop,
        writeEpoch: noop,
        readCommittedZxid: noop,
        writeCommittedZxid: noop,
      },
      network: { notify, onReconfigured: noop, replaceConnections: noop },
      master: { dial: (_: bigint, learner: Learner) => (this.#learner = learner), disconnect: noop },
      learners: { listen: noop, stopListening: noop },
      clientListener: { startServing: () => ({ endRole: noop, localSessions: null }), stopServing: noop },
      configFiles: { saveCommitted: noop, saveProposed: noop },
      report: record,
    };
  }
}

describe("a peer that receives arbitrary votes", () => {
  it("trips no assertion, and reaches every state", () => {
    const states = new Set<PeerState>();
    for (let seed = 1; seed <= seedCount; seed++) {
      const member = new FuzzedPeer(seed);
      for (let i = 0; i < stepCount; i++) {
        expect(() => member.step(), `seed ${seed}, step ${i}`).to.not.throw();
        states.add(member.peer.state);
      }
    }
    expect([...states]).to.have.members(Object.values(PeerState));
  });
});
