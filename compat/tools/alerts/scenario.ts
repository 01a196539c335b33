import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { connect, type ConnectOptions, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import { pass } from "../../../test/harness/results.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import {
  allocatePort,
  createStandalone,
  superUserSettings,
  type Server,
  type ServerOptions,
} from "../../harness/server.ts";
import type { Job, Prometheus } from "./prometheus.ts";

export type Scenario = (context: ScenarioContext) => Promise<void>;

const baseSettings = {
  tickTime: 2000,
  initLimit: 10,
  syncLimit: 5,
  preAllocSize: 1024,
  ...superUserSettings,
  "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
  "metricsProvider.httpHost": "127.0.0.1",
};

/** Longer than the longest range and `for` duration of any rule together. */
const maxWaitIntervals = 140;

/** The servers of one scenario, which Prometheus knows by their own value of the `ensemble` label. */
export class ScenarioContext {
  /** The alerts that have fired and cleared. */
  readonly provenAlerts = new Set<string>();
  readonly dir: string;
  readonly prometheus: Prometheus;
  readonly #name: string;
  readonly #cleanups: (() => unknown)[] = [];
  #targetCount = 0;

  constructor(name: string, rootDir: string, prometheus: Prometheus) {
    this.#name = name;
    this.dir = join(rootDir, name);
    this.prometheus = prometheus;
    mkdirSync(this.dir);
  }

  async startStandalone(options: ServerOptions = {}): Promise<Server> {
    const server = await createStandalone("zabra", this.#getOptions(options));
    await this.#monitor(server);
    await server.start();
    await this.waitUntilScraped();
    return server;
  }

  /** Starts three voters. */
  async startEnsemble(options: ServerOptions = {}): Promise<Ensemble> {
    const ensemble = await Ensemble.create(["zabra", "zabra", "zabra"], this.#getOptions(options));
    for (const member of ensemble.members) await this.#monitor(member);
    await ensemble.start();
    await this.waitUntilScraped();
    return ensemble;
  }

  async connect({ connectString }: Server, options: ConnectOptions = {}): Promise<ZooKeeper> {
    const zk = await connect(connectString, options);
    this.addCleanup(() => void zk.close());
    return zk;
  }

  /** Resolves with a port that Prometheus scrapes from now on. */
  async addTarget(job: Job): Promise<number> {
    const port = await allocatePort();
    this.prometheus.addTarget(job, this.#name, port);
    this.#targetCount++;
    return port;
  }

  /** Waits until Prometheus has scraped each target twice in a row, which gives counters a baseline. */
  async waitUntilScraped(): Promise<void> {
    const range = `up{ensemble="${this.#name}"}[${3 * this.prometheus.intervalMs}ms]`;
    const expression = `min_over_time(${range}) == 1 and count_over_time(${range}) > 1`;
    await this.#wait(
      "all targets are scraped",
      async () => (await this.prometheus.query(expression)).length === this.#targetCount,
    );
  }

  /** Waits until Prometheus has scraped a process of the job that started at `timeMs` or later. */
  async waitForNewProcess(job: Job, timeMs: number): Promise<void> {
    const series = `process_start_time_seconds{ensemble="${this.#name}", job="${job}"}`;
    const expression = `${series} >= ${Math.floor(timeMs / 1000)}`;
    await this.#wait(
      "the new process is scraped",
      async () => (await this.prometheus.query(expression)).length > 0,
    );
  }

  /** Resolves with the names of the alerts that have fired at any time, and that match the labels. */
  async listFiredAlerts(labels: string): Promise<string[]> {
    const expression = `max_over_time(ALERTS{ensemble="${this.#name}", alertstate="firing", ${labels}}[1d])`;
    return (await this.prometheus.query(expression)).map(({ alertname }) => alertname);
  }

  /** Checks that the alerts are quiet, fire after `cause`, and clear after `remedy`. */
  async prove(alerts: readonly string[], cause: () => unknown, remedy: () => unknown): Promise<void> {
    const waitForAll = (description: string, isFiring: boolean): Promise<void> =>
      this.#wait(`${alerts.join(", ")}: ${description}`, async () => {
        const series = await this.prometheus.query(`ALERTS{ensemble="${this.#name}", alertstate="firing"}`);
        return alerts.every((alert) => series.some(({ alertname }) => alertname === alert) === isFiring);
      });
    await waitForAll("quiet before the incident", false);
    await cause();
    await waitForAll("firing", true);
    await remedy();
    await waitForAll("cleared", false);
    for (const alert of alerts) {
      this.provenAlerts.add(alert);
      pass(`${this.#name}: ${alert} fires and clears`);
    }
  }

  addCleanup(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  async close(): Promise<void> {
    for (const cleanup of this.#cleanups.reverse()) await cleanup();
  }

  #getOptions(options: ServerOptions): ServerOptions {
    return {
      ...options,
      dir: this.dir,
      profile: "plain",
      settings: { ...baseSettings, ...options.settings },
    };
  }

  async #monitor(server: Server): Promise<void> {
    server.settings["metricsProvider.httpPort"] = await this.addTarget("zookeeper");
    this.addCleanup(() => server.kill());
  }

  async #wait(description: string, probe: () => Promise<boolean>): Promise<void> {
    const { intervalMs } = this.prometheus;
    await waitFor(description, probe, {
      timeoutMs: maxWaitIntervals * intervalMs,
      intervalMs: intervalMs / 2,
    });
  }
}
