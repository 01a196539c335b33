import { setTimeout as sleep } from "node:timers/promises";
import { Code, RawClient, requests } from "../../../test/harness/rawClient.ts";
import type { Member } from "../../harness/ensemble.ts";
import { addCleanup, assertTrue, waitUntil } from "./harness.ts";

/* Client helpers for the observed ensemble. */

let pathCount = 0;

/** Returns a top-level path that no other check has used. */
export function createUniquePath(name: string): string {
  return `/${name}-${++pathCount}`;
}

/**
 * Opens a session that is disconnected when the check ends. The default timeout is long enough that no pings
 * are needed.
 */
export async function openSession(port: number, timeoutMs = 3_600_000): Promise<RawClient> {
  const client = await RawClient.open(port);
  addCleanup(() => client.close());
  assertTrue(await client.connect(timeoutMs), `failed to establish a session on port ${port}`);
  return client;
}

/** Creates a znode using a new session. */
export async function createZnode(port: number, path: string, data = ""): Promise<void> {
  const client = await openSession(port);
  await client.create(path, data);
  await client.closeSession();
}

/** Creates a znode and updates it `count` times. */
export async function writeRepeatedly(port: number, path: string, count: number): Promise<void> {
  const client = await openSession(port);
  await client.create(path);
  for (let i = 0; i < count; i++) client.submit(requests.setData(path, `value ${i}`));
  for (let i = 0; i < count; i++) assertTrue((await client.next())?.err === 0, `setData on ${path} failed`);
  await client.closeSession();
}

/** Creates `count` znodes of 1 KB each. */
export async function populateTree(port: number, count: number): Promise<void> {
  const client = await openSession(port);
  const data = Buffer.alloc(1000, "x");
  await client.create("/fill");
  for (let batchStart = 0; batchStart < count; batchStart += 250) {
    const paths = Array.from({ length: 250 }, (_, i) => `/fill/${batchStart + i}`);
    await client.multi(paths.map((path) => requests.create(path, data)));
  }
  await client.closeSession();
}

/**
 * Keeps 200 setData requests in flight from one client, so that the leader is never idle. Returns a function
 * that stops the load.
 */
export async function startWriteFlood(port: number): Promise<() => void> {
  const client = await openSession(port);
  const path = createUniquePath("flood");
  await client.create(path);
  const send = (): number => client.submit(requests.setData(path, "more"));
  const refillPipeline = async (): Promise<void> => {
    while ((await client.next()) !== null) send();
  };
  for (let i = 0; i < 200; i++) send();
  void refillPipeline();
  return () => client.close();
}

/**
 * Four clients that each update their own znode at a constant rate, connecting to any member that is serving.
 */
export class WriteLoad {
  ackedCount = 0;
  /** Number of writes that were rejected or lost their connection. */
  failedCount = 0;
  maxLatencyMs = 0;
  readonly #members: readonly Member[];
  readonly #data: string;
  readonly #intervalMs: number;
  readonly #clients = new Set<RawClient>();
  #writers: Promise<void>[] = [];
  #isStopped = false;

  private constructor(members: readonly Member[], writesPerSecond: number, payloadBytes: number) {
    this.#members = members;
    this.#data = "w".repeat(payloadBytes);
    this.#intervalMs = 4000 / writesPerSecond;
  }

  static async start(
    members: readonly Member[],
    writesPerSecond = 100,
    payloadBytes = 100,
  ): Promise<WriteLoad> {
    const load = new WriteLoad(members, writesPerSecond, payloadBytes);
    load.#writers = [0, 1, 2, 3].map((writerId) => load.#runWriter(writerId));
    addCleanup(() => load.stop());
    await load.waitForWrites();
    return load;
  }

  async waitForWrites(writeCount = 50): Promise<void> {
    const targetCount = this.ackedCount + writeCount;
    await waitUntil("the ensemble accepts writes", () => this.ackedCount >= targetCount);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#writers);
  }

  async #runWriter(writerId: number): Promise<void> {
    for (let attempt = writerId; !this.#isStopped; attempt++) {
      try {
        await this.#writeToServer(this.#members[attempt % this.#members.length].port, `/load-${writerId}`);
      } catch {
        if (!this.#isStopped) this.failedCount++;
        await sleep(100);
      }
    }
  }

  async #writeToServer(port: number, path: string): Promise<void> {
    const client = await RawClient.open(port);
    this.#clients.add(client);
    try {
      assertTrue(!this.#isStopped && (await client.connect(3_600_000)), "failed to establish a session");
      await client.execute(requests.create(path), Code.nodeExists);
      while (!this.#isStopped) {
        const sentMs = performance.now();
        await client.setData(path, this.#data);
        const latencyMs = performance.now() - sentMs;
        this.ackedCount++;
        this.maxLatencyMs = Math.max(this.maxLatencyMs, latencyMs);
        await sleep(this.#intervalMs - latencyMs);
      }
    } finally {
      client.close();
      this.#clients.delete(client);
    }
  }
}
