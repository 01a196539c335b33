import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import type { ObserverVerification } from "../../console/messages/feed.ts";
import { charsetHint } from "../../core/jvm/strings.ts";
import { isDigestDue } from "../../core/metrics/digestLog.ts";
import { getTxnPaths, readTxn, type DecodedTxn } from "../../core/requests/writes/txnOp.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import type { ProposedTxn } from "../../core/zab/roleInterfaces.ts";
import { monotonicMs } from "../../node/realTime.ts";
import type { ObserverServer } from "../../server/peers/memberDeps.ts";
import { maxRecordBytes } from "../storedData/snapshotLoader.ts";
import {
  compareVoters,
  describeDifference,
  fetchDigestHistory,
  findOutliers,
  type DifferenceDetails,
} from "./compareVoters.ts";
import { ZnodeVerifier, type ZnodeDifference } from "./compareZnodes.ts";
import { DigestVerifier, isKnownMisprediction } from "./digestVerifier.ts";
import { isOlderVersion, type DiscoveredEnsemble } from "./discoverEnsemble.ts";
import type { ReportLine, VerificationStatus } from "./outputFormat.ts";

/**
 * Number of consecutive transactions without a digest after which the leader is assumed not to send digests.
 */
const maxTxnsWithoutDigest = 10;
/** After this long without a matching digest, the operator is warned that the tree is not being verified. */
const unverifiedWarningThresholdMs = 60_000;
const fullWalkHint =
  "The observer stays in the unproven state until it has read every znode from every server; if ACLs " +
  "deny access, pass superuser credentials with --auth-file";
const rootSyncRequest = SyncRequest.encode({ path: "/" });
/** Placeholder origin for replicated writes, because the leader does not send the client's address. */
const unknownOrigin = { remoteAddress: "elsewhere" };

export interface VerifierListener {
  onReport(line: ReportLine): void;
  onDifference(zxid: bigint, details: DifferenceDetails): void;
  onError(error: unknown): void;
}

/**
 * Compares the tree of an unlisted observer with the ensemble's, and collects statistics on the ensemble's
 * writes.
 */
export class EnsembleVerifier {
  readonly digestVerifier = new DigestVerifier();
  /**
   * The zxid at which the trees diverged, or null. Set before the search for the differing znode completes.
   */
  divergedZxid: bigint | null = null;
  readonly #server: ObserverServer;
  readonly #clientOptions: ConnectOptions;
  readonly #listener: VerifierListener;
  readonly #reader = new JuteReader(new Uint8Array(0), 0, 0, maxRecordBytes);
  /** Compares znodes with the servers. Null until the initial sync is complete. */
  #znodeVerifier: ZnodeVerifier | null = null;
  #hasDigests: boolean;
  /**
   * State of the search for a differing znode, which starts when a digest mismatch may be caused by the
   * leader's charset. Once the search has started, digests are no longer checked.
   */
  #charsetSearchState: "running" | "done" | null = null;
  /** The paths written by the last transaction, or by the first transaction whose digest did not match. */
  #suspectPaths: readonly string[] = [];
  /** When the tree walk last made progress, and the number of znodes compared at that time. */
  #lastWalkProgress = { timeMs: monotonicMs(), count: 0 };
  /**
   * The voters grouped by their version of the differing znode. Empty unless the tree walk found a
   * disagreement.
   */
  #walkVoterGroups: ObserverVerification["voterGroups"] = [];
  #walkOutliers: readonly number[] = [];
  #txnsWithoutDigest = 0;
  /**
   * The zxid of the last unexplained mismatch that occurred while the digest depended on the leader's
   * charset.
   */
  #nonAsciiSuspectZxid = -1n;
  /**
   * The last time at which verification was not stalled by a pending mismatch, and whether a stall has been
   * reported.
   */
  #lastVerifiedMs = monotonicMs();
  #isStallReported = false;
  /** Callbacks for pending syncs, and the `ZooKeeperServer` instance that sent them. */
  readonly #pendingSyncs = new Set<(isSuccess: boolean) => void>();
  #core: ZooKeeperServer | null = null;
  #voterGroups: ObserverVerification["voterGroups"] = [];
  /**
   * The voter groups from the last poll, as JSON. A disagreement is reported only if two consecutive polls
   * find the same groups.
   */
  #lastPolledGroupsKey = "[]";
  /** The voter groups for which a znode search was last run, as JSON. Prevents repeating the search. */
  #lastSearchedGroupsKey = "[]";
  /**
   * The highest zxid at which a voter's digest may depend on its JVM's default charset because of non-ASCII
   * paths.
   */
  #lastNonAsciiZxid = -1n;

  constructor(
    server: ObserverServer,
    ensemble: DiscoveredEnsemble,
    clientOptions: ConnectOptions,
    listener: VerifierListener,
  ) {
    this.#server = server;
    this.#clientOptions = clientOptions;
    this.#listener = listener;
    this.#hasDigests = !isOlderVersion(ensemble.version, [3, 6, 0]);
    this.digestVerifier.reset(!server.data.loader.isDigestValid);
  }

  get verification(): ObserverVerification {
    return {
      by: this.#hasDigests ? "digests" : "reads",
      compared:
        this.digestVerifier.matchCount + (this.#hasDigests ? 0 : (this.#znodeVerifier?.compared ?? 0)),
      voterGroups: this.#voterGroups.length > 0 ? this.#voterGroups : this.#walkVoterGroups,
    };
  }

  /** Whether the current digest mismatch could be caused by an unknown charset on the leader. */
  get isCharsetSuspected(): boolean {
    return (
      this.#charsetSearchState === "running" ||
      (this.digestVerifier.suspectZxid !== null && this.#canCharsetExplainMismatch())
    );
  }

  /** Whether a znode or a digest differs, and the cause is not known yet. */
  get #hasUnexplainedMismatch(): boolean {
    const { suspectPath = null, needsFullWalk = false } = this.#znodeVerifier ?? {};
    return suspectPath !== null || needsFullWalk || this.isCharsetSuspected;
  }

  /** Whether the voters disagree, or a difference is still unresolved. */
  get hasUnresolvedDifference(): boolean {
    return this.verification.voterGroups.length > 0 || this.#hasUnexplainedMismatch;
  }

  get status(): VerificationStatus {
    const { compared, voterGroups } = this.verification;
    const { aclsCompared = 0, aclsSkipped = 0 } = this.#znodeVerifier ?? {};
    const isStalled = this.#hasDigests
      ? this.#isStallReported
      : monotonicMs() - this.#lastWalkProgress.timeMs > unverifiedWarningThresholdMs;
    let state: VerificationStatus["state"] =
      isStalled || this.#hasUnexplainedMismatch || compared + aclsCompared === 0 ? "unproven" : "ok";
    if (voterGroups.length > 0) state = "voters-differ";
    if (this.#server.context.stateMachines.core === null) state = "disconnected";
    if (this.divergedZxid !== null) state = "different";
    const outliers = [...new Set([...findOutliers(this.#voterGroups), ...this.#walkOutliers])];
    return { state, compared, aclsCompared, aclsSkipped, outliers };
  }

  get #observerId(): number {
    return Number(this.#server.context.config.ensemble?.sid);
  }

  /** See `UnlistedObserverHooks.onApplied`. */
  onApplied({ zxid, data }: ProposedTxn, isExact: boolean): void {
    const { tree } = this.#server.data;
    const { core } = this.#server.context.stateMachines;
    this.#reader.reset(data, 0, data.length);
    const txn = readTxn(this.#reader);
    if (core !== null) this.#recordWrite(core, txn, data.length);
    if (this.#charsetSearchState === null) {
      const digestDelta = txn.digest !== null && isExact ? tree.computeDigestDelta(txn.digest) : null;
      this.digestVerifier.onApplied(
        zxid,
        txn.op,
        digestDelta,
        () => isKnownMisprediction(tree, txn, digestDelta ?? 0n),
        monotonicMs(),
      );
    }
    if (txn.digest === null || !isExact) return;
    if (isDigestDue(zxid) && this.#isDigestCharsetDependent()) this.#lastNonAsciiZxid = zxid;
    if (this.digestVerifier.suspectZxid === zxid && this.#isDigestCharsetDependent())
      this.#nonAsciiSuspectZxid = zxid;
    this.#probeLeaderIdle();
  }

  /** Called just before a snapshot replaces the tree. */
  onBeforeSnapshot(): void {
    if (this.#charsetSearchState !== "done") this.digestVerifier.reset(false);
  }

  /** Records an ensemble write in the metrics as if it came from one of this server's clients. */
  #recordWrite(
    { traffic, metrics, clock }: ZooKeeperServer,
    { header, op, digest }: DecodedTxn,
    sizeBytes: number,
  ): void {
    const paths = getTxnPaths(op);
    metrics.ops.get(op.type).counter.value++;
    if (op.type !== OpCode.createSession && op.type !== OpCode.closeSession)
      traffic.add(
        { sessionId: header.clientId, origin: unknownOrigin },
        paths,
        true,
        1,
        sizeBytes,
        clock.monotonicMs,
      );
    if (!this.digestVerifier.hasMismatch) this.#suspectPaths = paths;
    for (const path of paths) this.#znodeVerifier?.onWrite(path);
    // Error transactions have no digest.
    if (digest !== null) this.#txnsWithoutDigest = 0;
    else if (paths.length > 0) this.#txnsWithoutDigest++;
  }

  /** Runs the periodic checks. Called several times per second. */
  tick(): void {
    const core = this.#refreshCore();
    const zxid = this.digestVerifier.getDivergedZxid(monotonicMs());
    if (zxid !== null) return this.reportDifference(zxid);
    if (core === null) return;
    this.#probeLeaderIdle();
    this.#reportStalledVerification();
    const count = this.#znodeVerifier?.compared ?? 0;
    if (count !== this.#lastWalkProgress.count) this.#lastWalkProgress = { timeMs: monotonicMs(), count };
    if (this.#hasDigests && this.#txnsWithoutDigest >= maxTxnsWithoutDigest) this.#switchToZnodeComparison();
  }

  #switchToZnodeComparison(): void {
    this.#hasDigests = false;
    this.#lastWalkProgress.timeMs = monotonicMs();
    this.#listener.onReport({ event: "proof", proof: "reads" });
  }

  /**
   * Starts comparing znodes with the servers at the given client addresses. Resolves after the first round.
   */
  startTreeWalk(addresses: readonly string[]): Promise<void> {
    const { context } = this.#server;
    this.#lastWalkProgress = { timeMs: monotonicMs(), count: 0 };
    this.#znodeVerifier = new ZnodeVerifier(addresses, this.#clientOptions, {
      getTree: () => context.stateMachines.core?.tree ?? null,
      hasDigests: () => this.#hasDigests,
      sync: () => new Promise((resolve) => this.#sync(resolve)),
      onDifference: (difference) => this.#onZnodeDifference(difference),
      onResolved: () => {
        this.#walkVoterGroups = [];
        this.#walkOutliers = [];
      },
      warn: (message) => context.log.warn(message),
    });
    return this.#znodeVerifier.started;
  }

  #onZnodeDifference(difference: ZnodeDifference): void {
    const { path, differingIds, agreeingIds } = difference;
    const details = describeDifference(difference, this.#observerId);
    const zxid = this.divergedZxid ?? this.digestVerifier.suspectZxid ?? this.#server.data.lastZxid;
    if (agreeingIds.length === 0) return this.#listener.onDifference(zxid, details);
    this.#walkVoterGroups = [agreeingIds, differingIds].sort((a, b) => a[0] - b[0]);
    this.#walkOutliers = details.outliers ?? [];
    this.#reportVoterDisagreement(zxid, this.#walkVoterGroups, this.#walkOutliers, path);
  }

  #reportVoterDisagreement(
    zxid: bigint,
    groups: ObserverVerification["voterGroups"],
    outliers: readonly number[],
    path?: string,
  ): void {
    const servers = groups.map(([id]) => id);
    const pathField = path === undefined ? {} : { path };
    this.#listener.onReport({
      event: "voters-differ",
      zxid: formatHex(zxid),
      servers,
      groups,
      outliers,
      ...pathField,
    });
  }

  /**
   * Searches for the differing znode, and then reports the difference, which stops the observer. If the
   * leader's charset can explain the mismatch and no znode differs, the observer keeps running, as a member
   * would.
   *
   * @param knownDetails The details to report if the search finds nothing. Defaults to a mismatch with the
   * leader's digest.
   */
  reportDifference(zxid: bigint, knownDetails?: DifferenceDetails): void {
    if (this.divergedZxid !== null || this.#charsetSearchState === "running") return;
    const requiresZnodeDifference = knownDetails === undefined && this.#canCharsetExplainMismatch();
    if (requiresZnodeDifference) this.#charsetSearchState = "running";
    else this.divergedZxid = zxid;
    const leader = Number(this.#server.member.peer.currentVote.leader);
    const outliers = findOutliers(this.#voterGroups);
    const fallbackDetails = knownDetails ?? {
      servers: [leader],
      ...(outliers.length === 0 ? {} : { outliers }),
    };
    Promise.resolve(this.#znodeVerifier?.search(this.#suspectPaths) ?? null).then(
      (difference) => {
        if (difference !== null)
          this.#listener.onDifference(zxid, {
            ...fallbackDetails,
            ...describeDifference(difference, this.#observerId),
          });
        else if (requiresZnodeDifference) this.#disableDigestVerification(zxid);
        else this.#listener.onDifference(zxid, fallbackDetails);
      },
      (error: unknown) => this.#listener.onError(error),
    );
  }

  #disableDigestVerification(zxid: bigint): void {
    this.#charsetSearchState = "done";
    this.digestVerifier.reset(false);
    this.#znodeVerifier?.requireFullWalk();
    this.#server.context.log.warn(
      `the leader's digests have differed since ${formatHex(zxid)}, but no differing znode was found; ` +
        `${charsetHint}. The observer will compare znodes instead until it restarts. ${fullWalkHint}`,
    );
    this.#switchToZnodeComparison();
  }

  #reportStalledVerification(): void {
    if (!this.digestVerifier.hasMismatch || !this.digestVerifier.isAwaitingIdleLeader)
      this.#lastVerifiedMs = monotonicMs();
    const isStalled = monotonicMs() - this.#lastVerifiedMs > unverifiedWarningThresholdMs;
    if (isStalled && !this.#isStallReported)
      this.#listener.onReport({ event: "unproven", zxid: formatHex(this.#server.data.lastZxid) });
    this.#isStallReported = isStalled;
  }

  /**
   * Returns the current `ZooKeeperServer`. If the instance has changed, fails the pending syncs, because
   * their replies will never arrive.
   */
  #refreshCore(): ZooKeeperServer | null {
    const { core } = this.#server.context.stateMachines;
    if (core !== this.#core) this.#failPendingSyncs();
    this.#core = core;
    return core;
  }

  #failPendingSyncs(): void {
    for (const callback of this.#pendingSyncs) callback(false);
    this.#pendingSyncs.clear();
  }

  #probeLeaderIdle(): void {
    if (
      this.digestVerifier.isAwaitingIdleLeader &&
      this.#refreshCore() !== null &&
      this.digestVerifier.tryStartSync(monotonicMs())
    )
      this.#sync((isSuccess) => this.digestVerifier.onSyncEnd(isSuccess));
  }

  /** Sends a sync to the leader. A sync does not create a transaction. */
  #sync(callback: (isSuccess: boolean) => void): void {
    const core = this.#refreshCore();
    if (core?.role.kind !== "learner" || core.stopped) return callback(false);
    this.#pendingSyncs.add(callback);
    core.asLearner.writes.syncs.register(() => {
      if (this.#pendingSyncs.delete(callback)) callback(true);
    });
    core.role.leader.forwardRequest(0n, 0, OpCode.sync, rootSyncRequest, null);
  }

  /**
   * Fetches the digests from the voters' AdminServers and compares them with each other and with the local
   * tree.
   */
  async pollVoters(urls: readonly string[], voters: readonly QuorumServer[]): Promise<void> {
    const histories = await Promise.all(urls.map((url) => fetchDigestHistory(url, voters)));
    const voterDigests = compareVoters(histories.filter((history) => history !== null));
    if (voterDigests === null) return;
    const { zxid, idsByDigest } = voterDigests;
    const groups = idsByDigest.size > 1 ? [...idsByDigest.values()] : [];
    const groupsKey = JSON.stringify(groups);
    if (this.#isDigestCharsetDependent() && zxid > this.#lastNonAsciiZxid) this.#lastNonAsciiZxid = zxid;
    const isSameAsLastPoll = groupsKey === this.#lastPolledGroupsKey;
    this.#lastPolledGroupsKey = groupsKey;
    if (zxid <= this.#lastNonAsciiZxid) {
      this.#voterGroups = [];
      if (isSameAsLastPoll && groups.length > 0) await this.#findVoterDifference(groupsKey);
      return;
    }
    if (isSameAsLastPoll && groupsKey !== JSON.stringify(this.#voterGroups)) {
      this.#voterGroups = groups;
      if (groups.length > 0) {
        const path = (await this.#znodeVerifier?.search([]))?.path;
        this.#reportVoterDisagreement(zxid, groups, findOutliers(groups), path);
      }
    }
    // A transaction carries a digest that the leader predicted, but the voters' digests come from their
    // actual trees, so they are conclusive even if the leader is never idle.
    const localEntry = this.#core?.digestLog.entries.find((entry) => entry.zxid === zxid);
    const isLocalMismatch =
      localEntry !== undefined && !idsByDigest.has(BigInt.asUintN(64, localEntry.digest));
    if (isLocalMismatch && groups.length === 0 && this.digestVerifier.hasMismatch)
      this.reportDifference(zxid, {
        servers: [...idsByDigest.values()].flat(),
        outliers: [this.#observerId],
      });
  }

  #isDigestCharsetDependent(): boolean {
    const { tree } = this.#server.data;
    return tree.hasDeferredDigests || tree.hasNonAsciiPaths();
  }

  /**
   * Whether a charset difference could explain the mismatch, even if the non-ASCII path has since been
   * deleted.
   */
  #canCharsetExplainMismatch(): boolean {
    return this.digestVerifier.suspectZxid === this.#nonAsciiSuspectZxid || this.#isDigestCharsetDependent();
  }

  /**
   * Searches for a znode on which the voters disagree. JVMs with different charsets can compute different
   * digests for identical trees, so only a differing znode is conclusive.
   */
  async #findVoterDifference(groupsKey: string): Promise<void> {
    if (groupsKey === this.#lastSearchedGroupsKey) return;
    this.#lastSearchedGroupsKey = groupsKey;
    const difference = (await this.#znodeVerifier?.search([])) ?? null;
    if (difference !== null && this.#znodeVerifier !== null) {
      this.#znodeVerifier.suspectPath = difference.path;
      return;
    }
    this.#znodeVerifier?.requireFullWalk();
    this.#server.context.log.warn(
      `the digests of voters ${groupsKey} differ, but no differing znode was found; this can happen if ` +
        `the JVMs use different charsets and the tree has non-ASCII paths. ${fullWalkHint}`,
    );
  }

  async stop(): Promise<void> {
    const stopPromise = this.#znodeVerifier?.stop();
    this.#failPendingSyncs();
    await stopPromise;
  }
}
