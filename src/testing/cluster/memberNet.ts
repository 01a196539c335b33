import { EventEmitter } from "node:events";
import { createServer, type Socket, type AddressInfo, type Server } from "node:net";
import type { PortServer } from "../../server/net/portListener.ts";
import { PeerTransport, type DialTarget } from "../../server/peers/peerTransport.ts";
import type { TransportEnd } from "../../server/peers/transportEnd.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import { joinedSockets, type MemberSocket } from "./memberSocket.ts";

/** An in-memory listening port that only other members can reach. */
class MemberPort extends EventEmitter implements PortServer {
  listening = false;
  maxConnections = 0;
  readonly #net: MemberNet;
  readonly member: number;
  readonly onSocket: (socket: Socket) => void;

  constructor(net: MemberNet, member: number, onSocket: (socket: Socket) => void) {
    super();
    this.#net = net;
    this.member = member;
    this.onSocket = onSocket;
  }

  listen(
    { host, port }: { readonly host: string | undefined; readonly port: number },
    then: () => void,
  ): void {
    this.#net.ports.set(`${host}:${port}`, this);
    this.listening = true;
    setImmediate(then);
    this.#net.dialSoon();
  }

  address(): null {
    return null;
  }

  close(then: () => void): void {
    for (const [place, port] of this.#net.ports) if (port === this) this.#net.ports.delete(place);
    this.listening = false;
    setImmediate(then);
  }
}

/** One member's transport to the other members. */
class MemberTransport extends PeerTransport {
  readonly #net: MemberNet;
  readonly #member: number;

  constructor(net: MemberNet, member: number) {
    super(null, null);
    this.#net = net;
    this.#member = member;
  }

  override listener(onSocket: (socket: Socket) => void): PortServer {
    return new MemberPort(this.#net, this.#member, onSocket);
  }

  /**
   * Connects as soon as the port is open and the two members can reach each other, so the caller does not
   * need to retry.
   */
  override dial({ host, port }: DialTarget, patienceMs: number, end: TransportEnd): () => void {
    const net = this.#net;
    const giveUp = (): void => {
      clearTimeout(timer);
      net.dials.delete(dial);
    };
    const dial = (): void => {
      const socket = net.connect(this.#member, `${host}:${port}`);
      if (socket === null) return;
      giveUp();
      end.ready(socket);
    };
    const timer = setTimeout(() => {
      giveUp();
      end.failed("timeout", "info");
    }, patienceMs).unref();
    net.dials.add(dial);
    net.dialSoon();
    return giveUp;
  }
}

/**
 * The type of network partition. `closed` closes the connections between the members. `silent` keeps them
 * open but delivers nothing. As with TCP, data sent during a silent partition is delivered after it heals,
 * unless either end has closed the connection.
 */
export type Parting = "closed" | "silent";

/** A partitioned link between two members. */
interface CutLine {
  readonly members: readonly number[];
  readonly parting: Parting;
}

/** The in-memory network between the members of a test cluster. Its connections can be closed or stalled. */
export class MemberNet {
  /** Listening ports, keyed by host:port. */
  readonly ports = new Map<string, MemberPort>();
  /** Pending connection attempts. Each attempt removes itself when it completes. */
  readonly dials = new Set<() => void>();
  /**
   * Both ends of each connection. An entry is kept until both ends have closed, because delivery of a close
   * may be delayed.
   */
  readonly #connections = new Set<readonly MemberSocket[]>();
  readonly #isolated = new Map<number, Parting>();
  readonly #cutLines = new Map<string, CutLine>();
  readonly #frozen = new Set<number>();

  transportOf(member: number): PeerTransport {
    return new MemberTransport(this, member);
  }

  /**
   * Returns the caller's end of a new connection, or null if nothing is listening at the address or the two
   * members are partitioned.
   */
  connect(from: number, place: string): Socket | null {
    const port = this.ports.get(place);
    if (port === undefined || this.#partings(from, port.member).length > 0) return null;
    const ends = joinedSockets(from, port.member);
    this.#connections.add(ends);
    for (const socket of ends)
      socket.once("close", () => {
        if (ends.every(({ destroyed }) => destroyed)) this.#connections.delete(ends);
      });
    this.#settle(ends);
    port.onSocket(ends[1]);
    return ends[0];
  }

  /** Retries all pending connection attempts in the next event-loop iteration. */
  dialSoon(): void {
    setImmediate(() => {
      for (const dial of Array.from(this.dials)) if (this.dials.has(dial)) dial();
    });
  }

  isolate(member: number, parting: Parting): void {
    this.#isolated.set(member, parting);
    this.#settleAll();
  }

  /** Partitions the link between two members. */
  cut(one: number, other: number, parting: Parting): void {
    this.#cutLines.set(lineName(one, other), { members: [one, other], parting });
    this.#settleAll();
  }

  areParted(one: number, other: number): boolean {
    return this.#partings(one, other).length > 0;
  }

  hasCutLine(member: number): boolean {
    return [...this.#cutLines.values()].some(({ members }) => members.includes(member));
  }

  /** Ends a member's isolation and heals all of its partitioned links. */
  rejoin(member: number): void {
    this.#isolated.delete(member);
    for (const [name, { members }] of this.#cutLines)
      if (members.includes(member)) this.#cutLines.delete(name);
    this.#settleAll();
    this.dialSoon();
  }

  /** Stalls all traffic to and from a member until `thaw` is called. */
  freeze(member: number): void {
    this.#frozen.add(member);
    this.#settleAll();
  }

  thaw(member: number): void {
    this.#frozen.delete(member);
    this.#settleAll();
  }

  #partings(one: number, other: number): Parting[] {
    const line = this.#cutLines.get(lineName(one, other));
    return [this.#isolated.get(one), this.#isolated.get(other), line?.parting].flatMap((each) => each ?? []);
  }

  #settleAll(): void {
    for (const ends of Array.from(this.#connections)) this.#settle(ends);
  }

  /** Closes, stalls or resumes a connection, depending on the state of its two members. */
  #settle(ends: readonly MemberSocket[]): void {
    const [one, other] = ends.map(({ member }) => member);
    const partings = this.#partings(one, other);
    const isClosed = partings.includes("closed");
    const isHeld = (partings.length > 0 && !isClosed) || this.#frozen.has(one) || this.#frozen.has(other);
    // A paused member does not see the close until it resumes.
    for (const end of ends) if (isClosed && !this.#frozen.has(end.member)) end.destroy();
    for (const { line } of ends) {
      if (isHeld) line.freeze();
      else line.thaw();
    }
  }
}

function lineName(one: number, other: number): string {
  return `${Math.min(one, other)}-${Math.max(one, other)}`;
}

/**
 * Returns `count` distinct ports that are currently free. Another process may take one of them before a
 * server binds it.
 *
 * @param host Address that the servers will listen on.
 */
export async function freeClientPorts(count: number, host: string): Promise<readonly number[]> {
  const held = await Promise.all(Array.from({ length: count }, () => listening(host)));
  const ports = held.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

function listening(host: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", reject).listen({ port: 0, host }, () => resolve(server));
  });
}
