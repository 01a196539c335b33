import { expect } from "chai";
import { JuteWriter, OpCode } from "../../protocol/index.ts";
import type { ClientWorld, LinkEvents } from "../../src/client/clientWorld.ts";
import { Call } from "../../src/client/call.ts";
import { connectWith } from "../../src/client/connectWith.ts";
import { faultOf } from "../../src/client/lastingFault.ts";
import { ServerConnection } from "../../src/client/serverConnection.ts";
import { ConnectionLossError } from "../../src/client/zooKeeperErrors.ts";
import { nodeHashFunctions } from "../../src/node/nodeHashFunctions.ts";
import { rejection } from "./rejection.ts";

/** Builds a connect response with a 10 s timeout and session ID 7. */
function welcome(): Uint8Array {
  const writer = new JuteWriter();
  const mark = writer.beginFrame();
  writer.writeInt(0);
  writer.writeInt(10_000);
  writer.writeLong(7n);
  writer.writeBuffer(new Uint8Array(16));
  writer.writeBoolean(false);
  writer.endFrame(mark);
  return writer.copy();
}

/**
 * Builds a reply with an error code. Tests use the code to detect that a request reached the second
 * connection.
 */
function refusal(xid: number, code: number): Uint8Array {
  const writer = new JuteWriter();
  const mark = writer.beginFrame();
  writer.writeInt(xid);
  writer.writeLong(1n);
  writer.writeInt(code);
  writer.endFrame(mark);
  return writer.copy();
}

describe("the client library with mock connections", () => {
  /** The opcodes of the requests sent on each connection. */
  let asked: number[][];
  let xids: number[];
  let links: LinkEvents[];
  let timers: Set<NodeJS.Timeout>;
  let world: ClientWorld;

  beforeEach(() => {
    asked = [];
    xids = [];
    links = [];
    timers = new Set();
    world = {
      open(_, events) {
        const types: number[] = [];
        asked.push(types);
        links.push(events);
        const number = links.length;
        let isOpen = false;
        return {
          send(bytes) {
            if (!isOpen) {
              isOpen = true;
              setImmediate(() => events.onBytes(welcome()));
              return;
            }
            const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
            for (let at = 0; at < bytes.length; at += 4 + view.getInt32(at)) {
              const [xid, type] = [view.getInt32(at + 4), view.getInt32(at + 8)];
              types.push(type);
              xids.push(xid);
              // The first connection never replies.
              if (number > 1) setImmediate(() => events.onBytes(refusal(xid, -101)));
            }
          },
          drop() {},
        };
      },
      after(ms, run) {
        const timer = setTimeout(run, ms);
        timers.add(timer);
        return () => clearTimeout(timer);
      },
      nowMs: () => performance.now(),
      randomBytes: (count) => new Uint8Array(count),
      digests: nodeHashFunctions,
    };
  });

  afterEach(() => {
    for (const timer of timers) clearTimeout(timer);
  });

  it("does not reuse a write's xid on a new connection, which would confuse a follower", async () => {
    const zk = await connectWith(world, "a:1", {});
    const lost = rejection(zk.create("/a"));
    await new Promise(setImmediate);
    links[0].onClosed(new Error("gone"));
    expect(await lost).to.be.instanceOf(ConnectionLossError);
    await rejection(zk.create("/b"));
    expect(xids).to.deep.equal([1, 2]);
    await zk.close();
  });

  it("sends a write to the next server if none of its bytes were sent", async () => {
    const zk = await connectWith(world, "a:1", {});
    const write = rejection(zk.create("/a"));
    links[0].onClosed(new Error("gone"));
    expect((await write).name).to.equal("NoNodeError");
    expect(asked).to.deep.equal([[], [OpCode.create2]]);
    await zk.close();
  });

  it("does not count the zxid of a ping or authentication reply as seen", async () => {
    const seen: bigint[] = [];
    const events = { onEvent: () => {}, onAnswer: (zxid: bigint) => void seen.push(zxid) };
    const connection = new ServerConnection(world, { host: "a", port: 1 }, 600_000, events);
    await connection.open({ lastZxidSeen: 0n, timeOut: 10_000, sessionId: 0n, passwd: null }, false);
    links[0].onBytes(refusal(-2, 0));
    for (const call of [
      new Call(OpCode.sasl, "", { token: null }),
      new Call(OpCode.auth, "", { type: 0, scheme: "digest", auth: null }),
      new Call(OpCode.exists, "/a", { path: "/a", watch: false }),
    ]) {
      connection.send(call);
      links[0].onBytes(refusal(call.xid, -101));
      await rejection(call.answer);
    }
    connection.drop(new Error("done"));
    expect(seen).to.deep.equal([0n, 0n, 0n, 1n]);
  });

  it("gives up immediately if every server fails with a permanent error", async () => {
    const opening = rejection(connectWith(world, "a:1,b:1", { sessionTimeoutMs: 600_000 }));
    const missing = (host: string) => faultOf(Object.assign(new Error(`no ${host}`), { code: "ENOTFOUND" }));
    links[0].onClosed(missing("a"));
    while (links.length < 2) await new Promise((resolve) => setImmediate(resolve));
    links[1].onClosed(new Error("busy"));
    while (links.length < 3) await new Promise((resolve) => setImmediate(resolve));
    links[2].onClosed(missing("a"));
    while (links.length < 4) await new Promise((resolve) => setImmediate(resolve));
    links[3].onClosed(missing("b"));
    const { name, message } = await opening;
    expect(name).to.equal("ConnectionLossError");
    expect(message).to.equal("no server of a:1,b:1 lets the client in: no a; no b");
    expect(links).to.have.length(4);
  });

  it("retries an unanswered read but never an unanswered write", async () => {
    const zk = await connectWith(world, "a:1", {});
    const write = rejection(zk.create("/a"));
    const read = zk.exists("/a");
    while (asked[0].length < 2) await new Promise((resolve) => setImmediate(resolve));
    links[0].onClosed(new Error("gone"));
    expect(await write).to.be.instanceOf(ConnectionLossError);
    expect(await read).to.equal(null);
    expect(asked).to.deep.equal([[OpCode.create2, OpCode.exists], [OpCode.exists]]);
    await zk.close();
  });

  it("fails only the read whose reply is too large", async () => {
    const zk = await connectWith(world, "a:1", {});
    const [long, other] = [rejection(zk.children("/long")), rejection(zk.getAcl("/"))];
    while (asked[0].length < 2) await new Promise((resolve) => setImmediate(resolve));
    links[0].onBytes(new Uint8Array([0x20, 0, 0, 0]));
    expect((await long).message).to.match(
      /^\/long: the answer has 536870912 bytes, and the client takes no more/,
    );
    expect(await other).to.have.property("code", -101);
    expect(asked).to.deep.equal([[OpCode.getChildren, OpCode.getACL], [OpCode.getACL]]);
    await zk.close();
  });
});
