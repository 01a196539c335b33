import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { encodeCreateBody, encodeString, Op, RawClient } from "../harness/rawClient.ts";

describe("stop() under load", () => {
  const dataDir = mkdtempSync(join(tmpdir(), "zabra-stop-"));
  after(() => rmSync(dataDir, { recursive: true, force: true }));

  it("persists all acknowledged writes", async () => {
    const server = await startServer({ dataDir });
    const client = await RawClient.open(server.port);
    await client.connect(60_000);
    let ackCount = 0;
    let sentCount = 0;
    const send = (): void => client.send(++sentCount, Op.create, encodeCreateBody(`/n${sentCount}`));
    for (let i = 0; i < 200; i++) send();
    let stopPromise: Promise<void> | null = null;
    for (let reply = await client.next(); reply !== null; reply = await client.next()) {
      expect(reply.err).to.equal(0);
      ackCount++;
      send();
      if (ackCount === 500) stopPromise = server.stop();
    }
    await stopPromise;
    expect(await server.closed).to.deep.equal({ exitCode: 0 });

    const restartedServer = await startServer({ dataDir });
    const reader = await RawClient.open(restartedServer.port);
    await reader.connect();
    for (let i = 1; i <= ackCount; i++) {
      expect(
        (await reader.request(i, Op.exists, encodeString(`/n${i}`), Buffer.from([0]))).err,
        `node ${i}`,
      ).to.equal(0);
    }
    reader.close();
    await restartedServer.stop();
  });
});
