/* `zabra console`: its address and exit codes. */
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { run, serve, workDir } from "../support/processes.ts";
import { formatMonitoring, sendHttp, serveMonitored, writeServerConfig } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const closedPort = await findFreePort();
const ports = await findFreePortLayout();
writeServerConfig(
  "standalone",
  `preAllocSize=16\nmaxSessionTimeout=600000\nzabra.console=read\n${formatMonitoring(ports)}`,
);
const server = await serveMonitored(`${workDir}/standalone`, ports);
const connectString = `127.0.0.1:${server.port}`;
const client = await WireClient.connect(server.port, { timeoutMs: 600_000 });
await client.create("/a", "text");

await check("serves the page only at the secret URL that it prints", async () => {
  const ensembles = [
    connectString,
    `${connectString}/a`,
    "--for",
    `${connectString}/a`,
    "--auth",
    "digest:bob:secret",
  ];
  const consoleProcess = await serve(["console", "--port", ports.clientPort, "--read", ...ensembles], {
    readyPattern: /^console: /,
  });
  const address = new URL(consoleProcess.ready.text.slice("console: ".length));
  const page = await fetch(address);
  assertMatches(
    [address.host, page.status, page.headers.get("content-type")?.startsWith("text/html")],
    [`127.0.0.1:${ports.clientPort}`, 200, true],
  );
  assertMatches([(await sendHttp(ports.clientPort, "/")).status, await consoleProcess.stop()], [403, 0]);
});

await check("exits with code 2 for a usage error and 1 for a network error", async () => {
  const cases = [
    [connectString, "--unknown"],
    [connectString, "--for", "other:1"],
    [`127.0.0.1:${closedPort}`, "--timeout", 1000],
    [connectString, "--port", ports.adminPort],
  ];
  assertMatches(
    await Promise.all(
      cases.map(async (args) => (await run(["console", ...args], { timeoutMs: 60_000 })).code),
    ),
    [2, 2, 1, 1],
  );
});

await server.stop();
