import { EventEmitter } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import type { PortServer } from "../../server/net/portListener.ts";
import { PeerTransport, type DialTarget } from "../../server/peers/transport.ts";
import type { HandshakeListener } from "../../server/peers/unidentifiedConnections.ts";
import { createSocketPair, type MemorySocket } from "./memorySocket.ts";

/** An in-memory listening port that only other members can reach. */
class MemberPort extends EventEmitter implements PortServer {
  listening = false;
  maxConnections = 0;
  readonly #network: MemberNetwork;
  readonly member: number;
  readonly onSocket: (socket: Socket) => void;

  constructor(network: MemberNetwork, member: number, onSocket: (socket: Socket) => void) {
    super();
    this.#network = network;
    this.member = member;
    this.onSocket = onSocket;
  }

  listen(
    { host, port }: { readonly host: string | undefined; readonly port: number },
    callback: () => void,
  ): void {
    this.#network.ports.set(`${host}:${port}`, this);
    this.listening = true;
    setImmediate(callback);
    this.#network.scheduleDials();
  }

  address(): null {
    return null;
  }

  close(callback: () => void): void {
    for (const [address, port] of this.#network.ports) if (port === this) this.#network.ports.delete(address);
    this.listening = false;
    setImmediate(callback);
  }
}

/** One member's transport to the other members. */
class MemberTransport extends PeerTransport {
  readonly #network: MemberNetwork;
  readonly #memberId: number;

  constructor(network: MemberNetwork, memberId: number) {
    super(null, null);
    this.#network = network;
    this.#memberId = memberId;
  }

  override createServer(onSocket: (socket: Socket) => void): PortServer {
    return new MemberPort(this.#network, this.#memberId, onSocket);
  }

  /**
   * Connects as soon as the port is open and the two members can reach each other, so the caller does not
   * need to retry.
   */
  override dial({ host, port }: DialTarget, timeoutMs: number, listener: HandshakeListener): () => void {
    const network = this.#network;
    const cancel = (): void => {
      clearTimeout(timer);
      network.pendingDials.delete(tryConnect);
    };
    const tryConnect = (): void => {
      const socket = network.connect(this.#memberId, `${host}:${port}`);
      if (socket === null) return;
      cancel();
      listener.onReady(socket);
    };
    const timer = setTimeout(() => {
      cancel();
      listener.onError("timeout", "info");
    }, timeoutMs).unref();
    network.pendingDials.add(tryConnect);
    network.scheduleDials();
    return cancel;
  }
}

/**
 * The type of network partition. `closed` closes the connections between the members. `silent` keeps the
 * connections open but delivers nothing. As with TCP, data sent during a silent partition is delivered after
 * the partition heals, unless either end has closed the connection.
 */
export type PartitionMode = "closed" | "silent";

/** A partitioned link between two members. */
interface PartitionedLink {
  readonly members: readonly number[];
  readonly mode: PartitionMode;
}

/** The in-memory network between the members of a test cluster. Its connections can be closed or stalled. */
export class MemberNetwork {
  /** Listening ports, keyed by host:port. */
  readonly ports = new Map<string, MemberPort>();
  /** Pending connection attempts. Each attempt removes itself when it completes. */
  readonly pendingDials = new Set<() => void>();
  /**
   * Both ends of each connection. An entry is kept until both ends have closed, because one end may see the
   * close later than the other.
   */
  readonly #connections = new Set<readonly MemorySocket[]>();
  readonly #isolatedMembers = new Map<number, PartitionMode>();
  readonly #partitionedLinks = new Map<string, PartitionedLink>();
  readonly #frozenMembers = new Set<number>();

  createTransport(memberId: number): PeerTransport {
    return new MemberTransport(this, memberId);
  }

  /**
   * Returns the caller's end of a new connection, or null if nothing is listening at the address or the two
   * members are partitioned.
   */
  connect(sourceId: number, address: string): Socket | null {
    const port = this.ports.get(address);
    if (port === undefined || this.#getPartitionModes(sourceId, port.member).length > 0) return null;
    const sockets = createSocketPair(sourceId, port.member);
    this.#connections.add(sockets);
    for (const socket of sockets)
      socket.once("close", () => {
        if (sockets.every(({ destroyed }) => destroyed)) this.#connections.delete(sockets);
      });
    this.#updateConnection(sockets);
    port.onSocket(sockets[1]);
    return sockets[0];
  }

  /** Retries all pending connection attempts in the next event-loop iteration. */
  scheduleDials(): void {
    setImmediate(() => {
      for (const dial of Array.from(this.pendingDials)) if (this.pendingDials.has(dial)) dial();
    });
  }

  isolate(memberId: number, mode: PartitionMode): void {
    this.#isolatedMembers.set(memberId, mode);
    this.#updateConnections();
  }

  /** Partitions the link between two members. */
  partition(a: number, b: number, mode: PartitionMode): void {
    this.#partitionedLinks.set(getLinkKey(a, b), { members: [a, b], mode });
    this.#updateConnections();
  }

  isPartitioned(a: number, b: number): boolean {
    return this.#getPartitionModes(a, b).length > 0;
  }

  hasPartitionedLink(memberId: number): boolean {
    return [...this.#partitionedLinks.values()].some(({ members }) => members.includes(memberId));
  }

  /** Ends a member's isolation and heals all of its partitioned links. */
  rejoin(memberId: number): void {
    this.#isolatedMembers.delete(memberId);
    for (const [linkKey, { members }] of this.#partitionedLinks)
      if (members.includes(memberId)) this.#partitionedLinks.delete(linkKey);
    this.#updateConnections();
    this.scheduleDials();
  }

  /** Stalls all traffic to and from a member until `unfreeze` is called. */
  freeze(memberId: number): void {
    this.#frozenMembers.add(memberId);
    this.#updateConnections();
  }

  unfreeze(memberId: number): void {
    this.#frozenMembers.delete(memberId);
    this.#updateConnections();
  }

  #getPartitionModes(a: number, b: number): PartitionMode[] {
    const link = this.#partitionedLinks.get(getLinkKey(a, b));
    return [this.#isolatedMembers.get(a), this.#isolatedMembers.get(b), link?.mode].flatMap(
      (mode) => mode ?? [],
    );
  }

  #updateConnections(): void {
    for (const sockets of Array.from(this.#connections)) this.#updateConnection(sockets);
  }

  /** Closes, stalls or resumes a connection, depending on the state of its two members. */
  #updateConnection(sockets: readonly MemorySocket[]): void {
    const [a, b] = sockets.map(({ member }) => member);
    const partitionModes = this.#getPartitionModes(a, b);
    const isClosed = partitionModes.includes("closed");
    const isStalled =
      (partitionModes.length > 0 && !isClosed) || this.#frozenMembers.has(a) || this.#frozenMembers.has(b);
    // A paused member does not see the connection close until the member resumes.
    for (const socket of sockets) if (isClosed && !this.#frozenMembers.has(socket.member)) socket.destroy();
    for (const { sendQueue } of sockets) {
      if (isStalled) sendQueue.freeze();
      else sendQueue.unfreeze();
    }
  }
}

function getLinkKey(a: number, b: number): string {
  return `${Math.min(a, b)}-${Math.max(a, b)}`;
}

/**
 * Returns `count` distinct ports that are currently free. Another process may take one of them before a
 * server binds it.
 *
 * @param host Address that the servers will listen on.
 */
export async function findFreePorts(count: number, host: string): Promise<readonly number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listenOnFreePort(host)));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

function listenOnFreePort(host: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", reject).listen({ port: 0, host, exclusive: true }, () => resolve(server));
  });
}
