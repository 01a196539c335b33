import type { ACL } from "../../../protocol/records/client.ts";

/**
 * A handle to a znode: a small integer that is valid until the tree next changes. The tree never exposes its
 * internal objects, so its storage implementation can be replaced.
 */
export type NodeRef = number;

/** Returned by `Tree.find` if no znode exists at the path. */
export const noNode: NodeRef = -1;

/**
 * Notified of each change as it is applied. Used for watches and metrics. `bytes` is the length of the new
 * data.
 */
export interface TreeListener {
  onCreate(path: string, bytes: number, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void;
  onDelete(path: string, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void;
  onDataChange(path: string, bytes: number, acl: readonly ACL[], zxid: bigint): void;
  /** Called when a TTL node is created or deleted, in addition to `onCreate` or `onDelete`. */
  onTtlNodeChange?(isCreated: boolean): void;
}

/** The result of a mutation: 0 or an error code from protocol/errorCodes.ts. */
export type TreeResult = number;

/** The result of looking up a path. */
export interface PathLookup {
  /** The znode's slot, or noNode if the znode does not exist. */
  readonly slot: NodeRef;
  /**
   * Hash of the path, used as the key in the path index and in the table of outstanding changes. Different
   * paths can have the same hash.
   */
  readonly hash: number;
  /** CRC-32 of the path, if known. */
  readonly crc: number | undefined;
}

/** An earlier lookup that the tree can verify and reuse. */
export type SlotHint = Pick<PathLookup, "slot" | "hash">;

/**
 * Values computed for a znode while its write request was prepared. The tree reuses them when it applies the
 * transaction.
 */
export interface PrecomputedDigests {
  /** The znode's slot, or noNode if the znode did not exist yet. */
  readonly slot: NodeRef;
  /** See `PathLookup.hash`. */
  readonly hash: number;
  /** CRC-32 of the znode's path and data after the change. */
  readonly content: number;
  /** Digest of the entire znode after the change. */
  readonly digest: number;
}

/** The digest recorded in a snapshot and the digest computed from its znodes. */
export interface DigestMismatch {
  readonly zxid: bigint;
  readonly expected: bigint;
  readonly actual: bigint;
}

/**
 * State of an incremental scan over containers and TTL nodes. The tree can change between steps. Newly
 * created znodes are included, and a znode that is deleted and recreated may be visited twice.
 */
export interface ExpiryScan {
  readonly containers: Iterator<string>;
  readonly ttlPaths: Iterator<string>;
  isDone: boolean;
}
