// A workload that resembles service discovery. Every session registers an ephemeral znode under one service,
// and keeps the member list of another service up to date with a child watch. Instances are replaced at a
// fixed rate. The latency is the time from the start of a new instance until a watcher has listed it.
import { setTimeout as sleep } from "node:timers/promises";
import { CreateMode } from "../protocol/flags.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { GetChildrenRequest, GetChildrenResponse } from "../protocol/records/client.ts";
import { LatencyHistogram, LoadClient, LoadRequest, type Address } from "../src/cli/bench/loadClient.ts";
import { buildCreateRequest } from "../src/cli/bench/workloads.ts";
import { znodeData } from "./treeFixture.ts";

const instancesPerService = 20;
const replacementsPerSecond = 100;
const setupConcurrency = 50;
/** How long the watchers have to list the last new instances. */
const settleTimeoutMs = 30_000;

/**
 * Spreads the instances over several loopback source addresses. Linux tries the 14,116 even ephemeral ports
 * first. Once they are in use for one source address, every `connect` scans them all, which blocks the
 * generator for milliseconds. Other systems may have only 127.0.0.1.
 */
function withSourceAddress(server: Address, slot: number): Address {
  return process.platform === "linux" ? { ...server, localAddress: `127.0.0.${2 + (slot % 16)}` } : server;
}

/** A session that lists a service's members whenever its child watch fires. */
class Watcher {
  readonly client: LoadClient;
  readonly #request: LoadRequest;
  readonly #onMembers: (names: readonly (string | null)[]) => void;
  #refreshed: Promise<void> = Promise.resolve();

  constructor(client: LoadClient, path: string, onMembers: (names: readonly (string | null)[]) => void) {
    this.client = client;
    this.#onMembers = onMembers;
    const record = { path, watch: true };
    this.#request = LoadRequest.create(`getChildren ${path}`, OpCode.getChildren, GetChildrenRequest, record);
    client.onEvent = (): void => void this.refresh();
  }

  refresh(): Promise<void> {
    this.#refreshed = this.#refreshed.then(async () =>
      this.#onMembers(GetChildrenResponse.decode(await this.client.request(this.#request)).children ?? []),
    );
    return this.#refreshed;
  }

  async close(): Promise<void> {
    this.client.onEvent = null;
    await this.#refreshed;
    await this.client.close();
  }
}

class ServiceDiscovery {
  readonly #server: Address;
  readonly #root: string;
  readonly #serviceCount: number;
  /**
   * The instance in each slot. Slot `n` belongs to service `n % serviceCount`, and watches the next service.
   */
  readonly #watchers: Watcher[] = [];
  /** For each slot, the start times of the new instances that its watcher has not listed yet, by name. */
  readonly #unlisted: Map<string, number>[];
  #instanceCount = 0;
  #replacementCount = 0;
  #latencies = new LatencyHistogram();

  constructor(server: Address, root: string, sessions: number) {
    this.#server = server;
    this.#root = root;
    this.#serviceCount = Math.ceil(sessions / instancesPerService);
    this.#unlisted = Array.from({ length: sessions }, () => new Map<string, number>());
  }

  async setUp(): Promise<void> {
    const client = await LoadClient.open(this.#server);
    await client.request(buildCreateRequest(this.#root, znodeData));
    for (let service = 0; service < this.#serviceCount; service++)
      await client.request(buildCreateRequest(this.#getServicePath(service), znodeData));
    await client.close();
    let nextSlot = 0;
    const startInstances = async (): Promise<void> => {
      while (nextSlot < this.#unlisted.length) await this.#startInstance(nextSlot++, this.#createName());
    };
    await Promise.all(Array.from({ length: setupConcurrency }, startInstances));
  }

  /** Replaces instances for the given time. Rejects if a watcher never lists a new instance. */
  async measure(seconds: number): Promise<LatencyHistogram> {
    this.#latencies = new LatencyHistogram();
    const startMs = performance.now();
    const replacements: Promise<void>[] = [];
    for (let i = 0; i < seconds * replacementsPerSecond; i++) {
      const delayMs = startMs + (i * 1000) / replacementsPerSecond - performance.now();
      if (delayMs > 0) await sleep(delayMs);
      replacements.push(this.#replaceInstance(this.#replacementCount++ % this.#unlisted.length));
    }
    await Promise.all(replacements);
    const deadlineMs = performance.now() + settleTimeoutMs;
    while (this.#unlisted.some(({ size }) => size > 0)) {
      if (performance.now() > deadlineMs) throw new Error("a watcher missed a new instance");
      await sleep(5);
    }
    return this.#latencies;
  }

  #getServicePath(slot: number): string {
    return `${this.#root}/service-${slot % this.#serviceCount}`;
  }

  #createName(): string {
    return `instance-${this.#instanceCount++}`;
  }

  async #replaceInstance(slot: number): Promise<void> {
    const name = this.#createName();
    const startMs = performance.now();
    const firstWatcherSlot = (slot + this.#serviceCount - 1) % this.#serviceCount;
    for (let other = firstWatcherSlot; other < this.#unlisted.length; other += this.#serviceCount)
      this.#unlisted[other].set(name, startMs);
    await Promise.all([this.#watchers[slot].close(), this.#startInstance(slot, name)]);
  }

  async #startInstance(slot: number, name: string): Promise<void> {
    const client = await LoadClient.open(withSourceAddress(this.#server, slot));
    const path = `${this.#getServicePath(slot)}/${name}`;
    await client.request(buildCreateRequest(path, znodeData, CreateMode.EPHEMERAL));
    const unlisted = this.#unlisted[slot];
    const watcher = new Watcher(client, this.#getServicePath(slot + 1), (names) => {
      for (const [newName, startMs] of unlisted) {
        if (!names.includes(newName)) continue;
        unlisted.delete(newName);
        this.#latencies.record(performance.now() - startMs);
      }
    });
    this.#watchers[slot] = watcher;
    await watcher.refresh();
  }
}

/** Opens the sessions. Resolves with a function that runs one measurement. */
export async function startServiceDiscovery(
  server: Address,
  root: string,
  sessions: number,
): Promise<(seconds: number) => Promise<LatencyHistogram>> {
  const discovery = new ServiceDiscovery(server, root, sessions);
  await discovery.setUp();
  return (seconds) => discovery.measure(seconds);
}
