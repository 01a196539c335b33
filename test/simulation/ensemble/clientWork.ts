import { OpCode } from "../../../protocol/opcodes.ts";
import type { Reply } from "../../support/coreFrames.ts";

/** What clients know of each other. */
export interface OtherClient {
  readonly name: string;
  readonly register: string;
  /** The register's value that was acknowledged last. */
  readonly acked: number;
}

/** A request under way. */
export interface Work {
  readonly kind:
    | "create"
    | "delete"
    | "set"
    | "both"
    | "limit"
    | "get"
    | "setShared"
    | "look"
    | "sync"
    | "peek"
    | "workload";
  readonly sentMs: number;
  /** The newest write that anybody had been told of when this, or the sync before it, was asked for. */
  readonly floor: bigint;
  readonly path: string;
  /** Of the own register; of another's behind a sync: what it must be at least. */
  readonly value: number;
  readonly isEphemeral: boolean;
  /** Whether no deposed leader of the last release was about when it was asked for. */
  readonly isCertain: boolean;
  readonly isBehindSync: boolean;
  readonly other: OtherClient | null;
  /** Takes the answer to the request of a workload. */
  readonly answered: ((reply: Reply) => void) | null;
}

/** The writes that clients send, and their reads of the tree. */
export const writeTypes: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.delete,
  OpCode.setData,
  OpCode.multi,
]);
export const readTypes: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.multiRead,
]);
