import { JuteReader } from "../../../protocol/jute/reader.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../protocol/records/client.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import { charsetHint } from "../../core/java/jvmCharset.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { isDigestDue } from "../../core/stats/digestLog.ts";
import type { GuestProof } from "../../core/stats/feedForm.ts";
import { readTxn, txnPaths, type DecodedTxn } from "../../core/writes/txnOp.ts";
import type { Proposed } from "../../core/zab/roleOwner.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { GuestServer } from "../../server/peers/guest.ts";
import { recordBytesMax } from "../transfer/storedState.ts";
import { DigestProof } from "./digestProof.ts";
import { explainsGap } from "./falseDigests.ts";
import { describeDifference, findOutliers, type DifferenceDetails, type Evidence } from "./evidence.ts";
import { isBefore, type FoundEnsemble } from "./findEnsemble.ts";
import { ReadProof, type ZnodeDifference } from "./readProof.ts";
import type { ReportLine } from "./reportLines.ts";
import { askDigests, compareVoters } from "./voterDigests.ts";

/**
 * Number of consecutive transactions without a digest after which the leader is assumed not to send digests.
 */
const undigestedMax = 10;
/** After this long without a matching digest, the operator is warned that the tree is not being verified. */
const unprovenMs = 60_000;
const fullWalkAdvice =
  "The observer's state is unproven until it has read every znode from every server; if ACLs prevent that, pass a super user with --auth-file";
const rootSync = SyncRequest.encode({ path: "/" });
/** Placeholder for the client address, which the leader does not send. */
const elsewhere = { remoteAddress: "elsewhere" };

export interface ComparisonHost {
  tell(line: ReportLine): void;
  differs(zxid: bigint, details: DifferenceDetails): void;
  failed(error: unknown): void;
}

/**
 * Compares the tree of an unlisted observer with the ensemble's, and collects statistics on the ensemble's
 * writes.
 */
export class Comparison {
  readonly digests = new DigestProof();
  /**
   * The zxid at which the trees diverged. Already set while the search for the differing znode is running.
   */
  differentAt: bigint | null = null;
  readonly #server: GuestServer;
  readonly #client: ConnectOptions;
  readonly #host: ComparisonHost;
  readonly #reader = new JuteReader(new Uint8Array(0), 0, 0, recordBytesMax);
  /** Null until the tree is complete. */
  #reads: ReadProof | null = null;
  #hasDigests: boolean;
  /**
   * Set at the first mismatch that the leader's charset can explain. From then on, digests are inconclusive.
   */
  #charsetSearch: "running" | "done" | null = null;
  /** The paths written by the last transaction, or by the first transaction whose digest did not match. */
  #suspectPaths: readonly string[] = [];
  /** When the tree walk last compared a znode, and how many it had compared by then. */
  #lastRead = { ms: steadyMs(), count: 0 };
  /** The disagreement among voters that the tree walk found. */
  #walkGroups: GuestProof["voterGroups"] = [];
  #walkOutliers: readonly number[] = [];
  #undigestedCount = 0;
  /** The zxid of the last mismatch that became suspect while the digest depended on the charset. */
  #nonAsciiSuspectZxid = -1n;
  /**
   * The last time that a digest matched or no mismatch was pending, and whether a prolonged mismatch has been
   * reported.
   */
  #provenMs = steadyMs();
  #isDoubtTold = false;
  /** Callbacks for pending syncs, and the `ZooKeeperServer` instance that sent them. */
  readonly #syncs = new Set<(isAnswered: boolean) => void>();
  #core: ZooKeeperServer | null = null;
  #voterGroups: GuestProof["voterGroups"] = [];
  /** The voter groups from the last poll. They are accepted only if the next poll finds the same groups. */
  #seenGroups = "[]";
  /** The voter groups that last triggered a znode search because different charsets could explain them. */
  #searchedGroups = "[]";
  /** Up to this transaction, a voter's digest may depend on the charset of its JVM. */
  #nonAsciiZxid = -1n;

  constructor(server: GuestServer, found: FoundEnsemble, client: ConnectOptions, host: ComparisonHost) {
    this.#server = server;
    this.#client = client;
    this.#host = host;
    this.#hasDigests = !isBefore(found.version, [3, 6, 0]);
    this.digests.begin(!server.data.loader.fitsDigest);
  }

  get proof(): GuestProof {
    return {
      by: this.#hasDigests ? "digests" : "reads",
      compared: this.digests.compared + (this.#hasDigests ? 0 : (this.#reads?.compared ?? 0)),
      voterGroups: this.#voterGroups.length > 0 ? this.#voterGroups : this.#walkGroups,
    };
  }

  /**
   * Whether there is an otherwise unexplained digest mismatch that an unknown charset on the leader could
   * cause.
   */
  get isCharsetSuspected(): boolean {
    return (
      this.#charsetSearch === "running" || (this.digests.suspectZxid !== null && this.#canCharsetExplain())
    );
  }

  /** Whether a znode or a digest differs, and the cause is not known yet. */
  get #isUndecided(): boolean {
    const { suspectPath = null, awaitsFullWalk = false } = this.#reads ?? {};
    return suspectPath !== null || awaitsFullWalk || this.isCharsetSuspected;
  }

  /** Whether the voters disagree, or a difference is still unresolved. */
  get hasOpenDifference(): boolean {
    return this.proof.voterGroups.length > 0 || this.#isUndecided;
  }

  get evidence(): Evidence {
    const { compared, voterGroups } = this.proof;
    const { aclsCompared = 0, aclsSkipped = 0 } = this.#reads ?? {};
    const isStalled = this.#hasDigests ? this.#isDoubtTold : steadyMs() - this.#lastRead.ms > unprovenMs;
    let state: Evidence["state"] =
      isStalled || this.#isUndecided || compared + aclsCompared === 0 ? "unproven" : "ok";
    if (voterGroups.length > 0) state = "voters-differ";
    if (this.#server.context.machines.core === null) state = "disconnected";
    if (this.differentAt !== null) state = "different";
    const outliers = [...new Set([...findOutliers(this.#voterGroups), ...this.#walkOutliers])];
    return { state, compared, aclsCompared, aclsSkipped, outliers };
  }

  get #ownId(): number {
    return Number(this.#server.context.config.ensemble?.sid);
  }

  /** See `GuestWitness.applied`. */
  applied({ zxid, data }: Proposed, isExact: boolean): void {
    const { tree } = this.#server.data;
    const { core } = this.#server.context.machines;
    this.#reader.reset(data, 0, data.length);
    const txn = readTxn(this.#reader);
    if (core !== null) this.#count(core, txn, data.length);
    if (this.#charsetSearch === null) {
      const gap = txn.digest !== null && isExact ? tree.digestGap(txn.digest) : null;
      this.digests.applied(zxid, txn.op, gap, () => explainsGap(tree, txn, gap ?? 0n), steadyMs());
    }
    if (txn.digest === null || !isExact) return;
    if (isDigestDue(zxid) && this.#dependsOnCharset()) this.#nonAsciiZxid = zxid;
    if (this.digests.suspectZxid === zxid && this.#dependsOnCharset()) this.#nonAsciiSuspectZxid = zxid;
    this.#askForRest();
  }

  /** Called just before a snapshot replaces the tree. */
  replacing(): void {
    if (this.#charsetSearch !== "done") this.digests.begin(false);
  }

  /** Records an ensemble write in the metrics as if it came from one of this server's clients. */
  #count(
    { traffic, metrics, clock }: ZooKeeperServer,
    { header, op, digest }: DecodedTxn,
    bytes: number,
  ): void {
    const paths = txnPaths(op);
    metrics.ops.of(op.type).counter.value++;
    if (op.type !== OpCode.createSession && op.type !== OpCode.closeSession)
      traffic.add(
        { sessionId: header.clientId, origin: elsewhere },
        paths,
        true,
        1,
        bytes,
        clock.monotonicMs,
      );
    if (!this.digests.hasMismatch) this.#suspectPaths = paths;
    for (const path of paths) this.#reads?.written(path);
    // Error transactions have no digest.
    if (digest !== null) this.#undigestedCount = 0;
    else if (paths.length > 0) this.#undigestedCount++;
  }

  /** Runs the periodic checks. Called several times per second. */
  tick(): void {
    const core = this.#noteRole();
    const zxid = this.digests.differsAt(steadyMs());
    if (zxid !== null) return this.reportDifference(zxid);
    if (core === null) return;
    this.#askForRest();
    this.#tellLongDoubt();
    const count = this.#reads?.compared ?? 0;
    if (count !== this.#lastRead.count) this.#lastRead = { ms: steadyMs(), count };
    if (this.#hasDigests && this.#undigestedCount >= undigestedMax) this.#switchToReads();
  }

  #switchToReads(): void {
    this.#hasDigests = false;
    this.#lastRead.ms = steadyMs();
    this.#host.tell({ event: "proof", proof: "reads" });
  }

  /**
   * Starts comparing znodes with the servers at the given client addresses. Resolves after the first round.
   */
  startWalk(addresses: readonly string[]): Promise<void> {
    const { context } = this.#server;
    this.#lastRead = { ms: steadyMs(), count: 0 };
    this.#reads = new ReadProof(addresses, this.#client, {
      tree: () => context.machines.core?.tree ?? null,
      hasDigests: () => this.#hasDigests,
      sync: () => new Promise((resolve) => this.#sync(resolve)),
      onDifference: (difference) => this.#onZnodeDifference(difference),
      onResolved: () => {
        this.#walkGroups = [];
        this.#walkOutliers = [];
      },
      warn: (message) => context.log.warn(message),
    });
    return this.#reads.started;
  }

  #onZnodeDifference(difference: ZnodeDifference): void {
    const { path, differing, agreeing } = difference;
    const details = describeDifference(difference, this.#ownId);
    const zxid = this.differentAt ?? this.digests.suspectZxid ?? this.#server.data.lastZxid;
    if (agreeing.length === 0) return this.#host.differs(zxid, details);
    this.#walkGroups = [agreeing, differing].sort((a, b) => a[0] - b[0]);
    this.#walkOutliers = details.outliers ?? [];
    this.#reportVoters(zxid, this.#walkGroups, this.#walkOutliers, path);
  }

  #reportVoters(
    zxid: bigint,
    groups: GuestProof["voterGroups"],
    outliers: readonly number[],
    path?: string,
  ): void {
    const servers = groups.map(([id]) => id);
    const location = path === undefined ? {} : { path };
    this.#host.tell({
      event: "voters-differ",
      zxid: formatHex(zxid),
      servers,
      groups,
      outliers,
      ...location,
    });
  }

  /**
   * Searches for the differing znode, and then reports the difference, which stops the observer. Like a
   * member, the observer keeps following if the leader's charset can explain the digests and no znode
   * differs.
   *
   * @param known The details to report if the search finds nothing. Defaults to a mismatch with the leader's
   *   digest.
   */
  reportDifference(zxid: bigint, known?: DifferenceDetails): void {
    if (this.differentAt !== null || this.#charsetSearch === "running") return;
    const needsZnode = known === undefined && this.#canCharsetExplain();
    if (needsZnode) this.#charsetSearch = "running";
    else this.differentAt = zxid;
    const leader = Number(this.#server.member.peer.currentVote.leader);
    const outliers = findOutliers(this.#voterGroups);
    const fallback = known ?? { servers: [leader], ...(outliers.length === 0 ? {} : { outliers }) };
    Promise.resolve(this.#reads?.search(this.#suspectPaths) ?? null).then(
      (found) => {
        if (found !== null)
          this.#host.differs(zxid, { ...fallback, ...describeDifference(found, this.#ownId) });
        else if (needsZnode) this.#abandonDigests(zxid);
        else this.#host.differs(zxid, fallback);
      },
      (error: unknown) => this.#host.failed(error),
    );
  }

  #abandonDigests(zxid: bigint): void {
    this.#charsetSearch = "done";
    this.digests.begin(false);
    this.#reads?.requireFullWalk();
    this.#server.context.log.warn(
      `the leader's digests differ from ${formatHex(zxid)} on, but no differing znode was found; ${charsetHint}. ` +
        `The observer compares znodes instead until it restarts. ${fullWalkAdvice}`,
    );
    this.#switchToReads();
  }

  #tellLongDoubt(): void {
    if (!this.digests.hasMismatch || !this.digests.awaitsRest) this.#provenMs = steadyMs();
    const isLong = steadyMs() - this.#provenMs > unprovenMs;
    if (isLong && !this.#isDoubtTold)
      this.#host.tell({ event: "unproven", zxid: formatHex(this.#server.data.lastZxid) });
    this.#isDoubtTold = isLong;
  }

  /**
   * Returns the current `ZooKeeperServer`. If it has changed, fails the pending syncs, which will never be
   * answered.
   */
  #noteRole(): ZooKeeperServer | null {
    const { core } = this.#server.context.machines;
    if (core !== this.#core) this.#dropSyncs();
    this.#core = core;
    return core;
  }

  #dropSyncs(): void {
    for (const answer of this.#syncs) answer(false);
    this.#syncs.clear();
  }

  #askForRest(): void {
    if (this.digests.awaitsRest && this.#noteRole() !== null && this.digests.asks(steadyMs()))
      this.#sync((isAnswered) => this.digests.onSyncEnd(isAnswered));
  }

  /** Sends a sync to the leader. A sync does not create a transaction. */
  #sync(answer: (isAnswered: boolean) => void): void {
    const core = this.#noteRole();
    if (core?.role.kind !== "learner" || core.stopped) return answer(false);
    this.#syncs.add(answer);
    core.learnerWrites?.syncs.await(() => {
      if (this.#syncs.delete(answer)) answer(true);
    });
    core.role.leader.request(0n, 0, OpCode.sync, rootSync, null);
  }

  /**
   * Fetches the digests from the voters' AdminServers and compares them with each other and with the local
   * tree.
   */
  async lookAtVoters(urls: readonly string[], voters: readonly QuorumServer[]): Promise<void> {
    const histories = await Promise.all(urls.map((url) => askDigests(url, voters)));
    const found = compareVoters(histories.filter((history) => history !== null));
    if (found === null) return;
    const { zxid, idsByDigest } = found;
    const groups = idsByDigest.size > 1 ? [...idsByDigest.values()] : [];
    const seen = JSON.stringify(groups);
    if (this.#dependsOnCharset() && zxid > this.#nonAsciiZxid) this.#nonAsciiZxid = zxid;
    const isRepeated = seen === this.#seenGroups;
    this.#seenGroups = seen;
    if (zxid <= this.#nonAsciiZxid) {
      this.#voterGroups = [];
      if (isRepeated && groups.length > 0) await this.#searchAmongVoters(seen);
      return;
    }
    if (isRepeated && seen !== JSON.stringify(this.#voterGroups)) {
      this.#voterGroups = groups;
      if (groups.length > 0) {
        const path = (await this.#reads?.search([]))?.path;
        this.#reportVoters(zxid, groups, findOutliers(groups), path);
      }
    }
    // These digests are not predictions, so they are conclusive even if the leader is never idle.
    const own = this.#core?.digestLog.entries.find((entry) => entry.zxid === zxid);
    const isOther = own !== undefined && !idsByDigest.has(BigInt.asUintN(64, own.digest));
    if (isOther && groups.length === 0 && this.digests.hasMismatch)
      this.reportDifference(zxid, { servers: [...idsByDigest.values()].flat(), outliers: [this.#ownId] });
  }

  #dependsOnCharset(): boolean {
    const { tree } = this.#server.data;
    return tree.owesDigests || tree.hasNonAsciiPaths();
  }

  /** The non-ASCII path may have been deleted since the mismatch. */
  #canCharsetExplain(): boolean {
    return this.digests.suspectZxid === this.#nonAsciiSuspectZxid || this.#dependsOnCharset();
  }

  /**
   * Searches for a znode on which the voters disagree. Identical trees have different digests in different
   * charsets, so only a differing znode is conclusive.
   */
  async #searchAmongVoters(groups: string): Promise<void> {
    if (groups === this.#searchedGroups) return;
    this.#searchedGroups = groups;
    const found = (await this.#reads?.search([])) ?? null;
    if (found !== null && this.#reads !== null) {
      this.#reads.suspectPath = found.path;
      return;
    }
    this.#reads?.requireFullWalk();
    this.#server.context.log.warn(
      `the digests of the voters ${groups} differ, but no differing znode was found; with non-ASCII paths, different JVM charsets can explain this. ${fullWalkAdvice}`,
    );
  }

  async stop(): Promise<void> {
    const stopped = this.#reads?.stop();
    this.#dropSyncs();
    await stopped;
  }
}
