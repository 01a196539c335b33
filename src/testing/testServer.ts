import { checkOptions, flag } from "../core/optionKinds.ts";
import { ZabraError } from "../core/zabraError.ts";
import type { ActiveFault, FaultHit, SessionId, SessionInfo } from "./engine/engineTypes.ts";
import type { EngineMember } from "./engine/engineMember.ts";
import { shown } from "./engine/faultForm.ts";
import type { Parting } from "./engine/memberNet.ts";
import type { TestEngine } from "./engine/testEngine.ts";
import { SuperClient } from "./znodes/superClient.ts";
import { Timeline, type TestEvent } from "./timeline.ts";
import { TestTree } from "./znodes/testTree.ts";
import { TreeCounters } from "./znodes/treeCounters.ts";
import type { TreeEntry, TreeForm } from "./znodes/treeForm.ts";

/** A fault of requests, connections or disks. */
export interface FaultOrder {
  readonly do: string;
  readonly on?: {
    readonly op?: string;
    readonly path?: string;
    readonly session?: SessionId;
    readonly server?: number;
  };
  readonly ms?: number;
  readonly code?: string | number;
  readonly times?: number;
  readonly share?: number;
}

/** A fault that was added. */
export interface TestFault {
  readonly id: string;
  /** The requests that it has struck so far. */
  readonly hits: readonly FaultHit[];
  lift(): Promise<void>;
}

/** How servers are cut from each other. */
export interface CutOptions {
  /**
   * Packets vanish and connections stay, as in a real partition. The servers notice it only after `syncLimit`
   * ticks, two seconds by default, and serve their clients until then. Without it, connections end at once.
   */
  readonly silent?: boolean;
}

/** One server of the ensemble. */
export interface TestServerMember {
  readonly id: number;
  readonly connectString: string;
  readonly isServing: boolean;
  readonly isLeader: boolean;
  /** Stops it. Its log and snapshots stay in memory. */
  stop(): Promise<void>;
  start(): Promise<void>;
  /** Lets it stand still, as SIGSTOP does, until `resume`. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Cuts it from the others, not from its clients, until `rejoin`. */
  isolate(options?: CutOptions): Promise<void>;
  /** Cuts the one line to the server with the id `other`, until one of the two does `rejoin`. */
  cut(other: number, options?: CutOptions): Promise<void>;
  /** Ends its isolation, and mends each of its lines that is cut. */
  rejoin(): Promise<void>;
}

/** An open port. */
interface Control {
  readonly url: string;
  close(): Promise<void>;
}

/** A running test server. The control over HTTP has the same acts under the same names. */
export class TestServer {
  /** For clients: host:port of each server. */
  readonly connectString: string;
  readonly #engine: TestEngine;
  readonly #control: Control;
  readonly #console: Control | null;
  readonly #client: SuperClient;
  readonly #tree: TestTree;
  readonly #timeline = new Timeline();
  #stopped: Promise<void> | null = null;

  /**
   * @internal
   * @param console Null if the servers have none.
   * @param requestBytesMax The servers' jute.maxbuffer.
   */
  constructor(engine: TestEngine, control: Control, console: Control | null, requestBytesMax: number) {
    this.#console = console;
    this.#engine = engine;
    this.#control = control;
    this.connectString = engine.connectString;
    this.#client = new SuperClient(engine.members);
    const counters = new TreeCounters();
    this.#tree = new TestTree(this.#client, counters, requestBytesMax);
    // The first leader was elected before anybody could listen.
    for (const { id, isLeader } of engine.members)
      if (isLeader && engine.members.length > 1)
        this.#timeline.add({ what: "leader", server: id, atMs: engine.atMs });
    engine.listen((event) => this.#timeline.add(event));
    const nowMs = (): number => engine.atMs;
    for (const member of engine.members)
      member.eachRole(({ tree }) =>
        this.#timeline.watch(tree, nowMs, (path) => counters.changed(tree, path)),
      );
  }

  /** URL of the control over HTTP. */
  get control(): string {
    return this.#control.url;
  }

  /** URL of the console. Null without the option `console`. */
  get console(): string | null {
    return this.#console === null ? null : `${this.#console.url}/`;
  }

  /** The seed of the random faults, or null. */
  get seed(): string | number | null {
    return this.#engine.seed;
  }

  get servers(): readonly TestServerMember[] {
    return this.#engine.members.map((member) => this.server(member.id));
  }

  /** Returns one of the servers. The first one has the id 1. */
  server(id: number): TestServerMember {
    return memberOf(this.#member(id), (other) => this.#member(other));
  }

  #member(id: number): EngineMember {
    const { members } = this.#engine;
    const member = members.find((each) => each.id === Number(id));
    if (member === undefined)
      throw new ZabraError(
        `there is no server ${id}, only ${members.map((each) => each.id).join(", ")}`,
        "",
        { code: "NOT_FOUND" },
      );
    return member;
  }

  // ---- sessions and faults -----------------------------------------------------------------------------

  async sessions(): Promise<readonly SessionInfo[]> {
    return this.#engine.sessions();
  }

  /** Ends a session now, as after its timeout. `all` ends each. */
  expire(id: SessionId): Promise<void> {
    return this.#engine.expire(id);
  }

  /** Cuts the connection of a session, which lives on. `all` cuts each. */
  disconnect(id: SessionId): Promise<void> {
    return this.#engine.disconnect(id);
  }

  /** Adds a fault. Rejects with an Error that says what to write instead. */
  async fault(order: FaultOrder): Promise<TestFault> {
    return this.#engine.faults.add(order);
  }

  /** The faults that were not lifted, used-up ones too. */
  async faults(): Promise<readonly ActiveFault[]> {
    return this.#engine.faults.list();
  }

  /** Lifts one fault, or all. */
  liftFault(id?: string): Promise<void> {
    const { faults } = this.#engine;
    return id === undefined ? faults.liftAll() : faults.lift(String(id));
  }

  /** Lets `ms` pass on the virtual clock. Resolves when all that was due has happened. */
  advance(ms: number): Promise<void> {
    return this.#engine.advance(ms);
  }

  // ---- znodes ------------------------------------------------------------------------------------------

  /** Reads data and owners of all znodes below a path, but for /zookeeper. `checkpoint` keeps the rest. */
  tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#tree.read(path);
  }

  /** Creates znodes with an open ACL, or sets them, and creates the parents that are missing. */
  load(tree: TreeForm): Promise<void> {
    return this.#tree.load(tree);
  }

  /**
   * Makes room for the next test: lifts all faults, brings all servers back, and deletes all znodes and
   * quotas. Clients stay connected.
   */
  async reset(): Promise<void> {
    await this.#engine.faults.liftAll();
    await this.#engine.healAll();
    await this.#tree.reset();
  }

  /** Keeps the present znodes. Resolves with the id that `rollback` takes. */
  checkpoint(): Promise<string> {
    return this.#tree.checkpoint();
  }

  /**
   * Brings names, data and ACLs back by ordinary transactions. Clients stay connected, and hear of what
   * differed. Ephemeral znodes of ended sessions stay away.
   */
  rollback(id: string): Promise<void> {
    return this.#tree.rollback(String(id));
  }

  // ---- timeline ----------------------------------------------------------------------------------------

  /** Returns what has happened, in its order, from the event after number `since`. */
  async events(since = 0): Promise<TestEvent[]> {
    const number = Number(since);
    if (!Number.isInteger(number) || number < 0)
      throw new ZabraError(`since is ${shown(since)}`, "write the number of an event, or 0 for all");
    return this.#timeline.since(number);
  }

  /** Stops the servers and forgets their data. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#client.close();
    await Promise.all([this.#control.close(), this.#console?.close(), this.#engine.stop()]);
  }

  /** For `await using server = await startTestServer()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

function partingOf(act: string, options: CutOptions | undefined): Parting {
  checkOptions(act, options, { silent: flag });
  return options?.silent === true ? "silent" : "closed";
}

function memberOf(member: EngineMember, find: (id: number) => EngineMember): TestServerMember {
  return {
    id: member.id,
    connectString: member.connectString,
    get isServing() {
      return member.isServing;
    },
    get isLeader() {
      return member.isLeader;
    },
    stop: () => member.stop(),
    start: () => member.start(),
    pause: async () => member.pause(),
    resume: async () => member.resume(),
    isolate: async (options) => member.isolate(partingOf("isolate", options)),
    cut: async (other, options) => {
      const { id } = find(other);
      if (id === member.id)
        throw new ZabraError(`server ${id} has no line to itself`, "write the id of another one", {
          code: "BAD_REQUEST",
        });
      member.cut(id, partingOf("cut", options));
    },
    rejoin: async () => member.rejoin(),
  };
}
