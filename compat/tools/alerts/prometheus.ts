import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import { repoRoot } from "../../harness/paths.ts";
import { allocatePort } from "../../harness/server.ts";

const jobs = ["zookeeper", "zabra-observer"] as const;
export type Job = (typeof jobs)[number];
type Labels = Record<string, string>;

/** The interval of deploy/monitoring/prometheus.yml. */
const scrapeIntervalMs = 15_000;

export const shippedRules = readFileSync(join(repoRoot, "deploy/monitoring/alerts.yml"), "utf8");

/** Divides each `for` duration and each range in the rules by `speed`. */
function scaleRules(speed: number): string {
  const unitMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000 };
  return shippedRules.replace(
    /(?<=for: |\[)(\d+)([smh])\b/g,
    (_, count: string, unit: string) => `${Math.round((Number(count) * unitMs[unit]) / speed)}ms`,
  );
}

/** A real Prometheus on the loopback interface that evaluates the shipped rules. */
export class Prometheus {
  readonly intervalMs: number;
  readonly #dir: string;
  readonly #port: number;
  readonly #process: SpawnedServer;
  #targetCount = 0;

  private constructor(dir: string, port: number, speed: number) {
    this.#dir = dir;
    this.#port = port;
    this.intervalMs = Math.round(scrapeIntervalMs / speed);
    mkdirSync(dir);
    writeFileSync(join(dir, "alerts.yml"), speed === 1 ? shippedRules : scaleRules(speed));
    const interval = `${this.intervalMs}ms`;
    const config = {
      global: { scrape_interval: interval, evaluation_interval: interval },
      rule_files: ["alerts.yml", join(repoRoot, "deploy/monitoring/jmx-exporter.yml")],
      scrape_configs: jobs.map((job) => ({ job_name: job, file_sd_configs: [{ files: [`${job}.*.json`] }] })),
    };
    writeFileSync(join(dir, "prometheus.yml"), JSON.stringify(config));
    this.#process = new SpawnedServer(
      [
        "prometheus",
        `--config.file=${join(dir, "prometheus.yml")}`,
        `--storage.tsdb.path=${join(dir, "data")}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      { output: { logFile: join(dir, "prometheus.log") }, shouldKillOnExit: true },
    );
  }

  static async start(dir: string, speed: number): Promise<Prometheus> {
    const prometheus = new Prometheus(dir, await allocatePort(), speed);
    const isReady = (): Promise<boolean> =>
      prometheus.query("time()").then(
        () => true,
        () => false,
      );
    await prometheus.#process.waitUntilReady(isReady, { timeoutMs: 60_000, intervalMs: 200 });
    return prometheus;
  }

  addTarget(job: Job, ensemble: string, port: number, otherLabels: Labels = {}): void {
    const file = join(this.#dir, `${job}.${++this.#targetCount}.json`);
    const labels = { ensemble, ...otherLabels };
    writeFileSync(`${file}.tmp`, JSON.stringify([{ targets: [`127.0.0.1:${port}`], labels }]));
    renameSync(`${file}.tmp`, file);
  }

  /** Resolves with the labels of each series in the result. */
  async query(expression: string): Promise<Labels[]> {
    return (await this.querySamples(expression)).map(({ labels }) => labels);
  }

  async querySamples(expression: string): Promise<{ labels: Labels; value: number }[]> {
    const response = await fetch(
      `http://127.0.0.1:${this.#port}/api/v1/query?query=${encodeURIComponent(expression)}`,
    );
    if (!response.ok) throw new Error(`${expression}: ${await response.text()}`);
    const { data } = (await response.json()) as {
      data: { result: { metric?: Labels; value?: [number, string] }[] };
    };
    return data.result.map(({ metric = {}, value }) => ({ labels: metric, value: Number(value?.[1]) }));
  }

  async stop(): Promise<void> {
    await this.#process.stop("SIGKILL");
  }
}
