// Measures the combined client and server CPU time per test on a test server, and the memory that removed
// spaces retain.
// Usage: node --expose-gc cost.cjs
const { deepEqual, ok } = require("node:assert/strict");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { getHeapStatistics } = require("node:v8");
const { connect } = require("zabra/client");
const { startTestServer } = require("zabra/testing");

const tests = 200;
const testMsMax = 10;
const spaces = 1000;
/** The server retains its last 100,000 events, and each test adds 11. A leaked space takes 6 KB. */
const spaceBytesMax = 3500;

async function oneTest({ connectString }) {
  const zk = await connect(connectString);
  await zk.create("/app", "settings");
  await zk.create("/app/worker-", "me", { mode: "ephemeral-sequential" });
  await zk.create("/app/queue");
  await zk.set("/app", "other settings");
  deepEqual((await zk.children("/app")).length, 2);
  await zk.close();
}

/** CPU time also increases on a busy machine, so use the best of several rounds. */
async function hold(title, run) {
  for (let round = 0; round < 4; round++) {
    const before = process.cpuUsage();
    for (let i = 0; i < tests; i++) await run();
    const { user, system } = process.cpuUsage(before);
    const ms = (user + system) / 1000 / tests;
    console.log(`${title}: ${ms.toFixed(1)} ms of processor time for a test`);
    if (ms < testMsMax) return;
  }
  throw new Error(`${title}: more than ${testMsMax} ms`);
}

async function inNewSpace(server) {
  const space = await server.space();
  await space.fault({ do: "reset", on: { op: "delete" } });
  await oneTest(space);
  await space.checkpoint();
  await space.remove();
}

async function heapBytes() {
  await nextTurn();
  globalThis.gc();
  return getHeapStatistics().used_heap_size;
}

async function main() {
  const server = await startTestServer();
  await hold("reset of the server", () => oneTest(server).then(() => server.reset()));
  const space = await server.space();
  await hold("reset of a space", () => oneTest(space).then(() => space.reset()));
  await space.remove();
  await hold("a new space", () => inNewSpace(server));

  const before = await heapBytes();
  for (let i = 0; i < spaces; i++) await inNewSpace(server);
  const bytes = Math.round(((await heapBytes()) - before) / spaces);
  console.log(`${spaces} spaces: ${bytes} bytes of heap for each`);
  ok(bytes < spaceBytesMax, `more than ${spaceBytesMax} bytes`);
  deepEqual([await server.tree(), await server.sessions(), server.spaces], [{}, [], []]);
  const ports = process.report.getReport().libuv.filter(({ type }) => type === "tcp");
  ok(ports.length < 10, `${ports.length} sockets are open`);
  ok(process.getActiveResourcesInfo().includes("TCPServerWrap"), "the server does not keep a script alive");
  await server.stop();
}

void main();
