import type { Ensemble } from "../quorum/quorumConfig.ts";
import type { ErrorCode } from "../../../protocol/errors.ts";
import type { AccessControl } from "../auth/accessControl.ts";
import type { AuthId } from "../auth/authId.ts";
import type { PreparedOp } from "./txnOp.ts";
import { OutstandingChanges } from "./outstandingChanges.ts";
import type { QuotaReports } from "../tree/quota/quotaReports.ts";
import type { Tree } from "../tree/tree.ts";

/**
 * Settings that decide what a write may do. All except reconfigEnabled must be equal on all members of an
 * ensemble.
 */
export interface PrepSettings {
  readonly skipAcl: boolean;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly emulate353TTLNodes: boolean;
  readonly reconfigEnabled: boolean;
  /** multiAddress.enabled: a server may have several addresses for the other members; false if absent. */
  readonly multiAddressEnabled?: boolean;
  readonly closeSessionTxnEnabled: boolean;
  /** jute.maxbuffer: the size that every member can decode, log and send. */
  readonly txnBytesMax: number;
  readonly digestEnabled: boolean;
}

/**
 * What is known about a write before its body is decoded: its author, zxid and time. It is never kept, so the
 * caller fills in one object again and again.
 */
export class Submission {
  type = 0;
  sessionId = 0n;
  /** 0, or the error of the session's owner check when the request reached prep. */
  sessionError = 0;
  /** The same for creating an ephemeral node, which a local session may not own. */
  ephemeralError = 0;
  authIds: readonly AuthId[] = [];
  /** Wall clock, ms. */
  time = 0n;
  /** False for the server's own requests, from container cleaning or expiry. */
  fromClient = false;
  /** Whether the memory of the body is never overwritten. */
  isLasting = false;
  /** Filled in by prep. */
  zxid = 0n;
}

/** What the files for each kind of write need to prepare it. */
export class PrepContext {
  readonly settings: PrepSettings;
  readonly tree: Tree;
  readonly changes: OutstandingChanges;
  readonly access: AccessControl;
  readonly quotas: QuotaReports;
  /** Null on a standalone server. */
  readonly ensemble: Ensemble | null;
  /** True while memory is short; nothing may grow then. */
  memoryShort = false;
  /** The zxid of the newest proposal. */
  lastZxid: bigint;

  constructor(
    settings: PrepSettings,
    tree: Tree,
    access: AccessControl,
    lastZxid: bigint,
    quotas: QuotaReports,
    ensemble: Ensemble | null,
  ) {
    this.settings = settings;
    this.tree = tree;
    this.changes = new OutstandingChanges(tree, settings.digestEnabled);
    this.access = access;
    this.lastZxid = lastZxid;
    this.quotas = quotas;
    this.ensemble = ensemble;
  }
}

/** A transaction to propose, or the error code of a refused write. */
export type PrepResult = PreparedOp | ErrorCode;
