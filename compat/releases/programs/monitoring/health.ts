/* What a standalone server reports about its version, memory, clients and sessions. */
import { readFileSync } from "node:fs";
import { assertMatches, check, requireValue, waitUntil, type Json } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { checkoutDir, serve, waitForLogEntry, workDir } from "../support/processes.ts";
import {
  formatMonitoring,
  readMetric,
  sendFourLetter,
  sendHttp,
  writeServerConfig,
} from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();
const settings =
  "tickTime=200\nmaxSessionTimeout=600000\nmaxClientCnxns=3\npreAllocSize=16\nzabra.console=true\n";
// hlth must work although the whitelist omits it.
writeServerConfig(
  "standalone",
  `${formatMonitoring(ports).replace("whitelist=*", "whitelist=ruok")}${settings}`,
);
const server = await serve(["zoo.cfg"], {
  cwd: `${workDir}/standalone`,
  env: { SERVER_JVMFLAGS: "-Xmx512m" },
});
await waitUntil("the AdminServer", () => sendHttp(ports.adminPort, "/readyz"));
await waitUntil("the metrics", () => sendHttp(ports.metricsPort, "/metrics"));

function findSessionEntry(message: string, { session }: WireClient): Promise<Json> {
  return waitUntil(`"${message}"`, () =>
    server.log.find((entry) => entry.msg?.includes(message) && entry.session === session.id),
  );
}

await check("reports its version in the ready line, hlth and zabra_build_info", async () => {
  const { version } = server.ready;
  const packageVersion = JSON.parse(readFileSync(`${checkoutDir}/package.json`, "utf8")).version;
  // A development build appends its commit.
  assertMatches(version?.split("+")[0], packageVersion, "version");
  assertMatches(JSON.parse(await sendFourLetter(server.port, "hlth")), {
    ready: true,
    codes: [],
    role: "standalone",
    version,
  });
  assertMatches(await readMetric(ports.metricsPort, `zabra_build_info{version="${version}"}`), 1);
});

await check("reports each memory limit and its use", async () => {
  for (const limit of ["machine", "js_heap", "java_heap"]) {
    const used = await readMetric(ports.metricsPort, `zabra_memory_used_bytes{limit="${limit}"}`);
    const size = await readMetric(ports.metricsPort, `zabra_memory_limit_bytes{limit="${limit}"}`);
    assertMatches(0 < used && used < size, true, `${limit}: ${used} of ${size}`);
  }
  assertMatches(
    await readMetric(ports.metricsPort, 'zabra_memory_limit_bytes{limit="java_heap"}'),
    512 * 2 ** 20,
  );
});

await check("serves the console's /charts.js", async () =>
  assertMatches((await sendHttp(ports.adminPort, "/charts.js")).status, 200),
);

await check("logs a closed session, and a rejected attempt to resume it", async () => {
  const client = await WireClient.connect(server.port);
  await client.close();
  await findSessionEntry("session closed", client);
  await WireClient.connect(server.port, { session: client.session }).catch(() => undefined);
  await findSessionEntry("session resumption rejected", client);
});

await check("logs a dropped connection, and why its session expired", async () => {
  const client = await WireClient.connect(server.port, { timeoutMs: 1000 });
  const address = `127.0.0.1:${client.socket.localPort}`;
  client.disconnect();
  await findSessionEntry("session disconnected", client);
  const { timeoutMs, connection, lastActivity, cause, ...entry } = await findSessionEntry(
    "session expired",
    client,
  );
  assertMatches(
    [
      entry.address,
      timeoutMs,
      typeof connection,
      Date.parse(lastActivity) > 0,
      cause.includes("the client dropped its connection"),
    ],
    [address, 1000, "string", true, true],
  );
});

const clients: WireClient[] = [];
for (let i = 0; i < 3; i++) clients.push(await WireClient.connect(server.port, { timeoutMs: 600_000 }));

await check("top_clients lists the clients with the most connections and watches", async () => {
  for (const path of ["/", "/zookeeper"]) await clients[1].get(path, true);
  assertMatches((await sendHttp(ports.adminPort, "/commands/top_clients")).json, {
    most_connections: [{ address: "127.0.0.1", connections: 3 }],
    most_watches: [{ session: clients[1].session.id, watches: 2 }],
  });
});

await check("warns about rejected clients in /readyz and zabra_health_warning", async () => {
  const series = 'zabra_health_warning{code="clients_rejected"}';
  assertMatches(await readMetric(ports.metricsPort, series), 0);
  await WireClient.connect(server.port).catch(() => undefined);
  await waitForLogEntry(server, "Too many connections");
  const { status, json } = await sendHttp(ports.adminPort, "/readyz?format=json");
  const warning = requireValue<Json>(json.warnings?.find(({ code }: Json) => code === "clients_rejected"));
  assertMatches(
    [status, json.codes, typeof warning.text, await readMetric(ports.metricsPort, series)],
    [200, [], "string", 1],
  );
});

await check("exports a series for every documented warning", async () => {
  for (const code of ["slow_fsyncs", "voters_missing", "certificate_expiring"])
    await readMetric(ports.metricsPort, `zabra_health_warning{code="${code}"}`);
});

await server.stop();
