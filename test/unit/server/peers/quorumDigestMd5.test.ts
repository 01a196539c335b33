import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { quorumAuthMagic, QuorumAuthPacket, QuorumAuthStatus } from "../../../../protocol/records/quorum.ts";
import { DigestMd5Client } from "../../../../src/core/auth/sasl/digestMd5.ts";
import { nodeHashFunctions } from "../../../../src/node/hashFunctions.ts";
import { QuorumSasl, type QuorumSaslOptions } from "../../../../src/server/peers/quorumDigestMd5.ts";

const learnerCredentials = { user: "server", password: "secret" };
const users = new Map([["server", "secret"]]);
const saslOptions = { protocol: "zookeeper-quorum", serverName: "zk-quorum-sasl-md5" };

/** Both ends of a TCP connection, with methods that run the learner and server sides of the SASL exchange. */
class SocketPair {
  readonly #server: Server;
  readonly #sockets: Socket[] = [];
  readonly warnings: string[] = [];
  readonly dialer: Socket;
  readonly acceptor: Socket;

  private constructor(server: Server, dialer: Socket, acceptor: Socket) {
    this.#server = server;
    this.dialer = dialer;
    this.acceptor = acceptor;
    for (const socket of [dialer, acceptor]) {
      this.#sockets.push(socket);
      socket.on("error", () => undefined);
    }
  }

  static async create(): Promise<SocketPair> {
    const server = createServer();
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const connectionPromise = once(server, "connection") as Promise<Socket[]>;
    const dialer = connect((server.address() as AddressInfo).port, "127.0.0.1");
    await once(dialer, "connect");
    return new SocketPair(server, dialer, (await connectionPromise)[0]);
  }

  #createSasl(options: Partial<QuorumSaslOptions>): QuorumSasl {
    const warn = (message: string): void => void this.warnings.push(message);
    return new QuorumSasl({
      learner: learnerCredentials,
      users,
      isRequired: true,
      timeoutMs: 20_000,
      warn,
      ...options,
    });
  }

  authenticateLearner(options: Partial<QuorumSaslOptions> = {}): Promise<string> {
    return new Promise((resolve) =>
      this.#createSasl(options).authenticate(this.dialer, {
        onReady: () => resolve("ready"),
        onError: resolve,
      }),
    );
  }

  authenticateServer(options: Partial<QuorumSaslOptions> = {}): Promise<string> {
    return new Promise((resolve) =>
      this.#createSasl(options).verifyPeer(this.acceptor, {
        onReady: () => resolve("ready"),
        onError: resolve,
      }),
    );
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, "close");
  }
}

function encodeAuthPacket(
  token: Uint8Array | null,
  status: number = QuorumAuthStatus.IN_PROGRESS,
): Uint8Array {
  return QuorumAuthPacket.encode({ magic: quorumAuthMagic, status, token });
}

async function readBytes(socket: Socket, count: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  while (Buffer.concat(chunks).length < count) chunks.push(((await once(socket, "data")) as Buffer[])[0]);
  return Buffer.concat(chunks);
}

describe("SASL authentication between servers", () => {
  let pair: SocketPair;

  beforeEach(async () => {
    pair = await SocketPair.create();
  });

  afterEach(() => pair.close());

  it("preserves data sent immediately after a successful exchange", async () => {
    const learnerResult = pair.authenticateLearner().then((outcome) => {
      pair.dialer.write("said behind it");
      return outcome;
    });
    const serverResult = pair.authenticateServer().then((outcome) => {
      pair.acceptor.write("and answered");
      return outcome;
    });
    expect(await learnerResult).to.equal("ready");
    expect(await serverResult).to.equal("ready");
    const [acceptorData, dialerData] = [readBytes(pair.acceptor, 14), readBytes(pair.dialer, 12)];
    pair.acceptor.resume();
    pair.dialer.resume();
    expect((await acceptorData).toString()).to.equal("said behind it");
    expect((await dialerData).toString()).to.equal("and answered");
  });

  it("fails on both sides for a wrong password", async () => {
    const learnerResult = pair.authenticateLearner({ learner: { user: "server", password: "guessed" } });
    const serverResult = await pair.authenticateServer();
    expect(serverResult)
      .to.match(/wrong password of "server"/)
      .and.not.match(/guessed|secret/);
    expect(await learnerResult).to.match(/rejected the credentials of "server"/);
  });

  it("fails for a user that does not exist", async () => {
    const learnerResult = pair.authenticateLearner({ learner: { user: "nobody", password: "secret" } });
    expect(await pair.authenticateServer()).to.match(/unknown user "nobody"/);
    expect(await learnerResult).to.match(/rejected the credentials/);
  });

  it("does not let one user assume another's identity (CVE-2023-44981)", async () => {
    const serverResult = pair.authenticateServer({ users: new Map([...users, ["other", "x"]]) });
    pair.dialer.write(encodeAuthPacket(new Uint8Array(0)));
    const challenge = QuorumAuthPacket.decode(await readBytes(pair.dialer, 17)).token ?? new Uint8Array(0);
    // The authorization ID is part of the digest, so this response is valid. It must still be rejected
    // because a user may not act as another user.
    const client = new DigestMd5Client({
      ...saslOptions,
      ...learnerCredentials,
      hashFunctions: nodeHashFunctions,
      cnonce: "c",
    });
    const response = client.respond(challenge, "other") ?? new Uint8Array(0);
    pair.dialer.write(encodeAuthPacket(response));
    expect(await serverResult).to.match(/"server" is not authorized to act as "other"/);
  });

  it("passes through data from an unauthenticated peer if serverRequireSasl is disabled", async () => {
    const serverResult = pair.authenticateServer({ isRequired: false });
    pair.dialer.write("no login at all");
    expect(await serverResult).to.equal("ready");
    const acceptorData = readBytes(pair.acceptor, 15);
    pair.acceptor.resume();
    expect((await acceptorData).toString()).to.equal("no login at all");
  });

  it("allows a peer to close without authenticating if serverRequireSasl is disabled", async () => {
    const serverResult = pair.authenticateServer({ isRequired: false });
    pair.dialer.end();
    expect(await serverResult).to.equal("ready");
  });

  it("accepts an idle peer after the timeout if serverRequireSasl is disabled", async () => {
    expect(await pair.authenticateServer({ isRequired: false, timeoutMs: 1 })).to.equal("ready");
  });

  it("only logs a warning on failure if serverRequireSasl is disabled", async () => {
    void pair.authenticateLearner({ learner: { user: "server", password: "guessed" } });
    expect(await pair.authenticateServer({ isRequired: false })).to.equal("ready");
    expect(pair.warnings.join()).to.match(/wrong password/);
  });

  for (const [description, send] of [
    ["a packet that is not SASL", (socket: Socket) => void socket.write("FOLLOWERINFO and so on")],
    ["an immediate end of stream", (socket: Socket) => void socket.end()],
    ["a token of 2 GiB", (socket: Socket) => void socket.write(encodeWithTokenLength(0x7fffffff))],
    ["a negative token length", (socket: Socket) => void socket.write(encodeWithTokenLength(-2))],
    [
      "a non-empty initial token",
      (socket: Socket) => void socket.write(encodeAuthPacket(Buffer.from("early"))),
    ],
    [
      "two empty tokens",
      (socket: Socket) => void socket.write(Buffer.concat([encodeAuthPacket(null), encodeAuthPacket(null)])),
    ],
    ["a malformed response", (socket: Socket) => void socket.write(malformedExchange)],
  ] as const) {
    it(`rejects ${description} if serverRequireSasl is enabled`, async () => {
      const serverResult = pair.authenticateServer();
      const closePromise = once(pair.dialer, "close");
      send(pair.dialer);
      pair.dialer.resume();
      expect(await serverResult).to.match(/^SASL: /);
      await closePromise;
    });
  }

  it("times out an idle peer if serverRequireSasl is enabled", async () => {
    expect(await pair.authenticateServer({ timeoutMs: 1 })).to.match(
      /authentication timed out .*serverRequireSasl/,
    );
  });

  it("fails against a server that has SASL disabled", async () => {
    const learnerResult = pair.authenticateLearner();
    pair.acceptor.write("something quite different");
    expect(await learnerResult).to.match(
      /did not respond with a challenge; check that quorum.auth.enableSasl is enabled/,
    );
  });

  it("fails if the server reports success with an invalid rspauth", async () => {
    const learnerResult = pair.authenticateLearner();
    pair.acceptor.write(encodeAuthPacket(Buffer.from('realm="zk-quorum-sasl-md5",nonce="n"')));
    pair.acceptor.write(encodeAuthPacket(Buffer.from("rspauth=0"), QuorumAuthStatus.SUCCESS));
    expect(await learnerResult).to.match(/failed to prove that it knows the password/);
  });
});

function encodeWithTokenLength(length: number): Uint8Array {
  const bytes = Buffer.from(encodeAuthPacket(null));
  bytes.writeInt32BE(length, 12);
  return bytes;
}

const malformedExchange = Buffer.concat([
  encodeAuthPacket(new Uint8Array(0)),
  encodeAuthPacket(Buffer.from('\0,="\\')),
]);
