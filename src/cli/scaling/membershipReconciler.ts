import { OpCode } from "../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../protocol/records/client.ts";
import { notificationVersion, PeerState } from "../../../protocol/records/election.ts";
import { getCounter, makeZxid } from "../../../protocol/zxidAndHex.ts";
import { maxUnresponsiveTicks } from "../../core/metrics/healthChecks.ts";
import type { QuorumPeer } from "../../core/zab/peer/quorumPeer.ts";
import { getHosts, QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { createTransport } from "../../server/peers/transport.ts";
import type { ServerContext } from "../../server/runtime/context.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getManagedMembers } from "./addressComparison.ts";
import { minQuerySid, queryPeers } from "./peerQuery.ts";
import { createSourceOutageProblem, explainMembershipDrift, explainNoLeader } from "./problemMessages.ts";
import {
  errorToProblem,
  formatServerIds,
  getSidsUpTo,
  maxSid,
  type ProblemReporter,
  type ScalingProblem,
} from "./problemReporter.ts";
import type { SizeSource } from "./replicasFile.ts";
import type { ScalingSettings } from "./settings.ts";

/** Maximum time for pods to terminate after a scale-down that began just before a `SizeSource` outage. */
const podTerminationTimeoutMs = 60_000;

/**
 * The desired ensemble size. If the `SizeSource` query failed, the size is only an estimate, and no member
 * may be removed.
 */
type SizeQueryResult =
  | { readonly error: null; readonly replicas: number }
  | {
      readonly error: ZabraError;
      /** Null if neither the source nor a Helm release has provided a size. */
      readonly replicas: number | null;
      /** The highest server ID that may become a member. */
      readonly joinLimit: number;
    };

/** Tracks the desired ensemble size, falling back to an estimate while the `SizeSource` is unavailable. */
export class SizeTracker {
  readonly #source: SizeSource;
  /** The last size that the source returned, and the size that the Helm release declared at that time. */
  #lastKnownSize: { readonly replicas: number; readonly declaredReplicas: number | null } | null = null;
  #outage: { readonly error: ZabraError; readonly sinceMs: number } | null = null;
  #isRetrying = false;

  constructor(source: SizeSource) {
    this.#source = source;
  }

  /** The time at which `SizeSource` queries started failing, or null if the source is available. */
  get failingSinceMs(): number | null {
    return this.#outage?.sinceMs ?? null;
  }

  /**
   * Returns the desired size. During an outage, retries in the background so that an unresponsive source does
   * not block the caller.
   */
  async read(members: readonly bigint[]): Promise<SizeQueryResult> {
    let outage = this.#outage;
    if (outage !== null) this.#retryInBackground(members);
    else {
      const result = await this.#query(members);
      if (typeof result === "number") return { error: null, replicas: result };
      outage = result;
    }
    const [declaredReplicas, lastKnownSize] = [await this.#source.getDeclaredReplicas(), this.#lastKnownSize];
    const replicas =
      lastKnownSize !== null && lastKnownSize.declaredReplicas === declaredReplicas
        ? lastKnownSize.replicas
        : declaredReplicas;
    // Block joins early in a `SizeSource` outage: a server that was just removed still follows the leader,
    // and must not be added back.
    const isScaleDownPossible =
      lastKnownSize !== null && monotonicMs() - outage.sinceMs < podTerminationTimeoutMs;
    const joinLimit = isScaleDownPossible ? 0 : (replicas ?? this.#source.defaultJoinLimit);
    return { error: outage.error, replicas, joinLimit };
  }

  #retryInBackground(members: readonly bigint[]): void {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    void this.#query(members).finally(() => (this.#isRetrying = false));
  }

  async #query(members: readonly bigint[]): Promise<number | { error: ZabraError; sinceMs: number }> {
    const startMs = monotonicMs();
    try {
      const replicas = await this.#source.getReplicas(members);
      this.#lastKnownSize = { replicas, declaredReplicas: await this.#source.getDeclaredReplicas() };
      this.#outage = null;
      return replicas;
    } catch (cause) {
      const error = cause instanceof ZabraError ? cause : new ZabraError(String(cause));
      return (this.#outage = { error, sinceMs: this.#outage?.sinceMs ?? startMs });
    }
  }
}

/**
 * Intervals for polling the desired size. Followers use the longer interval because they need the size only
 * to report problems.
 */
const leaderPollIntervalMs = 1000;
const followerPollIntervalMs = 5000;
/** Interval for polling this server's state. */
const statePollIntervalMs = 100;
/**
 * Maximum time that a stopping server waits to be removed. The container's termination grace period must be
 * longer.
 */
const leaveTimeoutMs = 45_000;
/** How long queries for the desired size may keep failing during shutdown before the server gives up. */
const sourceFailureTimeoutMs = 5000;
/** Minimum timeout for querying the desired size during shutdown. */
const minQueryTimeoutMs = 1000;

/** Keeps the number of members at the desired size, with one reconfiguration at a time. */
export class MembershipReconciler {
  readonly #context: ServerContext;
  readonly #peer: QuorumPeer;
  readonly #scalingSettings: ScalingSettings;
  readonly #reporter: ProblemReporter;
  readonly #sizeTracker: SizeTracker;

  constructor(
    context: ServerContext,
    peer: QuorumPeer,
    scalingSettings: ScalingSettings,
    reporter: ProblemReporter,
  ) {
    this.#context = context;
    this.#peer = peer;
    this.#scalingSettings = scalingSettings;
    this.#reporter = reporter;
    this.#sizeTracker = new SizeTracker(scalingSettings.source);
  }

  /** Runs the reconciliation loop. Resolves when the server stops. */
  async run(): Promise<void> {
    let [lastStateKey, lastQueryMs] = ["", -Infinity];
    for (; this.#context.lifecycle.state === "serving"; await delay(statePollIntervalMs)) {
      const isLeader = this.#isStableLeader();
      const stateKey = isLeader ? [this.#peer.config.version, ...this.#getSyncedSids()].join() : "";
      const isFollowing = !isLeader && this.#context.stateMachines.core !== null;
      if (
        stateKey === lastStateKey &&
        monotonicMs() - lastQueryMs < (isFollowing ? followerPollIntervalMs : leaderPollIntervalMs)
      )
        continue;
      lastStateKey = stateKey;
      this.#reporter.update(
        await this.#reconcile().catch((error: unknown) =>
          errorToProblem(error, "the membership is unchanged"),
        ),
      );
      lastQueryMs = monotonicMs();
    }
  }

  /**
   * Called before the server stops. During a scale-down, waits until this server has been removed from the
   * ensemble and is following the leader of the remaining members, because this server's vote may be needed
   * until then. If the desired size is unknown, the server shuts down normally and remains a member.
   */
  async leave(): Promise<void> {
    const { ensemble, source, getServer } = this.#scalingSettings;
    const { log, lifecycle, stateMachines } = this.#context;
    const getManagedSids = (): bigint[] => getManagedMembers(this.#peer.config, getServer);
    // A server that appears only in the proposed configuration is about to become a member.
    const hasLeft = (): boolean =>
      this.#peer.config.servers.has(ensemble.sid)
        ? !getManagedSids().includes(ensemble.sid)
        : this.#peer.getAddresses(ensemble.sid) === null;
    const deadlineMs = monotonicMs() + leaveTimeoutMs;
    let retryDeadlineMs = (this.#sizeTracker.failingSinceMs ?? monotonicMs()) + sourceFailureTimeoutMs;
    for (let lastQueryMs = -Infinity; lifecycle.state === "serving"; await delay(statePollIntervalMs)) {
      if (hasLeft() && stateMachines.core !== null && this.#peer.leader === null)
        return log.info(
          this.#peer.config.servers.has(ensemble.sid)
            ? "this server remains a member"
            : "this server has left the ensemble",
        );
      if (monotonicMs() > deadlineMs)
        return log.warn(
          `timed out after ${leaveTimeoutMs / 1000} s waiting for this server to be removed from the ` +
            "ensemble; stopping anyway",
        );
      if (monotonicMs() - lastQueryMs < leaderPollIntervalMs) continue;
      try {
        const timeoutMs = Math.max(
          minQueryTimeoutMs,
          Math.min(sourceFailureTimeoutMs, retryDeadlineMs - monotonicMs()),
        );
        const replicas = await source.getReplicas(getManagedSids(), timeoutMs);
        if (replicas === 0 || ensemble.sid <= replicas) return;
        retryDeadlineMs = Infinity;
      } catch (error) {
        if (monotonicMs() > retryDeadlineMs)
          return log.info(errorToProblem(error, "this server is stopping but remains a member").reason);
      }
      lastQueryMs = monotonicMs();
    }
  }

  /**
   * Reads the desired size and, if possible, makes one membership change toward it. Resolves with any problem
   * to report.
   */
  async #reconcile(): Promise<ScalingProblem | null> {
    const { ensemble, source, getServer } = this.#scalingSettings;
    const { config } = this.#peer;
    const managedSids = getManagedMembers(config, getServer);
    const sizeResult = await this.#sizeTracker.read(managedSids);
    const replicas = sizeResult.error === null ? sizeResult.replicas : sizeResult.joinLimit;
    if (this.#isStableLeader() && replicas > 0) {
      const terminatingSids = new Set<bigint>();
      // Never remove members based on an estimated size.
      const surplusSids = sizeResult.error === null ? managedSids.filter((sid) => sid > replicas) : [];
      for (const sid of surplusSids) if (await source.isTerminating(sid)) terminatingSids.add(sid);
      const view = {
        sid: ensemble.sid,
        config,
        replicas,
        syncedSids: this.#getSyncedSids(),
        terminatingSids,
      };
      const change = planNextChange(view, getServer);
      const blockingProblem =
        change === null ? null : await this.#checkReconfigSupport(config, terminatingSids);
      if (blockingProblem !== null) return blockingProblem;
      if (change !== null) this.#proposeChange(change);
    } else if (sizeResult.error === null) this.#continueAsSoleSurvivor(replicas);
    return (
      this.#findProblem(sizeResult) ??
      (sizeResult.error === null ? null : createSourceOutageProblem(sizeResult.error))
    );
  }

  /**
   * Completes a scale-down from two servers to one if the departing server was killed before it was removed.
   * See `getSoleSurvivorConfig`.
   */
  #continueAsSoleSurvivor(replicas: number): void {
    const { lifecycle, log, clock, flusher } = this.#context;
    const { ensemble, getServer } = this.#scalingSettings;
    const peer = this.#peer;
    clock.update();
    const connectivity = peer.getConnectivity();
    if (lifecycle.state !== "serving" || connectivity.state !== "looking") return;
    // Wait one tick, so that an ordinary election can succeed first if the other voter is running.
    if (connectivity.durationMs < this.#context.config.sessions.tickTimeMs) return;
    const { servedConfigVersion, needsSnapshot } = peer.historyView;
    const state = {
      sid: ensemble.sid,
      config: peer.config,
      replicas,
      currentEpoch: peer.currentEpoch,
      servedConfigVersion,
      isIntact:
        peer.lastZxid !== -1n && !connectivity.corruption && !connectivity.waitReason && !needsSnapshot,
      lastSeenSids: getSidsUpTo(maxSid).filter((sid) => peer.getProposedAddresses(sid).length > 0),
    };
    const config = getSoleSurvivorConfig(state, getServer);
    if (config === null) return;
    log.info(
      "the other member stopped before it was removed; continuing as the only member, because this " +
        "server has every acknowledged write",
    );
    // Deliver the configuration in a synthetic election notification. Leader election stores and activates
    // any newer configuration that it receives, even from a non-voter.
    const vote = { leader: minQuerySid, zxid: -1n, electionEpoch: 0n, peerEpoch: 0n };
    const notification = {
      ...vote,
      state: PeerState.LOOKING,
      version: notificationVersion,
      config: config.text,
    };
    lifecycle.runGuarded(() => peer.handleNotification(minQuerySid, notification), undefined);
    flusher.request();
  }

  /** Whether this server is the leader and no reconfiguration is in progress. */
  #isStableLeader(): boolean {
    const core = this.#peer.leader?.server ?? null;
    if (core?.role.kind !== "leader" || core.writePath.isStopped) return false;
    const { lastSeen, committed } = core.role.ensemble;
    return lastSeen.version === committed.version;
  }

  #getSyncedSids(): ReadonlySet<bigint> {
    const { clock, config } = this.#context;
    clock.update();
    const cutoffMs = clock.monotonicMs - maxUnresponsiveTicks * config.sessions.tickTimeMs;
    const sids = new Set([this.#scalingSettings.ensemble.sid]);
    for (const { sid, isParticipant, isServing, lastReceivedMs } of this.#peer.leader?.learners ?? [])
      if (isParticipant && isServing && lastReceivedMs >= cutoffMs) sids.add(sid);
    return sids;
  }

  /**
   * Returns a problem if members without reconfigEnabled make a membership change unsafe. These members exist
   * during a migration to automatic scaling, and they ignore committed reconfigurations. A change is
   * therefore safe only if they are a minority and are all being removed.
   */
  async #checkReconfigSupport(
    config: QuorumConfig,
    terminatingSids: ReadonlySet<bigint>,
  ): Promise<ScalingProblem | null> {
    const { ensemble, source } = this.#scalingSettings;
    // If the version's zxid counter is nonzero, a reconfiguration has already succeeded.
    if (getCounter(config.version) !== 0) return null;
    const { log, config: serverConfig } = this.#context;
    const otherVoters = [...config.servers.values()].filter(
      ({ sid, isParticipant }) => isParticipant && sid !== ensemble.sid,
    );
    const transport = await createTransport(ensemble, log, () => getHosts(config), serverConfig.disk);
    const statuses = await queryPeers(ensemble, transport, otherVoters).finally(() => transport.close());
    const staticSids = otherVoters
      .map(({ sid }) => sid)
      .filter((sid) => (statuses.get(sid)?.version ?? 0n) === 0n);
    const dynamicSids = new Set([...config.votingMembers].filter((sid) => !staticSids.includes(sid)));
    if (config.containsQuorum(dynamicSids) && staticSids.every((sid) => terminatingSids.has(sid)))
      return null;
    return {
      reason:
        `not changing the membership, because ${formatServerIds(staticSids)} may be running without ` +
        "reconfigEnabled",
      hint:
        "restart those servers one at a time with the same settings as this server. To check a server, " +
        `${source.instructions.inspect(staticSids[0])}`,
    };
  }

  /**
   * Proposes the reconfiguration. The leader rejects it if it is based on an outdated member list, or if the
   * new configuration lacks a quorum.
   */
  #proposeChange({ kind, sids, config }: MembershipChange): void {
    const { lifecycle, log, clock, flusher } = this.#context;
    if (
      lifecycle.state !== "serving" ||
      !this.#isStableLeader() ||
      this.#peer.config.version !== config.version
    )
      return;
    const body = ReconfigRequest.encode({
      joiningServers: null,
      leavingServers: null,
      newMembers: config.fileText.replaceAll("\n", ","),
      curConfigId: config.version,
    });
    const leaderWrites = this.#peer.leader?.server?.leaderWrites;
    clock.update();
    lifecycle.runGuarded(
      () => leaderWrites?.propose(OpCode.reconfig, 0n, body, null, [{ scheme: "super", id: "" }]),
      undefined,
    );
    flusher.request();
    log.info(
      `${kind === "add" ? "adding" : "removing"} ${formatServerIds(sids)}; the new configuration has ` +
        `${formatServerIds([...config.servers.keys()])}`,
    );
  }

  #findProblem({ replicas, error }: SizeQueryResult): ScalingProblem | null {
    const peer = this.#peer;
    const { config } = peer;
    const view = {
      sid: this.#scalingSettings.ensemble.sid,
      config,
      proposedSids: getSidsUpTo(maxSid).filter(
        (sid) => !config.servers.has(sid) && peer.getAddresses(sid) !== null,
      ),
      replicas,
      error,
      hasData: peer.lastZxid !== -1n,
      dataDir: this.#context.config.disk.dataDir,
    };
    this.#context.clock.update();
    const connectivity = peer.getConnectivity();
    if (connectivity.state === "looking") return explainNoLeader(view, connectivity, this.#scalingSettings);
    return explainMembershipDrift(
      view,
      connectivity.state === "leading" ? connectivity.unresponsiveSids : [],
      this.#scalingSettings,
    );
  }
}

/** The inputs that the leader uses to choose the next membership change. */
export interface LeaderView {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly replicas: number;
  /** The leader and all followers, voting or not, that are synchronized and reachable. */
  readonly syncedSids: ReadonlySet<bigint>;
  /** Servers whose container has exited or is terminating. */
  readonly terminatingSids: ReadonlySet<bigint>;
}

/** A membership change that adds one member or removes one or more members. */
export interface MembershipChange {
  readonly kind: "add" | "remove";
  readonly sids: readonly bigint[];
  readonly config: QuorumConfig;
}

/**
 * Returns the next membership change, or null if none is needed or possible. All surplus members are removed
 * in one reconfiguration, because an intermediate configuration could make a terminating server essential to
 * the quorum (server 2 in 3 → 2 → 1). If the remaining members would lack a quorum, members are removed one
 * at a time instead: unsynchronized members first, and the leader last.
 */
export function planNextChange(
  view: LeaderView,
  getServer: ScalingSettings["getServer"],
): MembershipChange | null {
  const { sid: leader, config, replicas, syncedSids, terminatingSids } = view;
  if (replicas === 0) return null;
  const servers = [...config.servers.values()];
  const createChange = (
    kind: MembershipChange["kind"],
    sids: bigint[],
    newServers: readonly QuorumServer[],
  ): MembershipChange => ({
    kind,
    sids,
    config: new QuorumConfig(newServers, config.version),
  });
  const createRemoval = (sids: bigint[]): MembershipChange =>
    createChange(
      "remove",
      sids,
      servers.filter(({ sid }) => !sids.includes(sid)),
    );
  const getRemovalRank = (sid: bigint): number => (sid === leader ? 2 : syncedSids.has(sid) ? 1 : 0);
  const surplusSids = getManagedMembers(config, getServer).filter((sid) => sid > replicas);
  const removableSids = surplusSids
    .filter((sid) => terminatingSids.has(sid))
    .sort((a, b) => getRemovalRank(a) - getRemovalRank(b) || Number(b - a));
  const removals =
    removableSids.length === 0 ? [] : [surplusSids, ...removableSids.map((sid) => [sid])].map(createRemoval);
  const additions = [...syncedSids]
    .filter((sid) => sid > 0n && sid <= replicas && !config.servers.has(sid))
    .sort((a, b) => Number(a - b))
    .map((sid) => createChange("add", [sid], [...servers, getServer(sid)]));
  // Choose the first change whose new configuration has a synchronized quorum. A removal may have to wait for
  // an addition.
  return [...removals, ...additions].find((change) => change.config.containsQuorum(syncedSids)) ?? null;
}

/** The state of a server that has no leader. */
export interface LeaderlessServerState {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  readonly replicas: number;
  readonly currentEpoch: number;
  /** See `PeerHistory.servedConfigVersion`. */
  readonly servedConfigVersion: bigint | null;
  /** False if the server's data is missing, corrupt or unverified. */
  readonly isIntact: boolean;
  /** The members of the last proposed configuration, or of `config` if none is pending. */
  readonly lastSeenSids: readonly bigint[];
}

/**
 * Returns the configuration that lets server 1 complete a scale-down from 2 servers to 1 without the other
 * voter, or null if that is unnecessary or unsafe. With two voters, every quorum includes server 1. Server 1
 * has therefore logged every acknowledged write and every configuration that can be active, and the other
 * voter cannot commit without it. The returned version is higher than any version that the other voter can
 * have, and lower than any future zxid.
 */
export function getSoleSurvivorConfig(
  state: LeaderlessServerState,
  getServer: ScalingSettings["getServer"],
): QuorumConfig | null {
  const { sid, config, replicas, currentEpoch, servedConfigVersion, isIntact, lastSeenSids } = state;
  const managedSids = getManagedMembers(config, getServer);
  const hasTwoManagedMembers =
    config.servers.size === 2 && managedSids.length === 2 && config.votingMembers.has(sid);
  const isLastSeenConfigManaged =
    lastSeenSids.includes(sid) && lastSeenSids.every((member) => managedSids.includes(member));
  // Require that this process has served clients under the current configuration, because the files on disk
  // may have been repaired or restored from an older copy before startup.
  const hasServedCurrentConfig = config.version > 0n && servedConfigVersion === config.version;
  if (
    sid !== 1n ||
    replicas !== 1 ||
    !hasTwoManagedMembers ||
    !isLastSeenConfigManaged ||
    !isIntact ||
    !hasServedCurrentConfig
  )
    return null;
  return new QuorumConfig([getServer(sid)], makeZxid(currentEpoch + 1, 0));
}
