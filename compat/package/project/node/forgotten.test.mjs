import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { connect } from "zabra/client";
import { startTestServer } from "zabra/testing";

// These tests never stop their servers, and the process must still exit.
await test("a server with a space that nobody stops", async () => {
  const server = await startTestServer({ console: true });
  const space = await server.space();
  const zk = await connect(space.connectString);
  await zk.create("/a");
  await zk.close();
  deepEqual(await space.tree(), { "/a": "" });
});

await test("three servers that nobody stops, one of them cut off", async () => {
  const server = await startTestServer({ servers: 3 });
  await server.server(1).stop();
  await server.server(1).start();
  await server.server(2).isolate();
  await server.load({ "/a": "" });
  deepEqual(await server.tree(), { "/a": "" });
});
