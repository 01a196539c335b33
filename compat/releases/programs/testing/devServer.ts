/* `zabra dev` and its HTTP control API, which the test helpers for other languages depend on. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { request, type OutgoingHttpHeaders } from "node:http";
import { findFreePort, findFreePortRange } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil, type Json } from "../support/checks.ts";
import { run, serve, zabraPath, type Arguments, type ServerProcess } from "../support/processes.ts";
import { CreateMode, getErrorCode, waitForDisconnect, WireClient } from "../support/wireClient.ts";

const controlPort = await findFreePort();

interface DevServer extends ServerProcess {
  connectString: string;
  control: string;
  servers: unknown[];
  /** Calls a control route such as "GET /tree", and returns the status and body. */
  call(route: string, body?: object): Promise<[number, Json]>;
}

async function startDevServer(...options: Arguments): Promise<DevServer> {
  const server = await serve(["dev", ...options], { readyPattern: /^/ });
  const port = Number(server.ready.connectString.split(":").at(-1));
  return { ...server, ...server.ready, port, call: (route, body) => call(server.ready.control, route, body) };
}

async function call(control: string, route: string, body?: object): Promise<[number, Json]> {
  const [method, path] = route.split(" ");
  const response = await fetch(control + path, {
    method,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  return [response.status, await response.json()];
}

await check("prints only its addresses and exits with code 0 on a signal", async () => {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    const server = await startDevServer();
    const { connectString, control, ready, log } = server;
    assertMatches(
      [/^127\.0\.0\.1:\d+$/.test(connectString), /^http:\/\/127\.0\.0\.1:\d+$/.test(control)],
      [true, true],
    );
    assertMatches([ready.servers, (await fetch(ready.console)).status], [[{ id: 1, connectString }], 200]);
    await (await WireClient.connect(server.port)).create("/a", "");
    assertMatches(
      [await server.stop(signal), log.filter(({ stderr }) => stderr === undefined).length],
      [0, 1],
    );
  }
});

await check("exits with code 0 when its stdin pipe closes", async () => {
  const child = spawn(process.execPath, [zabraPath, "dev"], { stdio: ["pipe", "pipe", "ignore"] });
  await once(child.stdout, "data");
  assertMatches(child.exitCode, null, "the exit code before");
  child.stdin.end();
  assertMatches((await once(child, "exit"))[0], 0);
});

await check("accepts the ensemble, port, clock, chaos and -D options", async () => {
  const firstPort = await findFreePortRange(2, [0]);
  const server = await startDevServer(
    "--servers",
    2,
    "--port",
    firstPort,
    "--control-port",
    controlPort,
    "--clock",
    "virtual",
    "--chaos",
    7,
    "-Dzookeeper.4lw.commands.whitelist=ruok",
  );
  assertMatches(
    [server.connectString, server.control],
    [`127.0.0.1:${firstPort},127.0.0.1:${firstPort + 1}`, `http://127.0.0.1:${controlPort}`],
  );
  assertMatches(await server.call("POST /clock/advance?ms=1"), [200, {}]);
  assertMatches(await server.stop(), 0);
});

await check("requires a token for remote hosts and web pages", async () => {
  const getStatus = (control: string, headers: OutgoingHttpHeaders) =>
    new Promise((resolve) =>
      request(`${control}/servers`, { headers }, (response) => resolve(response.resume().statusCode)).end(),
    );
  const withToken = await startDevServer("--host", "127.0.0.1", "--token", "secret");
  const authorization = "Bearer secret";
  const statuses = [
    {},
    { authorization: "Bearer wrong" },
    { authorization },
    { authorization, host: "zookeeper:8080" },
  ].map((headers) => getStatus(withToken.control, headers));
  assertMatches(await Promise.all(statuses), [401, 401, 200, 200]);
  await withToken.stop();
  const withoutToken = await startDevServer();
  assertMatches(
    await Promise.all(
      [{}, { host: "zookeeper:8080" }, { origin: "http://other.example" }].map((headers) =>
        getStatus(withoutToken.control, headers),
      ),
    ),
    [200, 403, 403],
  );
  await withoutToken.stop();
  assertMatches((await run(["dev", "--host", "0.0.0.0"])).code === 0, false, "an open port without a token");
});

const server = await startDevServer("--clock", "virtual");

async function callSuccessfully(route: string, body?: object): Promise<Json> {
  const [status, json] = await server.call(route, body);
  assertMatches(status, 200, `${route}: ${JSON.stringify(json)}`);
  return json;
}

async function listPaths(): Promise<string[]> {
  return Object.keys(await callSuccessfully("GET /tree"));
}

await check("lists, disconnects and expires sessions", async () => {
  const client = await WireClient.connect(server.port, { timeoutMs: 8000 });
  const { id } = client.session;
  await client.create("/mine", "", { flags: CreateMode.ephemeral });
  await client.get("/mine", true);
  const [info] = await callSuccessfully("GET /sessions");
  assertMatches(info, { id, server: 1, connected: true, timeoutMs: 8000, watches: 1, ephemerals: ["/mine"] });
  assertMatches([typeof info.silentMs, info.address], ["number", `127.0.0.1:${client.socket.localPort}`]);
  assertMatches(await callSuccessfully(`POST /sessions/${id}/disconnect`), {});
  await waitForDisconnect(client);
  const resumed = await WireClient.connect(server.port, { session: client.session });
  await callSuccessfully(`POST /sessions/${id}/expire`);
  await waitForDisconnect(resumed);
  assertMatches(
    [await listPaths(), await getErrorCode(WireClient.connect(server.port, { session: client.session }))],
    [[], "the session has expired"],
  );
  const other = await WireClient.connect(server.port);
  await callSuccessfully("POST /sessions/all/disconnect");
  await waitForDisconnect(other);
  await callSuccessfully("POST /sessions/all/expire");
  assertMatches(await callSuccessfully("GET /sessions"), []);
});

await check("injects, lists and clears faults", async () => {
  const spec = {
    do: "error",
    code: "ConnectionLoss",
    on: { op: "create", path: "/locks/*" },
    times: 2,
    share: 1,
  };
  const { id } = await callSuccessfully("POST /faults", spec);
  const client = await WireClient.connect(server.port);
  assertMatches(
    [await getErrorCode(client.create("/locks/a", "")), await getErrorCode(client.create("/locks/a/b", ""))],
    [-4, -101],
  );
  const [fault] = await callSuccessfully("GET /faults");
  assertMatches(fault, {
    id,
    do: "error",
    hits: [{ session: client.session.id, op: "create", path: "/locks/a" }],
  });
  assertMatches([typeof id, typeof fault.hits[0].atMs], ["string", "number"]);
  await callSuccessfully(`DELETE /faults/${id}`);
  assertMatches(await callSuccessfully("GET /faults"), []);
  await callSuccessfully("POST /faults", spec);
  await callSuccessfully("DELETE /faults");
  assertMatches(await callSuccessfully("GET /faults"), []);
  await client.close();
});

await check("loads, checkpoints, rolls back and resets the tree", async () => {
  const tree = { "/a/b": "text", "/a/c": { base64: "AAH/" }, "/d": { data: "x" } };
  await callSuccessfully("PUT /tree", tree);
  assertMatches(await callSuccessfully("GET /tree?path=/"), {
    "/a": "",
    "/a/b": "text",
    "/a/c": { base64: "AAH/" },
    "/d": "x",
  });
  assertMatches(Object.keys(await callSuccessfully("GET /tree?path=/a")), ["/a/b", "/a/c"]);
  const { id } = await callSuccessfully("POST /checkpoint");
  const client = await WireClient.connect(server.port);
  await client.create("/mine", "x", { flags: CreateMode.ephemeral });
  await client.set("/a/b", "changed");
  assertMatches((await callSuccessfully("GET /tree"))["/mine"], { data: "x", ephemeral: client.session.id });
  await callSuccessfully(`POST /rollback/${id}`);
  assertMatches([(await callSuccessfully("GET /tree"))["/a/b"], typeof id], ["text", "string"]);
  await callSuccessfully("POST /faults", { do: "delay", ms: 1 });
  await callSuccessfully("POST /reset");
  assertMatches(
    [await listPaths(), await callSuccessfully("GET /faults"), await client.create("/still", "")],
    [[], [], "/still"],
  );
  await client.close();
});

await check("advances the clock and reports every kind of event", async () => {
  const { n } = (await callSuccessfully("GET /events")).at(-1);
  const [client, other] = [
    await WireClient.connect(server.port, { timeoutMs: 6000 }),
    await WireClient.connect(server.port),
  ];
  await client.create("/seen", "", { flags: CreateMode.ephemeral });
  await client.get("/seen", true);
  await client.set("/seen", "1");
  await callSuccessfully("POST /faults", { do: "delay", ms: 1, on: { op: "get" } });
  await client.get("/seen");
  client.disconnect();
  await other.close();
  await waitUntil(
    "a disconnect",
    async () => (await callSuccessfully("GET /sessions"))[0].connected === false,
  );
  await callSuccessfully("POST /clock/advance?ms=5999");
  assertMatches("/seen" in (await callSuccessfully("GET /tree")), true, "the znode after 5999 ms");
  await callSuccessfully("POST /clock/advance?ms=1");
  assertMatches("/seen" in (await callSuccessfully("GET /tree")), false, "the znode after 6000 ms");
  const events: Json[] = await callSuccessfully(`GET /events?since=${n}`);
  assertMatches(events[0], { n: n + 1, what: "connected", server: 1 });
  const kinds =
    "connected disconnected expired closed watch-set watch-fired fault created changed deleted".split(" ");
  assertMatches(
    kinds.filter((kind) => !events.some(({ what }) => what === kind)),
    [],
  );
  assertMatches(
    events.find(({ what }) => what === "created"),
    { path: "/seen", session: client.session.id },
  );
  assertMatches(typeof events[0].atMs, "number");
});

await check("rejects invalid requests with a 4xx status and an error", async () => {
  const invalidRequests: [string, number, object?][] = [
    ["GET /nonsense", 404],
    ["GET /reset", 405],
    ["POST /faults", 400, { do: "nonsense" }],
    ["DELETE /faults/99", 404],
    ["POST /sessions/0x99/expire", 404],
    ["POST /servers/9/stop", 404],
  ];
  for (const [route, status, body] of invalidRequests) {
    const [actual, { error }] = await server.call(route, body);
    assertMatches([actual, typeof error], [status, "string"], route);
  }
});

await check("stops, pauses and isolates the members of an ensemble", async () => {
  const ensemble = await startDevServer("--servers", 3);
  const listServers = async (): Promise<Json[]> => (await ensemble.call("GET /servers"))[1];
  const waitForLeader = () =>
    waitUntil("a leader", async () => (await listServers()).find((item) => item.leader && item.serving));
  const controlMember = async ({ id }: { id: number }, name: string) =>
    assertMatches(await ensemble.call(`POST /servers/${id}/${name}`), [200, {}], name);
  const waitUntilServing = () =>
    waitUntil("all members to serve", async () => (await listServers()).every(({ serving }) => serving));
  assertMatches(
    (await listServers()).map(({ id, connectString }) => ({ id, connectString })),
    ensemble.servers,
  );
  const first = await waitForLeader();
  await controlMember(first, "stop");
  assertMatches((await listServers())[first.id - 1].serving, false);
  assertMatches((await waitForLeader()).id === first.id, false, "leader is unchanged");
  await controlMember(first, "start");
  await waitUntilServing();
  const second = await waitForLeader();
  await controlMember(second, "isolate");
  await waitUntil("another leader", async () => (await waitForLeader()).id !== second.id);
  await controlMember(second, "rejoin");
  await waitUntilServing();
  await controlMember(first, "pause");
  await controlMember(first, "resume");
  assertMatches(
    (await ensemble.call("GET /events"))[1].some(({ what }: Json) => what === "leader"),
    true,
    "leader event",
  );
  await ensemble.stop();
});

const ops =
  "create delete set get exists children multi connect ping close sync get-acl " +
  "set-acl watch unwatch auth ephemerals reconfig who-am-i";

await check("accepts every operation in a fault's filter", async () => {
  for (const op of ops.split(" "))
    await callSuccessfully("POST /faults", {
      do: "delay",
      ms: 1,
      on: { op, path: "/a/**", session: "0x1", server: 1 },
    });
  await callSuccessfully("DELETE /faults");
});

/** Injects a fault into a create. Returns the outcome, whether the znode exists, and the duration. */
async function createWithFault(
  fault: object,
): Promise<{ outcome: string | number; isCreated: boolean; ms: number; client: WireClient }> {
  await callSuccessfully("POST /reset");
  const client = await WireClient.connect(server.port);
  await callSuccessfully("POST /faults", { on: { op: "create" }, ...fault });
  const startMs = performance.now();
  const outcome = await getErrorCode(client.create("/a", ""));
  // Node's timers and clocks can differ by a millisecond.
  return {
    outcome,
    isCreated: "/a" in (await callSuccessfully("GET /tree")),
    ms: performance.now() - startMs + 2,
    client,
  };
}

function isConnectionLoss(outcome: number | string): boolean {
  return outcome === "connection lost";
}

await check("lose-reply applies the request and disconnects", async () => {
  const { outcome, isCreated } = await createWithFault({ do: "lose-reply" });
  assertMatches([isConnectionLoss(outcome), isCreated], [true, true]);
});

for (const kind of ["drop-request", "reset"])
  await check(`${kind} disconnects without applying the request`, async () => {
    const { outcome, isCreated } = await createWithFault({ do: kind });
    assertMatches([isConnectionLoss(outcome), isCreated], [true, false]);
  });

for (const [code, number] of [
  ["NodeExists", -110],
  ["SessionExpired", -112],
  [-4, -4],
] as const)
  await check(`error returns ${code} without applying the request`, async () =>
    assertMatches(await createWithFault({ do: "error", code }), { outcome: number, isCreated: false }),
  );

for (const [kind, overrides] of [
  ["delay", {}],
  ["slow-disk", { on: {} }],
] as const)
  await check(`${kind} applies the request late`, async () => {
    const { outcome, isCreated, ms } = await createWithFault({ do: kind, ms: 300, ...overrides });
    assertMatches([outcome, isCreated, ms >= 300], [0, true, true]);
  });

await check("delay-event delivers a watch event late", async () => {
  await callSuccessfully("POST /reset");
  const client = await WireClient.connect(server.port);
  await client.create("/a", "");
  await client.get("/a", true);
  await callSuccessfully("POST /faults", { do: "delay-event", ms: 300 });
  const startMs = performance.now();
  const other = await WireClient.connect(server.port);
  await other.set("/a", "1");
  const [event] = await waitUntil("the event", () => client.events.length > 0 && client.events);
  assertMatches([event.path, performance.now() - startMs >= 298], ["/a", true]);
});

await check("silence keeps the connection open without replying", async () => {
  await callSuccessfully("POST /reset");
  const client = await WireClient.connect(server.port);
  await callSuccessfully("POST /faults", { do: "silence", on: { session: client.session.id } });
  const outcome = getErrorCode(client.create("/a", ""));
  await (await WireClient.connect(server.port)).create("/b", "");
  assertMatches([client.socket.destroyed, await listPaths()], [false, ["/b"]]);
  await callSuccessfully("DELETE /faults");
  assertMatches(
    [isConnectionLoss(await outcome), "/a" in (await callSuccessfully("GET /tree"))],
    [true, false],
  );
});

await check("full-disk blocks writes until the fault is cleared", async () => {
  await callSuccessfully("POST /reset");
  const client = await WireClient.connect(server.port);
  await callSuccessfully("POST /faults", { do: "full-disk" });
  const outcome = await getErrorCode(client.create("/a", ""));
  await callSuccessfully("DELETE /faults");
  assertMatches(
    [outcome === 0, await listPaths(), (await callSuccessfully("GET /servers"))[0].serving],
    [false, [], true],
  );
});

await server.stop();
