import { GetChildrenResponse } from "../../../protocol/records/client.ts";
import { errorParts, errorText } from "../../core/thrown.ts";
import { Durations } from "./durations.ts";
import { LoadClient, type Address } from "./benchClient.ts";
import {
  childrenRequest,
  createRequest,
  cycleOf,
  deleteRequest,
  syncRequest,
  workPaths,
  type Work,
} from "./benchWorks.ts";
import { steadyMs } from "../../node/realTime.ts";

export interface LoadPlan {
  /** Servers to connect to. Connections are distributed round-robin. */
  readonly servers: readonly Address[];
  readonly connections: number;
  /** Number of requests that each connection keeps in flight. */
  readonly outstanding: number;
  readonly seconds: number;
  /** Size of each znode's data, in bytes. */
  readonly bytes: number;
  /** A path that must not exist yet. All znodes are created under it and deleted afterward. */
  readonly root: string;
}

export interface LoadResult {
  readonly perSecond: number;
  readonly requests: number;
  readonly latencies: Durations;
  /**
   * Fraction of one CPU core used by this process. A value near 1 means that the load generator was the
   * bottleneck, not the server.
   */
  readonly generatorCpu: number;
}

const deletesOutstanding = 500;

/** A benchmark run: the load-generating sessions and the znodes that they use. */
export class LoadRun {
  readonly #plan: LoadPlan;
  readonly #clients: readonly LoadClient[];
  readonly #data: Uint8Array;
  #children: Uint8Array = new Uint8Array(0);
  #isStopped = false;

  private constructor(plan: LoadPlan, clients: readonly LoadClient[]) {
    this.#plan = plan;
    this.#clients = clients;
    this.#data = new Uint8Array(plan.bytes).fill(0x64);
  }

  static async begin(plan: LoadPlan): Promise<LoadRun> {
    const { connections, root } = plan;
    const run = new LoadRun(plan, await openAll(plan));
    const [first] = run.#clients;
    const [top, ...paths] = workPaths(root, connections);
    try {
      await first.ask(createRequest(top, run.#data));
    } catch (error) {
      run.drop();
      throw error;
    }
    try {
      for (const path of paths) await first.ask(createRequest(path, run.#data));
      // The other servers may not have applied the creates yet.
      for (const client of run.#clients) await client.ask(syncRequest(root));
      run.#children = await first.ask(childrenRequest(root));
      return run;
    } catch (error) {
      throw await run.failed(error);
    }
  }

  /** Runs one workload on all connections for `seconds`. */
  async measure(work: Work, seconds = this.#plan.seconds): Promise<LoadResult> {
    const latencies = this.#clients.map(() => new Durations());
    const cpuBefore = process.cpuUsage();
    const startMs = steadyMs();
    const endMs = startMs + seconds * 1000;
    const isStopped = (): boolean => this.#isStopped;
    const counts = await Promise.all(
      this.#clients.map((client, index) => {
        const cycle = cycleOf(work, this.#plan.root, index, this.#data, this.#children);
        return client.run({
          request: (number) => cycle[number % cycle.length],
          outstanding: this.#plan.outstanding,
          get untilMs() {
            return isStopped() ? 0 : endMs;
          },
          latencies: latencies[index],
        });
      }),
    );
    const elapsedMs = steadyMs() - startMs;
    const cpu = process.cpuUsage(cpuBefore);
    const all = new Durations();
    for (const each of latencies) all.addAll(each);
    const requests = counts.reduce((sum, count) => sum + count, 0);
    return {
      perSecond: requests / (elapsedMs / 1000),
      requests,
      latencies: all,
      generatorCpu: (cpu.user + cpu.system) / 1000 / elapsedMs,
    };
  }

  /**
   * Stops the current measurement once the in-flight requests complete. Later measurements return
   * immediately.
   */
  stop(): void {
    this.#isStopped = true;
  }

  /** Deletes all znodes created by the run and closes the sessions. */
  async end(): Promise<void> {
    await removeTree(this.#clients[0], this.#plan.root);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  /** Cleans up after an error, using a new session. Returns the error to report. */
  async failed(error: unknown): Promise<Error> {
    this.drop();
    const { servers, root } = this.#plan;
    try {
      const client = await LoadClient.open(servers[0]);
      await removeTree(client, root).finally(() => client.drop());
      return new Error(reasonOf(error));
    } catch {
      return new Error(`${reasonOf(error)}; what it made below ${root} may still be there`);
    }
  }

  /** Closes all connections without cleaning up. */
  drop(): void {
    for (const client of this.#clients) client.drop();
  }
}

async function openAll({ servers, connections }: LoadPlan): Promise<LoadClient[]> {
  const clients: LoadClient[] = [];
  try {
    while (clients.length < connections)
      clients.push(await LoadClient.open(servers[clients.length % servers.length]));
    return clients;
  } catch (error) {
    for (const client of clients) client.drop();
    if (clients.length < servers.length) throw error;
    const reason = `connection ${clients.length + 1} of ${connections} was refused: ${reasonOf(error)}`;
    throw new Error(`${reason}; maxClientCnxns may allow no more from one address`, { cause: error });
  }
}

/**
 * Returns an error's message. When connections to multiple addresses fail, Node reports an aggregate error
 * with an empty message, so the first nested error is used.
 */
export function reasonOf(error: unknown): string {
  const parts = errorParts(error);
  return parts.length === 0 ? errorText(error) : reasonOf(parts[0]);
}

/** Deletes the root, its children, and the znodes that the connections created under those children. */
async function removeTree(client: LoadClient, root: string): Promise<void> {
  // This server may not have applied the creates that were sent through other servers yet.
  await client.ask(syncRequest(root));
  const paths = await childrenOf(client, root);
  for (const path of paths) await removeAll(client, await childrenOf(client, path));
  await removeAll(client, paths);
  await client.ask(deleteRequest(root));
}

async function childrenOf(client: LoadClient, path: string): Promise<string[]> {
  const answer = await client.ask(childrenRequest(path));
  return GetChildrenResponse.decode(answer).children?.map((name) => `${path}/${name}`) ?? [];
}

async function removeAll(client: LoadClient, paths: readonly string[]): Promise<void> {
  const requests = paths.map((path) => deleteRequest(path));
  const request = (index: number): (typeof requests)[0] => requests[index];
  await client.run({ request, outstanding: deletesOutstanding, count: requests.length });
}
