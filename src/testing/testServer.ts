import { checkOptions, flag } from "../core/optionKinds.ts";
import { ZabraError } from "../core/zabraError.ts";
import type { EngineMember } from "./engine/engineMember.ts";
import type { Parting } from "./engine/memberNet.ts";
import type { TestEngine } from "./engine/testEngine.ts";
import type { SpaceList, SharedParts } from "./spaceList.ts";
import { TestActs } from "./testActs.ts";
import type { TestSpace } from "./testSpace.ts";
import { Timeline } from "./timeline.ts";
import { SuperClient } from "./znodes/superClient.ts";
import { TestTree } from "./znodes/testTree.ts";
import { TreeCounters } from "./znodes/treeCounters.ts";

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
  /** @internal For the buttons of `zabra dev`. */
  readonly state: EngineMember["state"];
  /** @internal For the buttons of `zabra dev`. */
  isCutFrom(other: number): boolean;
}

/** An open port. */
interface Control {
  readonly url: string;
  close(): Promise<void>;
}

/** A running test server. The control over HTTP has the same acts under the same names. */
export class TestServer extends TestActs {
  /** For clients: host:port of each server. */
  readonly connectString: string;
  readonly #engine: TestEngine;
  readonly #control: Control;
  readonly #console: Control | null;
  readonly #shared: Omit<SharedParts, "control">;
  readonly #tree: TestTree;
  /** Null before the first space. */
  #spaces: SpaceList | null = null;
  #stopped: Promise<void> | null = null;

  /**
   * @internal
   * @param console Null if the servers have none.
   * @param requestBytesMax The servers' jute.maxbuffer.
   */
  constructor(engine: TestEngine, control: Control, console: Control | null, requestBytesMax: number) {
    const client = new SuperClient(engine.members);
    const counters = new TreeCounters();
    const timeline = new Timeline();
    const testTree = new TestTree(client, counters, requestBytesMax);
    super(() => ({ engine, space: null, faults: engine.faults, tree: testTree, timeline }));
    this.#console = console;
    this.#engine = engine;
    this.#control = control;
    this.connectString = engine.connectString;
    this.#shared = { engine, client, requestBytesMax };
    this.#tree = testTree;
    // The first leader was elected before anybody could listen.
    for (const { id, isLeader } of engine.members)
      if (isLeader && engine.members.length > 1)
        timeline.add({ what: "leader", server: id, atMs: engine.atMs });
    engine.listen((event) => timeline.add(event));
    const nowMs = (): number => engine.atMs;
    for (const member of engine.members)
      member.eachRole(({ tree }) =>
        timeline.watch(tree, nowMs, (change) => {
          counters.changed(tree, change.path);
          this.#spaces?.changed(tree, change);
        }),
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

  /** Lets `ms` pass on the virtual clock. Resolves when all that was due has happened. */
  advance(ms: number): Promise<void> {
    return this.#engine.advance(ms);
  }

  /**
   * Makes room for the next test: lifts all faults, brings all servers back, and deletes all znodes and
   * quotas. Clients stay connected. The spaces stay, too, without their znodes and faults.
   */
  async reset(): Promise<void> {
    await this.#engine.faults.liftAll();
    await this.#engine.healAll();
    await this.#tree.reset();
    await Promise.all(this.spaces.map((space) => space.reset()));
  }

  /** Brings the znodes of a checkpoint back, those of the spaces too. Later spaces keep their roots. */
  override async rollback(id: string): Promise<void> {
    await super.rollback(id);
    await Promise.all(this.spaces.map((space) => space.keepRoot()));
  }

  /**
   * Makes a space: a root of its own for tests that run beside others on this server. Its acts concern its
   * own clients and znodes alone. Rejects if there are 1000 spaces that nobody has removed.
   */
  async space(): Promise<TestSpace> {
    const { SpaceList } = await import("./spaceList.ts");
    this.#spaces ??= new SpaceList({ ...this.#shared, control: this.control });
    return this.#spaces.add();
  }

  /** The spaces that are not removed. */
  get spaces(): readonly TestSpace[] {
    return this.#spaces?.all ?? [];
  }

  /** Stops the servers and forgets their data. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#shared.client.close();
    await this.#spaces?.close();
    await Promise.all([this.#control.close(), this.#console?.close(), this.#engine.stop()]);
  }

  /** For `await using server = await startTestServer()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** @internal Throws a TypeError for other options. */
export function partingOf(act: string, options: CutOptions | undefined): Parting {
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
    get state() {
      return member.state;
    },
    isCutFrom: (other) => member.isCutFrom(other),
  };
}
