/* startTestServer: its options, methods and types. testing/devServer.ts covers the HTTP equivalents. */
import {
  startTestServer,
  type FaultHit,
  type FaultSpec,
  type SessionInfo,
  type TestEvent,
  type TestFault,
  type TestServer,
  type TestServerMember,
  type TestServerOptions,
  type TreeEntry,
  type TreeSpec,
} from "zabra";
import { connect, queue } from "zabra/client";
import { findFreePort, findFreePortRange } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { parsePort } from "../support/ports.ts";
import { CreateMode, waitForDisconnect, WireClient, type Session } from "../support/wireClient.ts";

const controlPort = await findFreePort();

function resume(port: number, session: Session): Promise<WireClient> {
  return WireClient.connect(port, { session });
}

await check("serves on a free loopback port until it is disposed", async () => {
  let port = 0;
  {
    await using server: TestServer = await startTestServer();
    assertMatches(
      [server.connectString, server.control].map((text) => /^(http:\/\/)?127\.0\.0\.1:\d+$/.test(text)),
      [true, true],
    );
    assertMatches([server.console, server.seed, server.servers.length], [null, null, 1]);
    port = parsePort(server.connectString);
    await (await WireClient.connect(port)).close();
  }
  assertMatches(
    await WireClient.connect(port).then(
      () => "open",
      () => "closed",
    ),
    "closed",
  );
});

await check("accepts all options", async () => {
  const firstPort = await findFreePortRange(2, [0]);
  const lines: string[] = [];
  const recordLine = (message: string) => void lines.push(message);
  const options: TestServerOptions = {
    servers: 2,
    port: firstPort,
    host: "127.0.0.1",
    clock: "virtual",
    chaos: "seed",
    console: true,
    config: { tickTime: 100, "4lw.commands.whitelist": "*" },
    log: { info: recordLine, warn: recordLine, error: recordLine },
    controlPort: controlPort,
    token: "secret",
  };
  const server = await startTestServer(options);
  assertMatches(server, {
    connectString: `127.0.0.1:${firstPort},127.0.0.1:${firstPort + 1}`,
    control: `http://127.0.0.1:${controlPort}`,
    seed: "seed",
  });
  assertMatches((await fetch(server.console ?? "")).status, 200, "the console");
  const getStatus = (headers: Record<string, string>) =>
    fetch(`${server.control}/servers`, { headers }).then(({ status }) => status);
  assertMatches([await getStatus({}), await getStatus({ authorization: "Bearer secret" })], [401, 200]);
  assertMatches(lines.length > 0, true, "has log lines");
  await server.stop();
});

await check("names an unknown option or fault in the error", async () => {
  const optionError: unknown = await startTestServer({ sevrers: 3 } as object).catch(
    (error: unknown) => error,
  );
  assertMatches([optionError instanceof Error, String(optionError).includes("sevrers")], [true, true]);
  await using server = await startTestServer();
  const faultError: unknown = await server.fault({ do: "nonsense" }).catch((error: unknown) => error);
  assertMatches([faultError instanceof Error, String(faultError).includes("nonsense")], [true, true]);
});

await using server = await startTestServer({ clock: "virtual" });
const port = parsePort(server.connectString);

await check("lists, disconnects and expires sessions", async () => {
  const client = await WireClient.connect(port, { timeoutMs: 10_000 });
  await client.create("/mine", "", { flags: CreateMode.ephemeral });
  await client.get("/mine", true);
  const [info]: readonly SessionInfo[] = await server.sessions();
  assertMatches(info, {
    id: client.session.id,
    server: 1,
    connected: true,
    timeoutMs: 10_000,
    watches: 1,
    ephemerals: ["/mine"],
  });
  assertMatches([typeof info?.silentMs, info?.address.startsWith("127.0.0.1:")], ["number", true]);
  await server.disconnect(client.session.id);
  await waitForDisconnect(client);
  const resumed = await resume(port, client.session);
  await server.expire(client.session.id);
  await waitForDisconnect(resumed);
  assertMatches([Object.keys(await server.tree()), await server.sessions()], [[], []]);
  assertMatches(
    await resume(port, client.session).catch((error: Error) => error.message),
    "the session has expired",
  );
  const others = await Promise.all([WireClient.connect(port), WireClient.connect(port)]);
  await server.disconnect("all");
  await Promise.all(others.map(waitForDisconnect));
  await server.expire("all");
  assertMatches(await server.sessions(), []);
});

await check("injects, lists and clears faults", async () => {
  const spec: FaultSpec = { do: "error", code: "NoAuth", on: { op: "create", path: "/locks/**" }, times: 0 };
  const fault: TestFault = await server.fault(spec);
  const client = await WireClient.connect(port);
  const tryCreate = () =>
    client.create("/locks/a", "").then(
      () => 0,
      (error: { code: number }) => error.code,
    );
  assertMatches(await tryCreate(), -102);
  const [hit]: readonly FaultHit[] = fault.hits;
  assertMatches(
    [hit, typeof hit?.atMs],
    [{ op: "create", path: "/locks/a", session: client.session.id }, "number"],
  );
  assertMatches((await server.faults())[0], {
    id: fault.id,
    fault: { do: "error" },
    hits: [{ path: "/locks/a" }],
  });
  await fault.lift();
  assertMatches(await tryCreate(), -101);
  const { id } = await server.fault(spec);
  await server.fault(spec);
  await server.liftFault(id);
  assertMatches((await server.faults()).length, 1);
  await server.liftFault();
  assertMatches(await server.faults(), []);
  await client.close();
});

await check("loads, checkpoints, rolls back and resets the tree", async () => {
  const tree: TreeSpec = { "/a/b": "text", "/a/bytes": { base64: "AAH/" }, "/a/null": null };
  await server.load(tree);
  const actual: Record<string, TreeEntry> = await server.tree("/a");
  assertMatches(actual, { "/a/b": "text", "/a/bytes": { base64: "AAH/" }, "/a/null": "" });
  const checkpoint: string = await server.checkpoint();
  const client = await WireClient.connect(port);
  await client.set("/a/b", "changed");
  await client.create("/c", "mine", { flags: CreateMode.ephemeral });
  assertMatches((await server.tree())["/c"], { data: "mine", ephemeral: client.session.id });
  await server.rollback(checkpoint);
  assertMatches([await server.tree("/a"), "/c" in (await server.tree())], [actual, false]);
  await server.fault({ do: "drop-request" });
  await server.reset();
  assertMatches([Object.keys(await server.tree()), await server.faults()], [[], []]);
  await client.create("/still", "connected");
  await client.close();
});

await check("expires a session exactly at its timeout on the virtual clock", async () => {
  const client = await WireClient.connect(port, { timeoutMs: 7000 });
  await client.create("/job", "", { flags: CreateMode.ephemeral });
  const before = (await server.events()).at(-1)?.n ?? 0;
  client.disconnect();
  await waitUntil("a disconnect", async () => (await server.sessions())[0]?.connected === false);
  await server.advance(6999);
  assertMatches("/job" in (await server.tree()), true, "the znode after 6999 ms");
  await server.advance(1);
  assertMatches("/job" in (await server.tree()), false, "the znode after 7000 ms");
  const events: TestEvent[] = await server.events(before);
  const eventTypes = events.flatMap((event) =>
    "session" in event && event.session === client.session.id ? [event.what] : [],
  );
  assertMatches(
    [
      eventTypes.includes("disconnected"),
      eventTypes.includes("expired"),
      eventTypes.includes("deleted"),
      events[0]?.n,
    ],
    [true, true, true, before + 1],
  );
});

await check("stops, pauses and isolates the members of an ensemble", async () => {
  await using ensemble = await startTestServer({ servers: 3 });
  const findLeader = () => ensemble.servers.find(({ isLeader, isServing }) => isLeader && isServing);
  const waitForLeader = (): Promise<TestServerMember> => waitUntil("a leader", findLeader);
  const first = await waitForLeader();
  assertMatches(
    [first.connectString, ensemble.server(first.id).id],
    [ensemble.connectString.split(",")[first.id - 1], first.id],
  );
  await first.stop();
  assertMatches(ensemble.server(first.id).isServing, false);
  const second = await waitForLeader();
  assertMatches(second.id === first.id, false, "leader is unchanged");
  await ensemble.load({ "/while": "one was stopped" });
  await first.start();
  await waitUntil("all members to serve", () => ensemble.servers.every(({ isServing }) => isServing));
  await second.isolate();
  await waitUntil("another leader", async () => (await waitForLeader()).id !== second.id);
  await second.rejoin();
  await waitUntil("all members to serve", () => ensemble.servers.every(({ isServing }) => isServing));
  await first.pause();
  await first.resume();
  const client = await WireClient.connect(parsePort(first.connectString));
  assertMatches(await client.getText("/while"), "one was stopped");
  await client.close();
});

await check("loads and dumps queue items that the queue recipe can consume", async () => {
  await using zk = await connect(server.connectString, { sessionTimeoutMs: 60_000 });
  const tree: TreeSpec = { "/jobs/queue-0000000000": { queueItem: "résumé" } };
  await server.load(tree);
  assertMatches(await server.tree("/jobs"), tree);
  const job = await queue(zk, "/jobs").take();
  await job.done({ signal: new AbortController().signal });
  assertMatches(
    [new TextDecoder().decode(job.data), await zk.exists("/jobs/queue-0000000000")],
    ["résumé", null],
  );
});
