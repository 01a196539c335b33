// Measures the server's CPU usage in two cases: clients connected over WebSocket (with and without
// bufferutil), and a web console that is open while the server is under load. Linux only.
//
//   npx tsx bench/webSocket.ts
import { setTimeout as delay } from "node:timers/promises";
import { WebSocket } from "ws";
import { FeedReader } from "../test/console/feedReader.ts";
import { openRawWebSocketClient } from "../test/console/webSocketClient.ts";
import { findFreePort } from "../test/harness/freePorts.ts";
import { Code, encodeInt, Op, RawClient, requests, Xid } from "../test/harness/rawClient.ts";
import { reportConditionsOnExit } from "./conditions.ts";
import { getCpuSeconds, longSessionSettings, startBenchServer, type BenchServer } from "./servers.ts";
import { median, printTable } from "./table.ts";

reportConditionsOnExit();

const repetitions = 3;
/** Number of four-second samples for each console state (open and closed). */
const sampleCount = 10;
/** Frame sizes, each with the number of frames to send in each repetition. */
const frameSizes = [
  [50, 20_000],
  [1000, 20_000],
  [500_000, 200],
] as const;
/** Number of frames kept in flight, so that the server never waits for this process. */
const maxInFlightFrames = 50;

async function withServer<T>(action: (server: BenchServer, adminPort: number) => Promise<T>): Promise<T> {
  const adminPort = await findFreePort();
  const settings = {
    // The clients send no pings while the idle server is measured.
    ...longSessionSettings,
    "zabra.console": "true",
    "admin.enableServer": "true",
    "admin.serverAddress": "127.0.0.1",
    "admin.serverPort": String(adminPort),
  };
  const server = await startBenchServer("zabra", { settings });
  try {
    // The AdminServer port opens after the client port.
    while ((await fetch(`http://127.0.0.1:${adminPort}/`).catch(() => null)) === null) await delay(20);
    return await action(server, adminPort);
  } finally {
    await server.destroy();
  }
}

/**
 * Returns the CPU time per frame in µs, for each frame size. Each frame is a ping followed by padding that
 * the server ignores.
 */
async function measureFrameCosts(): Promise<number[]> {
  return withServer(async ({ pid }, adminPort) => {
    const { client, ws } = await openRawWebSocketClient(adminPort);
    await client.connect();
    const cpuTimesUs: number[] = [];
    for (const [frameBytes, count] of frameSizes) {
      const frame = Buffer.concat([encodeInt(Xid.ping), encodeInt(Op.ping), Buffer.alloc(frameBytes - 8)]);
      const measureOnce = async (): Promise<number> => {
        const cpuBefore = getCpuSeconds(pid);
        for (let sentCount = 0, receivedCount = 0; receivedCount < count; receivedCount++) {
          while (sentCount < count && sentCount - receivedCount < maxInFlightFrames)
            sentCount += sendFrame(ws, frame);
          await client.next();
        }
        return ((getCpuSeconds(pid) - cpuBefore) * 1e6) / count;
      };
      await measureOnce();
      const samples: number[] = [];
      for (let i = 0; i < repetitions; i++) samples.push(await measureOnce());
      cpuTimesUs.push(median(samples));
    }
    client.close();
    return cpuTimesUs;
  });
}

function sendFrame(ws: WebSocket, frame: Buffer): 1 {
  ws.send(frame);
  return 1;
}

/** Measures the server's CPU usage with the console open and closed, at 0 and at 2,000 writes per second. */
async function measureConsoleCosts(): Promise<void> {
  await withServer(async ({ pid, port }, adminPort) => {
    const [client, feedClient] = [await RawClient.open(port), await RawClient.open(port)];
    await client.connect();
    await feedClient.connect();
    await client.create("/a");
    for (const writesPerTick of [0, 20]) {
      const cpuPercents: { open: number[]; closed: number[] } = { open: [], closed: [] };
      for (let i = 0; i < 2 * sampleCount; i++) {
        const feed = i % 2 === 0 ? await FeedReader.open(adminPort, feedClient) : null;
        const cpuBefore = getCpuSeconds(pid);
        const startMs = performance.now();
        for (let tick = 0; tick < 400; tick++) {
          for (let n = 0; n < writesPerTick; n++) client.submit(requests.setData("/a", "x"));
          for (let n = 0; n < writesPerTick; n++)
            if ((await client.next())?.err !== Code.ok) throw new Error("a write failed");
          await delay(startMs + 10 * tick - performance.now());
        }
        const cpuPercent = ((getCpuSeconds(pid) - cpuBefore) * 100_000) / (performance.now() - startMs);
        cpuPercents[feed === null ? "closed" : "open"].push(cpuPercent);
        feed?.ws.terminate();
      }
      printTable([
        [`% of a core, ${writesPerTick * 100} writes/s`, "median", "min"],
        ...Object.entries(cpuPercents).map(([name, samples]) => [
          `console ${name}`,
          median(samples),
          Math.min(...samples),
        ]),
      ]);
    }
    client.close();
    feedClient.close();
  });
}

const costsWithBufferUtil = await measureFrameCosts();
process.env["WS_NO_BUFFER_UTIL"] = "1";
const costsWithoutBufferUtil = await measureFrameCosts();
delete process.env["WS_NO_BUFFER_UTIL"];
printTable([
  ["CPU time per frame, µs", "bufferutil", "without"],
  ...frameSizes.map(([frameBytes], i) => [
    `${frameBytes} bytes`,
    costsWithBufferUtil[i],
    costsWithoutBufferUtil[i],
  ]),
]);
await measureConsoleCosts();
