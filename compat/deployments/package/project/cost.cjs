// Measures the combined client and server CPU time per test on a test server, and the memory that removed
// spaces retain.
// Usage: node --expose-gc cost.cjs
const { deepEqual, ok } = require("node:assert/strict");
const { setImmediate: nextIteration } = require("node:timers/promises");
const { getHeapStatistics } = require("node:v8");
const { connect } = require("zabra/client");
const { startTestServer } = require("zabra/testing");

const testCount = 200;
const testMsMax = 10;
const spaceCount = 1000;
/** The server retains its last 100,000 events, and each test adds 11. A leaked space takes 6 KB. */
const spaceBytesMax = 3500;

async function runSampleTest({ connectString }) {
  const zk = await connect(connectString);
  await zk.create("/app", "settings");
  await zk.create("/app/worker-", "me", { mode: "ephemeral-sequential" });
  await zk.create("/app/queue");
  await zk.set("/app", "other settings");
  deepEqual((await zk.children("/app")).length, 2);
  await zk.close();
}

/** CPU time also increases on a busy machine, so use the best of several rounds. */
async function checkCpuBudget(title, run) {
  for (let round = 0; round < 4; round++) {
    const before = process.cpuUsage();
    for (let i = 0; i < testCount; i++) await run();
    const { user, system } = process.cpuUsage(before);
    const ms = (user + system) / 1000 / testCount;
    console.log(`${title}: ${ms.toFixed(1)} ms of CPU time per test`);
    if (ms < testMsMax) return;
  }
  throw new Error(`${title}: more than ${testMsMax} ms`);
}

async function runInNewSpace(server) {
  const space = await server.space();
  await space.fault({ do: "reset", on: { op: "delete" } });
  await runSampleTest(space);
  await space.checkpoint();
  await space.remove();
}

async function measureHeapBytes() {
  await nextIteration();
  globalThis.gc();
  return getHeapStatistics().used_heap_size;
}

async function main() {
  const server = await startTestServer();
  await checkCpuBudget("server reset", () => runSampleTest(server).then(() => server.reset()));
  const space = await server.space();
  await checkCpuBudget("space reset", () => runSampleTest(space).then(() => space.reset()));
  await space.remove();
  await checkCpuBudget("new space", () => runInNewSpace(server));

  const before = await measureHeapBytes();
  for (let i = 0; i < spaceCount; i++) await runInNewSpace(server);
  const bytes = Math.round(((await measureHeapBytes()) - before) / spaceCount);
  console.log(`${spaceCount} spaces: ${bytes} bytes of heap per space`);
  ok(bytes < spaceBytesMax, `more than ${spaceBytesMax} bytes`);
  deepEqual([await server.tree(), await server.sessions(), server.spaces], [{}, [], []]);
  const sockets = process.report.getReport().libuv.filter(({ type }) => type === "tcp");
  ok(sockets.length < 10, `${sockets.length} sockets are open`);
  ok(process.getActiveResourcesInfo().includes("TCPServerWrap"), "the server should keep the process alive");
  await server.stop();
}

void main();
