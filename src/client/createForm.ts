import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { CreateRequest, CreateTTLRequest } from "../../protocol/records/client.ts";
import { encodeUtf8 } from "../core/auth/charsets.ts";
import { aclOf, type AclForm } from "./aclForm.ts";
import { anything, sameLetters, shown, type OptionKinds } from "../core/optionKinds.ts";

/** The data of a znode. Strings are encoded as UTF-8. */
export type Data = string | Uint8Array;

/** The create modes, named as in ZooKeeper. */
export type CreateModeName =
  "persistent" | "persistent-sequential" | "ephemeral" | "ephemeral-sequential" | "container";

export interface CreateForm {
  /** Defaults to `persistent`. */
  readonly mode?: CreateModeName;
  /** Defaults to `open`. */
  readonly acl?: AclForm | undefined;
  /**
   * Time to live of a persistent znode. The znode is deleted if it has no children and has not changed for
   * this long.
   */
  readonly ttlMs?: number;
}

/** The options of a create, whether standalone or in a multi. `createOp` validates their values. */
export const createKinds: OptionKinds<CreateForm> = { mode: anything, acl: anything, ttlMs: anything };

const flagsByMode: Readonly<Record<CreateModeName, CreateMode>> = {
  persistent: CreateMode.PERSISTENT,
  "persistent-sequential": CreateMode.PERSISTENT_SEQUENTIAL,
  ephemeral: CreateMode.EPHEMERAL,
  "ephemeral-sequential": CreateMode.EPHEMERAL_SEQUENTIAL,
  container: CreateMode.CONTAINER,
};

/** A create request in wire format. The opcode depends on the mode. */
export type CreateOp =
  | { readonly type: typeof OpCode.createTTL; readonly record: CreateTTLRequest }
  | {
      readonly type: typeof OpCode.create2 | typeof OpCode.createContainer;
      readonly record: CreateRequest;
    };

/** Converts data to bytes. On invalid input, throws a TypeError that describes the expected type. */
export function bytesOf(data: Data): Uint8Array {
  if (typeof data === "string") return encodeUtf8(data);
  if (!ArrayBuffer.isView(data))
    throw new TypeError(`the data is ${shown(data)}; write text or a Uint8Array`);
  // For other views, `length` is not a byte count, because their elements span several bytes.
  return "BYTES_PER_ELEMENT" in data && data.BYTES_PER_ELEMENT === 1
    ? data
    : new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}

/** Returns true if the server appends a sequence number to the path in this mode. */
export function isSequential(mode: CreateModeName | undefined): boolean {
  return mode === "persistent-sequential" || mode === "ephemeral-sequential";
}

/** Suggests the correct spelling of a mode name, or lists all names if none matches. */
function modeFor(mode: unknown): string {
  const names = Object.keys(flagsByMode);
  const spelling = typeof mode === "string" ? sameLetters(mode, names) : undefined;
  return spelling === undefined ? `one of ${names.join(", ")}` : JSON.stringify(spelling);
}

/** Builds a create request. On invalid input, throws a TypeError that describes the expected value. */
export function createOp(path: string, data: Data, form: CreateForm): CreateOp {
  const { mode = "persistent", acl = "open", ttlMs } = form;
  if (!Object.hasOwn(flagsByMode, mode))
    throw new TypeError(`mode is ${shown(mode)}; write ${modeFor(mode)}`);
  const record = { path, data: bytesOf(data), acl: aclOf(acl), flags: flagsByMode[mode] };
  if (ttlMs === undefined)
    return { type: mode === "container" ? OpCode.createContainer : OpCode.create2, record };
  if (!Number.isSafeInteger(ttlMs) || ttlMs < 1 || !mode.startsWith("persistent"))
    throw new TypeError(
      `ttlMs is ${shown(ttlMs)} with mode ${mode}; it takes whole ms and a persistent znode`,
    );
  const flags = isSequential(mode)
    ? CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL
    : CreateMode.PERSISTENT_WITH_TTL;
  return { type: OpCode.createTTL, record: { ...record, flags, ttl: BigInt(ttlMs) } };
}
