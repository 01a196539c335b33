import { booleanRule, checkOptions } from "../util/optionValidation.ts";
import { ZabraError } from "../util/zabraError.ts";
import type { ClusterMember } from "./cluster/clusterMember.ts";
import type { PartitionMode } from "./cluster/memberNetwork.ts";
import type { TestCluster } from "./cluster/testCluster.ts";
import type { FaultControllerPort } from "./consoleFaults/controllerPort.ts";
import { Timeline } from "./events.ts";
import type { SpaceRegistry, SpaceRegistryDeps, TestSpace } from "./spaces.ts";
import { TestOperations } from "./testOperations.ts";
import { SuperuserClient } from "./znodes/superuserClient.ts";
import { TestTree, TreeCounters } from "./znodes/testTree.ts";

/** Options for partitioning servers from each other. */
export interface PartitionOptions {
  /**
   * If true, packets are dropped but connections stay open, as in a real network partition. The servers
   * detect the partition only after `syncLimit` ticks (two seconds by default), and keep serving their
   * clients until then. Otherwise, connections are closed immediately.
   */
  readonly silent?: boolean;
}

/** A handle for stopping, pausing or partitioning one server of the test ensemble. */
export interface TestServerMember {
  /** The server ID, starting at 1. */
  readonly id: number;
  /** The host:port of this server only. */
  readonly connectString: string;
  /** Whether the server is serving clients. */
  readonly isServing: boolean;
  /** Whether the server is the leader. */
  readonly isLeader: boolean;
  /** Stops the server. Its transaction log and snapshots are retained in memory. */
  stop(): Promise<void>;
  /** Restarts a stopped server with its retained data. */
  start(): Promise<void>;
  /** Pauses the server as SIGSTOP would, until `resume` is called. */
  pause(): Promise<void>;
  /** Resumes a paused server. */
  resume(): Promise<void>;
  /** Partitions the server from the other servers, but not from its clients, until `rejoin` is called. */
  isolate(options?: PartitionOptions): Promise<void>;
  /** Partitions this server from the server with the given ID, until `rejoin` is called on either server. */
  cut(otherId: number, options?: PartitionOptions): Promise<void>;
  /**
   * Ends this server's isolation, and heals every `cut` between this server and another server. If another
   * server is isolated, it stays partitioned from this server until you call `rejoin` on that server.
   */
  rejoin(): Promise<void>;
  /** @internal Used by the console's fault injection buttons in `zabra dev`. */
  readonly state: ClusterMember["state"];
  /** @internal Used by the console's fault injection buttons in `zabra dev`. */
  isPartitionedFrom(otherId: number): boolean;
}

/** A listening HTTP port. */
interface HttpEndpoint {
  readonly url: string;
  close(): Promise<void>;
}

/** A running test server. The HTTP control API exposes the same operations under the same names. */
export class TestServer extends TestOperations {
  /** The connect string for clients, with the host:port of each server. */
  readonly connectString: string;
  readonly #cluster: TestCluster;
  readonly #controlEndpoint: HttpEndpoint;
  readonly #consoleEndpoint: HttpEndpoint | null;
  readonly #spaceDeps: Omit<SpaceRegistryDeps, "controlUrl">;
  readonly #tree: TestTree;
  /** Null until the first space is created. */
  #spaceRegistry: SpaceRegistry | null = null;
  #stopPromise: Promise<void> | null = null;

  /**
   * @internal
   * @param consoleEndpoint The console's port, or null if the console is disabled.
   * @param maxRequestBytes The servers' jute.maxbuffer setting.
   */
  constructor(
    cluster: TestCluster,
    controlEndpoint: HttpEndpoint,
    consoleEndpoint: HttpEndpoint | null,
    maxRequestBytes: number,
  ) {
    const client = new SuperuserClient(cluster.members);
    const counters = new TreeCounters();
    const timeline = new Timeline();
    const testTree = new TestTree(client, counters, maxRequestBytes);
    super(() => ({ cluster, space: null, faults: cluster.faults, tree: testTree, timeline }));
    this.#consoleEndpoint = consoleEndpoint;
    this.#cluster = cluster;
    this.#controlEndpoint = controlEndpoint;
    this.connectString = cluster.connectString;
    this.#spaceDeps = { cluster, client, maxRequestBytes };
    this.#tree = testTree;
    // The first leader was elected before any listener was registered, so add its event manually.
    for (const { id, isLeader } of cluster.members)
      if (isLeader && cluster.members.length > 1)
        timeline.add({ what: "leader", server: id, atMs: cluster.elapsedMs });
    cluster.subscribe((event) => timeline.add(event));
    const nowMs = (): number => cluster.elapsedMs;
    for (const member of cluster.members)
      member.onEachRole(({ tree }) =>
        timeline.watch(tree, nowMs, (change) => {
          counters.onTreeChange(tree, change.path);
          this.#spaceRegistry?.onTreeChange(tree, change);
        }),
      );
  }

  /** @internal Enables the console's fault injection buttons. Call this before opening the console. */
  setFaultController(controller: FaultControllerPort): void {
    this.#cluster.faultController = controller;
  }

  /** URL of the HTTP control API. */
  get control(): string {
    return this.#controlEndpoint.url;
  }

  /** URL of the console, or null if the `console` option is not set. */
  get console(): string | null {
    return this.#consoleEndpoint === null ? null : `${this.#consoleEndpoint.url}/`;
  }

  /** The seed for random fault injection, or null if it is disabled. */
  get seed(): string | number | null {
    return this.#cluster.seed;
  }

  /** Handles for all servers, in ID order. */
  get servers(): readonly TestServerMember[] {
    return this.#cluster.members.map((member) => this.server(member.id));
  }

  /** Returns the server with the given ID. IDs start at 1. */
  server(id: number): TestServerMember {
    return createMemberHandle(this.#getMember(id), (otherId) => this.#getMember(otherId));
  }

  #getMember(id: number): ClusterMember {
    const { members } = this.#cluster;
    const member = members.find((candidate) => candidate.id === Number(id));
    if (member === undefined)
      throw new ZabraError(
        `unknown server ${id}; valid IDs are ${members.map((candidate) => candidate.id).join(", ")}`,
        "",
        { code: "NOT_FOUND" },
      );
    return member;
  }

  /**
   * Advances the virtual clock by `ms`. Resolves when all expirations due in that period have been processed.
   * Requires the option `clock: "virtual"`.
   */
  advance(ms: number): Promise<void> {
    return this.#cluster.advance(ms);
  }

  /**
   * Resets the state for the next test: clears all faults, brings all servers back online, and deletes all
   * znodes and quotas. Clients stay connected. Spaces remain usable, but their znodes and faults are removed.
   */
  async reset(): Promise<void> {
    await this.#cluster.faults.clearAll();
    await this.#cluster.healAll();
    await this.#tree.reset();
    await Promise.all(this.spaces.map((space) => space.reset()));
  }

  /**
   * Restores the znodes of a checkpoint, including those in spaces. Spaces created after the checkpoint keep
   * their root znodes.
   */
  override async rollback(id: string): Promise<void> {
    await super.rollback(id);
    await Promise.all(this.spaces.map((space) => space.ensureRoot()));
  }

  /**
   * Creates a space: an isolated root znode for tests that run concurrently with other tests on this server.
   * A space's operations affect only its own clients and znodes. Rejects if 1000 spaces already exist.
   */
  async space(): Promise<TestSpace> {
    const { SpaceRegistry } = await import("./spaces.ts");
    this.#spaceRegistry ??= new SpaceRegistry({ ...this.#spaceDeps, controlUrl: this.control });
    return this.#spaceRegistry.add();
  }

  /** The spaces that have not been removed. */
  get spaces(): readonly TestSpace[] {
    return this.#spaceRegistry?.spaces ?? [];
  }

  /** Stops the servers and discards their data. */
  stop(): Promise<void> {
    return (this.#stopPromise ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#spaceDeps.client.close();
    await this.#spaceRegistry?.close();
    await Promise.all([this.#controlEndpoint.close(), this.#consoleEndpoint?.close(), this.#cluster.stop()]);
  }

  /** Supports `await using server = await startTestServer()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** @internal Returns the partition mode for the given options. Throws a TypeError if they are invalid. */
export function getPartitionMode(operation: string, options: PartitionOptions | undefined): PartitionMode {
  checkOptions(operation, options, { silent: booleanRule });
  return options?.silent === true ? "silent" : "closed";
}

function createMemberHandle(
  member: ClusterMember,
  getMember: (id: number) => ClusterMember,
): TestServerMember {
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
    isolate: async (options) => member.isolate(getPartitionMode("isolate", options)),
    cut: async (otherId, options) => {
      const { id } = getMember(otherId);
      if (id === member.id)
        throw new ZabraError(`cannot partition server ${id} from itself`, "pass the ID of another server", {
          code: "BAD_REQUEST",
        });
      member.partition(id, getPartitionMode("cut", options));
    },
    rejoin: async () => member.rejoin(),
    get state() {
      return member.state;
    },
    isPartitionedFrom: (otherId) => member.isPartitionedFrom(otherId),
  };
}
