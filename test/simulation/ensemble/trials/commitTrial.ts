import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { encodeUtf8 } from "../../../../src/core/auth/utf8AndLatin1.ts";
import { ProposalAckTracker } from "../../../../src/core/requests/pipeline/proposalAckTracker.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";
import { LeaderBroadcast } from "../../../../src/core/zab/leader/leaderBroadcast.ts";
import type { LearnerConnections } from "../../../../src/core/zab/leader/learnerAdmissionAndTimeouts.ts";
import { LearnerHandler } from "../../../../src/core/zab/leader/learnerHandler.ts";
import { ReconfigCoordinator } from "../../../../src/core/zab/leader/reconfigCoordinator.ts";
import type { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { toHex } from "../oracles/reporter.ts";
import { allSids, Membership, pick } from "./membership.ts";
import { check, type TrialContext } from "./trial.ts";

const stepCount = 60;
const epochZxid = makeZxid(1, 0);
const txnData = new Uint8Array(0);

/**
 * Gives an established leader random proposals, reconfigurations, ACKs and truncations. The leader must
 * commit a proposal exactly when a quorum of each configuration that applies has it on disk.
 */
export class CommitTrial {
  readonly #context: TrialContext;
  readonly #sid: bigint;
  readonly #tracker: ProposalAckTracker<{ readonly zxid: bigint }>;
  readonly #broadcast: LeaderBroadcast;
  readonly #loggedZxidBySid = new Map<bigint, bigint>();
  readonly #configs: { committed: QuorumConfig; lastSeen: QuorumConfig; readonly isReconfigEnabled: true };
  #committed: Membership;
  #proposed: Membership | null = null;
  #proposedZxid = epochZxid;
  #committedZxid = epochZxid;
  #hasHandedOver = false;

  constructor(context: TrialContext) {
    this.#context = context;
    const { config, voterSids } = (this.#committed = new Membership(context.random, epochZxid));
    const sid = (this.#sid = pick(context.random, voterSids));
    const configs = (this.#configs = { committed: config, lastSeen: config, isReconfigEnabled: true });
    const reconfig = new ReconfigCoordinator(
      sid,
      2,
      configs,
      { getSyncedSids: () => new Set(allSids), getAckedZxid: (voter) => this.#tracker.getAckedZxid(voter) },
      {
        setLastSeenConfig: (lastSeen) => (configs.lastSeen = lastSeen),
        activateConfig: (activated, designatedLeader) => this.#onActivated(activated, designatedLeader),
      },
    );
    const tracker = (this.#tracker = new ProposalAckTracker(reconfig.quorum, ({ zxid }) =>
      this.#onCommit(zxid),
    ));
    // The write pipeline only passes these calls on to its tracker.
    const writePath = {
      setQuorum: tracker.setQuorum.bind(tracker),
      onAck: tracker.ack.bind(tracker),
      onTruncate: tracker.truncateAcks.bind(tracker),
      stopCommitting: tracker.stop.bind(tracker),
    };
    const server = { writePath } as unknown as ZooKeeperServer;
    const noLearners = [] as unknown as LearnerConnections;
    const options = { sid, committedLog: new CommittedLog() };
    this.#broadcast = new LeaderBroadcast(
      options,
      noLearners,
      reconfig,
      () => server,
      () => 0,
    );
    this.#broadcast.begin(epochZxid);
    context.trace(() => `leader ${sid}, configuration ${config.text.replaceAll("\n", " ")}`);
  }

  run(): void {
    const { random } = this.#context;
    for (let step = 0; step < stepCount && !this.#hasHandedOver; step++) {
      const learner = new LearnerHandler("simulated", Infinity);
      learner.sid = pick(random, allSids);
      learner.isParticipant = true;
      if (random.chance(0.3)) this.#propose();
      else if (learner.sid !== this.#sid && random.chance(0.15)) this.#truncate(learner);
      else this.#acknowledge(learner);
      while (this.#tracker.hasBacklog) this.#tracker.tryCommit();
      const zxid = this.#committedZxid + 1n;
      check(this.#hasHandedOver || !this.#hasQuorum(zxid), `did not commit ${toHex(zxid)} despite a quorum`);
    }
  }

  #propose(): void {
    const { random } = this.#context;
    const zxid = ++this.#proposedZxid;
    if (this.#proposed === null && random.chance(0.3)) {
      const proposed = (this.#proposed = new Membership(random, zxid));
      this.#context.trace(() => `configuration ${String(proposed)} proposed`);
      this.#broadcast.beginReconfig(zxid, encodeUtf8(proposed.config.text));
      check(this.#configs.lastSeen.version === zxid, "proposed a configuration without storing it");
    }
    this.#tracker.propose({ zxid });
    this.#broadcast.propose(zxid, txnData);
  }

  #acknowledge(learner: LearnerHandler): void {
    const loggedZxid = this.#getLoggedZxid(learner.sid);
    if (loggedZxid === this.#proposedZxid) return;
    const zxid =
      loggedZxid + 1n + BigInt(this.#context.random.nextInt(Number(this.#proposedZxid - loggedZxid)));
    this.#context.trace(() => `server ${learner.sid} acknowledges ${toHex(zxid)}`);
    this.#loggedZxidBySid.set(learner.sid, zxid);
    this.#broadcast.handleAck(learner, zxid);
  }

  #truncate(learner: LearnerHandler): void {
    const zxid = this.#committedZxid;
    this.#context.trace(() => `server ${learner.sid} synchronizes to ${toHex(zxid)}`);
    if (this.#getLoggedZxid(learner.sid) > zxid) this.#loggedZxidBySid.set(learner.sid, zxid);
    this.#broadcast.onSyncStart(learner, zxid);
  }

  #onCommit(zxid: bigint): void {
    check(!this.#hasHandedOver, `committed ${toHex(zxid)} after it had designated another leader`);
    check(zxid === this.#committedZxid + 1n, `committed ${toHex(zxid)} out of order`);
    check(this.#hasQuorum(zxid), `committed ${toHex(zxid)} without a quorum`);
    this.#committedZxid = zxid;
    this.#broadcast.commit(zxid, txnData);
    check(this.#proposed?.config.version !== zxid, "committed a configuration without activating it");
  }

  #onActivated(config: QuorumConfig, designatedLeader: bigint): void {
    const proposed = this.#proposed;
    check(
      proposed !== null && config.version === this.#committedZxid,
      "activated an uncommitted configuration",
    );
    // The successor is the most up-to-date voter, so that it has the reconfiguration.
    const loggedZxid = this.#getLoggedZxid(designatedLeader);
    const isBestVoter =
      proposed.isVoter(designatedLeader) &&
      proposed.voterSids.every((sid) => this.#getLoggedZxid(sid) <= loggedZxid);
    check(
      proposed.isVoter(this.#sid) ? designatedLeader === this.#sid : isBestVoter,
      `designated server ${designatedLeader}`,
    );
    this.#configs.committed = config;
    this.#committed = proposed;
    this.#proposed = null;
    this.#hasHandedOver = designatedLeader !== this.#sid;
    this.#context.recordCase("reconfigurations committed in trials");
  }

  #getLoggedZxid(sid: bigint): bigint {
    return this.#loggedZxidBySid.get(sid) ?? epochZxid;
  }

  #hasQuorum(zxid: bigint): boolean {
    const sids = allSids.filter((sid) => this.#getLoggedZxid(sid) >= zxid);
    const proposed = this.#proposed;
    if (proposed !== null && zxid >= proposed.config.version && !proposed.isQuorum(sids)) return false;
    return this.#committed.isQuorum(sids);
  }
}
