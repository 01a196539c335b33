/* Settings whose effect is visible only on a running server. */
import { readdirSync } from "node:fs";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, hasTool, waitUntil } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { run, serve, workDir, writeFile } from "../support/processes.ts";
import { createCertificate, formatMonitoring, sendHttp } from "../support/servers.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();
const securePort = await findFreePort();
const hasOpenssl = hasTool("openssl");
if (hasOpenssl) createCertificate("member", "IP:127.0.0.1");
const tlsSuffix = `;127.0.0.1:${securePort}
ssl.keyStore.location=server.pem
ssl.server.trustStore.location=cert.pem`;
writeFile(`${workDir}/data/myid`, "1\n");
writeFile(`${workDir}/flags`, "# JVM options\n-Dzookeeper.extendedTypesEnabled=true\n");
writeFile(
  `${workDir}/zoo.cfg`,
  `dataDir=./data
initLimit=30
syncLimit=15
maxSessionTimeout=600000
preAllocSize=16
snapCount=2
autopurge.purgeInterval=300ms
standaloneEnabled=false
server.1=${ports.getMemberAddress(1)}${hasOpenssl ? tlsSuffix : ""}
${formatMonitoring(ports).replace("zookeeper.metrics.prometheus", "pulsar.metrics.prometheus.zookeeper")}`,
);
const server = await serve(["start", "zoo.cfg"], { env: { SERVER_JVMFLAGS: "@flags" } });
const client = await waitUntil("a session", () =>
  WireClient.connect(ports.getMember(1).clientPort, { timeoutMs: 600_000 }),
);

if (hasOpenssl)
  await check("serves TLS on the secure port in server.N with ssl.server.trustStore", async () => {
    const { code, stderr } = await run([
      "shell",
      "--server",
      `127.0.0.1:${securePort}`,
      "--ca",
      "cert.pem",
      "--cert",
      "cert.pem",
      "--key",
      "key.pem",
      "ls",
      "/",
    ]);
    assertMatches(code, 0, stderr);
  });

await check("applies an @file in SERVER_JVMFLAGS and Pulsar's exporter class", async () => {
  await client.delete(await client.create("/timed", "", { flags: CreateMode.ttl, ttlMs: 600_000 }));
  const { text } = await waitUntil("the metrics", () => sendHttp(ports.metricsPort, "/metrics"));
  assertMatches(
    ["created", "deleted"].map((event) =>
      Number(new RegExp(`^ttl_node_${event}_count (.*)$`, "m").exec(text)?.[1]),
    ),
    [1, 1],
  );
});

await check("accepts a unit in autopurge.purgeInterval", async () => {
  const listSnapshots = () =>
    readdirSync(`${workDir}/data/version-2`).filter((name) => /^snapshot\.\w+$/.test(name));
  const [oldest] = listSnapshots();
  await waitUntil("a purge", async () => {
    await client.set("/", "");
    return !listSnapshots().includes(oldest);
  });
});

await server.stop();
