import { ZabraError } from "../../core/zabraError.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { SeededDraws } from "./chaos.ts";
import type { Strike } from "./faultyWire.ts";
import type { ActiveFault, FaultHit, WireEvent } from "./engineTypes.ts";
import { readFault, type FaultForm, type FaultKind, type AskedPath } from "./faultForm.ts";
import type { OpName } from "./opNames.ts";
import { seenFrom } from "./rootedPaths.ts";

/**
 * The test cluster's view of a space. A connection belongs to the space whose port it connected to. A session
 * belongs to the space of its first connection, even if it later reconnects through another port.
 */
export interface EngineSpace {
  readonly root: string;
  /** Faults that affect only this space's clients. */
  readonly faults: FaultList;
  /**
   * Number of sessions created in this space so far. Chaos mode derives each session's seed from it, so other
   * spaces do not affect the random faults.
   */
  sessionCount: number;
  /** Receives the events of this space's clients. Paths are absolute, not relative to the space's root. */
  hear(event: WireEvent): void;
}

/** The target of a fault: a request, a watch event or a server's disk. */
export interface Target {
  readonly server: number;
  readonly sessionId?: bigint;
  readonly op?: OpName | null;
  readonly paths?: readonly AskedPath[] | undefined;
  /** The space that the client belongs to. */
  readonly space?: EngineSpace | null;
}

/** Maximum number of hits recorded per fault. Tests that need more can use `events()`. */
const hitsMax = 10_000;
/** Operations that clients send automatically. A fault affects them only if it names them in `op`. */
const unasked: ReadonlySet<OpName | null> = new Set<OpName | null>(["ping", "connect", "close"]);

/** A fault that is active, from `add` until `lift`. */
export class LiveFault implements ActiveFault, Strike {
  readonly id: string;
  readonly fault: Readonly<Record<string, unknown>>;
  readonly form: FaultForm;
  readonly hits: FaultHit[] = [];
  isLifted = false;
  readonly #draws: SeededDraws;
  readonly #lifted: (fault: LiveFault) => Promise<void>;
  #left: number;

  constructor(
    id: string,
    fault: Readonly<Record<string, unknown>>,
    form: FaultForm,
    draws: SeededDraws,
    lifted: (fault: LiveFault) => Promise<void>,
  ) {
    this.id = id;
    this.fault = fault;
    this.form = form;
    this.#draws = draws;
    this.#lifted = lifted;
    this.#left = form.times;
  }

  get do(): FaultKind {
    return this.form.do;
  }

  get ms(): number {
    return this.form.ms;
  }

  get code(): number {
    return this.form.code;
  }

  /** Whether the fault applies to entire connections rather than to specific requests. */
  get isForConnections(): boolean {
    return this.form.do === "silence" && this.form.op === null && this.form.path === null;
  }

  /** Whether the target matches the fault's filters, ignoring `share` and `times`. */
  fits({ server, sessionId, op, paths = [] }: Target): boolean {
    const { form } = this;
    if (form.server !== null && form.server !== server) return false;
    if (form.sessionIds !== null && (sessionId === undefined || !form.sessionIds.includes(sessionId)))
      return false;
    if (form.op === null ? op !== undefined && unasked.has(op) : form.op !== op) return false;
    const { path } = form;
    return path === null || paths.some((asked) => path.matches(asked));
  }

  /** Returns whether the fault triggers for this target, and decrements the remaining count if it does. */
  strikes(target: Target): boolean {
    if (this.#left === 0 || this.isLifted || !this.fits(target) || !this.draws()) return false;
    this.#left--;
    return true;
  }

  /** Randomly decides whether the next target is affected, with probability `share`. */
  draws(): boolean {
    return this.form.share === 1 || this.#draws.next() < this.form.share;
  }

  /** Decrements the remaining count by one, for a trigger that affects several targets at the same time. */
  takeTime(): void {
    this.#left--;
  }

  hit(hit: FaultHit): void {
    if (this.hits.length < hitsMax) this.hits.push(hit);
  }

  async lift(): Promise<void> {
    if (this.isLifted) return;
    this.isLifted = true;
    await this.#lifted(this);
  }
}

/** Maximum number of active faults. Every request is checked against all of them. */
const faultsMax = 1000;

/** The callbacks through which a `FaultList` interacts with the test cluster. */
export interface FaultHost {
  /** Emits an event and returns its timestamp. */
  emit(event: Omit<WireEvent, "atMs">, space: EngineSpace | null): number;
  /** Called for each new fault, which may trigger immediately. */
  added(fault: LiveFault): void;
  /** Called when a fault is cleared. Resolves when all of its effects have been undone. */
  lifted(fault: LiveFault): Promise<void>;
}

/** The faults of a test cluster or a space, in insertion order. The first matching fault triggers. */
export class FaultList {
  readonly #seed: string;
  readonly #servers: number;
  readonly #host: FaultHost;
  readonly #live = new Map<string, LiveFault>();
  readonly #root: string;
  #count = 0;

  /**
   * @param root Root znode of the space. The paths in its faults and their hits are relative to this root.
   */
  constructor(seed: string, servers: number, host: FaultHost, root = "/") {
    this.#root = root;
    this.#seed = seed;
    this.#servers = servers;
    this.#host = host;
  }

  /**
   * Adds a fault, given as an object in the documented format. If it is invalid, throws a ZabraError that
   * explains how to fix it.
   */
  add(value: unknown): ActiveFault {
    const form = readFault(value, this.#servers, this.#root);
    if (this.#live.size >= faultsMax)
      throw new ZabraError(`there are ${faultsMax} faults already`, "lift those that are used up");
    const id = String(++this.#count);
    const draws = new SeededDraws(`${this.#seed}/fault ${id}`);
    const written: Record<string, unknown> = { ...Object(value) };
    // Normalize the session ID to a hexadecimal string, which can be serialized as JSON.
    if (form.sessionIds !== null)
      written["on"] = { ...Object(written["on"]), session: formatHex(form.sessionIds[0]) };
    const fault = new LiveFault(id, written, form, draws, async (lifted) => {
      this.#live.delete(id);
      await this.#host.lifted(lifted);
    });
    this.#live.set(id, fault);
    this.#host.added(fault);
    return fault;
  }

  list(): readonly ActiveFault[] {
    return [...this.#live.values()];
  }

  /** Clears a fault. Rejects with a ZabraError if there is no such fault. */
  async lift(id: string): Promise<void> {
    const fault = this.#live.get(id);
    if (fault === undefined) {
      const ids = [...this.#live.keys()].join(", ");
      throw new ZabraError(`there is no fault ${id}`, ids === "" ? "none is active" : `write one of ${ids}`);
    }
    await fault.lift();
  }

  async liftAll(): Promise<void> {
    await Promise.all(Array.from(this.#live.values(), (fault) => fault.lift()));
  }

  /**
   * Returns the fault that triggers for the target, or null. `isMeant` selects the eligible kinds of fault.
   */
  strike(target: Target, isMeant: (fault: LiveFault) => boolean): LiveFault | null {
    for (const fault of this.#live.values())
      if (isMeant(fault) && fault.strikes(target)) {
        this.hit(fault, target);
        return fault;
      }
    return null;
  }

  /** Records a hit. For a multi, records the first path that matches the fault. */
  hit(fault: LiveFault, target: Target): void {
    const { path } = fault.form;
    const paths = target.paths?.filter((asked) => path === null || path.matches(asked));
    fault.hit(seenFrom(this.#root, this.tell(fault.do, { ...target, paths })));
  }

  /** Emits the event for a triggered fault and returns the hit. */
  tell(kind: FaultKind, { server, sessionId = 0n, op, paths = [], space = null }: Target): FaultHit {
    const path = paths.at(0)?.path;
    const hit = {
      ...(sessionId === 0n ? {} : { session: formatHex(sessionId) }),
      ...(op === undefined || op === null ? {} : { op }),
      ...(path === undefined ? {} : { path }),
      server,
    };
    return { ...hit, atMs: this.#host.emit({ what: "fault", do: kind, ...hit }, space) };
  }
}
