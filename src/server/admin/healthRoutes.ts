import type { AdminContext } from "./http/context.ts";
import type { HttpExchange, HttpRouter } from "./http/router.ts";
import {
  formatHealth,
  getHealthStatusCode,
  getLiveness,
  getReadiness,
  type HealthResponse,
} from "./status/health.ts";

export const healthCheckByPath = { "/livez": getLiveness, "/readyz": getReadiness };

/**
 * Serves `/livez` and `/readyz`, which respond with status 200 or 503 and the reasons. The body is JSON for
 * `?format=json` or `Accept: application/json`, and plain text otherwise.
 */
export function addHealthRoutes(router: HttpRouter, context: AdminContext): void {
  for (const [path, getHealth] of Object.entries(healthCheckByPath))
    router.addHealthCheck(path, (exchange) => sendHealth(exchange, getHealth(context.getHealthSources())));
}

function sendHealth({ request, response, query }: HttpExchange, health: HealthResponse): void {
  const isJson =
    query.get("format") === "json" || request.headers.accept?.includes("application/json") === true;
  response.statusCode = getHealthStatusCode(health);
  response.setHeader("Content-Type", isJson ? "application/json" : "text/plain; charset=utf-8");
  response.setHeader("Cache-Control", "no-store");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(isJson ? `${JSON.stringify(health, null, 2)}\n` : formatHealth(health));
}
