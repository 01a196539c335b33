import { setTimeout as sleep } from "node:timers/promises";
import {
  connect,
  ConnectionLossError,
  type ConnectOptions,
  type ZooKeeper,
} from "../../../src/client/node/nodeClient.ts";
import type { Pod } from "./pod.ts";
import { waitUntil } from "./simulatedCluster.ts";

/** Clients that continuously create znodes through the Service and record which writes were acknowledged. */
export class WriteLoad {
  readonly acknowledged = new Set<string>();
  /** Number of writes that got no response because the connection was lost. */
  unacknowledged = 0;
  /** Errors other than connection loss. */
  readonly errors: string[] = [];
  /** The longest interval without an acknowledged write. */
  longestGapMs = 0;
  readonly #options: ConnectOptions;
  #lastAckMs = performance.now();
  #writeCount = 0;
  #isStopped = false;
  #writers: Promise<void>[] = [];

  constructor(options: ConnectOptions = {}) {
    this.#options = { sessionTimeoutMs: 40_000, ...options };
  }

  async start(port: number): Promise<void> {
    const clients = await Promise.all([1, 2, 3].map(() => connect(`127.0.0.1:${port}`, this.#options)));
    await clients[0].create("/load");
    this.#lastAckMs = performance.now();
    this.#writers = clients.map((client) => this.#runWriter(client, port));
  }

  async #runWriter(initialClient: ZooKeeper, port: number): Promise<void> {
    for (let client: ZooKeeper | null = initialClient; !this.#isStopped; await sleep(20)) {
      const name = `n${++this.#writeCount}`;
      try {
        client ??= await connect(`127.0.0.1:${port}`, this.#options);
        await client.create(`/load/${name}`);
        this.acknowledged.add(name);
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#lastAckMs);
        this.#lastAckMs = performance.now();
      } catch (error) {
        if (error instanceof ConnectionLossError) this.unacknowledged++;
        else {
          this.errors.push(String(error));
          client = null;
        }
      }
    }
  }

  /** Waits for more writes to succeed, then throws unless every given pod has all acknowledged writes. */
  async expectAllWritesOn(pods: readonly Pick<Pod, "name" | "address">[]): Promise<void> {
    const countBefore = this.acknowledged.size;
    await waitUntil("more writes are acknowledged", () => this.acknowledged.size > countBefore + 10);
    for (const pod of pods) {
      const expected = [...this.acknowledged];
      let actual = new Set<string>();
      await waitUntil(`${pod.name} responds`, async () => {
        try {
          await using client = await connect(`${pod.address}:2181`, this.#options);
          await client.sync();
          actual = new Set(await client.children("/load"));
          return true;
        } catch (error) {
          if (error instanceof ConnectionLossError) return false;
          throw error;
        }
      });
      const lostWrites = expected.filter((name) => !actual.has(name));
      if (lostWrites.length > 0)
        throw new Error(
          `${pod.name} is missing ${lostWrites.length} acknowledged writes, starting with ${lostWrites[0]}`,
        );
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }
}
