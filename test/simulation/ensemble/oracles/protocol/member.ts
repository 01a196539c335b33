import type { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import type { Cluster } from "../../cluster.ts";
import type { SimulatedProcess } from "../../simulatedProcess.ts";
import type { FaultModel } from "../faultModel.ts";
import type { History } from "../history.ts";
import { toHex } from "../reporter.ts";
import { DurableState } from "./durableState.ts";

/** How recent a history is. */
export interface Position {
  readonly epoch: number;
  readonly zxid: bigint;
}

export function isAhead(a: Position, b: Position): boolean {
  return a.epoch === b.epoch ? a.zxid > b.zxid : a.epoch > b.epoch;
}

export function formatPosition({ epoch, zxid }: Position): string {
  return `epoch ${epoch} and zxid ${toHex(zxid)}`;
}

/** One process of a server, as the protocol oracles see it. */
export class Member {
  readonly sid: bigint;
  readonly process: SimulatedProcess;
  readonly cluster: Cluster;
  readonly history: History;
  readonly durable: DurableState;
  /** How many global sessions this process has let resume in each epoch that it has led. */
  readonly resumeCountByEpoch = new Map<number, number>();
  readonly #faultModel: FaultModel;

  constructor(process: SimulatedProcess, cluster: Cluster, history: History, faultModel: FaultModel) {
    this.sid = process.sid;
    this.process = process;
    this.cluster = cluster;
    this.history = history;
    this.durable = new DurableState(process.disk, cluster.settings.storage);
    this.#faultModel = faultModel;
  }

  /** Whether a fault has destroyed data since the server last synchronized. */
  get isMissingData(): boolean {
    return this.#faultModel.isMissingData(this.sid);
  }

  /** Whether a fault has ever changed files on this disk. */
  get hasAlteredFiles(): boolean {
    return this.#faultModel.hasAlteredFiles(this.sid);
  }

  /** Whether the files may differ from what the server has loaded or written. */
  get hasUnreliableFiles(): boolean {
    return this.isMissingData && this.hasAlteredFiles;
  }

  /** Whether the server itself knows that it may be missing acknowledged writes. */
  get isAwareOfDataLoss(): boolean {
    const { data } = this.process;
    return data !== null && (data.lastZxid === -1n || (data.epochs.current === 0 && !data.hasOverride));
  }

  /** The stored committed configuration, followed by the proposed configuration if that is newer. */
  get configs(): readonly QuorumConfig[] {
    const files = this.cluster.storedConfigs.get(this.sid);
    if (files === undefined) return [];
    const { committed, lastSeen } = files;
    return lastSeen !== null && lastSeen.version > committed.version ? [committed, lastSeen] : [committed];
  }

  /** Returns whether `sid` votes in this server's committed configuration. */
  isVoter(sid: bigint): boolean {
    return this.configs[0].votingMembers.has(sid);
  }

  isQuorum(sids: ReadonlySet<bigint>, configs = this.configs): boolean {
    const { oracleSid } = this.cluster.settings;
    return oracleSid === this.sid || configs.every((config) => config.containsQuorum(sids));
  }

  /** Returns the position on disk, or the position in memory if a fault has changed the files. */
  readPosition(): Position {
    const { data } = this.process;
    if (this.hasUnreliableFiles && data !== null)
      return {
        epoch: data.epochs.current,
        zxid: this.process.peer?.historyView?.lastLoggedZxid ?? data.lastZxid,
      };
    return { epoch: this.durable.readEpoch("currentEpoch"), zxid: this.durable.readLastZxid() };
  }

  /** Reports a broken rule that no fault excuses. */
  report(message: string): void {
    if (this.process.isAlive) this.cluster.reporter.reportViolation(`server ${this.sid} ${message}`);
  }

  /** Reports a contradiction of the committed history, which faults outside the fault model can cause. */
  reportDataLoss(message: string): void {
    if (this.process.isAlive) this.cluster.reporter.reportDataLoss(`server ${this.sid} ${message}`);
  }

  recordCase(caseName: string): void {
    this.cluster.reporter.recordCase(caseName);
  }
}
