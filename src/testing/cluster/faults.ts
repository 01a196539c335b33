import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { toServerPath, withClientPath } from "./chroot.ts";
import { formatValue } from "./formatValue.ts";
import { parseSessionId } from "./sessionIds.ts";
import type { ActiveFault, ConnectionEvent, FaultHit } from "./types.ts";

/** A fault that was triggered by a request or a watch event. */
export interface TriggeredFault {
  readonly do: FaultKind;
  readonly ms: number;
  readonly code: number;
  /** True once the fault has been cleared. Any effect that is still pending is then skipped. */
  readonly isCleared: boolean;
}

/**
 * Maps the operation names used in faults and events to opcodes. All variants of an operation share one name.
 */
const opCodesByName = {
  create: [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTTL],
  delete: [OpCode.delete, OpCode.deleteContainer],
  set: [OpCode.setData],
  get: [OpCode.getData],
  exists: [OpCode.exists],
  children: [OpCode.getChildren, OpCode.getChildren2, OpCode.getAllChildrenNumber],
  multi: [OpCode.multi, OpCode.multiRead],
  connect: [OpCode.createSession],
  ping: [OpCode.ping],
  close: [OpCode.closeSession],
  sync: [OpCode.sync],
  "get-acl": [OpCode.getACL],
  "set-acl": [OpCode.setACL],
  watch: [OpCode.addWatch, OpCode.setWatches, OpCode.setWatches2],
  unwatch: [OpCode.removeWatches, OpCode.checkWatches],
  auth: [OpCode.auth, OpCode.sasl],
  ephemerals: [OpCode.getEphemerals],
  reconfig: [OpCode.reconfig],
  "who-am-i": [OpCode.whoAmI],
} as const;

export type OpName = keyof typeof opCodesByName;

const isOpName = (text: string): text is OpName => Object.hasOwn(opCodesByName, text);
export const opNames = Object.keys(opCodesByName).filter(isOpName);
const nameByOpCode = new Map(
  opNames.flatMap((name) => opCodesByName[name].map((code): [number, OpName] => [code, name])),
);

/** Returns the operation name for an opcode, or null for an unknown opcode. */
export function getOpName(code: number): OpName | null {
  return nameByOpCode.get(code) ?? null;
}

/** Parses a user-supplied operation name, such as `get` or `getData`. Returns null for an unknown name. */
function parseOpName(text: string): OpName | null {
  if (isOpName(text)) return text;
  // Also accept ZooKeeper's opcode names.
  const code = Object.entries(OpCode).find(([name]) => name === text)?.[1];
  return code === undefined ? null : getOpName(code);
}

const faultKinds = [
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

export type FaultKind = (typeof faultKinds)[number];

/** A validated fault definition with defaults applied. */
export interface ParsedFault {
  readonly do: FaultKind;
  /** The `on` filters. A null filter matches anything. */
  readonly op: OpName | null;
  readonly path: PathPattern | null;
  /** The session IDs that `on.session` could mean. A string of digits may be decimal or hexadecimal. */
  readonly sessionIds: readonly bigint[] | null;
  readonly server: number | null;
  /** How many times the fault triggers. Infinity means until it is cleared. */
  readonly times: number;
  readonly share: number;
  readonly ms: number;
  readonly code: number;
}

const timedFaultKinds: ReadonlySet<string> = new Set(["delay", "delay-event", "slow-disk"]);
const diskFaultKinds: ReadonlySet<string> = new Set(["slow-disk", "full-disk"]);
/** Operations that trigger a watch event. */
const watchEventOps: readonly string[] = ["create", "delete", "set", "children"];
const maxInt32 = 2 ** 31 - 1;

/**
 * Parses a fault definition from JSON. If it is invalid, throws a ZabraError that explains how to fix it.
 *
 * @param root Root znode of the space that the fault applies to.
 */
export function parseFault(value: unknown, serverCount: number, root = "/"): ParsedFault {
  const example = '{"do":"lose-reply","on":{"op":"create"}}';
  const fields = parseObject(value, "fault", ["do", "on", "times", "share", "ms", "code"], example);
  const kind = faultKinds.find((name) => name === fields["do"]);
  if (kind === undefined)
    throw new ZabraError(
      `invalid "do" value: ${formatValue(fields["do"])}`,
      `use ${formatAlternatives(faultKinds)}, as in ${example}`,
    );
  const filter = parseObject(
    fields["on"] ?? {},
    "on",
    ["op", "path", "session", "server"],
    '{"op":"create","path":"/a/**"}',
  );
  if (root !== "/" && diskFaultKinds.has(kind))
    throw createSharedResourceError(`${kind} cannot be limited to one space because it affects a disk`);
  rejectInapplicableFields(kind, fields, filter);
  return {
    do: kind,
    op: filter["op"] === undefined ? null : parseOp(filter["op"], kind),
    path:
      filter["path"] === undefined
        ? null
        : new PathPattern(parseString(filter["path"], "path", "/locks/**"), root),
    sessionIds: filter["session"] === undefined ? null : parseSessionId(filter["session"]),
    server: filter["server"] === undefined ? null : parseServerId(filter["server"], serverCount),
    times: parseTimes(fields["times"] ?? 1),
    share: parseShare(fields["share"] ?? 1),
    ms: timedFaultKinds.has(kind) ? parseDurationMs(fields["ms"], kind) : 0,
    code: kind === "error" ? parseErrorCode(fields["code"]) : 0,
  };
}

/** Returns the error for an operation that cannot be limited to a single space. */
export function createSharedResourceError(description: string): ZabraError {
  return new ZabraError(
    `${description}, which all spaces share`,
    "start a dedicated test server for this test",
    {
      code: "BAD_REQUEST",
    },
  );
}

function rejectInapplicableFields(
  kind: FaultKind,
  fields: Readonly<Record<string, unknown>>,
  filter: Readonly<Record<string, unknown>>,
): void {
  if (fields["ms"] !== undefined && !timedFaultKinds.has(kind))
    throw new ZabraError(
      `${kind} does not accept "ms"`,
      `remove the field, or use ${formatAlternatives([...timedFaultKinds])}`,
    );
  if (fields["code"] !== undefined && kind !== "error")
    throw new ZabraError(`${kind} does not accept "code"`, `remove the field, or use "do":"error"`);
  const inapplicableField = ["op", "path", "session"].find((name) => filter[name] !== undefined);
  if (diskFaultKinds.has(kind) && inapplicableField !== undefined)
    throw new ZabraError(
      `${kind} applies to a server's disk, not to a request`,
      `remove "${inapplicableField}" from "on"`,
    );
}

function parseObject(
  value: unknown,
  label: string,
  allowedFields: readonly string[],
  example: string,
): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new ZabraError(`invalid ${label}: ${formatValue(value)}`, `expected an object such as ${example}`);
  const fields: Record<string, unknown> = { ...value };
  const unknownField = Object.keys(fields).find((name) => !allowedFields.includes(name));
  if (unknownField !== undefined)
    throw new ZabraError(
      `unknown field "${unknownField}" in ${label}`,
      `use ${formatAlternatives(allowedFields)}, as in ${example}`,
    );
  return fields;
}

function parseOp(value: unknown, kind: FaultKind): OpName {
  const allowedOps = kind === "delay-event" ? watchEventOps : opNames;
  const op = typeof value === "string" ? parseOpName(value) : null;
  if (op === null || !allowedOps.includes(op))
    throw new ZabraError(
      `invalid "op" value: ${formatValue(value)}`,
      `use ${formatAlternatives(allowedOps)}`,
    );
  if (op === "connect" && kind === "error")
    throw new ZabraError(
      "a connect response cannot carry an error code",
      "use drop-request or reset instead",
    );
  return op;
}

function parseServerId(value: unknown, serverCount: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= serverCount)
    return value;
  throw new ZabraError(
    `invalid "server" value: ${formatValue(value)}`,
    `expected ${serverCount === 1 ? "1, the only server" : `a number from 1 to ${serverCount}`}`,
  );
}

function parseTimes(value: unknown): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= 0)
    return value === 0 ? Infinity : value;
  throw new ZabraError(
    `invalid "times" value: ${formatValue(value)}`,
    "expected the number of times the fault triggers, or 0 to keep triggering until it is cleared",
  );
}

function parseShare(value: unknown): number {
  if (typeof value === "number" && value > 0 && value <= 1) return value;
  throw new ZabraError(
    `invalid "share" value: ${formatValue(value)}`,
    "expected a number greater than 0 and at most 1, such as 0.1 for 10% of requests",
  );
}

function parseDurationMs(value: unknown, kind: FaultKind): number {
  if (typeof value === "number" && value >= 0 && value <= maxInt32) return value;
  throw new ZabraError(
    `invalid "ms" value: ${formatValue(value)}`,
    `expected a duration in milliseconds, as in {"do":"${kind}","ms":200}`,
  );
}

/**
 * Parses an error code given as a number or as a name, such as ConnectionLoss, CONNECTION_LOSS or
 * ConnectionLossException.
 */
function parseErrorCode(value: unknown): number {
  if (typeof value === "number" && Number.isInteger(value) && value !== 0 && Math.abs(value) <= maxInt32)
    return value;
  const normalizedName = typeof value === "string" ? normalizeErrorName(value) : "";
  const match = Object.entries(ErrorCode).find(
    ([name, code]) => normalizeErrorName(name) === normalizedName && code !== 0,
  );
  if (match !== undefined) return match[1];
  throw new ZabraError(
    `invalid "code" value: ${formatValue(value)}`,
    `expected an error number or name, such as "ConnectionLoss", "NoNode" or "SessionExpired"`,
  );
}

function normalizeErrorName(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z]/g, "")
    .replace(/(?:exception|error)$/, "")
    .replace(/^(?:system|marshalling|api)$/, "$&error");
}

function parseString(value: unknown, name: string, example: string): string {
  if (typeof value === "string") return value;
  throw new ZabraError(
    `invalid "${name}" value: ${formatValue(value)}`,
    `expected a string such as "${example}"`,
  );
}

function formatAlternatives(names: readonly string[]): string {
  return `${names.slice(0, -1).join(", ")} or ${names.at(-1)}`;
}

/** A path in a request. For a sequential create, the server appends a ten-digit sequence number. */
export interface RequestPath {
  readonly path: string;
  readonly isSequential: boolean;
}

/**
 * A glob pattern for paths, such as `/locks/*` or `/locks/**`. A single asterisk matches one path segment or
 * part of a segment, and a double asterisk matches all descendants.
 */
export class PathPattern {
  readonly #regex: RegExp;

  /** @throws ZabraError if the pattern does not start with a slash. */
  constructor(text: string, root = "/") {
    if (!text.startsWith("/"))
      throw new ZabraError(
        `invalid "path" value: ${JSON.stringify(text)}`,
        "use an absolute path, such as /locks/** for all descendants of /locks",
      );
    const segments = toServerPath(root, text).slice(1).split("/");
    const segmentPatterns = segments.map((segment, index) => {
      if (segment === "**") return index === segments.length - 1 ? "(?:/[^/]+)+" : "(?:/[^/]+)*";
      if (segment === "*") return "/[^/]+";
      return `/${segment.replace(/[.+?^${}()|[\]\\]/g, "\\$&").replace(/\*+/g, "[^/]*")}`;
    });
    this.#regex = new RegExp(`^${segmentPatterns.join("")}$`, "su");
  }

  matches({ path, isSequential }: RequestPath): boolean {
    return this.#regex.test(path) || (isSequential && this.#regex.test(`${path}0000000000`));
  }
}

/**
 * The test cluster's view of a `TestSpace`. A connection belongs to the space that owns the port it connected
 * to. A session belongs to the space of its first connection, even if the client reconnects through another
 * port.
 */
export interface ClusterSpace {
  readonly root: string;
  /** Faults that affect only this space's clients. */
  readonly faults: FaultRegistry;
  /**
   * Number of sessions created in this space so far. Chaos mode derives each session's random seed from this
   * count, so other spaces do not affect the random faults.
   */
  sessionCount: number;
  /** Receives the events of this space's clients. Paths are absolute, not relative to the space's root. */
  onEvent(event: ConnectionEvent): void;
}

/** The target of a fault: a request, a watch event or a server's disk. */
export interface FaultTarget {
  readonly server: number;
  readonly sessionId?: bigint;
  readonly op?: OpName | null;
  readonly paths?: readonly RequestPath[] | undefined;
  /** The space that the client belongs to. */
  readonly space?: ClusterSpace | null;
}

/** Maximum number of hits (triggers) recorded per fault. Tests that need more can use `events()`. */
const maxHits = 10_000;
/**
 * Operations that clients send automatically. A fault affects one of these only if its `op` filter names that
 * operation.
 */
const implicitOps: ReadonlySet<OpName | null> = new Set<OpName | null>(["ping", "connect", "close"]);

/** An injected fault, which is active from `FaultRegistry.add` until `lift` is called. */
export class InjectedFault implements ActiveFault, TriggeredFault {
  readonly id: string;
  readonly fault: Readonly<Record<string, unknown>>;
  readonly spec: ParsedFault;
  readonly hits: FaultHit[] = [];
  isCleared = false;
  readonly #random: SeededRandom;
  readonly #onCleared: (fault: InjectedFault) => Promise<void>;
  #remainingTriggers: number;

  constructor(
    id: string,
    definition: Readonly<Record<string, unknown>>,
    spec: ParsedFault,
    random: SeededRandom,
    onCleared: (fault: InjectedFault) => Promise<void>,
  ) {
    this.id = id;
    this.fault = definition;
    this.spec = spec;
    this.#random = random;
    this.#onCleared = onCleared;
    this.#remainingTriggers = spec.times;
  }

  get do(): FaultKind {
    return this.spec.do;
  }

  get ms(): number {
    return this.spec.ms;
  }

  get code(): number {
    return this.spec.code;
  }

  /** Whether the fault applies to entire connections rather than to specific requests. */
  get isConnectionLevel(): boolean {
    return this.spec.do === "silence" && this.spec.op === null && this.spec.path === null;
  }

  /** Whether the target matches the fault's filters, ignoring `share` and `times`. */
  matches({ server, sessionId, op, paths = [] }: FaultTarget): boolean {
    const { spec } = this;
    if (spec.server !== null && spec.server !== server) return false;
    if (spec.sessionIds !== null && (sessionId === undefined || !spec.sessionIds.includes(sessionId)))
      return false;
    if (spec.op === null ? op !== undefined && implicitOps.has(op) : spec.op !== op) return false;
    const { path } = spec;
    return path === null || paths.some((requestPath) => path.matches(requestPath));
  }

  /**
   * Returns whether the fault triggers for this target. If so, counts the trigger toward the `times` limit.
   */
  tryTrigger(target: FaultTarget): boolean {
    if (this.#remainingTriggers === 0 || this.isCleared || !this.matches(target) || !this.sample())
      return false;
    this.#remainingTriggers--;
    return true;
  }

  /** Randomly decides whether the next target is affected, with probability `share`. */
  sample(): boolean {
    return this.spec.share === 1 || this.#random.next() < this.spec.share;
  }

  /** Counts one trigger toward the `times` limit. Used when a single trigger affects several targets. */
  consumeTrigger(): void {
    this.#remainingTriggers--;
  }

  recordHit(hit: FaultHit): void {
    if (this.hits.length < maxHits) this.hits.push(hit);
  }

  async lift(): Promise<void> {
    if (this.isCleared) return;
    this.isCleared = true;
    await this.#onCleared(this);
  }
}

/** Maximum number of active faults, limited because every request is checked against each fault. */
const maxFaults = 1000;

/** The callbacks through which a `FaultRegistry` interacts with the test cluster. */
export interface FaultListener {
  /** Emits an event and returns its timestamp. */
  emit(event: Omit<ConnectionEvent, "atMs">, space: ClusterSpace | null): number;
  /** Called for each new fault, which may trigger immediately. */
  onAdded(fault: InjectedFault): void;
  /** Called when a fault is cleared. Resolves when all of its effects have been undone. */
  onCleared(fault: InjectedFault): Promise<void>;
}

/**
 * The faults of a test cluster or a space. If several faults match, the one that was added first triggers.
 */
export class FaultRegistry {
  readonly #seed: string;
  readonly #serverCount: number;
  readonly #listener: FaultListener;
  readonly #activeFaults = new Map<string, InjectedFault>();
  readonly #root: string;
  #lastFaultId = 0;

  /**
   * @param root Root znode of the space. The paths in its faults and their hits are relative to this root.
   */
  constructor(seed: string, serverCount: number, listener: FaultListener, root = "/") {
    this.#root = root;
    this.#seed = seed;
    this.#serverCount = serverCount;
    this.#listener = listener;
  }

  /**
   * Validates and adds a fault given as a `FaultSpec`. If it is invalid, throws a ZabraError that explains
   * how to fix it.
   */
  add(value: unknown): ActiveFault {
    const spec = parseFault(value, this.#serverCount, this.#root);
    if (this.#activeFaults.size >= maxFaults)
      throw new ZabraError(
        `too many faults (limit ${maxFaults})`,
        "clear the faults that are no longer needed",
      );
    const id = String(++this.#lastFaultId);
    const random = new SeededRandom(`${this.#seed}/fault ${id}`);
    const definition: Record<string, unknown> = { ...Object(value) };
    // Normalize the session ID to a hexadecimal string, which can be serialized as JSON.
    if (spec.sessionIds !== null)
      definition["on"] = { ...Object(definition["on"]), session: formatHex(spec.sessionIds[0]) };
    const fault = new InjectedFault(id, definition, spec, random, async (clearedFault) => {
      this.#activeFaults.delete(id);
      await this.#listener.onCleared(clearedFault);
    });
    this.#activeFaults.set(id, fault);
    this.#listener.onAdded(fault);
    return fault;
  }

  list(): readonly ActiveFault[] {
    return [...this.#activeFaults.values()];
  }

  /** Clears a fault. Rejects with a ZabraError if there is no such fault. */
  async clear(id: string): Promise<void> {
    const fault = this.#activeFaults.get(id);
    if (fault === undefined) {
      const activeIds = [...this.#activeFaults.keys()].join(", ");
      throw new ZabraError(
        `unknown fault ${id}`,
        activeIds === "" ? "no faults are active" : `active fault IDs are ${activeIds}`,
      );
    }
    await fault.lift();
  }

  async clearAll(): Promise<void> {
    await Promise.all(Array.from(this.#activeFaults.values(), (fault) => fault.lift()));
  }

  /** Returns the first fault that passes `isEligible` and triggers for the target, or null. */
  trigger(target: FaultTarget, isEligible: (fault: InjectedFault) => boolean): InjectedFault | null {
    for (const fault of this.#activeFaults.values())
      if (isEligible(fault) && fault.tryTrigger(target)) {
        this.recordHit(fault, target);
        return fault;
      }
    return null;
  }

  /** Records that a fault was triggered. For a multi, records the first path that matches the fault. */
  recordHit(fault: InjectedFault, target: FaultTarget): void {
    const { path } = fault.spec;
    const paths = target.paths?.filter((requestPath) => path === null || path.matches(requestPath));
    fault.recordHit(withClientPath(this.#root, this.emitFaultEvent(fault.do, { ...target, paths })));
  }

  /** Emits the event for a triggered fault and returns the hit. */
  emitFaultEvent(
    kind: FaultKind,
    { server, sessionId = 0n, op, paths = [], space = null }: FaultTarget,
  ): FaultHit {
    const path = paths.at(0)?.path;
    const hit = {
      ...(sessionId === 0n ? {} : { session: formatHex(sessionId) }),
      ...(op === undefined || op === null ? {} : { op }),
      ...(path === undefined ? {} : { path }),
      server,
    };
    return { ...hit, atMs: this.#listener.emit({ what: "fault", do: kind, ...hit }, space) };
  }
}

/**
 * A seeded pseudorandom generator for numbers in [0, 1). The same seed produces the same sequence on every
 * machine.
 */
export class SeededRandom {
  #state: number;

  constructor(seed: string) {
    // Hash the seed with FNV-1a, so that similar seeds do not produce similar initial values.
    let hash = 0x811c9dc5;
    for (let i = 0; i < seed.length; i++) hash = Math.imul(hash ^ seed.charCodeAt(i), 0x01000193);
    this.#state = hash | 0;
    this.next();
  }

  /** Returns the next number, using the Mulberry32 algorithm. */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixedBits = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixedBits = (mixedBits + Math.imul(mixedBits ^ (mixedBits >>> 7), 61 | mixedBits)) ^ mixedBits;
    return ((mixedBits ^ (mixedBits >>> 14)) >>> 0) / 2 ** 32;
  }
}

/** Fraction of requests that get a random fault. */
const faultRate = 1 / 30;
const maxDelayMs = 200;

/**
 * Draws a random fault for one request of a session, consuming one random number. Returns null for most
 * requests.
 */
export function pickRandomFault(random: SeededRandom): TriggeredFault | null {
  const sample = random.next() / faultRate;
  if (sample >= 1) return null;
  const defaults = { ms: 0, code: 0, isCleared: false };
  const scaledSample = sample * 3;
  if (scaledSample < 1) return { ...defaults, do: "lose-reply" };
  if (scaledSample < 2) return { ...defaults, do: "drop-request" };
  return { ...defaults, do: "delay", ms: Math.ceil((scaledSample - 2) * maxDelayMs) };
}
