/* startServer: its options, its result and the errors that it rejects with. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { mock } from "node:test";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";
import {
  startServer,
  type Log,
  type LogLevel,
  type CustomLogger,
  type ServerClosed,
  type StartedServer,
  type StartOptions,
} from "zabra";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, hasIpv6Loopback, hasTool, requireValue } from "../support/checks.ts";
import { occupyPort } from "../support/ports.ts";
import { run, workDir } from "../support/processes.ts";
import { createCertificate, sendFourLetter, sendHttp } from "../support/servers.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

const clientPort = await findFreePort();
const configuredPort = await findFreePort();
const securePort = await findFreePort();

await check("serves from memory on a free loopback port by default", async () => {
  const server: StartedServer = await startServer();
  assertMatches(server, { connectString: `127.0.0.1:${server.port}`, host: "127.0.0.1", securePort: -1 });
  const client = await WireClient.connect(server.port);
  assertMatches(await client.create("/a", "one"), "/a");
  await client.close();
  await server.stop();
  await server.stop();
  const closed: ServerClosed = await server.closed;
  assertMatches(closed, { exitCode: 0 });
});

await check("accepts all options and keeps data across a restart", async () => {
  const lines: string[] = [];
  const recordLine = (...args: unknown[]) => void lines.push(String(args.at(-1)));
  const log: Log = {
    trace: recordLine,
    debug: recordLine,
    info: recordLine,
    warn: recordLine,
    error: recordLine,
    fatal: recordLine,
  };
  const options: StartOptions = {
    port: clientPort,
    host: "127.0.0.1",
    dataDir: `${workDir}/persistent`,
    config: { tickTime: 100, extendedTypesEnabled: true, "4lw.commands.whitelist": "srvr,conf" },
    log,
  };
  let server = await startServer(options);
  assertMatches(server, { port: clientPort, connectString: `127.0.0.1:${clientPort}` });
  assertMatches(lines.includes(`ready: serving clients on 127.0.0.1:${clientPort}`), true, "ready message");
  assertMatches(
    (await sendFourLetter(clientPort, "conf")).includes("tickTime=100"),
    true,
    "tickTime in conf",
  );
  assertMatches(
    (await sendFourLetter(clientPort, "ruok")).includes("not in the whitelist"),
    true,
    "the whitelist",
  );
  let client = await WireClient.connect(clientPort);
  assertMatches(client.timeoutMs, 2000, "maximum session timeout");
  await client.create("/ttl", "two", { flags: CreateMode.ttl, ttlMs: 1e9 });
  await client.close();
  await server.stop();
  server = await startServer(options);
  client = await WireClient.connect(clientPort);
  assertMatches(await client.getText("/ttl"), "two");
  await client.close();
  await server.stop();
});

await check("reads clientPort, clientPortAddress and dataDir from config", async () => {
  const server = await startServer({
    config: {
      clientPort: String(configuredPort),
      clientPortAddress: "127.0.0.1",
      dataDir: `${workDir}/by-key`,
    },
  });
  assertMatches(server.port, configuredPort);
  assertMatches(existsSync(`${workDir}/by-key/version-2`), true, "data directory exists");
  await server.stop();
});

await check("ignores undefined options", async () => {
  const undefinedOptions = {
    port: undefined,
    host: undefined,
    dataDir: undefined,
    config: undefined,
    log: undefined,
  };
  const server = await startServer(undefinedOptions as object);
  assertMatches(server.host, "127.0.0.1");
  await server.stop();
});

await check("runs independent servers in one process", async () => {
  const servers = await Promise.all([
    startServer(),
    startServer(),
    startServer({ dataDir: `${workDir}/third` }),
  ]);
  assertMatches(new Set(servers.map(({ port }) => port)).size, 3, "ports");
  const clients = await Promise.all(servers.map(({ port }) => WireClient.connect(port)));
  await requireValue(clients[0]).create("/only", "here");
  assertMatches((await requireValue(clients[1]).children("/")).join(), "zookeeper");
  await Promise.all(clients.map((client) => client.close()));
  await requireValue(servers[0]).stop();
  assertMatches(await sendFourLetter(requireValue(servers[1]).port, "ruok"), "imok");
  await Promise.all(servers.map((server) => server.stop()));
});

await check("accepts log levels", async () => {
  const levels: LogLevel[] = ["trace", "debug", "info", "warn", "error", "fatal", "silent"];
  // The more verbose levels would print to stdout, so they are only type-checked.
  for (const log of levels.slice(3)) await (await startServer({ log })).stop();
});

if (hasIpv6Loopback()) {
  await check("brackets an IPv6 address in the connect string", async () => {
    const server = await startServer({ host: "::1" });
    assertMatches(server, { host: "::1", connectString: `[::1]:${server.port}` });
    await server.stop();
  });

  await check("also listens on ::1 by default", async () => {
    const server = await startServer();
    await (await WireClient.connect(server.port, { host: "::1" })).close();
    await server.stop();
  });
}

await check("reports -1 for adminPort and metricsPort by default", async () => {
  const server: StartedServer = await startServer();
  assertMatches(server, { adminPort: -1, metricsPort: -1 });
  await server.stop();
});

await check("reports the chosen adminPort and metricsPort", async () => {
  const className = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
  const metrics = {
    "metricsProvider.className": className,
    "metricsProvider.httpHost": "127.0.0.1",
    "metricsProvider.httpPort": 0,
  };
  const server = await startServer({ config: { "admin.serverPort": 0, ...metrics } });
  const { json } = await sendHttp(server.adminPort, "/readyz?format=json");
  assertMatches([json.ready, json.clientPort], [true, server.port]);
  assertMatches((await sendHttp(server.metricsPort, "/metrics")).status, 200);
  await server.stop();
});

await check("accepts a message-first logger such as console or winston", async () => {
  const lines: [string, unknown][] = [];
  const recordLine = (message: string, fields?: Readonly<Record<string, unknown>>) =>
    void lines.push([message, fields?.["port"]]);
  const log: CustomLogger = { info: recordLine, warn: recordLine, error: recordLine };
  const server = await startServer({ log });
  assertMatches(
    lines.find(([message]) => message.startsWith("ready: ")),
    [`ready: serving clients on 127.0.0.1:${server.port}`, server.port],
  );
  await server.stop();
  const consoleLogger: CustomLogger = console;
  assertMatches(typeof consoleLogger.info, "function");
});

await check("rejects an invalid logger and names the option", async () => {
  const error: unknown = await startServer({ log: {} as CustomLogger }).catch((reason: unknown) => reason);
  assertMatches([error instanceof Error, String(error).includes("log")], [true, true]);
});

await check("emits a process warning for a misspelled setting without a logger", async () => {
  const warned = new Promise<Error>((resolve) => void process.once("warning", resolve));
  await (await startServer({ config: { tickTimes: 2000 } })).stop();
  const { name, message } = await warned;
  assertMatches([name, message.includes("tickTimes")], ["ZabraWarning", true]);
});

await check("starts, serves and stops under fake timers", async () => {
  mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate", "Date"] });
  try {
    const server = await startServer();
    const client = await WireClient.connect(server.port);
    assertMatches((await client.set(await client.create("/a", ""), "1")).mtime > 1e12, true, "the real time");
    await client.close();
    await server.stop();
  } finally {
    mock.timers.reset();
  }
});

function checkRejected(
  description: string,
  options: object,
  ...patterns: (string | RegExp)[]
): Promise<void> {
  return check(`names the cause when it rejects ${description}`, async () => {
    const error: unknown = await startServer(options).then(
      (server) => server.stop(),
      (error: unknown) => error,
    );
    if (!(error instanceof Error)) throw new Error("the server started");
    for (const pattern of patterns)
      if (error.message.search(pattern) < 0) throw new Error(`no ${pattern} in: ${error.message}`);
  });
}

const port = await findFreePort();
const listener = await occupyPort(port);
await checkRejected("a port in use", { port }, String(port));
listener.close();
await checkRejected("an invalid port", { port: 70_000 }, "70000");
await checkRejected("an unknown option", { dataDIR: "x" }, "dataDIR");
await checkRejected("an invalid value", { config: { tickTime: "soon" } }, "tickTime");

writeFileSync(`${workDir}/file`, "");
await checkRejected("a data directory that is a file", { dataDir: `${workDir}/file` }, `${workDir}/file`);
await checkRejected(
  "an ensemble without a data directory",
  { config: { "server.1": "127.0.0.1:27542:27543", "server.2": "127.0.0.1:27544:27545" } },
  "dataDir",
);
const owner = await startServer({ dataDir: `${workDir}/shared` });
await checkRejected("a data directory in use", { dataDir: `${workDir}/shared` }, `${workDir}/shared`);
await owner.stop();
mkdirSync(`${workDir}/corrupt/version-2`, { recursive: true });
writeFileSync(
  `${workDir}/corrupt/version-2/log.1`,
  "not a transaction log, but long enough to parse".repeat(20),
);
await checkRejected("corrupt data", { dataDir: `${workDir}/corrupt` }, "log.1");

await check("stops the server but not the process when the disk is full", async () => {
  const command = [
    "bash",
    "-c",
    'ulimit -f 64; exec "$0" "$@"',
    process.execPath,
    fileURLToPath(new URL("../fixtures/fullDisk.js", import.meta.url)),
  ];
  const { lines, stderr } = await run([`${workDir}/full`], { command, cwd: process.cwd() });
  assertMatches(lines, ['{"exitCode":20}', "still running"], stderr);
});

if (hasTool("openssl"))
  await check("serves TLS on secureClientPort", async () => {
    const pem = `${workDir}/server.pem`;
    createCertificate("localhost");
    const stores = { "ssl.keyStore.location": pem, "ssl.trustStore.location": pem, "ssl.clientAuth": "none" };
    const server = await startServer({
      config: { secureClientPort: securePort, secureClientPortAddress: "127.0.0.1", ...stores },
    });
    assertMatches(server.securePort, securePort);
    const socket = connect({
      port: server.securePort,
      host: "127.0.0.1",
      ca: readFileSync(`${workDir}/cert.pem`),
      servername: "localhost",
    });
    socket.write("ruok");
    const chunks: string[] = [];
    for await (const chunk of socket) chunks.push(String(chunk));
    assertMatches(chunks.join(""), "imok");
    await server.stop();
  });
