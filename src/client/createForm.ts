import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { CreateRequest, CreateTTLRequest } from "../../protocol/records/client.ts";
import { encodeUtf8 } from "../core/auth/charsets.ts";
import { aclOf, type AclForm } from "./aclForm.ts";
import { anything, sameLetters, shown, type OptionKinds } from "../core/optionKinds.ts";

/** What a znode holds. A text is encoded as UTF-8. */
export type Data = string | Uint8Array;

/** The kinds of znodes, by ZooKeeper's names. */
export type CreateModeName =
  "persistent" | "persistent-sequential" | "ephemeral" | "ephemeral-sequential" | "container";

export interface CreateForm {
  /** By default `persistent`. */
  readonly mode?: CreateModeName;
  /** By default `open`. */
  readonly acl?: AclForm | undefined;
  /** A persistent znode without children is deleted when it has not changed for so long. */
  readonly ttlMs?: number;
}

/** The options of a create, in a multi or not. `createOp` looks at their values. */
export const createKinds: OptionKinds<CreateForm> = { mode: anything, acl: anything, ttlMs: anything };

const flagsByMode: Readonly<Record<CreateModeName, CreateMode>> = {
  persistent: CreateMode.PERSISTENT,
  "persistent-sequential": CreateMode.PERSISTENT_SEQUENTIAL,
  ephemeral: CreateMode.EPHEMERAL,
  "ephemeral-sequential": CreateMode.EPHEMERAL_SEQUENTIAL,
  container: CreateMode.CONTAINER,
};

/** A create as the wire has it. Which opcode it needs depends on the mode. */
export type CreateOp =
  | { readonly type: typeof OpCode.createTTL; readonly record: CreateTTLRequest }
  | {
      readonly type: typeof OpCode.create2 | typeof OpCode.createContainer;
      readonly record: CreateRequest;
    };

/** Returns the bytes of data. Throws a TypeError that says what to write instead. */
export function bytesOf(data: Data): Uint8Array {
  if (typeof data === "string") return encodeUtf8(data);
  if (!ArrayBuffer.isView(data))
    throw new TypeError(`the data is ${shown(data)}; write text or a Uint8Array`);
  // Other views count numbers that have several bytes.
  return "BYTES_PER_ELEMENT" in data && data.BYTES_PER_ELEMENT === 1
    ? data
    : new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}

/** Tells whether the server will add a number to the path. */
export function isSequential(mode: CreateModeName | undefined): boolean {
  return mode === "persistent-sequential" || mode === "ephemeral-sequential";
}

/** Returns the name that another spelling of a mode means, or all names. */
function modeFor(mode: unknown): string {
  const names = Object.keys(flagsByMode);
  const spelling = typeof mode === "string" ? sameLetters(mode, names) : undefined;
  return spelling === undefined ? `one of ${names.join(", ")}` : JSON.stringify(spelling);
}

/** Returns the request that creates a znode. Throws a TypeError that says what to write instead. */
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
