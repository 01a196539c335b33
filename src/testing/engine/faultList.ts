import { ZabraError } from "../../core/zabraError.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { SeededDraws } from "./chaos.ts";
import type { Strike } from "./faultyWire.ts";
import type { ActiveFault, FaultHit, WireEvent } from "./engineTypes.ts";
import { readFault, type FaultForm, type FaultKind, type AskedPath } from "./faultForm.ts";
import type { OpName } from "./opNames.ts";
import { seenFrom } from "./rootedPaths.ts";

/**
 * What the engine knows of a space. A connection belongs to the space whose port it has come by, and a
 * session to that of its first connection, whichever port it takes later.
 */
export interface EngineSpace {
  readonly root: string;
  /** The faults that strike its clients alone. */
  readonly faults: FaultList;
  /** Number of sessions that it has had. Chaos draws by it, so other spaces do not change what it does. */
  sessionCount: number;
  /** Is told of what happens to its clients, with the paths of the whole server. */
  hear(event: WireEvent): void;
}

/** What a fault may strike: a request, an event or the disk of a server. */
export interface Target {
  readonly server: number;
  readonly sessionId?: bigint;
  readonly op?: OpName | null;
  readonly paths?: readonly AskedPath[] | undefined;
  /** The space of the client. */
  readonly space?: EngineSpace | null;
}

/** Most hits that a fault remembers. A test that wants more looks at `events()`. */
const hitsMax = 10_000;
/** Without an op, a fault leaves these alone: clients send them by themselves. */
const unasked: ReadonlySet<OpName | null> = new Set<OpName | null>(["ping", "connect", "close"]);

/** A fault from `add` to `lift`. */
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

  /** Whether it strikes connections, whatever they ask. */
  get isForConnections(): boolean {
    return this.form.do === "silence" && this.form.op === null && this.form.path === null;
  }

  /** Whether it would strike this target, if its share and its times allow it. */
  fits({ server, sessionId, op, paths = [] }: Target): boolean {
    const { form } = this;
    if (form.server !== null && form.server !== server) return false;
    if (form.sessionIds !== null && (sessionId === undefined || !form.sessionIds.includes(sessionId)))
      return false;
    if (form.op === null ? op !== undefined && unasked.has(op) : form.op !== op) return false;
    const { path } = form;
    return path === null || paths.some((asked) => path.matches(asked));
  }

  /** Whether it strikes. If so, it has one time less. */
  strikes(target: Target): boolean {
    if (this.#left === 0 || this.isLifted || !this.fits(target) || !this.draws()) return false;
    this.#left--;
    return true;
  }

  /** Whether its share has room for the next target. */
  draws(): boolean {
    return this.form.share === 1 || this.#draws.next() < this.form.share;
  }

  /** Takes one of its times, for whatever it strikes at once. */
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

/** Most faults at a time. Each request looks at all of them. */
const faultsMax = 1000;

/** What faults have to do with. */
export interface FaultHost {
  /** Tells of an event and returns its time. */
  emit(event: Omit<WireEvent, "atMs">, space: EngineSpace | null): number;
  /** Called for each new fault, which may strike at once. */
  added(fault: LiveFault): void;
  /** Resolves when nothing is left of the fault. */
  lifted(fault: LiveFault): Promise<void>;
}

/** The faults of an engine or a space, in the order of their adding. The first one that fits strikes. */
export class FaultList {
  readonly #seed: string;
  readonly #servers: number;
  readonly #host: FaultHost;
  readonly #live = new Map<string, LiveFault>();
  readonly #root: string;
  #count = 0;

  /** @param root Of a space. The paths of its faults and their hits begin there. */
  constructor(seed: string, servers: number, host: FaultHost, root = "/") {
    this.#root = root;
    this.#seed = seed;
    this.#servers = servers;
    this.#host = host;
  }

  /** Adds a fault, an object as in docs. Throws an ZabraError that says what to write instead. */
  add(value: unknown): ActiveFault {
    const form = readFault(value, this.#servers, this.#root);
    if (this.#live.size >= faultsMax)
      throw new ZabraError(`there are ${faultsMax} faults already`, "lift those that are used up");
    const id = String(++this.#count);
    const draws = new SeededDraws(`${this.#seed}/fault ${id}`);
    const written: Record<string, unknown> = { ...Object(value) };
    // In the one form that JSON has, too.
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

  /** Rejects with an ZabraError if there is no such fault. */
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

  /** Returns the fault that strikes the target, or null. `isMeant` tells which kinds can. */
  strike(target: Target, isMeant: (fault: LiveFault) => boolean): LiveFault | null {
    for (const fault of this.#live.values())
      if (isMeant(fault) && fault.strikes(target)) {
        this.hit(fault, target);
        return fault;
      }
    return null;
  }

  /** Notes what a fault has struck. Of a multi, it names the first path that the fault is about. */
  hit(fault: LiveFault, target: Target): void {
    const { path } = fault.form;
    const paths = target.paths?.filter((asked) => path === null || path.matches(asked));
    fault.hit(seenFrom(this.#root, this.tell(fault.do, { ...target, paths })));
  }

  /** Tells of a fault that has struck. */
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
