import { connect, type AddressInfo, createServer, type Socket } from "node:net";
import { once } from "node:events";
import { connect as connectTls } from "node:tls";
import { expect } from "chai";
import {
  InitialMessage,
  Notification,
  notificationBytesMax,
  notificationVersion,
  PeerState,
} from "../../../../protocol/records/election.ts";
import { FastLeaderElection } from "../../../../src/core/election/fastLeaderElection.ts";
import { FileReserve } from "../../../../src/server/limits/fileReserve.ts";
import { UnidentifiedCallers } from "../../../../src/server/peers/unidentifiedCallers.ts";
import { ElectionConnections } from "../../../../src/server/peers/electionConnections.ts";
import { PeerTransport, type DialTarget } from "../../../../src/server/peers/peerTransport.ts";
import { logTo } from "../../../support/logTo.ts";
import { majorityOf } from "../../core/election/simulatedVoters.ts";

const loopback = "127.0.0.1";

function vote(leader: bigint): Notification {
  const numbers = { zxid: 0n, electionEpoch: 1n, peerEpoch: 0n };
  return { state: PeerState.LOOKING, leader, ...numbers, version: notificationVersion, config: "" };
}

function framed(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** The election endpoint under test. Records the notifications that it receives. */
class Subject {
  readonly heard: string[] = [];
  readonly reports: string[] = [];
  readonly addresses = new Map<bigint, DialTarget[]>();
  readonly connections: ElectionConnections;
  port = 0;
  isLooking = false;
  onNotification: (from: bigint, notification: Notification) => void = () => {};
  #onHeard: (() => void) | null = null;
  #onReport: (() => void) | null = null;

  constructor(sid: bigint, port = 0, others: readonly DialTarget[] = [], electionPortBindRetry = 0) {
    this.connections = new ElectionConnections(
      {
        sid,
        transport: new PeerTransport(null, null),
        files: new FileReserve(logTo([]), true),
        callers: new UnidentifiedCallers(() => true),
        addresses: [...others, { host: loopback, port }],
        electionPortBindRetry,
        addressesOf: (other) => this.addresses.get(other) ?? null,
        isLooking: () => this.isLooking,
        cnxTimeoutMs: 5000,
        openingMsMax: 5000,
      },
      {
        heard: (from, notification) => {
          this.heard.push(`${from}: ${notification.leader}`);
          this.onNotification(from, notification);
          this.#onHeard?.();
        },
        report: (_, message) => {
          this.reports.push(message);
          this.#onReport?.();
        },
      },
    );
  }

  async listen(): Promise<this> {
    this.port = await this.connections.listen();
    return this;
  }

  async reported(what: string): Promise<void> {
    while (!this.reports.some((message) => message.includes(what)))
      await new Promise<void>((resolve) => (this.#onReport = resolve));
  }

  async hears(count: number): Promise<string[]> {
    while (this.heard.length < count) await new Promise<void>((resolve) => (this.#onHeard = resolve));
    return this.heard;
  }
}

/** The raw bytes of one end of a connection, used to play another server by hand. */
class Peer {
  #bytes = Buffer.alloc(0);
  readonly socket: Socket;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on("error", () => {});
    socket.on("data", (chunk: Buffer) => (this.#bytes = Buffer.concat([this.#bytes, chunk])));
  }

  static async dial(port: number): Promise<Peer> {
    const socket = connect({ port, host: loopback });
    await once(socket, "connect");
    return new Peer(socket);
  }

  async bytes(count: number): Promise<Buffer> {
    while (this.#bytes.length < count) await once(this.socket, "data");
    const taken = this.#bytes.subarray(0, count);
    this.#bytes = this.#bytes.subarray(count);
    return taken;
  }

  async notification(): Promise<Notification> {
    const length = (await this.bytes(4)).readInt32BE(0);
    return Notification.decode(await this.bytes(length));
  }

  async closed(): Promise<void> {
    if (!this.socket.closed) await once(this.socket, "close");
  }
}

function initial(sid: bigint, port: number): Buffer {
  const addresses = [`${loopback}:${port}`];
  return Buffer.from(InitialMessage.encode({ protocolVersion: -65536n, sid, addresses }));
}

describe("ElectionConnections", () => {
  const subjects: Subject[] = [];
  const peers: Peer[] = [];

  async function subject(sid: bigint): Promise<Subject> {
    const made = await new Subject(sid).listen();
    subjects.push(made);
    return made;
  }

  async function dial(to: Subject): Promise<Peer> {
    const peer = await Peer.dial(to.port);
    peers.push(peer);
    return peer;
  }

  /** Opens a listener that returns its accepted connections in order. */
  async function acceptor(): Promise<{ port: number; next: () => Promise<Peer>; close: () => void }> {
    const server = createServer();
    server.listen(0, loopback);
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const waiting: Socket[] = [];
    server.on("connection", (socket) => waiting.push(socket));
    const next = async (): Promise<Peer> => {
      while (waiting.length === 0) await once(server, "connection");
      const peer = new Peer(waiting.shift() as Socket);
      peers.push(peer);
      return peer;
    };
    return { port, next, close: () => server.close() };
  }

  afterEach(async () => {
    for (const { socket } of peers.splice(0)) socket.destroy();
    for (const { connections } of subjects.splice(0)) await connections.close();
  });

  it("listens even if one of its addresses is unavailable, because a network may be down", async () => {
    const here = new Subject(1n, 0, [{ host: "192.0.2.1", port: 1 }], 1);
    subjects.push(here);
    await here.listen();
    expect(here.port).to.be.above(0);
    await here.reported("EADDRNOTAVAIL");
  });

  it("retries a port that is in use as many times as configured", async () => {
    const before = await subject(1n);
    const after = new Subject(1n, before.port);
    subjects.push(after);
    const listening = after.listen();
    await after.reported("yet: listen EADDRINUSE");
    await before.connections.close();
    await listening;
    expect(after.port).to.equal(before.port);
  });

  it("reports a TLS mismatch when a server with sslQuorum connects to one without it", async () => {
    const here = await subject(1n);
    const { socket } = await dial(here);
    const caller = connectTls({ socket, rejectUnauthorized: false });
    caller.on("error", () => undefined);
    await here.reported("it speaks TLS, and this server does not: sslQuorum");
  });

  it("identifies a protocol that does not belong on this port", async () => {
    const here = await subject(1n);
    const { socket } = await dial(here);
    socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    await here.reported("it speaks HTTP, while this port is for the servers");
  });

  it("keeps a connection from a higher ID and replies on it", async () => {
    const small = await subject(1n);
    const peer = await dial(small);
    peer.socket.write(Buffer.concat([initial(7n, 1), framed(Notification.encode(vote(7n)))]));
    expect(await small.hears(1)).to.deep.equal(["7: 7"]);
    small.connections.send(7n, vote(1n));
    expect((await peer.notification()).leader).to.equal(1n);
  });

  it("accepts an initial message and notifications split into arbitrary chunks", async () => {
    const small = await subject(1n);
    const peer = await dial(small);
    const bytes = Buffer.concat([initial(7n, 1), framed(Notification.encode(vote(7n)))]);
    for (const byte of bytes) {
      peer.socket.write(Buffer.of(byte));
      await new Promise(setImmediate);
    }
    expect(await small.hears(1)).to.deep.equal(["7: 7"]);
  });

  it("closes a connection from a lower ID and dials back at its configured address", async () => {
    const large = await subject(5n);
    const listening = await acceptor();
    large.addresses.set(2n, [{ host: loopback, port: listening.port }]);
    const peer = await dial(large);
    peer.socket.write(initial(2n, 1));
    await peer.closed();
    const back = await listening.next();
    const own = initial(5n, 0);
    expect((await back.bytes(own.length)).toString("hex")).to.equal(own.toString("hex"));
    listening.close();
  });

  it("never dials an address that appears only in a message", async () => {
    const large = await subject(5n);
    const listening = await acceptor();
    const peer = await dial(large);
    peer.socket.write(initial(2n, listening.port));
    await peer.closed();
    expect(large.reports.join()).to.include("server 2 is not in the configuration");
    listening.close();
  });

  it("sends its ID to a server with a higher ID and waits for that server to dial back", async () => {
    const small = await subject(1n);
    const listening = await acceptor();
    small.addresses.set(9n, [{ host: loopback, port: listening.port }]);
    small.connections.send(9n, vote(1n));
    const called = await listening.next();
    await called.bytes(initial(1n, 0).length);
    called.socket.end();
    const peer = await dial(small);
    peer.socket.write(initial(9n, 1));
    expect((await peer.notification()).leader).to.equal(1n);
    listening.close();
  });

  it("redials on the next vote if the other server has not dialed back", async () => {
    const small = await subject(1n);
    const listening = await acceptor();
    small.addresses.set(9n, [{ host: loopback, port: listening.port }]);
    for (let i = 0; i < 3; i++) {
      small.connections.send(9n, vote(1n));
      const called = await listening.next();
      await called.bytes(initial(1n, 0).length);
      await called.closed();
    }
    listening.close();
  });

  it("redials without a new vote while it is in the LOOKING state", async () => {
    const small = await subject(1n);
    const listening = await acceptor();
    small.addresses.set(9n, [{ host: loopback, port: listening.port }]);
    small.isLooking = true;
    small.connections.send(9n, vote(1n));
    for (let i = 0; i < 2; i++) await (await listening.next()).bytes(initial(1n, 0).length);
    listening.close();
  });

  it("keeps no state for an unknown server after its connection closes", async () => {
    const small = await subject(1n);
    const first = await dial(small);
    first.socket.write(initial(9n, 1));
    small.connections.send(9n, vote(3n));
    expect((await first.notification()).leader).to.equal(3n);
    first.socket.destroy();
    await small.reported("election connection to server 9 is gone");
    const second = await dial(small);
    second.socket.write(initial(9n, 1));
    second.socket.write(framed(Notification.encode(vote(9n))));
    await small.hears(1);
    small.connections.send(9n, vote(4n));
    expect((await second.notification()).leader).to.equal(4n);
  });

  it("resends the last vote on a new connection", async () => {
    const small = await subject(1n);
    small.addresses.set(9n, []);
    const first = await dial(small);
    first.socket.write(initial(9n, 1));
    small.connections.send(9n, vote(3n));
    expect((await first.notification()).leader).to.equal(3n);
    const second = await dial(small);
    second.socket.write(initial(9n, 1));
    expect((await second.notification()).leader).to.equal(3n);
  });

  it("sends its votes to both servers that share an ID, and warns once", async () => {
    const small = await subject(1n);
    const [first, second] = [await dial(small), await dial(small)];
    for (const [i, peer] of [first, second].entries()) {
      peer.socket.write(Buffer.concat([initial(9n, 1), framed(Notification.encode(vote(9n)))]));
      await small.hears(i + 1);
    }
    for (let count = 3; count < 5; count++) {
      first.socket.write(framed(Notification.encode(vote(9n))));
      await small.hears(count);
    }
    await small.reported("two servers vote under the id 9");
    small.connections.send(9n, vote(3n));
    for (const peer of [first, second]) expect((await peer.notification()).leader).to.equal(3n);
    // The first connection still works after the second one closes.
    second.socket.destroy();
    await small.reported("election connection to server 9 is gone");
    small.connections.send(9n, vote(4n));
    expect((await first.notification()).leader).to.equal(4n);
    expect(small.reports.filter((text) => text.includes("two servers"))).to.have.length(1);
  });

  it("keeps the connection to a lower ID until a new one works, and logs an address mismatch", async () => {
    const large = await subject(5n);
    const listening = await acceptor();
    large.addresses.set(2n, [{ host: loopback, port: listening.port }]);
    large.connections.send(2n, vote(5n));
    const kept = await listening.next();
    await kept.bytes(initial(5n, 0).length);
    await kept.notification();
    listening.close();
    for (let i = 0; i < 2; i++) {
      const twin = await dial(large);
      twin.socket.write(initial(2n, 1));
      await twin.closed();
    }
    await large.reported("cannot reach server 2");
    large.connections.send(2n, vote(4n));
    expect((await kept.notification()).leader).to.equal(4n);
    expect(large.reports.filter((text) => text.includes("says that it listens at"))).to.have.length(1);
  });

  it("sends only the newest of the queued messages", async () => {
    const small = await subject(1n);
    for (const leader of [2n, 3n, 4n]) small.connections.send(9n, vote(leader));
    const peer = await dial(small);
    peer.socket.write(initial(9n, 1));
    expect((await peer.notification()).leader).to.equal(4n);
    small.connections.send(9n, vote(5n));
    expect((await peer.notification()).leader).to.equal(5n);
  });

  it("ignores a connection that claims this server's own ID, as ZooKeeper does", async () => {
    const own = await subject(3n);
    const peer = await dial(own);
    peer.socket.write(Buffer.concat([initial(3n, 1), framed(Notification.encode(vote(3n)))]));
    // The vote from a later connection is received, but the vote with this server's own ID is not.
    const other = await dial(own);
    other.socket.write(Buffer.concat([initial(4n, 1), framed(Notification.encode(vote(4n)))]));
    expect(await own.hears(1)).to.deep.equal(["4: 4"]);
    expect(peer.socket.closed).to.equal(false);
  });

  it("closes a connection with an unknown version, or with an address that is empty or too long", async () => {
    const small = await subject(1n);
    const bad = [Buffer.alloc(20, 0xff), initial(2n, 1), initial(2n, 1)];
    bad[1].writeInt32BE(0, 16);
    bad[2].writeInt32BE(2049, 16);
    for (const bytes of bad) {
      const peer = await dial(small);
      peer.socket.write(bytes);
      await peer.closed();
    }
    expect(small.reports.length).to.equal(3);
  });

  it("ignores a malformed notification, but closes the connection on an invalid length", async () => {
    const small = await subject(1n);
    const peer = await dial(small);
    const good = framed(Notification.encode(vote(7n)));
    peer.socket.write(Buffer.concat([initial(7n, 1), framed(Buffer.alloc(27)), good]));
    expect(await small.hears(1)).to.deep.equal(["7: 7"]);
    const length = Buffer.alloc(4);
    length.writeInt32BE(notificationBytesMax + 1);
    peer.socket.write(length);
    await peer.closed();
  });

  it("tries the next address of a server if the first cannot be reached", async () => {
    const large = await subject(5n);
    const gone = await acceptor();
    gone.close();
    const listening = await acceptor();
    large.addresses.set(
      2n,
      [gone.port, listening.port].map((port) => ({ host: loopback, port })),
    );
    large.connections.send(2n, vote(5n));
    const peer = await listening.next();
    await peer.bytes(initial(5n, 0).length);
    expect((await peer.notification()).leader).to.equal(5n);
    listening.close();
  });

  it("lets three servers elect a leader", async () => {
    const sids = [1n, 2n, 3n];
    const config = majorityOf(sids);
    const ends = await Promise.all(sids.map((sid) => startVoter(sid, config)));
    for (const { connections } of ends)
      sids.forEach((sid, i) =>
        connections.addresses.set(sid, [{ host: loopback, port: ends[i].connections.port }]),
      );
    subjects.push(...ends.map(({ connections }) => connections));
    for (const { look } of ends) look();
    const decided = await Promise.all(ends.map(({ decision }) => decision));
    expect(decided).to.deep.equal([
      [PeerState.FOLLOWING, 3n],
      [PeerState.FOLLOWING, 3n],
      [PeerState.LEADING, 3n],
    ]);
  });
});

/** Starts a voter that uses real sockets and the real clock. */
async function startVoter(
  sid: bigint,
  config: ReturnType<typeof majorityOf>,
): Promise<{ connections: Subject; look: () => void; decision: Promise<[PeerState, bigint]> }> {
  const standing = { sid, isParticipant: true, lastLoggedZxid: 0n, currentEpoch: 0n };
  const configs = { committed: config, lastSeen: null };
  let decide: (decision: [PeerState, bigint]) => void = () => {};
  const decision = new Promise<[PeerState, bigint]>((resolve) => (decide = resolve));
  const end = new Subject(sid);
  const election = new FastLeaderElection(standing, configs, {
    send: (to, notification) => end.connections.send(to, notification),
    decided: (state, { leader }) => decide([state, leader]),
    adopt: () => {},
    isLooking: () => {},
    standsInDoubt: () => {},
  });
  let timer: NodeJS.Timeout | undefined;
  const arm = (): void => {
    clearTimeout(timer);
    if (election.deadlineMs === Number.POSITIVE_INFINITY) return;
    timer = setTimeout(
      () => {
        election.tick(performance.now());
        arm();
      },
      Math.max(0, election.deadlineMs - performance.now()) + 1,
    );
  };
  end.onNotification = (from, notification) => {
    election.heard(from, { ...notification, senderConfig: null }, performance.now());
    arm();
  };
  await end.listen();
  const look = (): void => {
    election.look(standing, configs, performance.now());
    arm();
  };
  return { connections: end, look, decision };
}
