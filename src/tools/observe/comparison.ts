import { JuteReader } from "../../../protocol/jute/reader.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../protocol/records/client.ts";
import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { GuestProof } from "../../core/stats/feedForm.ts";
import { setsRoot } from "../../core/writes/mispredictions.ts";
import { readTxn, txnPaths, type DecodedTxn } from "../../core/writes/txnOp.ts";
import type { Proposed } from "../../core/zab/roleOwner.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { GuestServer } from "../../shell/quorum/guest.ts";
import { recordBytesMax } from "../transfer/storedState.ts";
import { DigestProof } from "./digestProof.ts";
import { explainsGap } from "./falseDigests.ts";
import { isBefore, type FoundEnsemble } from "./findEnsemble.ts";
import { ReadProof } from "./readProof.ts";
import type { ReportLine } from "./reportLines.ts";
import { askDigests, compareVoters } from "./voterDigests.ts";

/** Transactions in a row without a digest, after which the leader is taken to send none. */
const undigestedMax = 10;
/** Apache's default of globalOutstandingLimit, with room to spare. */
const inFlightMax = 2000;
/** After this time without a digest that fits, the operator is told that nothing is being proven. */
const unprovenMs = 60_000;
const rootSync = SyncRequest.encode({ path: "/" });
/** The address of a client that the leader does not tell. */
const elsewhere = { remoteAddress: "elsewhere" };

export interface ComparisonHost {
  tell(line: ReportLine): void;
  differs(zxid: bigint, path?: string): void;
}

/** Compares the tree of a guest with the ensemble's, and counts the ensemble's writes for its operators. */
export class Comparison {
  readonly digests = new DigestProof();
  readonly #server: GuestServer;
  readonly #found: FoundEnsemble;
  readonly #client: ConnectOptions;
  readonly #host: ComparisonHost;
  readonly #reader = new JuteReader(new Uint8Array(0), 0, 0, recordBytesMax);
  #reads: ReadProof | null = null;
  #undigestedCount = 0;
  #sinceRootSet = Infinity;
  /** When the last digest fitted, or nothing was in doubt, and whether a long doubt was told. */
  #provenMs = steadyMs();
  #isDoubtTold = false;
  /** What waits for the answers to syncs, and the role that has sent them. */
  readonly #syncs = new Set<(isAnswered: boolean) => void>();
  #core: ZooKeeperServer | null = null;
  #voterGroups: GuestProof["voterGroups"] = [];
  /** The groups of the last look. They count when the next look finds them again. */
  #seenGroups = "[]";

  constructor(server: GuestServer, found: FoundEnsemble, client: ConnectOptions, host: ComparisonHost) {
    this.#server = server;
    this.#found = found;
    this.#client = client;
    this.#host = host;
    if (!server.data.loader.fitsDigest) this.digests.begin(true);
  }

  get proof(): GuestProof {
    return {
      by: this.#reads !== null || isBefore(this.#found.version, [3, 6, 0]) ? "reads" : "digests",
      compared: this.digests.compared + (this.#reads?.compared ?? 0),
      voterGroups: this.#voterGroups,
    };
  }

  /** See `GuestWitness.applied`. */
  applied({ zxid, data }: Proposed, isExact: boolean): void {
    const { tree } = this.#server.data;
    const { core } = this.#server.context.machines;
    this.#reader.reset(data, 0, data.length);
    const txn = readTxn(this.#reader);
    if (core !== null) this.#count(core, txn, data.length);
    const { digest } = txn;
    this.#sinceRootSet = setsRoot(txn.op) ? 0 : this.#sinceRootSet + 1;
    if (digest === null || !isExact) return;
    const gap = tree.digestGap(digest);
    const isRootSet = this.#sinceRootSet < inFlightMax;
    this.digests.applied(zxid, gap, () => explainsGap(tree, txn, gap, isRootSet), steadyMs());
    this.#askForRest();
  }

  /** The tree is about to be replaced by a snapshot. */
  replacing(): void {
    this.digests.begin(false);
  }

  /** Counts a write of the ensemble as one of this server's clients would be. */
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
    for (const path of paths) this.#reads?.written(path);
    // Refusals have no digest.
    if (digest !== null) this.#undigestedCount = 0;
    else if (paths.length > 0) this.#undigestedCount++;
  }

  /** Does what is due. Called several times a second. */
  tick(): void {
    const core = this.#noteRole();
    const zxid = this.digests.differsAt(steadyMs());
    if (zxid !== null) return this.#host.differs(zxid);
    if (core === null) return;
    this.#askForRest();
    this.#tellLongDoubt();
    const isOld = isBefore(this.#found.version, [3, 6, 0]);
    if (this.#reads !== null || (!isOld && this.#undigestedCount < undigestedMax)) return;
    const { context, data } = this.#server;
    if (!isOld) this.#host.tell({ event: "proof", proof: "reads" });
    this.#reads = new ReadProof(this.#found.readers, this.#client, {
      tree: () => context.machines.core?.tree ?? null,
      sync: () => new Promise((resolve) => this.#sync(resolve)),
      differs: (path) => this.#host.differs(data.lastZxid, path),
      warn: (message) => context.log.warn(message),
    });
  }

  #tellLongDoubt(): void {
    if (!this.digests.hasMismatch || !this.digests.awaitsRest) this.#provenMs = steadyMs();
    const isLong = steadyMs() - this.#provenMs > unprovenMs;
    if (isLong && !this.#isDoubtTold)
      this.#host.tell({ event: "unproven", zxid: formatHex(this.#server.data.lastZxid) });
    this.#isDoubtTold = isLong;
  }

  /** Returns the present role. The syncs of an earlier one get no answer. */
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
      this.#sync((isAnswered) => (isAnswered ? this.digests.answered() : this.digests.lost()));
  }

  /** Sends a sync to the leader, which costs it no transaction. */
  #sync(answer: (isAnswered: boolean) => void): void {
    const core = this.#noteRole();
    if (core?.role.kind !== "learner" || core.stopped) return answer(false);
    this.#syncs.add(answer);
    core.learnerWrites?.syncs.await(() => {
      if (this.#syncs.delete(answer)) answer(true);
    });
    core.role.leader.request(0n, 0, OpCode.sync, rootSync, null);
  }

  /** Compares the digests that the AdminServers of the voters have, with each other and with this tree. */
  async lookAtVoters(urls: readonly string[], voters: readonly QuorumServer[]): Promise<void> {
    const histories = await Promise.all(urls.map((url) => askDigests(url, voters)));
    const found = compareVoters(histories.filter((history) => history !== null));
    if (found === null) return;
    const { zxid, idsByDigest } = found;
    const groups = idsByDigest.size > 1 ? [...idsByDigest.values()] : [];
    const seen = JSON.stringify(groups);
    if (seen === this.#seenGroups && seen !== JSON.stringify(this.#voterGroups)) {
      this.#voterGroups = groups;
      const servers = groups.map(([id]) => id);
      if (groups.length > 0)
        this.#host.tell({ event: "voters-differ", zxid: formatHex(zxid), servers, groups });
    }
    this.#seenGroups = seen;
    // These digests are no predictions, so they decide even if the leader never rests.
    const own = this.#core?.digestLog.entries.find((entry) => entry.zxid === zxid);
    const isOther =
      own !== undefined &&
      !this.#server.data.tree.hasNonAsciiPaths() &&
      !idsByDigest.has(BigInt.asUintN(64, own.digest));
    if (isOther && groups.length === 0 && this.digests.hasMismatch) this.#host.differs(zxid);
  }

  async stop(): Promise<void> {
    const stopped = this.#reads?.stop();
    this.#dropSyncs();
    await stopped;
  }
}
