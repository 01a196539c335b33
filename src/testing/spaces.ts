import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import type { Tree } from "../core/tree/tree.ts";
import { toListenHost } from "../server/config/hostNames.ts";
import { formatJavaAddress } from "../server/net/addresses.ts";
import { getErrorMessage } from "../util/errorInspection.ts";
import { ZabraError } from "../util/zabraError.ts";
import { withClientPath } from "./cluster/chroot.ts";
import type { ClusterMember } from "./cluster/clusterMember.ts";
import { createSharedResourceError, type ClusterSpace, type FaultRegistry } from "./cluster/faults.ts";
import type { TestCluster } from "./cluster/testCluster.ts";
import type { ConnectionEvent } from "./cluster/types.ts";
import { Timeline, type TreeChange } from "./events.ts";
import { TestOperations, type TestContext } from "./testOperations.ts";
import type { SuperuserClient } from "./znodes/superuserClient.ts";
import { TestTree, TreeCounters } from "./znodes/testTree.ts";

/** @internal The dependencies of a `TestSpace`. */
export interface SpaceDeps {
  readonly id: string;
  readonly root: string;
  readonly connectString: string;
  readonly control: string;
  /** Returns the space's state. Throws if the space has been removed. */
  readonly getContext: () => TestContext;
  readonly remove: () => Promise<void>;
}

/**
 * An isolated part of a test server, for tests that run concurrently. A space consists of a root znode and
 * the clients that use its `connectString`. Its operations affect only those clients and znodes, and use
 * paths relative to the root, as the clients do.
 */
export class TestSpace extends TestOperations {
  /** Unique ID of the space. IDs are never reused, but root paths may be. */
  readonly id: string;
  /**
   * The connect string for clients, with the space's dedicated ports and its chroot, such as
   * 127.0.0.1:40003/space-1.
   */
  readonly connectString: string;
  /**
   * The absolute path of the space's root znode, such as /space-1. A client without chroot support must add
   * this prefix to its paths.
   */
  readonly root: string;
  /** Base URL of this space's operations in the HTTP control API. */
  readonly control: string;
  readonly #deps: SpaceDeps;

  /** @internal */
  constructor(deps: SpaceDeps) {
    super(deps.getContext);
    this.#deps = deps;
    this.id = deps.id;
    this.connectString = deps.connectString;
    this.root = deps.root;
    this.control = deps.control;
  }

  /**
   * Resets the space for the next test by clearing its faults and deleting its znodes. Its clients stay
   * connected.
   */
  async reset(): Promise<void> {
    const { faults, tree } = this.#deps.getContext();
    await faults.clearAll();
    await tree.reset();
  }

  /** @internal Recreates the root znode if it was deleted. */
  async ensureRoot(): Promise<void> {
    await this.#deps.getContext().tree.createRoot();
  }

  /** Always rejects, because all spaces share the server's clock. */
  async advance(_ms: number): Promise<never> {
    throw createSharedResourceError("advance() cannot be limited to one space because it changes the clock");
  }

  /** Always throws, because stopping, pausing or isolating a server would affect all spaces. */
  server(_id: number): never {
    throw createSharedResourceError(
      "this operation cannot be limited to one space because it affects the servers",
    );
  }

  /**
   * Closes the space's ports, ends its sessions and deletes its root znode. Safe to call more than once, and
   * after the server has stopped.
   */
  remove(): Promise<void> {
    return this.#deps.remove();
  }

  /** Supports `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}

/**
 * Maximum number of retired ports to remember. The ports of a removed `TestSpace` are retired instead of
 * reused, because a client that was never closed keeps reconnecting to its old port and would join another
 * space.
 */
const maxRetiredPorts = 1000;
const retiredPorts = new Set<number>();

/**
 * The ports of a `TestSpace`, one per server. The port identifies a client's space, because clients do not
 * send their chroot to the server and pings have no path.
 */
class SpacePorts {
  readonly #space: ClusterSpace;
  readonly #listeners: Server[] = [];

  constructor(space: ClusterSpace) {
    this.#space = space;
  }

  /**
   * Opens the ports and resolves with a comma-separated list of host:port addresses. If this rejects, call
   * `close` to release the ports that were opened.
   */
  async open(members: readonly ClusterMember[]): Promise<string> {
    const addresses: string[] = [];
    for (const member of members) {
      const port = await this.#listen(member).catch((error: unknown) => {
        const reason = `cannot open a port for the space: ${getErrorMessage(error)}`;
        throw new ZabraError(reason, "remove unused spaces to free their ports", {
          code: "FAILED",
          cause: error,
        });
      });
      addresses.push(member.connectString.replace(/\d+$/, String(port)));
    }
    return addresses.join(",");
  }

  async #listen(member: ClusterMember): Promise<number> {
    const discardedListeners: Server[] = [];
    try {
      for (;;) {
        const listener = createServer({ noDelay: true }, (socket) => this.#accept(member, socket));
        // Unref the listener, so that only the server's own port keeps the process alive.
        listener.listen({ port: 0, host: toListenHost(member.host) ?? undefined, exclusive: true }).unref();
        await once(listener, "listening");
        // Ignore accept errors, which affect only a single connection.
        listener.on("error", () => undefined);
        const port = getPort(listener);
        (retiredPorts.has(port) ? discardedListeners : this.#listeners).push(listener);
        if (!retiredPorts.has(port)) return port;
      }
    } finally {
      for (const listener of discardedListeners) listener.close();
    }
  }

  #accept(member: ClusterMember, socket: Socket): void {
    const remoteAddress = formatJavaAddress(socket.remoteAddress);
    if (remoteAddress === null) return void socket.destroy();
    const origin = { remoteAddress, remotePort: socket.remotePort ?? 0, secure: false, authIds: [] };
    member.acceptClient({ socket, secure: false, origin }, this.#space);
  }

  /** Stops accepting clients. Existing connections stay open. */
  close(): void {
    for (const listener of this.#listeners.splice(0)) {
      retiredPorts.add(getPort(listener));
      listener.close();
    }
    for (const oldestPort of retiredPorts) {
      if (retiredPorts.size <= maxRetiredPorts) break;
      retiredPorts.delete(oldestPort);
    }
  }
}

function getPort(listener: Server): number {
  const address = listener.address();
  return typeof address === "object" ? (address?.port ?? 0) : 0;
}

/** Maximum number of concurrent spaces. Each space opens one port per server. */
const maxSpaces = 1000;

/** State shared by all spaces (see `TestSpace`) of a test server. */
export interface SpaceRegistryDeps {
  readonly cluster: TestCluster;
  readonly client: SuperuserClient;
  /** The servers' jute.maxbuffer setting. */
  readonly maxRequestBytes: number;
  /** URL of the control API. */
  readonly controlUrl: string;
}

/**
 * The state of one space. Nothing references this object after the space is removed, so all of the state is
 * garbage collected together.
 */
class SpaceState implements ClusterSpace, TestContext {
  readonly root: string;
  readonly cluster: TestCluster;
  readonly space = this;
  readonly faults: FaultRegistry;
  readonly tree: TestTree;
  readonly timeline = new Timeline();
  readonly counters = new TreeCounters();
  readonly ports = new SpacePorts(this);
  sessionCount = 0;
  /** The handle returned to tests. Null before the space is ready and after its removal has started. */
  handle: TestSpace | null = null;

  constructor(root: string, { cluster, client, maxRequestBytes }: SpaceRegistryDeps) {
    this.root = root;
    this.cluster = cluster;
    this.faults = cluster.createFaultRegistry(root, () => this);
    const hasSession = (id: bigint): boolean => cluster.listSessions(id, this).length > 0;
    this.tree = new TestTree(client, this.counters, maxRequestBytes, root, hasSession);
  }

  onEvent(event: ConnectionEvent | TreeChange): void {
    this.timeline.add(withClientPath(this.root, event));
  }
}

/** Manages the spaces (see `TestSpace`) of a test server, from creation to removal. */
export class SpaceRegistry {
  readonly #deps: SpaceRegistryDeps;
  readonly #spacesByRoot = new Map<string, SpaceState>();
  #lastSpaceId = 0;
  #isClosed = false;

  constructor(deps: SpaceRegistryDeps) {
    this.#deps = deps;
  }

  get spaces(): TestSpace[] {
    return [...this.#spacesByRoot.values()].flatMap(({ handle }) => handle ?? []);
  }

  /**
   * Creates a space at the first unused `/space-N` path. Paths are reused to bound memory, because the server
   * retains metrics for every top-level znode that has ever existed.
   */
  async add(): Promise<TestSpace> {
    for (let index = 1; ; index++) {
      if (this.#spacesByRoot.size >= maxSpaces)
        throw new ZabraError(
          `too many spaces (limit ${maxSpaces})`,
          "remove each space when its tests finish",
          {
            code: "CONFLICT",
          },
        );
      const root = `/space-${index}`;
      if (this.#spacesByRoot.has(root)) continue;
      const space = new SpaceState(root, this.#deps);
      this.#spacesByRoot.set(root, space);
      try {
        const addresses = await space.ports.open(space.cluster.members);
        // `createRoot` returns false if a test already created a znode with this name; try the next name.
        if (await space.tree.createRoot()) return (space.handle = this.#createHandle(space, addresses));
      } finally {
        if (space.handle === null) this.#releaseRoot(space);
      }
    }
  }

  #createHandle(space: SpaceState, addresses: string): TestSpace {
    const id = String(++this.#lastSpaceId);
    let removalPromise: Promise<void> | null = null;
    return new TestSpace({
      id,
      root: space.root,
      connectString: addresses + space.root,
      control: `${this.#deps.controlUrl}/spaces/${id}`,
      getContext: () => {
        if (removalPromise === null) return space;
        throw new ZabraError(`space ${id} has been removed`, "create a new space", { code: "NOT_FOUND" });
      },
      remove: () => (removalPromise ??= this.#remove(space)),
    });
  }

  async #remove(space: SpaceState): Promise<void> {
    space.handle = null;
    space.ports.close();
    try {
      await space.faults.clearAll();
      if (this.#isClosed) return;
      await space.cluster.evictSpace(space);
      await space.tree.deleteRoot();
    } catch (error) {
      // Ignore the error if the server has stopped in the meantime, which discards all data anyway.
      if (!this.#isClosed) throw error;
    } finally {
      this.#releaseRoot(space);
    }
  }

  /** Frees the space's root for reuse. */
  #releaseRoot(space: SpaceState): void {
    space.ports.close();
    this.#spacesByRoot.delete(space.root);
  }

  /** Notifies the space that contains the changed znode, if that space is ready. */
  onTreeChange(tree: Tree, change: TreeChange): void {
    const { path } = change;
    const end = path.indexOf("/", 1);
    const space = this.#spacesByRoot.get(end === -1 ? path : path.slice(0, end));
    if (space === undefined || space.handle === null) return;
    space.counters.onTreeChange(tree, path);
    space.onEvent(change);
  }

  /** Closes all ports and clears all faults. Called before the servers stop. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const spaces = [...this.#spacesByRoot.values()];
    for (const { ports } of spaces) ports.close();
    await Promise.all(spaces.map(({ faults }) => faults.clearAll()));
  }
}
