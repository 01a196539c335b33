import { ErrorCode } from "../../../protocol/errors.ts";
import { EventType } from "../../../protocol/flags.ts";
import { formatHex } from "../../../protocol/longs.ts";
import { drawStrike, SeededDraws } from "./chaos.ts";
import type { FaultyWire, Strike, WireHost } from "./faultyWire.ts";
import type { WireEvent } from "./engineTypes.ts";
import type { FaultKind } from "./faultForm.ts";
import type { EngineSpace, FaultList, LiveFault, Target } from "./faultList.ts";
import type { Answer, AskedRequest } from "./frameReader.ts";
import type { OpName } from "./opNames.ts";

/** The parts of the test cluster that `Wires` depends on. */
export interface WiresHost {
  readonly seed: string | null;
  readonly faults: FaultList;
  /** Current time of the session clock, in milliseconds. */
  now(): number;
  emit(event: Omit<WireEvent, "atMs">, space: EngineSpace | null): void;
}

const requestKinds: ReadonlySet<FaultKind> = new Set<FaultKind>([
  "lose-reply",
  "drop-request",
  "reset",
  "silence",
  "delay",
  "error",
]);
/**
 * Clients send these operations automatically, so drawing random faults for them would make chaos mode
 * nondeterministic.
 */
const drawless: ReadonlySet<OpName | null> = new Set<OpName | null>(["ping", "connect", "close", null]);

const opByEvent: ReadonlyMap<number, OpName> = new Map<number, OpName>([
  [EventType.NodeCreated, "create"],
  [EventType.NodeDeleted, "delete"],
  [EventType.NodeDataChanged, "set"],
  [EventType.NodeChildrenChanged, "children"],
]);

/**
 * Tracks all client connections on all servers, and their sessions. Each connection reports its activity
 * through the `WireHost` methods.
 */
export class Wires implements WireHost {
  readonly sessions = new Map<bigint, WireSession>();
  readonly #host: WiresHost;
  readonly #wires = new Set<FaultyWire>();
  readonly #sessionByWire = new WeakMap<FaultyWire, WireSession>();
  readonly #spaceByWire = new WeakMap<FaultyWire, EngineSpace | null>();
  /** Counts the sessions that do not belong to any space. */
  readonly #outside = { sessionCount: 0 };

  constructor(host: WiresHost) {
    this.#host = host;
  }

  /** Returns the connections of a server. */
  of(server: number): FaultyWire[] {
    return Array.from(this.#wires).filter((wire) => wire.server.id === server);
  }

  /** @param space The space whose port the client connected to. */
  add(wire: FaultyWire, space: EngineSpace | null): void {
    this.#wires.add(wire);
    if (space !== null) this.#spaceByWire.set(wire, space);
  }

  #spaceOf(wire: FaultyWire): EngineSpace | null {
    return this.#spaceByWire.get(wire) ?? null;
  }

  /** Closes all connections of a space. */
  cutAll(space: EngineSpace): void {
    for (const wire of Array.from(this.#wires)) if (this.#spaceOf(wire) === space) wire.cut();
  }

  /**
   * Returns the fault that triggers, if any. Faults in the client's space take precedence over server-wide
   * faults.
   */
  #strike(target: Target, isMeant: (fault: LiveFault) => boolean): LiveFault | null {
    return target.space?.faults.strike(target, isMeant) ?? this.#host.faults.strike(target, isMeant);
  }

  // ---- connection events -------------------------------------------------------------------------------

  asked(wire: FaultyWire, { op, paths, sessionId }: AskedRequest): Strike | null {
    const session = this.#sessionByWire.get(wire);
    const home = op === "connect" ? this.sessions.get(sessionId)?.space : undefined;
    if (home !== undefined) this.#spaceByWire.set(wire, home);
    const space = this.#spaceOf(wire);
    const target = { server: wire.server.id, sessionId: session?.id ?? sessionId, op, paths, space };
    // Always draw, so that faults added by the test do not change the subsequent sequence of random faults.
    const draws = drawless.has(op) ? null : (session?.draws ?? null);
    const drawn = draws === null ? null : drawStrike(draws);
    const fault = this.#strike(
      target,
      (each) => requestKinds.has(each.do) && !each.isForConnections && op !== null,
    );
    if (fault?.do === "silence") wire.silence(fault);
    if (fault === null && drawn !== null) this.#host.faults.tell(drawn.do, target);
    return fault ?? drawn;
  }

  passed(wire: FaultyWire, { op }: AskedRequest): void {
    const session = this.#sessionByWire.get(wire);
    if (session === undefined) return;
    session.heardMs = this.#host.now();
    if (op === "close") this.#ended(session, "closed");
  }

  answered(wire: FaultyWire, { op, watched }: AskedRequest, answer: Answer): void {
    if (op === "connect") return this.#attach(wire, answer);
    const isSet = answer.err === ErrorCode.OK || (op === "exists" && answer.err === ErrorCode.NONODE);
    if (!isSet) return;
    const session = this.#sessionByWire.get(wire);
    for (const path of watched) this.#emit("watch-set", session, wire.server.id, { path });
  }

  #attach(wire: FaultyWire, { sessionId, timeoutMs }: Answer): void {
    const server = wire.server.id;
    if (sessionId === 0n) return;
    const space = this.#spaceOf(wire);
    let session = this.sessions.get(sessionId);
    if (session === undefined) {
      const { seed } = this.#host;
      const count = ++(space ?? this.#outside).sessionCount;
      const draws = seed === null ? null : new SeededDraws(`${seed}/session ${count}`);
      session = new WireSession(sessionId, server, timeoutMs, wire, draws);
      this.sessions.set(sessionId, session);
    }
    Object.assign(session, {
      server,
      timeoutMs,
      wire,
      space,
      address: wire.address,
      heardMs: this.#host.now(),
    });
    this.#sessionByWire.set(wire, session);
    this.#emit("connected", session, server);
  }

  opened(wire: FaultyWire): void {
    const server = wire.server.id;
    const sessionId = this.#sessionByWire.get(wire)?.id ?? 0n;
    const target = { server, sessionId, space: this.#spaceOf(wire) };
    const fault = this.#strike(target, ({ isForConnections }) => isForConnections);
    if (fault !== null) wire.silence(fault);
  }

  fired(wire: FaultyWire, type: number, path: string): Strike | null {
    const server = wire.server.id;
    const session = this.#sessionByWire.get(wire);
    this.#emit("watch-fired", session, server, { path });
    const target = {
      server,
      sessionId: session?.id ?? 0n,
      op: opByEvent.get(type) ?? null,
      paths: [{ path, isSequential: false }],
      space: this.#spaceOf(wire),
    };
    return this.#strike(target, (each) => each.do === "delay-event");
  }

  released(wire: FaultyWire): void {
    this.#wires.delete(wire);
  }

  left(wire: FaultyWire): void {
    if (wire.destroyed) this.#wires.delete(wire);
    const session = this.#sessionByWire.get(wire);
    if (session?.wire !== wire) return;
    session.wire = null;
    if (this.sessions.has(session.id)) this.#emit("disconnected", session, session.server);
  }

  /** Removes a session that has ended and emits the event, unless it was already removed. */
  #ended(session: WireSession, what: "closed" | "expired"): void {
    if (this.sessions.delete(session.id)) this.#emit(what, session, session.server);
  }

  expired(sessionId: bigint): void {
    const session = this.sessions.get(sessionId);
    if (session !== undefined) this.#ended(session, "expired");
  }

  #emit(
    what: WireEvent["what"],
    session: WireSession | undefined,
    server: number,
    more: { readonly path?: string } = {},
  ): void {
    const id = session === undefined ? {} : { session: formatHex(session.id) };
    this.#host.emit({ what, ...id, server, ...more }, session?.space ?? null);
  }

  // ---- faults ------------------------------------------------------------------------------------------

  /**
   * A connection-level fault immediately affects all matching connections, which counts as a single trigger.
   */
  faultAdded(fault: LiveFault, space: EngineSpace | null): void {
    if (!fault.isForConnections) return;
    const struck: [FaultyWire, Target][] = [];
    for (const wire of this.#wires) {
      const session = this.#sessionByWire.get(wire);
      if (session === undefined || wire.isSilent || (space !== null && session.space !== space)) continue;
      const target = { server: wire.server.id, sessionId: session.id, space: session.space };
      if (fault.fits(target) && fault.draws()) struck.push([wire, target]);
    }
    if (struck.length > 0) fault.takeTime();
    for (const [wire, target] of struck) {
      this.#host.faults.hit(fault, target);
      wire.silence(fault);
    }
  }

  faultLifted(fault: LiveFault): void {
    for (const wire of Array.from(this.#wires)) wire.lifted(fault);
  }
}

/** A session as observed through its client's connections. */
export class WireSession {
  readonly id: bigint;
  /** The generator for this session's random faults. Null if chaos mode is off. */
  readonly draws: SeededDraws | null;
  /** ID of the server that the client last connected to. */
  server: number;
  timeoutMs: number;
  address: string;
  /** Time of the last request, on the session clock. */
  heardMs: number;
  /** Null while the client is not connected. */
  wire: FaultyWire | null = null;
  space: EngineSpace | null = null;

  constructor(id: bigint, server: number, timeoutMs: number, wire: FaultyWire, draws: SeededDraws | null) {
    this.id = id;
    this.server = server;
    this.timeoutMs = timeoutMs;
    this.address = wire.address;
    this.heardMs = 0;
    this.draws = draws;
  }

  /** Whether a connected client is keeping the session alive. */
  get isAttended(): boolean {
    return this.wire !== null && !this.wire.isSilent;
  }
}
