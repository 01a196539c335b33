import { connect, ConnectionLossError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { pause } from "../ensemble/members.ts";
import type { Pod } from "./pod.ts";
import { until } from "./pods.ts";

/** Clients that continuously create znodes through the Service and record which writes were acknowledged. */
export class WriteLoad {
  readonly acknowledged = new Set<string>();
  /** Number of writes that got no response because the connection was lost. */
  unanswered = 0;
  /** All other errors. */
  readonly errors: string[] = [];
  /** The longest interval without an acknowledged write. */
  longestGapMs = 0;
  #lastMs = performance.now();
  #count = 0;
  #isOver = false;
  #writers: Promise<void>[] = [];

  async start(port: number): Promise<void> {
    const clients = await Promise.all(
      [1, 2, 3].map(() => connect(`127.0.0.1:${port}`, { sessionTimeoutMs: 40_000 })),
    );
    await clients[0].create("/load");
    this.#lastMs = performance.now();
    this.#writers = clients.map((client) => this.#write(client, port));
  }

  async #write(first: ZooKeeper, port: number): Promise<void> {
    for (let client: ZooKeeper | null = first; !this.#isOver; await pause(20)) {
      const name = `n${++this.#count}`;
      try {
        client ??= await connect(`127.0.0.1:${port}`, { sessionTimeoutMs: 40_000 });
        await client.create(`/load/${name}`);
        this.acknowledged.add(name);
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#lastMs);
        this.#lastMs = performance.now();
      } catch (error) {
        if (error instanceof ConnectionLossError) this.unanswered++;
        else {
          this.errors.push(String(error));
          client = null;
        }
      }
    }
  }

  /** Waits for more writes to succeed, then throws unless every given pod has all acknowledged writes. */
  async expectAllIn(pods: readonly Pod[]): Promise<void> {
    const before = this.acknowledged.size;
    await until("writes go on", () => this.acknowledged.size > before + 10);
    for (const pod of pods) {
      const expected = [...this.acknowledged];
      let found = new Set<string>();
      await until(`${pod.name} answers`, async () => {
        try {
          await using client = await connect(`${pod.address}:2181`);
          await client.sync();
          found = new Set(await client.children("/load"));
          return true;
        } catch (error) {
          if (error instanceof ConnectionLossError) return false;
          throw error;
        }
      });
      const lost = expected.filter((name) => !found.has(name));
      if (lost.length > 0)
        throw new Error(`${pod.name} lacks ${lost.length} acknowledged writes, first ${lost[0]}`);
    }
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
  }
}
