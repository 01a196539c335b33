import { EventEmitter } from "node:events";
import { createServer, type Socket, type AddressInfo, type Server } from "node:net";
import type { PortServer } from "../../shell/net/portListener.ts";
import { PeerTransport, type DialTarget } from "../../shell/quorum/peerTransport.ts";
import type { TransportEnd } from "../../shell/quorum/transportEnd.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import { joinedSockets, type MemberSocket } from "./memberSocket.ts";

/** A port of a member, which only the other members can reach. */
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

/** The way to the other members, for one of them. */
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

  /** Connects as soon as the port is open and both members are in touch. So nobody has to try again. */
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
 * How members are parted. `closed` ends their connections. `silent` keeps them open and lets nothing through;
 * as with TCP, what was sent meanwhile arrives afterwards, if both ends have waited.
 */
export type Parting = "closed" | "silent";

/** A line between two members that is cut. */
interface CutLine {
  readonly members: readonly number[];
  readonly parting: Parting;
}

/** The network between the members of an engine, in memory. Its connections can be cut and held up. */
export class MemberNet {
  /** Open ports by host:port. */
  readonly ports = new Map<string, MemberPort>();
  /** Connects for which somebody waits. Each one removes itself. */
  readonly dials = new Set<() => void>();
  /** Both ends of each connection, until both are closed: the news of one's end may be held up. */
  readonly #connections = new Set<readonly MemberSocket[]>();
  readonly #isolated = new Map<number, Parting>();
  readonly #cutLines = new Map<string, CutLine>();
  readonly #frozen = new Set<number>();

  transportOf(member: number): PeerTransport {
    return new MemberTransport(this, member);
  }

  /** Returns the caller's end of a connection. Null if nobody listens there, or if the two are parted. */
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

  /** Tries all connects again, in the next turn. */
  dialSoon(): void {
    setImmediate(() => {
      for (const dial of Array.from(this.dials)) if (this.dials.has(dial)) dial();
    });
  }

  isolate(member: number, parting: Parting): void {
    this.#isolated.set(member, parting);
    this.#settleAll();
  }

  /** Cuts the one line between two members. */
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

  /** Ends the isolation of a member, and mends each of its lines that is cut. */
  rejoin(member: number): void {
    this.#isolated.delete(member);
    for (const [name, { members }] of this.#cutLines)
      if (members.includes(member)) this.#cutLines.delete(name);
    this.#settleAll();
    this.dialSoon();
  }

  /** Holds up everything to and from a member, until `thaw`. */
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

  /** Closes a connection, holds it up or lets it go on, by the state of its two members. */
  #settle(ends: readonly MemberSocket[]): void {
    const [one, other] = ends.map(({ member }) => member);
    const partings = this.#partings(one, other);
    const isClosed = partings.includes("closed");
    const isHeld = (partings.length > 0 && !isClosed) || this.#frozen.has(one) || this.#frozen.has(other);
    // A member that stands still learns of the end when it goes on.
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
 * Returns so many different ports that are free at this moment. Somebody else may take one of them before a
 * server does.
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
