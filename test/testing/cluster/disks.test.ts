import { expect } from "chai";
import { createBody } from "../../support/rawClient.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

describe("disk faults", () => {
  for (const servers of [1, 3])
    it(
      `delay writes but not reads while ${servers === 1 ? "the disk is" : "all disks are"} slow`,
      withEngine({ servers }, async (engine) => {
        const client = await EngineClient.connect(engine.connectString);
        const reader = await EngineClient.connect(engine.connectString);
        const fault = engine.faults.add({ do: "slow-disk", ms: 60_000 });
        client.send(Op.create, createBody("/a"));
        const reply = client.raw.next();
        while (fault.hits.length === 0) await reader.has("/a");
        expect(await reader.has("/a")).to.equal(false);
        await fault.lift();
        expect((await reply)?.err).to.equal(0);
        client.close();
        reader.close();
      }),
    );

  it(
    "stop a server while its disk is full, without losing acknowledged writes",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString);
      expect((await client.create("/a"))?.err).to.equal(0);
      const silenced = await EngineClient.connect(engine.connectString);
      engine.faults.add({ do: "silence", on: { session: silenced.session } });
      // Only the silence fault keeps this connection open, and therefore the port.
      await engine.expire(silenced.session);
      const fault = engine.faults.add({ do: "full-disk" });
      expect(await client.create("/b")).to.equal(null);
      expect(engine.members[0].isServing).to.equal(false);
      await fault.lift();
      const again = await EngineClient.again(engine.connectString, client);
      expect(again.raw.sessionId).to.equal(client.raw.sessionId);
      expect(await again.has("/a")).to.equal(true);
      expect(await again.has("/b")).to.equal(false);
      again.close();
      silenced.close();
    }),
  );
});
