import type { HttpExchange, HttpRoutes } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { healthStatus, healthText, liveness, readiness, type HealthAnswer } from "../views/healthAnswer.ts";

/**
 * Serves `/livez` and `/readyz`, which respond with status 200 or 503 and the reasons. The body is JSON for
 * `?format=json` or `Accept: application/json`, and plain text otherwise.
 */
export function addHealthRoutes(routes: HttpRoutes, source: OperationsSource): void {
  routes.onHealthCheck("/livez", (exchange) => sendHealth(exchange, liveness(source.health())));
  routes.onHealthCheck("/readyz", (exchange) => sendHealth(exchange, readiness(source.health())));
}

function sendHealth({ request, response, query }: HttpExchange, answer: HealthAnswer): void {
  const isJson =
    query.get("format") === "json" || request.headers.accept?.includes("application/json") === true;
  response.statusCode = healthStatus(answer);
  response.setHeader("Content-Type", isJson ? "application/json" : "text/plain; charset=utf-8");
  response.setHeader("Cache-Control", "no-store");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(isJson ? `${JSON.stringify(answer, null, 2)}\n` : healthText(answer));
}
