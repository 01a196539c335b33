import { expect } from "chai";
import { createBody, int, text } from "../../support/rawClient.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

describe("network faults", () => {
  it(
    "drop the reply to a write that was applied",
    withEngine({}, async ({ connectString, faults }, events) => {
      const client = await EngineClient.connect(connectString);
      const fault = faults.add({ do: "lose-reply", on: { op: "create", path: "/locks/**" } });
      expect((await client.create("/locks"))?.err).to.equal(0);
      expect(await client.create("/locks/a", 1)).to.equal(null);
      const again = await EngineClient.again(connectString, client);
      expect(again.raw.sessionId).to.equal(client.raw.sessionId);
      expect(await again.has("/locks/a")).to.equal(true);
      expect(fault.hits.map(({ session, op, path }) => ({ session, op, path }))).to.deep.equal([
        { session: client.session, op: "create", path: "/locks/a" },
      ]);
      expect(events.map(({ what }) => what)).to.deep.equal([
        "connected",
        "fault",
        "disconnected",
        "connected",
      ]);
      again.close();
    }),
  );

  it(
    "drop a request before it is applied, after earlier requests are answered",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      faults.add({ do: "drop-request", on: { path: "/b" } });
      client.send(Op.create, createBody("/a"));
      client.send(Op.create, createBody("/b"));
      client.send(Op.create, createBody("/c"));
      expect((await client.raw.next())?.xid).to.equal(1);
      expect(await client.raw.next()).to.equal(null);
      const again = await EngineClient.again(connectString, client);
      expect(await again.has("/a")).to.equal(true);
      expect(await again.has("/b")).to.equal(false);
      expect(await again.has("/c")).to.equal(false);
      again.close();
    }),
  );

  it(
    "return an error in request order without applying the request",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      faults.add({ do: "error", code: "ConnectionLoss", on: { op: "create", path: "/b" } });
      for (const path of ["/a", "/b", "/c"]) client.send(Op.create, createBody(path));
      const replies = [await client.raw.next(), await client.raw.next(), await client.raw.next()];
      expect(replies.map((reply) => reply?.xid)).to.deep.equal([1, 2, 3]);
      expect(replies.map((reply) => reply?.err)).to.deep.equal([0, -4, 0]);
      expect(replies[1]?.zxid).to.equal(replies[0]?.zxid);
      expect(await client.has("/b")).to.equal(false);
      client.close();
    }),
  );

  it(
    "delay a request and all later requests except pings",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const other = await EngineClient.connect(connectString);
      const fault = faults.add({ do: "delay", ms: 60_000, on: { op: "create" } });
      client.send(Op.create, createBody("/a"));
      client.send(Op.exists, text("/a"), Buffer.from([0]));
      client.send(Op.ping);
      expect((await client.raw.next())?.xid).to.equal(-2);
      expect(await other.has("/a")).to.equal(false);
      await fault.lift();
      expect((await client.raw.next())?.xid).to.equal(1);
      expect(await client.raw.next()).to.include({ xid: 2, err: 0 });
      client.close();
      other.close();
    }),
  );

  it(
    "delay a watch event and the replies that follow it",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const other = await EngineClient.connect(connectString);
      await client.create("/a");
      await client.get("/a", true);
      const fault = faults.add({ do: "delay-event", ms: 60_000, on: { path: "/a" } });
      expect((await other.set("/a", "x"))?.err).to.equal(0);
      const xid = client.send(Op.get, text("/a"), Buffer.from([0]));
      client.send(Op.ping);
      expect((await client.raw.next())?.xid).to.equal(-2);
      await fault.lift();
      expect((await client.raw.next())?.xid).to.equal(-1);
      expect((await client.raw.next())?.xid).to.equal(xid);
      client.close();
      other.close();
    }),
  );

  it(
    "do not give an injected error the zxid of an event that is still delayed",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const other = await EngineClient.connect(connectString);
      for (const path of ["/a", "/b"]) {
        await client.create(path);
        await client.get(path, true);
      }
      const first = faults.add({ do: "delay-event", ms: 60_000, on: { path: "/a" } });
      faults.add({ do: "delay-event", ms: 60_000, on: { path: "/b" } });
      faults.add({ do: "error", code: "NoAuth", on: { op: "get" } });
      const before = await other.set("/a", "x");
      client.send(Op.get, text("/a"), Buffer.from([0]));
      await client.ask(Op.ping);
      await other.set("/b", "x");
      await client.ask(Op.ping);
      await first.lift();
      expect((await client.raw.next())?.xid).to.equal(-1);
      expect(Number((await client.raw.next())?.zxid)).to.be.at.most(Number(before?.zxid));
      client.close();
      other.close();
    }),
  );

  it(
    "silence a connection immediately, until the fault is cleared",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const other = await EngineClient.connect(connectString);
      const fault = faults.add({ do: "silence", on: { session: client.session } });
      expect(fault.hits).to.have.lengthOf(1);
      client.send(Op.create, createBody("/a"));
      expect(await other.has("/a")).to.equal(false);
      let hasEnded = false;
      const end = client.raw.next().then((reply) => {
        hasEnded = true;
        return reply;
      });
      expect(await other.has("/a")).to.equal(false);
      expect(hasEnded).to.equal(false);
      await fault.lift();
      expect(await end).to.equal(null);
      expect(await other.has("/a")).to.equal(false);
      other.close();
    }),
  );

  it(
    "reset a connection",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const failed = new Promise<Error>((resolve) => client.raw.socket.once("error", resolve));
      faults.add({ do: "reset" });
      expect(await client.create("/a")).to.equal(null);
      expect((await failed).message).to.contain("ECONNRESET");
    }),
  );

  it("trigger on a deterministic fraction of the requests", async () => {
    const struck: string[] = [];
    for (let run = 0; run < 2; run++)
      await withEngine({}, async ({ connectString, faults }) => {
        const client = await EngineClient.connect(connectString);
        const fault = faults.add({ do: "error", code: "NoNode", times: 0, share: 0.25 });
        let errors = "";
        for (let count = 0; count < 40; count++) errors += (await client.has("/")) ? "." : "x";
        expect(fault.hits).to.have.lengthOf(errors.replaceAll(".", "").length);
        struck.push(errors);
        client.close();
      })();
    expect(struck[0]).to.equal(struck[1]);
    expect(struck[0].replaceAll(".", "").length).to.be.within(4, 18);
  });

  it(
    "match a path inside a multi, and a sequential znode by its final name",
    withEngine({}, async ({ connectString, faults }) => {
      const client = await EngineClient.connect(connectString);
      const header = (type: number, isDone: number): Buffer =>
        Buffer.concat([int(type), Buffer.from([isDone]), int(-1)]);
      const multi = Buffer.concat([
        header(Op.create, 0),
        createBody("/a"),
        header(Op.create, 0),
        createBody("/b"),
        header(-1, 1),
      ]);
      const inMulti = faults.add({ do: "error", code: "NoNode", on: { op: "multi", path: "/b" } });
      expect((await client.ask(Op.multi, multi))?.err).to.equal(-101);
      expect(inMulti.hits[0]).to.include({ op: "multi", path: "/b" });
      const sequential = faults.add({ do: "error", code: "NoNode", on: { op: "create", path: "/queue/*" } });
      expect((await client.create("/queue/", 2))?.err).to.equal(-101);
      expect(sequential.hits[0].path).to.equal("/queue/");
      client.close();
    }),
  );

  it(
    "ignore pings, connects and closes unless that operation is specified",
    withEngine({}, async ({ connectString, faults }) => {
      const fault = faults.add({ do: "drop-request", times: 0 });
      const client = await EngineClient.connect(connectString);
      expect((await client.ask(Op.ping))?.xid).to.equal(-2);
      expect(fault.hits).to.deep.equal([]);
      await fault.lift();
      faults.add({ do: "drop-request", on: { op: "ping" } });
      expect(await client.ask(Op.ping)).to.equal(null);
      faults.add({ do: "drop-request", on: { op: "connect" } });
      const next = await EngineClient.open(connectString);
      expect(await next.raw.connect()).to.equal(false);
    }),
  );
});
