// Sends the same requests to the AdminServers of ZooKeeper and Zabra. Status codes, fields and field types
// must match. Each server then restores a snapshot from the other.
//   npx tsx compat/comparisons/admin/compare.ts
import process from "node:process";
import { ZOOKEEPER_VERSION } from "../../../src/core/metrics/apacheVersion.ts";
import { parseShape, readRecordedStatuses } from "../../../test/harness/adminGolden.ts";
import {
  sendHttpRequest,
  type HttpRequestOptions,
  type HttpResponse,
} from "../../../test/harness/httpClient.ts";
import { isAddedMetric } from "../../../test/harness/metricNames.ts";
import { CreateFlags, RawClient, requests } from "../../../test/harness/rawClient.ts";
import { printTotals, recordResult } from "../../../test/harness/results.ts";
import { withTimeout } from "../../harness/load.ts";
import { startStandalone, type Server } from "../../harness/server.ts";

/** Requests whose responses differ intentionally. See docs/differences.md for details. */
const intentionalDifferencePattern =
  /shed|^POST ruok|^GET (system_properties|sysp|initial_configuration|icfg)$|^\(list\)/;
/**
 * Requests whose response fields are compared regardless of order, because the order varies between JVM runs.
 */
const unorderedCommandPattern = /stat|srvr|monitor|mntr/;
const authHeaders = { authorization: "digest operator:secret" };

function launchServer(kind: string): Promise<Server> {
  return startStandalone(kind, {
    profile: "plain",
    hasAdminServer: true,
    settings: { "admin.rateLimiterIntervalInMS": 0 },
  });
}

/**
 * Opens a session so that the AdminServer commands have something to report. The client sends no pings, so
 * start both servers first or the session may expire.
 */
async function openSession(server: Server, name: string): Promise<void> {
  const client = await RawClient.openSession(server.port, 40_000);
  await client.create(`/${name}`, `/${name}`);
  await client.create("/eph", "/eph", CreateFlags.ephemeral);
  await client.exists("/none", true);
}

/** Rewrites the version, and the memory field names of ZooKeeper 3.10, to those that Zabra reports. */
const normalizeToVersion39 = (body: string): string =>
  body
    .replaceAll('"jvm.memory.', '"os.memory.')
    .replace(/"3\.\d+\.\d+-(?=[0-9a-f]{40})/, `"${ZOOKEEPER_VERSION}-`);

const formatResponse = ({ status, headers, body }: HttpResponse, ignoreOrder: boolean): string => {
  const isJson = headers["content-type"] === "application/json" && body !== "";
  const shape = isJson ? parseShape(normalizeToVersion39(body)) : null;
  return JSON.stringify([status, isJson, ignoreOrder ? collectFieldNames(shape) : shape]);
};

/**
 * Returns the sorted field names and types in a response shape. Omits per-namespace metrics, which appear
 * only after their first sample, and metrics that ZooKeeper 3.9 does not have.
 */
function collectFieldNames(shape: unknown): string[] {
  const names = Array.isArray(shape) ? shape.flatMap(collectFieldNames) : [String(shape)];
  return Array.from(new Set(names))
    .filter((name) => !name.includes("namespace") && !isAddedMetric(name))
    .sort();
}

const failures: string[] = [];

function check(description: string, isPassing: boolean, details = ""): void {
  recordResult(isPassing);
  if (!isPassing) failures.push(`DIFF ${description}${details}`);
}

async function compareResponses(apache: Server, zabra: Server): Promise<void> {
  for (const requestLine of readRecordedStatuses("standalone").keys()) {
    if (intentionalDifferencePattern.test(requestLine)) continue;
    const [method = "", command = "", ...extraArgs] = requestLine.split(" ");
    const options: HttpRequestOptions = { method, headers: extraArgs.length > 0 ? authHeaders : {} };
    const [apacheResponse, zabraResponse] = await Promise.all(
      [apache, zabra].map(({ adminPort }) => sendHttpRequest(adminPort, `/commands/${command}`, options)),
    );
    const summaries = [apacheResponse, zabraResponse].map((response) =>
      formatResponse(response, unorderedCommandPattern.test(command)),
    );
    check(
      requestLine,
      summaries[0] === summaries[1],
      `\n  ZooKeeper ${summaries[0]}\n  Zabra     ${summaries[1]}`,
    );
  }
}

/**
 * Restores a snapshot from server `sourceName` into `target`, and checks that `target` then has the znode
 * `/<sourceName>`.
 */
async function checkRestore(target: Server, sourceName: string, snapshot: Buffer): Promise<void> {
  const request = { method: "POST", headers: authHeaders, body: snapshot };
  const { status, body } = await sendHttpRequest(target.adminPort, "/commands/restore", request);
  check(`restores a snapshot from ${sourceName}`, status === 200, `: ${status} ${body}`);
  const client = await RawClient.openSession(target.port, 10_000);
  const lookupResult = await withTimeout(client.execute(requests.getData(`/${sourceName}`))).then(
    () => "found",
    String,
  );
  check(
    `serves the znodes restored from the ${sourceName} snapshot`,
    lookupResult === "found",
    `: ${lookupResult}`,
  );
  await client.closeSession();
  client.close();
}

const [apache, zabra] = await Promise.all([launchServer("apache"), launchServer("zabra")]);
try {
  await Promise.all([openSession(apache, "apache"), openSession(zabra, "zabra")]);
  await compareResponses(apache, zabra);
  const [apacheSnapshot, zabraSnapshot] = await Promise.all(
    [apache, zabra].map(({ adminPort }) =>
      sendHttpRequest(adminPort, "/commands/snapshot", { headers: authHeaders }),
    ),
  );
  await checkRestore(zabra, "apache", apacheSnapshot.bytes);
  await checkRestore(apache, "zabra", zabraSnapshot.bytes);
} finally {
  await Promise.all([apache.destroy(), zabra.destroy()]);
}
process.stdout.write(`${failures.join("\n")}\n`);
process.exitCode = printTotals();
