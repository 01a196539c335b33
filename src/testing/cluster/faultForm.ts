import { ErrorCode } from "../../../protocol/errors.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { parseHex } from "../../../protocol/longs.ts";
import { opNames, readOpName, type OpName } from "./opNames.ts";
import { pathBelow } from "./rootedPaths.ts";

const kinds = [
  "lose-reply",
  "drop-request",
  "reset",
  "silence",
  "delay",
  "error",
  "delay-event",
  "slow-disk",
  "full-disk",
] as const;

export type FaultKind = (typeof kinds)[number];

/** A validated fault definition with defaults applied. */
export interface FaultForm {
  readonly do: FaultKind;
  /** For each of these filters, null matches anything. */
  readonly op: OpName | null;
  readonly path: PathPattern | null;
  /** The possible interpretations of `on.session` as a session ID. */
  readonly sessionIds: readonly bigint[] | null;
  readonly server: number | null;
  /** How many times the fault triggers. Infinity means until it is cleared. */
  readonly times: number;
  readonly share: number;
  readonly ms: number;
  readonly code: number;
}

const kindsWithMs: ReadonlySet<string> = new Set(["delay", "delay-event", "slow-disk"]);
const diskKinds: ReadonlySet<string> = new Set(["slow-disk", "full-disk"]);
/** Operations that trigger a watch event. */
const eventOps: readonly string[] = ["create", "delete", "set", "children"];
const msMax = 2 ** 31 - 1;

/**
 * Parses a fault definition from JSON. If it is invalid, throws a ZabraError that explains how to fix it.
 *
 * @param root Root znode of the space that the fault applies to.
 */
export function readFault(value: unknown, servers: number, root = "/"): FaultForm {
  const example = '{"do":"lose-reply","on":{"op":"create"}}';
  const fields = fieldsOf(value, "a fault", ["do", "on", "times", "share", "ms", "code"], example);
  const kind = kinds.find((name) => name === fields["do"]);
  if (kind === undefined)
    throw new ZabraError(`do is ${shown(fields["do"])}`, `write ${listed(kinds)}, as in ${example}`);
  const on = fieldsOf(
    fields["on"] ?? {},
    "on",
    ["op", "path", "session", "server"],
    '{"op":"create","path":"/a/**"}',
  );
  if (root !== "/" && diskKinds.has(kind)) throw sharedBySpaces(`${kind} strikes a disk`);
  refuseMisfits(kind, fields, on);
  return {
    do: kind,
    op: on["op"] === undefined ? null : readOp(on["op"], kind),
    path: on["path"] === undefined ? null : new PathPattern(textOf(on["path"], "path", "/locks/**"), root),
    sessionIds: on["session"] === undefined ? null : readSessionId(on["session"]),
    server: on["server"] === undefined ? null : readServer(on["server"], servers),
    times: readTimes(fields["times"] ?? 1),
    share: readShare(fields["share"] ?? 1),
    ms: kindsWithMs.has(kind) ? readMs(fields["ms"], kind) : 0,
    code: kind === "error" ? readCode(fields["code"]) : 0,
  };
}

/** Returns the error for an operation that cannot be limited to a single space. */
export function sharedBySpaces(act: string): ZabraError {
  return new ZabraError(`${act}, which all spaces share`, "start a test server of its own for this test", {
    code: "BAD_REQUEST",
  });
}

/**
 * Parses a session ID in any format that clients use: hexadecimal as shown by `sessions()` (with or without
 * 0x), a signed or unsigned number, the eight bytes that node-zookeeper-client returns, or kazoo's tuple of
 * ID and password.
 *
 * @returns The possible IDs, most likely first. A string of digits can be valid as both decimal and
 *   hexadecimal.
 */
export function readSessionId(value: unknown): readonly bigint[] {
  if (Array.isArray(value) && value.length === 2 && !Array.isArray(value[0])) return readSessionId(value[0]);
  if (typeof value === "bigint" || (typeof value === "number" && Number.isSafeInteger(value)))
    return [BigInt.asIntN(64, BigInt(value))];
  if (ArrayBuffer.isView(value) && value.byteLength === 8)
    return [new DataView(value.buffer, value.byteOffset).getBigInt64(0)];
  if (typeof value === "string") {
    const decimal = /^-?\d{1,20}$/.test(value) ? [BigInt.asIntN(64, BigInt(value))] : [];
    const hexadecimal = parseHex(value.toLowerCase());
    const found = hexadecimal === null ? decimal : [...decimal, hexadecimal];
    if (found.length > 0) return found;
  }
  const hint = typeof value === "number" ? "; a number of this size has lost digits" : "";
  throw new ZabraError(
    `session is ${shown(value)}`,
    `write the id as sessions() has it, such as "0x1000a2b3c4d0000"${hint}`,
  );
}

function refuseMisfits(
  kind: FaultKind,
  fields: Readonly<Record<string, unknown>>,
  on: Readonly<Record<string, unknown>>,
): void {
  if (fields["ms"] !== undefined && !kindsWithMs.has(kind))
    throw new ZabraError(`${kind} takes no ms`, `remove it, or write ${listed([...kindsWithMs])}`);
  if (fields["code"] !== undefined && kind !== "error")
    throw new ZabraError(`${kind} takes no code`, `remove it, or write "do":"error"`);
  const misfit = ["op", "path", "session"].find((name) => on[name] !== undefined);
  if (diskKinds.has(kind) && misfit !== undefined)
    throw new ZabraError(`${kind} strikes the disk of a server, not a request`, `remove ${misfit} from on`);
}

function fieldsOf(
  value: unknown,
  what: string,
  names: readonly string[],
  example: string,
): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new ZabraError(`${what} is ${shown(value)}`, `write an object such as ${example}`);
  const fields: Record<string, unknown> = { ...value };
  const unknown = Object.keys(fields).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new ZabraError(`${what} has no field ${unknown}`, `write ${listed(names)}, as in ${example}`);
  return fields;
}

function readOp(value: unknown, kind: FaultKind): OpName {
  const names = kind === "delay-event" ? eventOps : opNames;
  const op = typeof value === "string" ? readOpName(value) : null;
  if (op === null || !names.includes(op))
    throw new ZabraError(`op is ${shown(value)}`, `write ${listed(names)}`);
  if (op === "connect" && kind === "error")
    throw new ZabraError("a connect has no error code in its answer", "write drop-request or reset for it");
  return op;
}

function readServer(value: unknown, servers: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= servers) return value;
  throw new ZabraError(
    `server is ${shown(value)}`,
    `write ${servers === 1 ? "1, the only one" : `a number from 1 to ${servers}`}`,
  );
}

function readTimes(value: unknown): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= 0)
    return value === 0 ? Infinity : value;
  throw new ZabraError(`times is ${shown(value)}`, "write how often it strikes, or 0 for until it is lifted");
}

function readShare(value: unknown): number {
  if (typeof value === "number" && value > 0 && value <= 1) return value;
  throw new ZabraError(`share is ${shown(value)}`, "write a part of 1, such as 0.1 for each tenth request");
}

function readMs(value: unknown, kind: FaultKind): number {
  if (typeof value === "number" && value >= 0 && value <= msMax) return value;
  throw new ZabraError(
    `ms is ${shown(value)}`,
    `write for how many milliseconds, as in {"do":"${kind}","ms":200}`,
  );
}

/**
 * Parses an error code given as a number or as a name, such as ConnectionLoss, CONNECTION_LOSS or
 * ConnectionLossException.
 */
function readCode(value: unknown): number {
  if (typeof value === "number" && Number.isInteger(value) && value !== 0 && Math.abs(value) <= msMax)
    return value;
  const wanted = typeof value === "string" ? plainName(value) : "";
  const found = Object.entries(ErrorCode).find(([name, code]) => plainName(name) === wanted && code !== 0);
  if (found !== undefined) return found[1];
  throw new ZabraError(
    `code is ${shown(value)}`,
    `write the name of an error, such as "ConnectionLoss", "NoNode" or "SessionExpired", or its ` + "number",
  );
}

function plainName(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z]/g, "")
    .replace(/(?:exception|error)$/, "")
    .replace(/^(?:system|marshalling|api)$/, "$&error");
}

function textOf(value: unknown, name: string, example: string): string {
  if (typeof value === "string") return value;
  throw new ZabraError(`${name} is ${shown(value)}`, `write a text such as "${example}"`);
}

/** Formats a value for an error message. */
export function shown(value: unknown): string {
  if (value === undefined) return "missing";
  const plain = typeof value === "bigint" || typeof value === "function" || typeof value === "symbol";
  if (plain) return typeof value === "function" ? "a function" : String(value);
  try {
    return JSON.stringify(value);
  } catch {
    // The value contains a bigint or a circular reference.
    return "an object that is no JSON";
  }
}

function listed(names: readonly string[]): string {
  return `${names.slice(0, -1).join(", ")} or ${names.at(-1)}`;
}

/** A path in a request. For a sequential create, the server appends ten digits to it. */
export interface AskedPath {
  readonly path: string;
  readonly isSequential: boolean;
}

/**
 * A glob pattern for paths, such as `/locks/*` or `/locks/**`. A single asterisk matches one path segment or
 * part of a segment, and a double asterisk matches all descendants.
 */
export class PathPattern {
  readonly #form: RegExp;

  /** @throws ZabraError if the pattern does not start with a slash. */
  constructor(text: string, root = "/") {
    if (!text.startsWith("/"))
      throw new ZabraError(
        `path is ${JSON.stringify(text)}`,
        "write the whole path from / on, such as /locks/** for all below /locks",
      );
    const levels = pathBelow(root, text).slice(1).split("/");
    const forms = levels.map((level, index) => {
      if (level === "**") return index === levels.length - 1 ? "(?:/[^/]+)+" : "(?:/[^/]+)*";
      if (level === "*") return "/[^/]+";
      return `/${level.replace(/[.+?^${}()|[\]\\]/g, "\\$&").replace(/\*+/g, "[^/]*")}`;
    });
    this.#form = new RegExp(`^${forms.join("")}$`, "su");
  }

  matches({ path, isSequential }: AskedPath): boolean {
    return this.#form.test(path) || (isSequential && this.#form.test(`${path}0000000000`));
  }
}
