import { expect } from "chai";
import type { WireEvent } from "../../../src/testing/cluster/engineTypes.ts";
import { startEngine } from "../../../src/testing/cluster/testEngine.ts";
import { EngineClient, withEngine } from "./engineClient.ts";

describe("test cluster sessions", () => {
  it(
    "are listed with their clients, watches and ephemeral znodes",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString, 5000);
      await client.create("/mine", 1);
      await client.get("/mine", true);
      const [{ silentMs, address, ...shown }] = engine.sessions();
      expect(shown).to.deep.equal({
        id: client.session,
        server: 1,
        connected: true,
        timeoutMs: 5000,
        watches: 1,
        ephemerals: ["/mine"],
      });
      expect(address).to.match(/^127\.0\.0\.1:\d+$/);
      expect(silentMs).to.be.at.least(0);
      client.close();
    }),
  );

  it(
    "expire in real time, with a timeout as short as 100 ms",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString, 100);
      expect(client.raw.timeoutMs).to.equal(100);
      const expired = new Promise<WireEvent>((resolve) => {
        engine.listen((event) => event.what === "expired" && resolve(event));
      });
      client.close();
      expect((await expired).session).to.equal(client.session);
      expect(engine.sessions()).to.deep.equal([]);
    }),
  );

  it(
    "emit events when their watches are set and fired",
    withEngine({}, async (engine, events) => {
      const client = await EngineClient.connect(engine.connectString);
      await client.get("/missing", true);
      await client.get("/", true);
      await client.set("/", "x");
      const ofWatches = events.filter(({ what }) => what.startsWith("watch"));
      expect(ofWatches.map(({ what, path, session }) => [what, path, session])).to.deep.equal([
        ["watch-set", "/", client.session],
        ["watch-fired", "/", client.session],
      ]);
      client.close();
    }),
  );

  it(
    "keep a silenced connection open until the fault is cleared, even after expiry",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString);
      const other = await EngineClient.connect(engine.connectString);
      const fault = engine.faults.add({ do: "silence", on: { session: client.session } });
      let isCut = false;
      const cut = client.raw.next().then(() => (isCut = true));
      await engine.expire(client.session);
      await other.has("/");
      expect(isCut).to.equal(false);
      await fault.lift();
      await cut;
      other.close();
    }),
  );

  it("cannot be expired by an unknown ID, and the error explains why", async () => {
    const engine = await startEngine();
    const text = await engine.expire("0x17").catch(String);
    expect(text).to.contain("there is no session 0x17; no client has one");
    await engine.stop();
  });
});
