import { once } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { RestoreCall, RestoreOutcome } from "../../../../protocol/records/restore.ts";
import { PeerTransport } from "../../../../src/server/peers/peerTransport.ts";
import { restorePacket } from "../../../../src/server/peers/restoreSender.ts";
import { RestoreViaLeader } from "../../../../src/server/peers/restoreViaLeader.ts";
import { logTo } from "../../../support/logTo.ts";

const leader = 3n;
const outcome = { problem: null, isOfSnapshot: false, zxid: 7n, nodeCount: 5, isRepeated: false };

describe("a snapshot that a learner forwards to the leader", () => {
  let server: Server;
  let links: RestoreViaLeader;
  /** Whether anything was read from the client. */
  let isRead: boolean;

  beforeEach(() => {
    isRead = false;
    links = new RestoreViaLeader(new PeerTransport(null, null), {
      enter: () => undefined,
      take: (run) => run(),
      log: logTo([]),
      restore: () => expect.fail("this server was asked to restore"),
    });
  });

  afterEach(() => void server.close());

  async function* pieces(): AsyncGenerator<Uint8Array> {
    isRead = true;
    yield Buffer.from("ZKSN");
    yield Buffer.alloc(100_000, "x");
  }

  /** Forwards the snapshot to a fake leader that handles the first packet with `answer`. */
  async function pass(answer: (socket: Socket, first: Buffer) => void): ReturnType<RestoreViaLeader["pass"]> {
    server = createServer((socket) => {
      socket.on("error", () => undefined);
      socket.once("data", (first: Buffer) => answer(socket, first));
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const targets = [{ host: "127.0.0.1", port }];
    return links.pass(1n, { sid: leader, targets }, 5000, pieces(), 100_004);
  }

  it("is sent in chunks after the leader has agreed", async () => {
    const received: Buffer[] = [];
    const passed = await pass((socket, first) => {
      expect(first.equals(restorePacket(RestoreCall.encode({ sid: 1n, bytes: 100_004n })))).to.equal(true);
      expect(isRead).to.equal(false);
      socket.write(restorePacket(null));
      socket.on("data", (chunk: Buffer) => {
        received.push(chunk);
        if (Buffer.concat(received).subarray(-20).equals(restorePacket(null)))
          socket.write(restorePacket(RestoreOutcome.encode(outcome)));
      });
    });
    expect(passed).to.deep.equal({ zxid: 7n, nodeCount: 5, isRepeated: false });
    expect(Buffer.concat(received).toString("latin1").split("x").length - 1).to.equal(100_000);
  });

  it("is left unread if the leader is down or closes the connection, as ZooKeeper does", async () => {
    expect(await pass((socket) => void socket.destroy())).to.match(
      /as servers of Apache do\. Stop that server/,
    );
    const { port } = server.address() as AddressInfo;
    server.close();
    await once(server, "close");
    const targets = [{ host: "127.0.0.1", port }];
    expect(await links.pass(1n, { sid: leader, targets }, 5000, pieces(), 0)).to.match(/ECONNREFUSED/);
    expect(isRead).to.equal(false);
  });

  it("fails with the leader's error, even in the middle of the transfer", async () => {
    const answer = RestoreOutcome.encode({ ...outcome, problem: "it is empty", isOfSnapshot: true });
    const failure: unknown = await pass((socket) => {
      socket.write(restorePacket(null));
      socket.once("data", () => socket.write(restorePacket(answer)));
    }).catch((error: unknown) => error);
    expect(failure).to.include({ name: "ZabraError", code: "BAD_SNAPSHOT", message: "it is empty" });
  });

  it("has an unknown outcome if the leader fails before it responds", async () => {
    const failure: unknown = await pass((socket) => {
      let tail = Buffer.alloc(0);
      socket.write(restorePacket(null));
      socket.on("data", (chunk: Buffer) => {
        tail = Buffer.concat([tail, chunk]).subarray(-20);
        if (tail.equals(restorePacket(null))) socket.destroy();
      });
    }).catch((error: unknown) => error);
    expect(failure).to.include({ name: "ZabraError", code: "NOT_NOW" });
    expect(String(failure)).to.match(/server 3, broke off before it has answered\. The data is whole/);
  });

  it("is aborted when this server stops", async () => {
    const passing = pass(() => links.close());
    expect(await passing).to.be.a("string");
  });
});
