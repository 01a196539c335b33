// Measures the server's CPU cost of ZooKeeper over WebSocket, with and without bufferutil, and of an open
// console under load. Linux only.
//
//   npx tsx bench/webSocket.ts
import { setTimeout as delay } from "node:timers/promises";
import { WebSocket } from "ws";
import { createBody, int, RawClient, text } from "../test/support/rawClient.ts";
import { FeedReader } from "../test/console/feedReader.ts";
import { openRawWeb } from "../test/console/webClient.ts";
import { freePort } from "../test/support/freePorts.ts";
import { tellConditions } from "./conditions.ts";
import { cpuSecondsOf, Folder, ServerProcess } from "./serverProcess.ts";
import { median, printTable } from "./table.ts";

tellConditions();

const pingType = 11;
const times = 3;
/** Number of four-second measurements with the console open, and the same number with it closed. */
const windows = 10;
/** Frame sizes, each with the number of frames to send in each of the `times` repetitions. */
const sizes = [
  [50, 20_000],
  [1000, 20_000],
  [500_000, 200],
] as const;
/** Number of frames kept in flight, so that the server never waits for this process. */
const inFlight = 50;

async function withServer<T>(run: (server: ServerProcess, adminPort: number) => Promise<T>): Promise<T> {
  const folder = new Folder();
  const adminPort = await freePort();
  const keys = {
    "zabra.console": "true",
    "admin.enableServer": "true",
    "admin.serverPort": String(adminPort),
  };
  const server = await ServerProcess.start("zabra", folder, keys);
  try {
    // The AdminServer port opens after the client port.
    while ((await fetch(`http://127.0.0.1:${adminPort}/`).catch(() => null)) === null) await delay(20);
    return await run(server, adminPort);
  } finally {
    await server.stop();
    folder.remove();
  }
}

/**
 * Returns the CPU time per frame in µs, for each frame size. The server parses a ping and ignores the rest of
 * the frame.
 */
async function frameCosts(): Promise<number[]> {
  return withServer(async ({ pid }, adminPort) => {
    const { client, web } = await openRawWeb(adminPort);
    await client.connect();
    const costs: number[] = [];
    for (const [bytes, count] of sizes) {
      const frame = Buffer.concat([int(-2), int(pingType), Buffer.alloc(bytes - 8)]);
      const run = async (): Promise<number> => {
        const before = cpuSecondsOf(pid);
        for (let sent = 0, heard = 0; heard < count; heard++) {
          while (sent < count && sent - heard < inFlight) sent += send(web, frame);
          await client.next();
        }
        return ((cpuSecondsOf(pid) - before) * 1e6) / count;
      };
      await run();
      const all: number[] = [];
      for (let i = 0; i < times; i++) all.push(await run());
      costs.push(median(all));
    }
    client.close();
    return costs;
  });
}

function send(web: WebSocket, frame: Buffer): 1 {
  web.send(frame);
  return 1;
}

/**
 * Measures the share of a core that an open console uses, both with no load and with 2,000 writes per second.
 */
async function consoleCosts(): Promise<void> {
  await withServer(async ({ pid, port }, adminPort) => {
    const [client, own] = [await RawClient.open(port), await RawClient.open(port)];
    await client.connect();
    await own.connect();
    await client.ask(1, 1, createBody("/a"));
    for (const perTick of [0, 20]) {
      const shares: { open: number[]; closed: number[] } = { open: [], closed: [] };
      for (let i = 0; i < 2 * windows; i++) {
        const feed = i % 2 === 0 ? await FeedReader.open(adminPort, own) : null;
        const before = cpuSecondsOf(pid);
        const startMs = performance.now();
        for (let tick = 0; tick < 400; tick++) {
          for (let n = 0; n < perTick; n++) client.send(2, 5, text("/a"), int(1), Buffer.from("x"), int(-1));
          for (let n = 0; n < perTick; n++) await client.next();
          await delay(startMs + 10 * tick - performance.now());
        }
        const share = ((cpuSecondsOf(pid) - before) * 100_000) / (performance.now() - startMs);
        shares[feed === null ? "closed" : "open"].push(share);
        feed?.web.terminate();
      }
      printTable([
        [`% of a core, ${perTick * 100} writes a second`, "median", "least"],
        ...Object.entries(shares).map(([name, all]) => [`console ${name}`, median(all), Math.min(...all)]),
      ]);
    }
    client.close();
    own.close();
  });
}

const withUtil = await frameCosts();
process.env["WS_NO_BUFFER_UTIL"] = "1";
const without = await frameCosts();
delete process.env["WS_NO_BUFFER_UTIL"];
printTable([
  ["µs of processor time a frame", "bufferutil", "without"],
  ...sizes.map(([bytes], i) => [`${bytes} bytes`, withUtil[i], without[i]]),
]);
await consoleCosts();
