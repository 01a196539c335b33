import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { connect } from "zabra/client";
import { startTestServer } from "zabra/testing";

// These tests never stop their servers, and the process must still exit.
await test("does not keep the process alive if a server with a space is never stopped", async () => {
  const server = await startTestServer({ console: true });
  const space = await server.space();
  const zk = await connect(space.connectString);
  await zk.create("/a");
  await zk.close();
  deepEqual(await space.tree(), { "/a": "" });
});

await test("does not keep the process alive if a partitioned ensemble is never stopped", async () => {
  const server = await startTestServer({ servers: 3 });
  await server.server(1).stop();
  await server.server(1).start();
  await server.server(2).isolate();
  await server.load({ "/a": "" });
  deepEqual(await server.tree(), { "/a": "" });
});
