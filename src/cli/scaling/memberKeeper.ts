import { counterOf } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../protocol/records/client.ts";
import { notificationVersion, PeerState } from "../../../protocol/records/election.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import { hostsOf, type QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { silentTicksMax } from "../../core/stats/healthReasons.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { openTransport } from "../../server/peers/openTransport.ts";
import type { ServerContext } from "../../server/runtime/serverContext.ts";
import { askerSidMin, askServers } from "./askServers.ts";
import { DesiredSize, type Size } from "./desiredSize.ts";
import { describeOutage, whyNoLeader, whyOtherMembers } from "./memberTroubles.ts";
import { nextMembers, ownMembers, soleSurvivorConfig, type MemberStep } from "./nextMembers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { doubtOf, named, sidMax, sidsUpTo, type Trouble, type TroubleNote } from "./troubleNote.ts";

/**
 * Intervals for polling the size source. Followers use the longer interval because they only report problems.
 */
const leaderPauseMs = 1000;
const otherPauseMs = 5000;
/** Interval for polling the state of this server. */
const glanceMs = 100;
/**
 * Maximum time that a stopping server waits to be removed. The container's termination grace period must be
 * longer.
 */
const leaveMsMax = 45_000;
/** A stopping server stops retrying once the size source has been failing for this long. */
const doubtMsMax = 5000;
/** Minimum timeout for a query that a stopping server sends to the size source. */
const lastQueryMs = 1000;

/** Keeps the number of members at the desired size, with one reconfiguration at a time. */
export class MemberKeeper {
  readonly #context: ServerContext;
  readonly #peer: QuorumPeer;
  readonly #scaling: Scaling;
  readonly #note: TroubleNote;
  readonly #size: DesiredSize;

  constructor(context: ServerContext, peer: QuorumPeer, scaling: Scaling, note: TroubleNote) {
    this.#context = context;
    this.#peer = peer;
    this.#scaling = scaling;
    this.#note = note;
    this.#size = new DesiredSize(scaling.source);
  }

  /** Runs the reconciliation loop. Resolves when the server stops. */
  async run(): Promise<void> {
    let [seen, askedMs] = ["", -Infinity];
    for (; this.#context.life.state === "serving"; await delay(glanceMs)) {
      const leads = this.#leads();
      const state = leads ? [this.#peer.config.version, ...this.#following()].join() : "";
      const isServedByOther = !leads && this.#context.machines.core !== null;
      if (state === seen && steadyMs() - askedMs < (isServedByOther ? otherPauseMs : leaderPauseMs)) continue;
      seen = state;
      this.#note.set(
        await this.#round().catch((error: unknown) => doubtOf(error, "the members stay as they are")),
      );
      askedMs = steadyMs();
    }
  }

  /**
   * Called before the server stops. If the server is leaving permanently, this resolves once it has been
   * removed and follows the leader of the remaining members, because its vote may be needed until then. If it
   * is unclear whether the server is leaving, this is treated as an ordinary shutdown and the server remains
   * a member.
   */
  async leave(): Promise<void> {
    const { ensemble, source, serverOf } = this.#scaling;
    const { log, life, machines } = this.#context;
    const own = (): bigint[] => ownMembers(this.#peer.config, serverOf);
    // A server that appears only in the proposed configuration is about to become a member.
    const isOut = (): boolean =>
      this.#peer.config.servers.has(ensemble.sid)
        ? !own().includes(ensemble.sid)
        : this.#peer.addressesOf(ensemble.sid) === null;
    const untilMs = steadyMs() + leaveMsMax;
    let doubtUntilMs = (this.#size.failingSinceMs ?? steadyMs()) + doubtMsMax;
    for (let askedMs = -Infinity; life.state === "serving"; await delay(glanceMs)) {
      if (isOut() && machines.core !== null && this.#peer.leader === null)
        return log.info(
          this.#peer.config.servers.has(ensemble.sid)
            ? "this server stays a member"
            : "this server has left the ensemble",
        );
      if (steadyMs() > untilMs)
        return log.warn(`this server stops, and its removal is not complete after ${leaveMsMax / 1000} s`);
      if (steadyMs() - askedMs < leaderPauseMs) continue;
      try {
        const timeoutMs = Math.max(lastQueryMs, Math.min(doubtMsMax, doubtUntilMs - steadyMs()));
        const replicas = await source.replicas(own(), timeoutMs);
        if (replicas === 0 || ensemble.sid <= replicas) return;
        doubtUntilMs = Infinity;
      } catch (error) {
        if (steadyMs() > doubtUntilMs)
          return log.info(doubtOf(error, "this server stops and stays a member").reason);
      }
      askedMs = steadyMs();
    }
  }

  /** Reads the desired size, and takes one step toward it if this server can. */
  async #round(): Promise<Trouble | null> {
    const { ensemble, source, serverOf } = this.#scaling;
    const { config } = this.#peer;
    const own = ownMembers(config, serverOf);
    const size = await this.#size.read(own);
    const replicas = size.error === null ? size.replicas : size.joinLimit;
    if (this.#leads() && replicas > 0) {
      const going = new Set<bigint>();
      // Never remove members based on an estimated size.
      const surplus = size.error === null ? own.filter((sid) => sid > replicas) : [];
      for (const sid of surplus) if (await source.isGoing(sid)) going.add(sid);
      const sight = { sid: ensemble.sid, config, replicas, following: this.#following(), going };
      const step = nextMembers(sight, serverOf);
      const hindrance = step === null ? null : await this.#unable(config, going);
      if (hindrance !== null) return hindrance;
      if (step !== null) this.#propose(step);
    } else if (size.error === null) this.#continueAlone(replicas);
    return this.#trouble(size) ?? (size.error === null ? null : describeOutage(size.error));
  }

  /**
   * Completes a scale-down from two servers to one if the departing server was killed before it was removed.
   * See `soleSurvivorConfig`.
   */
  #continueAlone(replicas: number): void {
    const { life, log, clock, turn } = this.#context;
    const { ensemble, serverOf } = this.#scaling;
    const peer = this.#peer;
    clock.enter();
    const contact = peer.contact();
    if (life.state !== "serving" || contact.state !== "looking") return;
    // If the other voter is running, an ordinary election succeeds first.
    if (contact.forMs < this.#context.config.sessions.tickTimeMs) return;
    const { servedConfigVersion, needsSnapshot } = peer.dataState;
    const state = {
      sid: ensemble.sid,
      config: peer.config,
      replicas,
      currentEpoch: peer.currentEpoch,
      servedConfigVersion,
      isIntact: peer.lastZxid !== -1n && !contact.damage && !contact.waitReason && !needsSnapshot,
      lastSeen: sidsUpTo(sidMax).filter((sid) => peer.proposedAddressesOf(sid).length > 0),
    };
    const config = soleSurvivorConfig(state, serverOf);
    if (config === null) return;
    log.info(
      "the other member stopped before its removal; this server has every acknowledged write and continues alone",
    );
    // Leader election stores and activates any newer configuration that it receives, even from a non-voter.
    const vote = { leader: askerSidMin, zxid: -1n, electionEpoch: 0n, peerEpoch: 0n };
    const notification = {
      ...vote,
      state: PeerState.LOOKING,
      version: notificationVersion,
      config: config.text,
    };
    life.guarded(() => peer.heard(askerSidMin, notification), undefined);
    turn.request();
  }

  /** Whether this server is the leader and no reconfiguration is in progress. */
  #leads(): boolean {
    const core = this.#peer.leader?.server ?? null;
    if (core?.role.kind !== "leader" || core.writePath.isStopped) return false;
    const { lastSeen, committed } = core.role.ensemble;
    return lastSeen.version === committed.version;
  }

  #following(): ReadonlySet<bigint> {
    const { clock, config } = this.#context;
    clock.enter();
    const fromMs = clock.monotonicMs - silentTicksMax * config.sessions.tickTimeMs;
    const sids = new Set([this.#scaling.ensemble.sid]);
    for (const { sid, isParticipant, servesClients, heardMs } of this.#peer.leader?.learners ?? [])
      if (isParticipant && servesClients && heardMs >= fromMs) sids.add(sid);
    return sids;
  }

  /**
   * Reports a problem if members without reconfigEnabled block the change. Such members exist while an
   * ensemble is being migrated to automatic scaling. They keep their member list regardless of what the
   * leader commits, so all of them must be leaving, and they must be a minority.
   */
  async #unable(config: QuorumConfig, going: ReadonlySet<bigint>): Promise<Trouble | null> {
    const { ensemble, source } = this.#scaling;
    // A nonzero counter means that the member list came from a reconfiguration.
    if (counterOf(config.version) !== 0) return null;
    const { log, config: settings } = this.#context;
    const others = [...config.servers.values()].filter(
      ({ sid, isParticipant }) => isParticipant && sid !== ensemble.sid,
    );
    const transport = await openTransport(ensemble, log, () => hostsOf(config), settings.disk);
    const words = await askServers(ensemble, transport, others).finally(() => transport.close());
    const unable = others.map(({ sid }) => sid).filter((sid) => (words.get(sid)?.version ?? 0n) === 0n);
    const able = new Set([...config.votingMembers].filter((sid) => !unable.includes(sid)));
    if (config.containsQuorum(able) && unable.every((sid) => going.has(sid))) return null;
    return {
      reason: `the members stay as they are, because ${named(unable)} may run without reconfigEnabled`,
      advice: `restart them one at a time with the settings of this server. To check one, ${source.steps.inspect(unable[0])}`,
    };
  }

  /**
   * Proposes the reconfiguration. The core rejects it if it is based on an outdated member list, or if the
   * new configuration lacks a quorum.
   */
  #propose({ kind, sids, config }: MemberStep): void {
    const { life, log, clock, turn } = this.#context;
    if (life.state !== "serving" || !this.#leads() || this.#peer.config.version !== config.version) return;
    const body = ReconfigRequest.encode({
      joiningServers: null,
      leavingServers: null,
      newMembers: config.fileText.replaceAll("\n", ","),
      curConfigId: config.version,
    });
    const writes = this.#peer.leader?.server?.leaderWrites;
    clock.enter();
    life.guarded(
      () => writes?.propose(OpCode.reconfig, 0n, body, null, [{ scheme: "super", id: "" }]),
      undefined,
    );
    turn.request();
    log.info(
      `${kind === "add" ? "adding" : "removing"} ${named(sids)}: the members are to be ${named([...config.servers.keys()])}`,
    );
  }

  #trouble({ replicas, error }: Size): Trouble | null {
    const peer = this.#peer;
    const { config } = peer;
    const sight = {
      sid: this.#scaling.ensemble.sid,
      config,
      proposed: sidsUpTo(sidMax).filter((sid) => !config.servers.has(sid) && peer.addressesOf(sid) !== null),
      replicas,
      error,
      hasData: peer.lastZxid !== -1n,
      dataDir: this.#context.config.disk.dataDir,
    };
    this.#context.clock.enter();
    const contact = peer.contact();
    if (contact.state === "looking") return whyNoLeader(sight, contact, this.#scaling);
    return whyOtherMembers(sight, contact.state === "leading" ? contact.silent : [], this.#scaling);
  }
}
