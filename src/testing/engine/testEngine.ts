import { formatHex } from "../../../protocol/longs.ts";
import { embeddingLog } from "../../shell/log/embeddingLog.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Log } from "../../shell/log/log.ts";
import { systemCode } from "../../shell/net/listenRefusal.ts";
import { steadyMs } from "../../node/realTime.ts";
import { Advance } from "./advance.ts";
import { DiskFaults } from "./diskFaults.ts";
import type { EngineOptions, SessionId, SessionInfo, WireEvent } from "./engineTypes.ts";
import { EngineMember, type MemberParts } from "./engineMember.ts";
import { expiryLog, endSessions } from "./sessionExpiry.ts";
import { readSessionId, shown } from "./faultForm.ts";
import { FaultList, type EngineSpace, type FaultHost, type LiveFault } from "./faultList.ts";
import { serversMax } from "./memberConfig.ts";
import type { MemberNet } from "./memberNet.ts";
import { realSessionClock, VirtualSessionClock } from "./stillClocks.ts";
import { until } from "./until.ts";
import { Wires, type WireSession } from "./wires.ts";

/** Starts the servers. Resolves when a write succeeds. Rejects with an ZabraError for a wrong option. */
export async function startEngine(options: EngineOptions = {}): Promise<TestEngine> {
  const { servers = 1 } = options;
  if (!Number.isInteger(servers) || servers < 1 || servers > serversMax)
    throw new ZabraError(`servers is ${servers}`, `write a whole number from 1 to ${serversMax}`);
  const log = await embeddingLog(options.log);
  for (let tries = 1; ; tries++) {
    const ports = await portsOf(options, servers);
    // One server needs no network, and starts sooner without it.
    const net = servers === 1 ? null : new (await import("./memberNet.ts")).MemberNet();
    const engine = new TestEngine(options, ports, net, log);
    try {
      await engine.healAll();
      return engine;
    } catch (error) {
      await engine.stop();
      // Another program has taken a port that was free a moment ago.
      const isTaken = systemCode(error) === "EADDRINUSE";
      if (options.port !== undefined || !isTaken || tries === triesMax) throw error;
    }
  }
}

const triesMax = 5;

/**
 * Returns the port of each server. Several servers know each other's from the start, since they stand in
 * the configuration that clients read. A lone one takes any free port when it starts.
 */
async function portsOf({ port, host }: EngineOptions, servers: number): Promise<readonly number[]> {
  if (port !== undefined) return Array.from({ length: servers }, (_, index) => port + index);
  if (servers === 1) return [0];
  const { freeClientPorts } = await import("./memberNet.ts");
  return freeClientPorts(servers, host ?? "127.0.0.1");
}

/** The servers of a test, and what can be done to them. */
export class TestEngine {
  /** By id, beginning with 1. */
  readonly members: readonly EngineMember[];
  /** Of `EngineOptions.chaos`. */
  readonly seed: string | number | null;
  readonly faults: FaultList;
  readonly #startedMs = steadyMs();
  readonly #listeners = new Set<(event: WireEvent) => void>();
  readonly #servers: number;
  readonly #wires: Wires;
  readonly #disks = new DiskFaults(() => this.faults);
  readonly #virtual: VirtualSessionClock | null;
  readonly #advance: Advance | null;

  /** @param ports Port for clients of each server, or 0 for any free one. */
  constructor(options: EngineOptions, ports: readonly number[], net: MemberNet | null, log: Log) {
    this.seed = options.chaos ?? null;
    this.#virtual = options.clock === "virtual" ? new VirtualSessionClock() : null;
    const clock = this.#virtual ?? realSessionClock;
    this.#servers = ports.length;
    this.faults = this.faultList("/", () => null);
    this.#wires = new Wires({
      seed: this.seed === null ? null : String(this.seed),
      faults: this.faults,
      now: () => clock.now(),
      emit: (event, space) => this.#emit(event, space),
    });
    const parts: MemberParts = {
      options,
      ports,
      log: expiryLog(log, (id) => this.#wires.expired(id)),
      wires: this.#wires,
      disks: this.#disks,
      net,
      clock,
      leads: (server) => this.#emit({ what: "leader", server }),
      served: (member) => this.#served(member),
    };
    this.members = ports.map((_, index) => new EngineMember(index + 1, parts));
    this.#advance = this.#virtual === null ? null : new Advance(this.members, this.#wires, this.#virtual);
  }

  get connectString(): string {
    return this.members.map((member) => member.connectString).join(",");
  }

  /** Milliseconds since the start, as in events and hits. */
  get atMs(): number {
    return Math.floor(steadyMs() - this.#startedMs);
  }

  /** Returns a new list of faults, which strike the clients of one space, or with null all clients. */
  faultList(root: string, spaceOf: () => EngineSpace | null): FaultList {
    const host: FaultHost = {
      emit: (event, space) => this.#emit(event, space),
      added: (fault) => this.#wires.faultAdded(fault, spaceOf()),
      lifted: (fault) => this.#lifted(fault),
    };
    return new FaultList(String(this.seed ?? ""), this.#servers, host, root);
  }

  #emit(event: Omit<WireEvent, "atMs">, space: EngineSpace | null = null): number {
    const { atMs } = this;
    // After a spread with a further key, V8 keeps a hidden class for each event.
    const timed = Object.assign({}, event, { atMs });
    for (const listener of this.#listeners) listener(timed);
    space?.hear(timed);
    return atMs;
  }

  /** Calls `listener` for each event, until the returned function is called. */
  listen(listener: (event: WireEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  // ---- sessions ----------------------------------------------------------------------------------------

  // With a space, each of these acts knows the sessions of that space alone.

  /** Describes all sessions, or the one with an id if it has not ended. */
  sessions(id: SessionId = "all", space: EngineSpace | null = null): SessionInfo[] {
    return this.#find(id, space)
      .filter((session) => session.wire !== null || this.#isAlive(session.id))
      .map((session) => this.#describe(session));
  }

  /** Whether a session without a client goes on. Without a leader nobody can end it. */
  #isAlive(id: bigint): boolean {
    const leader = this.members.find(({ isLeader }) => isLeader)?.core ?? null;
    if (leader === null || leader.timeouts.has(id)) return true;
    return this.members.some(({ core }) => core?.localSessions?.get(id) !== undefined);
  }

  #describe({ id, server, wire, address, timeoutMs, heardMs }: WireSession): SessionInfo {
    const own = this.members[server - 1].core;
    const connection = own?.sessions.get(id)?.connection ?? null;
    const { tree } = own ?? this.members.find(({ core }) => core !== null)?.core ?? { tree: null };
    const nowMs = this.#virtual?.now() ?? steadyMs();
    return {
      id: formatHex(id),
      server,
      connected: wire !== null,
      address,
      timeoutMs,
      silentMs: Math.floor(nowMs - heardMs),
      watches:
        own === null || connection === null
          ? 0
          : own.watches.data.countOf(connection) + own.watches.child.countOf(connection),
      ephemerals: tree?.ephemeralsOf(id) ?? [],
    };
  }

  /** Ends a session, or with `all` each, as after its timeout. Resolves when all members have applied it. */
  async expire(id: SessionId, space: EngineSpace | null = null): Promise<void> {
    const ids = this.#sessionsOf(id, space).map((session) => session.id);
    if (ids.length === 0) return;
    await endSessions(this.members, ids);
    for (const each of ids) this.#wires.expired(each);
  }

  /** Cuts the connection of a session, or with `all` each. The sessions live on. */
  async disconnect(id: SessionId, space: EngineSpace | null = null): Promise<void> {
    for (const { wire } of this.#sessionsOf(id, space)) wire?.cut();
  }

  /** Cuts the connections of a space, also those that have no session yet, and ends its sessions. */
  async vacate(space: EngineSpace): Promise<void> {
    this.#wires.cutAll(space);
    await this.expire("all", space);
  }

  #find(id: SessionId, space: EngineSpace | null): WireSession[] {
    const { sessions } = this.#wires;
    const isOurs = (session: WireSession): boolean => space === null || session.space === space;
    if (id === "all") return [...sessions.values()].filter(isOurs);
    const named = readSessionId(id).flatMap((each) => sessions.get(each) ?? []);
    return named.filter(isOurs).slice(0, 1);
  }

  /** Throws a ZabraError that names the sessions there are, if none has the id. */
  #sessionsOf(id: SessionId, space: EngineSpace | null): WireSession[] {
    const found = this.#find(id, space);
    if (id === "all" || found.length > 0) return found;
    const known = this.#find("all", space).map((session) => formatHex(session.id));
    const name = typeof id === "string" ? id : formatHex(readSessionId(id)[0]);
    throw new ZabraError(
      `there is no session ${name}${space === null ? "" : " in this space"}`,
      known.length === 0 ? "no client has one" : `write all or one of ${known.join(", ")}`,
    );
  }

  /** Lets time pass on the virtual clock. Resolves when everything that was due has happened. */
  async advance(wanted: number): Promise<void> {
    if (this.#advance === null)
      throw new ZabraError(
        "the clock is real, and passes by itself",
        `start with clock "virtual" to advance it`,
      );
    const ms = typeof wanted === "string" && wanted !== "" ? Number(wanted) : wanted;
    if (!Number.isFinite(ms) || ms < 0)
      throw new ZabraError(
        `ms is ${shown(wanted)}`,
        "write how many milliseconds are to pass, such as 30000",
      );
    await this.#advance.by(Math.floor(ms));
  }

  // ---- servers -----------------------------------------------------------------------------------------

  /** Brings back stopped, paused and isolated members. */
  async healAll(): Promise<void> {
    for (const member of this.members) {
      member.rejoin();
      member.resume();
    }
    await Promise.all(this.members.map((member) => member.start()));
    // The first ones had no quorum yet.
    await Promise.all(this.members.map((member) => this.#served(member)));
  }

  async #served(member: EngineMember): Promise<void> {
    const { length } = this.members;
    const hasQuorum = (): boolean => this.members.filter(({ isInTouch }) => isInTouch).length * 2 > length;
    await until(() => member.isServing || !member.isInTouch || !hasQuorum());
  }

  async #lifted(fault: LiveFault): Promise<void> {
    this.#wires.faultLifted(fault);
    const ended = this.#disks.lifted(fault);
    await Promise.all(ended.map((server) => this.members[server - 1].start()));
  }

  async stop(): Promise<void> {
    await this.faults.liftAll();
    await Promise.all(this.members.map((member) => member.stop()));
  }
}
