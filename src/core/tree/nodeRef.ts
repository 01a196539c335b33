import type { ACL } from "../../../protocol/records/client.ts";

/**
 * A znode as the rest of the server refers to it: a small integer, valid until the next change of the tree.
 * The tree's internal objects are never exposed, so its storage can be replaced.
 */
export type NodeRef = number;

/** The result of `Tree.find` for a path without a znode. */
export const noNode: NodeRef = -1;

/**
 * Is told of each change when it is applied, for watches and metrics. `bytes` is the length of the new data.
 */
export interface TreeListener {
  created(path: string, bytes: number, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void;
  deleted(path: string, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void;
  dataChanged(path: string, bytes: number, acl: readonly ACL[], zxid: bigint): void;
  /** Called in addition for a TTL node that is created or deleted. */
  ttlNodeChanged?(isCreated: boolean): void;
}

/** The result of a change: 0 or an error code of protocol/errors.ts. */
export type TreeResult = number;

/** The result of looking up a path. */
export interface PathLook {
  /** noNode if the znode does not exist. */
  readonly slot: NodeRef;
  /** Represents the path in the tables of `tree` and `prep`. Two paths may have the same hash. */
  readonly hash: number;
  /** CRC-32 of the path, if it is known. */
  readonly crc: number | undefined;
}

/** What prep has computed about a znode. The tree uses it when it applies the change. */
export interface KnownDigests {
  /** noNode if the znode did not exist yet. */
  readonly slot: NodeRef;
  /** See `PathLook.hash`. */
  readonly hash: number;
  /** `contentDigest` of path and data after the change. */
  readonly content: number;
  /** `nodeDigest` of the whole znode after the change. */
  readonly digest: number;
}

/** The digest in a snapshot, and the digest that its znodes really have. */
export interface DigestMismatch {
  readonly zxid: bigint;
  readonly expected: bigint;
  readonly actual: bigint;
}

/**
 * A walk over containers and TTL nodes in several parts. The tree may change in between. New znodes are
 * visited, too. A znode that was deleted and created again may be visited twice.
 */
export interface TimedLook {
  readonly containers: Iterator<string>;
  readonly ttls: Iterator<string>;
  isOver: boolean;
}
