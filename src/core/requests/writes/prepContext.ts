import type { ErrorCode } from "../../../../protocol/errorCodes.ts";
import type { AccessControl } from "../../auth/accessControl.ts";
import type { AuthId } from "../../auth/authId.ts";
import type { QuotaReporter } from "../../tree/quota/quotaMetrics.ts";
import type { Tree } from "../../tree/tree.ts";
import type { EnsembleState } from "../../zab/quorum/quorumConfig.ts";
import { OutstandingChanges } from "./outstandingChanges.ts";
import type { SequenceLimit } from "./sequenceLimit.ts";
import type { PreparedOp } from "./txnOp.ts";

/** Settings that enable features of the data tree. */
export interface ZnodeOptions {
  readonly digestEnabled: boolean;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly emulate353TTLNodes: boolean;
}

/**
 * Settings that control which writes are allowed. All except reconfigEnabled must be the same on every
 * ensemble member.
 */
export interface PrepOptions extends ZnodeOptions {
  readonly skipAcl: boolean;
  readonly reconfigEnabled: boolean;
  /** multiAddress.enabled: whether a server can have multiple quorum addresses. */
  readonly multiAddressEnabled: boolean;
  readonly closeSessionTxnEnabled: boolean;
  /** jute.maxbuffer: the maximum transaction size that every member can decode, log, and send. */
  readonly maxTxnBytes: number;
}

/**
 * Metadata for a write, such as its session, zxid and time. Preparing the write does not retain this object,
 * so the caller can reuse a single instance.
 */
export class Submission {
  type = 0;
  sessionId = 0n;
  /** The error from the session ownership check, or 0 if the check passed. */
  sessionError = 0;
  /** Like `sessionError`, but for creating an ephemeral node, which a local session cannot own. */
  ephemeralError = 0;
  authIds: readonly AuthId[] = [];
  /** Wall-clock time in ms. */
  time = 0n;
  /** False for internal requests, such as container cleanup and session expiration. */
  isFromClient = false;
  /** The transaction's zxid, assigned by `Prep`. */
  zxid = 0n;
}

/** State shared by the functions that prepare each type of write. */
export class PrepContext {
  readonly settings: PrepOptions;
  readonly tree: Tree;
  readonly changes: OutstandingChanges;
  readonly access: AccessControl;
  readonly quotaReporter: QuotaReporter;
  readonly sequenceLimit: SequenceLimit;
  /** The ensemble's configuration state, or null on a standalone server. */
  readonly ensemble: EnsembleState | null;
  /** True under memory pressure, when writes that grow the tree are rejected. */
  isMemoryLow = false;
  /** The zxid of the newest proposal. */
  lastZxid: bigint;

  constructor(
    settings: PrepOptions,
    tree: Tree,
    access: AccessControl,
    lastZxid: bigint,
    quotaReporter: QuotaReporter,
    sequenceLimit: SequenceLimit,
    ensemble: EnsembleState | null,
  ) {
    this.settings = settings;
    this.tree = tree;
    this.changes = new OutstandingChanges(tree, settings.digestEnabled);
    this.access = access;
    this.lastZxid = lastZxid;
    this.quotaReporter = quotaReporter;
    this.sequenceLimit = sequenceLimit;
    this.ensemble = ensemble;
  }
}

/** A transaction to propose, or the error code of a rejected write. */
export type PrepResult = PreparedOp | ErrorCode;
