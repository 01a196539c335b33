/* The AdminServer and the metrics port: routes, commands, authentication, status codes and settings. */
import { readFileSync } from "node:fs";
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { run, serve, waitForLogEntry, workDir, writeFile, type ServerProcess } from "../support/processes.ts";
import {
  formatMonitoring,
  sendFourLetter,
  sendHttp,
  serveMonitored,
  superCredentials,
  superDigestSetting,
  writeServerConfig,
  type HttpOptions,
  type HttpResponse,
} from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();
writeServerConfig("standalone", `${superDigestSetting}\n${formatMonitoring(ports)}`);
let server: ServerProcess = await serveMonitored(`${workDir}/standalone`, ports);
let client = await WireClient.connect(server.port);

function get(path: string, options?: HttpOptions): Promise<HttpResponse> {
  return sendHttp(ports.adminPort, path, options);
}

function post(path: string, options?: HttpOptions): Promise<HttpResponse> {
  return get(path, { method: "POST", credentials: superCredentials, ...options });
}

await check("/readyz and /livez respond with text or JSON", async () => {
  const identity = {
    reasons: [],
    codes: [],
    serverId: 0,
    clientPort: server.port,
    secureClientPort: -1,
    role: "standalone",
  };
  for (const [path, state] of [
    ["/readyz", "ready"],
    ["/livez", "live"],
  ]) {
    const { status, text } = await get(path);
    assertMatches([status, text], [200, `${state}\n`]);
    assertMatches((await get(`${path}?format=json`)).json, { [state]: true, ...identity });
    assertMatches((await get(path, { headers: { accept: "application/json" } })).json, {
      [state]: true,
      ...identity,
    });
  }
});

const aliasesByCommand = {
  configuration: "conf config",
  connections: "cons",
  connection_stat_reset: "crst",
  dirs: "",
  dump: "",
  environment: "env envi",
  get_trace_mask: "gtmk",
  hash: "",
  hot_paths: "",
  initial_configuration: "icfg",
  is_read_only: "isro",
  last_snapshot: "lsnp",
  leader: "lead",
  log_level: "",
  monitor: "mntr",
  observer_connection_stat_reset: "orst",
  observers: "obsr",
  ruok: "",
  server_stats: "srvr",
  stat_reset: "srst",
  stats: "stat",
  system_properties: "sysp",
  top_clients: "",
  voting_view: "",
  watch_summary: "wchs",
  watches: "wchc",
  watches_by_path: "wchp",
  zabstate: "",
};

await check("/commands links to every command", async () => {
  const { text } = await get("/commands");
  const commands = [
    ...Object.keys(aliasesByCommand),
    ..."restore set_trace_mask shed_connections snapshot".split(" "),
  ];
  assertMatches(
    commands.filter((name) => !text.includes(`href="/commands/${name}"`)),
    [],
  );
});

for (const [name, aliases] of Object.entries(aliasesByCommand))
  await check(`serves the ${name} command and its aliases`, async () => {
    for (const item of [name, ...aliases.split(" ").filter(Boolean)]) {
      const { status, json } = await get(`/commands/${item}`);
      assertMatches([status, json.command], [200, name], item);
    }
  });

await check("set_trace_mask requires the traceMask parameter", async () => {
  assertMatches((await get("/commands/set_trace_mask?traceMask=130")).json, {
    tracemask: 130,
    command: "set_trace_mask",
    error: null,
  });
  assertMatches((await get("/commands/stmk?traceMask=0")).json.tracemask, 0);
  assertMatches(typeof (await get("/commands/stmk")).json.error, "string");
});

await check("log_level reads and changes the log level", async () => {
  assertMatches((await get("/commands/log_level")).json, { level: "info", error: null });
  const { status, json } = await post("/commands/log_level?level=debug");
  assertMatches([status, json], [200, { level: "debug", error: null }]);
  await (await WireClient.connect(server.port)).close();
  await waitUntil("a debug line", () => server.log.some(({ level }) => level === "debug"));
  assertMatches((await post("/commands/log_level?level=info")).json.level, "info");
  assertMatches(
    [(await post("/commands/log_level?level=loud")).status, (await post("/commands/log_level")).status],
    [400, 400],
  );
});

await check("rejects missing credentials, wrong methods and unknown commands", async () => {
  for (const name of ["snapshot", "restore", "shed_connections", "log_level?level=info"]) {
    const method = name === "snapshot" ? "GET" : "POST";
    assertMatches((await get(`/commands/${name}`, { method })).status, 401, name);
    assertMatches(
      (await get(`/commands/${name}`, { method, headers: { authorization: "nonsense" } })).status,
      401,
      name,
    );
  }
  const [posted, fetched, unknown] = [
    await post("/commands/ruok"),
    await get("/commands/restore", { credentials: superCredentials }),
    await get("/commands/nonsense"),
  ];
  assertMatches(
    [posted.status, posted.headers.get("allow"), fetched.status, fetched.headers.get("allow")],
    [405, "GET, HEAD", 405, "POST"],
  );
  assertMatches(
    [unknown.status, unknown.json],
    [200, { error: "Unknown command: nonsense", command: "nonsense" }],
  );
  assertMatches((await get("/nonsense")).status, 404);
});

await check("authenticates by IP address", async () => {
  assertMatches(
    (await get("/commands/snapshot?streaming=false", { headers: { authorization: "ip" } })).status,
    200,
  );
});

await check("snapshot returns the file, or only headers with streaming=false", async () => {
  await client.create("/a", "one");
  const { status, headers, bytes } = await get("/commands/snapshot", { credentials: superCredentials });
  assertMatches(
    [status, headers.get("content-type"), headers.get("snapshot_size")],
    [200, "application/octet-stream", String(bytes.length)],
  );
  assertMatches(/^0x[1-9a-f][0-9a-f]*$/.test(requireValue(headers.get("last_zxid"))), true, "last_zxid");
  writeFile(`${workDir}/backup`, bytes);
  const headersOnly = await get("/commands/snap?streaming=false", { credentials: superCredentials });
  assertMatches(
    [headersOnly.json.command, headersOnly.headers.get("snapshot_size")],
    ["snapshot", String(bytes.length)],
  );
  assertMatches((await run(["snapshot", "backup"])).code, 0, "the exit code of `zabra snapshot backup`");
});

await check("shed_connections disconnects clients but keeps their sessions", async () => {
  for (const body of ["", "{", "{}", '{"percentage": 101}'])
    assertMatches((await post("/commands/shed", { body })).status, 400, body);
  const { json } = await post("/commands/shed_connections", { body: '{"percentage": 100}' });
  assertMatches(json, { connections_shed: 1, percentage_requested: 100, error: null });
  client = await WireClient.connect(server.port, { session: client.session });
  assertMatches(await client.getText("/a"), "one");
});

await check("restore accepts a snapshot and rejects other data", async () => {
  assertMatches((await post("/commands/restore", { body: "no snapshot" })).status, 400);
  await client.create("/b", "");
  const { status, json } = await post("/commands/rest", { body: readFileSync(`${workDir}/backup`) });
  assertMatches([status, typeof json.last_zxid, json.command, json.error], [200, "number", "restore", null]);
  assertMatches((await (await WireClient.connect(server.port)).children("/")).join(), "a,zookeeper");
});

await check("/metrics uses version 0.0.4 of the text format", async () => {
  const { status, headers } = await sendHttp(ports.metricsPort, "/metrics");
  assertMatches([status, headers.get("content-type")], [200, "text/plain; version=0.0.4; charset=utf-8"]);
});

await server.stop();

const members = [1, 2, 3].map((sid) => `server.${sid}=${ports.getPeerAddress(sid)}\n`).join("");
writeFile(`${workDir}/leaderless/data/myid`, "1\n");
writeServerConfig("leaderless", `initLimit=10\nsyncLimit=5\n${members}${formatMonitoring(ports)}`);
server = await serve(["zoo.cfg"], { cwd: `${workDir}/leaderless` });

async function getRole(): Promise<string | undefined> {
  return /^zabra_role\{role="(.*)"\} 1/m.exec((await sendHttp(ports.metricsPort, "/metrics")).text)?.[1];
}

await check("reports a member without a leader as live but not ready", async () => {
  await waitUntil("the AdminServer", () => sendHttp(ports.adminPort, "/livez"));
  await waitUntil("no_leader", async () =>
    (await sendHttp(ports.adminPort, "/readyz?format=json")).json.codes.includes("no_leader"),
  );
  const { status, json } = await sendHttp(ports.adminPort, "/readyz?format=json");
  assertMatches(
    [status, json.ready, json.serverId, json.role, json.reasons.length],
    [503, false, 1, "looking", json.codes.length],
  );
  assertMatches(
    (await sendHttp(ports.adminPort, "/readyz")).text.startsWith("not ready\n"),
    true,
    "the text",
  );
  assertMatches([(await sendHttp(ports.adminPort, "/livez")).status, await getRole()], [200, "looking"]);
  assertMatches(
    /^zabra_ready 0/m.test((await sendHttp(ports.metricsPort, "/metrics")).text),
    true,
    "zabra_ready",
  );
  const { status: statsStatus, json: stats } = await sendHttp(ports.adminPort, "/commands/stats");
  assertMatches(
    [statsStatus, stats.error],
    [200, "This ZooKeeper instance is not currently serving requests"],
  );
  assertMatches((await sendHttp(ports.adminPort, "/commands/zabstate")).json.error, null);
});

await server.stop();
server = await serve(["zoo.cfg", "-Dreadonlymode.enabled=true"], { cwd: `${workDir}/leaderless` });

await check("reports read-only mode in /readyz, the metrics and the log", async () => {
  await waitUntil("read-only mode", async () => (await getRole()) === "read-only");
  await waitForLogEntry(server, "no leader is to be found: only reads are served");
  const { json } = await sendHttp(ports.adminPort, "/readyz?format=json");
  assertMatches([json.codes.includes("read_only"), json.role], [true, "read-only"]);
});

await server.stop();

await check("applies the settings that move or disable commands and metrics", async () => {
  writeServerConfig(
    "keys",
    `${formatMonitoring(ports)}admin.commandURL=/ask
admin.snapshot.enabled=false
admin.restore.enabled=false
metricsProvider.exportJvmInfo=false
`,
  );
  const server = await serveMonitored(`${workDir}/keys`, ports);
  assertMatches((await get("/ask/ruok")).json, { command: "ruok", error: null });
  assertMatches(
    [
      (await get("/ask/snapshot", { credentials: superCredentials })).status,
      (await post("/ask/restore", { body: "x" })).status,
    ],
    [503, 503],
  );
  const { text } = await sendHttp(ports.metricsPort, "/metrics");
  assertMatches([/^znode_count /m.test(text), /^process_cpu/m.test(text)], [true, false]);
  await server.stop();
});

await check("rate-limits snapshots and restores", async () => {
  writeServerConfig("limited", `${formatMonitoring(ports).replace("InMS=0", "InMS=100000000")}`);
  const server = await serveMonitored(`${workDir}/limited`, ports);
  const { bytes } = await get("/commands/snapshot", { credentials: superCredentials });
  const restore = () => post("/commands/restore", { body: bytes });
  assertMatches(
    [
      (await get("/commands/snapshot", { credentials: superCredentials })).status,
      (await restore()).status,
      (await restore()).status,
    ],
    [429, 200, 429],
  );
  await server.stop();
});

await check("serves clients if the AdminServer is disabled or its port is in use", async () => {
  writeServerConfig("first", `admin.serverPort=${ports.adminPort}\n`);
  writeServerConfig("second", `admin.serverPort=${ports.adminPort}\nadmin.enableServer=false\n`);
  const disabled = await serve(["zoo.cfg"], { cwd: `${workDir}/second` });
  const first = await serve(["zoo.cfg"], { cwd: `${workDir}/first` });
  await waitUntil(
    "the AdminServer",
    async () => (await sendHttp(ports.adminPort, "/readyz?format=json")).json.clientPort === first.port,
  );
  writeFile(`${workDir}/second/zoo.cfg`, readFileSync(`${workDir}/first/zoo.cfg`));
  await disabled.stop();
  const second = await serve(["zoo.cfg"], { cwd: `${workDir}/second` });
  assertMatches((await sendFourLetter(second.port, "srvr")).includes("Mode: standalone"), true);
  await Promise.all([first.stop(), second.stop()]);
});

await check("uses the last X-Forwarded-For address with usexforwardedfor", async () => {
  writeServerConfig(
    "proxy",
    `${formatMonitoring(ports)}IPAuthenticationProvider.usexforwardedfor=true\nadmin.openToAnyone=true\n`,
  );
  const server = await serveMonitored(`${workDir}/proxy`, ports);
  await (await WireClient.connect(server.port)).setAcl("/", [{ perms: 31, scheme: "ip", id: "10.0.0.7" }]);
  const statuses = ["10.0.0.7", "10.0.0.8, 10.0.0.7", "10.0.0.7, 10.0.0.8"].map(
    async (forwardedFor) =>
      (
        await get("/commands/snapshot?streaming=false", {
          headers: { authorization: "ip", "x-forwarded-for": forwardedFor },
        })
      ).status,
  );
  assertMatches(await Promise.all(statuses), [200, 200, 403]);
  await server.stop();
});

await check("enables the AdminServer without a file if admin.serverPort is set", async () => {
  const server = await serve(["--port", 0, "--memory", `-Dzookeeper.admin.serverPort=${ports.adminPort}`]);
  await waitUntil(
    "the AdminServer",
    async () => (await sendHttp(ports.adminPort, "/readyz")).text === "ready\n",
  );
  await server.stop();
});
