import { errorText } from "../../core/thrown.ts";
import { AdminTls } from "../admin/adminTls.ts";
import { createHostCheck } from "../admin/hostGuard.ts";
import { metricsClaims } from "../config/configuredPorts.ts";
import type { MetricsPortConfig } from "../config/serverConfig.ts";
import { inPieces } from "../fourLetter/textPieces.ts";
import { HttpPort } from "../http/httpPort.ts";
import { HttpRoutes, type HttpExchange } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { listenRefusal } from "../net/listenRefusal.ts";
import { sendPieces } from "../net/sendPieces.ts";
import { onlyNames, scrape, type ScrapeSource } from "./metricsText.ts";
import { readiness } from "../views/healthAnswer.ts";
import { clearInterval, setInterval } from "../../node/realTime.ts";
import { expositionType } from "./prometheusFormat.ts";
import { GcTimes } from "./processMetrics.ts";

/**
 * Interval at which old values age out of the quantiles. Five intervals make up ZooKeeper's ten-minute
 * window.
 */
export const ageMs = 120_000;

/** Idle timeout. Prometheus typically scrapes every 15 or 60 seconds over the same connection. */
const idleMs = 120_000;

/** The open ports of the Prometheus exporter. */
export interface MetricsPort {
  /** The first open port, which is the plaintext one if there is one. */
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Starts the Prometheus exporter. Returns null if it is disabled or none of its ports can be opened. A port
 * that cannot be opened is logged as a warning.
 *
 * DIFFERS: ZooKeeper exits with code 1 if the port is in use. Zabra is already serving clients at this point,
 * and that matters more than metrics. Prometheus reports a server that it cannot scrape.
 */
export async function openMetrics(source: OperationsSource): Promise<MetricsPort | null> {
  const { config, log, machines } = source;
  // `zabra observe` collects metrics, but serves them on the AdminServer's port.
  if (config.metrics === null || config.metrics.ports.length === 0) return null;
  const gc = config.metrics.exportJvmInfo ? new GcTimes() : null;
  const routes = new HttpRoutes(log, createHostCheck(source, config.metrics.ports[0].address.host));
  addMetricsRoute(routes, source, gc);
  const tries = config.metrics.ports.map((port) => openPort(port, routes, source));
  const open = (await Promise.all(tries)).filter((port) => port !== null);
  if (open.length === 0) return null;
  gc?.start();
  const aging = setInterval(() => machines.metrics?.age(), ageMs);
  aging.unref();
  return {
    port: open[0].port,
    close: async () => {
      clearInterval(aging);
      gc?.stop();
      await Promise.all(open.map((port) => port.close()));
    },
  };
}

/** Adds the `/metrics` route. If `gc` is null, process metrics are omitted. */
export function addMetricsRoute(routes: HttpRoutes, source: OperationsSource, gc: GcTimes | null): void {
  const { machines } = source;
  const shown: ScrapeSource = {
    view: () => source.view(),
    metrics: () => machines.metrics,
    health: () => readiness(source.health()),
    certificateEnds: () => source.health().certificateEnds(),
    repairCount: () => machines.peer?.repairCount ?? null,
    gc,
  };
  const collect = (): Iterable<string> => source.guest?.exportMetrics(scrape(shown)) ?? scrape(shown);
  for (const method of ["GET", "POST"] as const)
    routes.on(method, "/metrics", (exchange) => answer(exchange, collect));
}

async function openPort(
  { address, tls }: MetricsPortConfig,
  routes: HttpRoutes,
  { config, files, log }: OperationsSource,
): Promise<HttpPort | null> {
  const scheme = tls === null ? "http" : "https";
  let http: HttpPort | null = null;
  try {
    const acceptor = tls === null ? null : new AdminTls(tls, log, "metrics");
    const options = { name: "metrics", idleMs, tls: acceptor, takesPlain: tls?.takesPlain ?? true };
    http = new HttpPort(routes, files, options, (text) => log.warn(text));
    await http.open(address);
  } catch (error) {
    const claim = metricsClaims(config).find(({ port }) => port === address.port);
    const reason = errorText(claim === undefined ? error : listenRefusal(claim, error));
    log.warn(
      `no metrics for Prometheus by ${scheme}, since port ${address.port} cannot be opened: ${reason}`,
    );
    await http?.close();
    return null;
  }
  log.info({ port: http.port }, `metrics for Prometheus: ${scheme}, port ${http.port}, path /metrics`);
  return http;
}

function answer({ request, response, query }: HttpExchange, collect: () => Iterable<string>): void {
  response.setHeader("Content-Type", expositionType);
  if (request.method === "HEAD") return void response.end();
  const names = new Set(query.getAll("name[]"));
  const text = names.size === 0 ? collect() : onlyNames(collect(), names);
  sendPieces(response, inPieces(text), () => response.end());
}
