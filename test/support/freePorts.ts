import { createServer } from "node:net";

/**
 * Stay below the ephemeral port range. A client that repeatedly connects to a port in that range can end up
 * connected to itself.
 */
const lowest = 10_000;
const count = 20_000;

/**
 * `npm test` numbers its worker processes. Each worker starts at a different offset, so that two workers do
 * not pick the same free port.
 */
const worker = Number(process.env["MOCHA_WORKER_ID"] ?? Math.random() * 8);

/**
 * Ports are allocated sequentially from a random start. Choosing each port at random would occasionally give
 * the same port to two servers in one test, and each would then wait for the other to exit.
 */
let cursor = Math.floor(((worker + Math.random()) * count) / 8) % count;

function following(): number {
  const port = lowest + cursor;
  cursor = (cursor + 1) % count;
  return port;
}

/** Returns a port that was free when checked and that has not been allocated in this process before. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = following();
    if (await isFree(port)) return port;
  }
}

export async function freePorts(wanted: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < wanted) ports.push(await freePort());
  return ports;
}

/**
 * Returns the first of `wanted` consecutive ports, such that the range is free at each of the given
 * `offsets`.
 */
export async function freePortsInARow(wanted: number, offsets: readonly number[]): Promise<number> {
  for (;;) {
    const first = following();
    for (let i = 1; i < wanted; i++) following();
    const ports = offsets.flatMap((offset) => Array.from({ length: wanted }, (_, i) => first + offset + i));
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return first;
  }
}

function isFree(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
