/* `zabra/testing`: spaces, remote test servers, session ID formats and network partitions. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  startTestServer,
  testServerAt,
  type PartitionOptions,
  type RemoteFault,
  type RemoteServer,
  type RemoteSpace,
  type SessionId,
  type TestServer,
  type TestServerMember,
  type TestSpace,
} from "zabra/testing";
import { assertMatches, check, waitUntil, type Json } from "../support/checks.ts";
import { CreateMode, getErrorCode, WireClient } from "../support/wireClient.ts";

function connect(connectString: string): Promise<WireClient> {
  return WireClient.connect(Number(/:(\d+)/.exec(connectString)?.[1]), { timeoutMs: 60_000 });
}

/** Calls a control route such as "GET /spaces", and returns the status and body. */
async function call(control: string, route: string, body?: object): Promise<[number, Json]> {
  const [method = "", path] = route.split(" ");
  const response = await fetch(control + path, {
    method,
    headers: { authorization: "Bearer secret" },
    ...(body && { body: JSON.stringify(body) }),
  });
  return [response.status, await response.json()];
}

const server = await startTestServer({ clock: "virtual", token: "secret" });
const remote: RemoteServer = await testServerAt(server.control, { token: "secret" });

for (const [description, createSpace] of [
  ["server.space()", () => server.space()],
  ["testServerAt(…).space()", () => remote.space()],
] as const)
  await check(`${description} isolates znodes, faults, sessions and events`, async () => {
    await using other: TestSpace | RemoteSpace = await createSpace();
    const space: TestSpace | RemoteSpace = await createSpace();
    const { id, root, connectString, control } = space;
    assertMatches(
      [connectString.replace(/^127\.0\.0\.1:\d+/, ""), control, root === other.root],
      [root, `${server.control}/spaces/${id}`, false],
    );
    const [client, otherClient] = [await connect(connectString), await connect(other.connectString)];
    await space.load({ "/a": "text" });
    await client.create(`${root}/own`, "", { flags: CreateMode.ephemeral });
    assertMatches(
      [await space.tree(), Object.keys(await other.tree()), (await server.tree())[`${root}/a`]],
      [{ "/a": "text" }, [], "text"],
    );
    assertMatches(await space.sessions(), [{ id: client.session.id, ephemerals: ["/own"] }]);

    const fault = await space.fault({
      do: "error",
      code: "NoAuth",
      on: { op: "create", path: "/b" },
      times: 0,
    });
    assertMatches(
      [
        await getErrorCode(client.create(`${root}/b`, "")),
        await getErrorCode(otherClient.create(`${other.root}/b`, "")),
      ],
      [-102, 0],
    );
    assertMatches(
      [await fault.hits, (await space.faults()).length, await other.faults()],
      [[{ op: "create", path: "/b" }], 1, []],
    );
    await space.liftFault(fault.id);
    const checkpoint = await space.checkpoint();
    await client.set(`${root}/a`, "changed");
    await space.rollback(checkpoint);
    assertMatches(
      [
        (await space.tree())["/a"],
        (await space.events()).some((event) => event.what === "created" && event.path === "/own"),
      ],
      ["text", true],
    );

    await space.disconnect("all");
    await space.expire("all");
    await space.reset();
    assertMatches(
      [await space.sessions(), Object.keys(await space.tree()), await otherClient.children(other.root)],
      [[], [], ["b"]],
    );
    assertMatches(
      [await getErrorCode(space.advance(1)), await getErrorCode(space.fault({ do: "full-disk" }))].includes(
        0,
      ),
      false,
      "a server-wide operation succeeded",
    );
    await space.remove();
    assertMatches([root in (await server.tree()), server.spaces.map((item) => item.id)], [false, [other.id]]);
  });

await check("creates, uses and deletes a space over HTTP", async () => {
  const [status, space] = await call(server.control, "POST /spaces");
  assertMatches(
    [status, typeof space.id, space.connectString.endsWith(space.root), space.control],
    [200, "string", true, `${server.control}/spaces/${space.id}`],
  );
  assertMatches(await call(server.control, "GET /spaces"), [
    200,
    [{ id: space.id, root: space.root, connectString: space.connectString }],
  ]);
  await call(space.control, "PUT /tree", { "/a": "text" });
  assertMatches(
    [await call(space.control, "GET /tree"), (await server.tree())[`${space.root}/a`]],
    [[200, { "/a": "text" }], "text"],
  );
  for (const route of [
    "GET /sessions",
    "GET /faults",
    "GET /events",
    "POST /checkpoint",
    "POST /sessions/all/expire",
    "POST /reset",
  ])
    assertMatches((await call(space.control, route))[0], 200, route);
  assertMatches(
    [
      (await call(server.control, `DELETE /spaces/${space.id}`))[0],
      (await call(space.control, "GET /tree"))[0],
    ],
    [200, 404],
  );
});

await check("controls a remote server through testServerAt", async () => {
  const { connectString, control } = server;
  assertMatches(
    [remote, await remote.servers()],
    [{ connectString, control }, [{ id: 1, connectString, serving: true }]],
  );
  const fault: RemoteFault = await remote.fault({ do: "error", code: "NoAuth", on: { op: "create" } });
  const client = await connect(remote.connectString);
  assertMatches(
    [await getErrorCode(client.create("/a", "")), await fault.hits, await remote.faults()],
    [-102, [{ path: "/a" }], [{ id: fault.id, do: "error" }]],
  );
  await fault.lift();
  await client.create("/a", "", { flags: CreateMode.ephemeral });
  client.disconnect();
  await waitUntil(
    "a disconnect",
    async () => (await remote.sessions(client.session.id))[0]?.connected === false,
  );
  await remote.advance(client.timeoutMs);
  await remote.load({ "/b": "" });
  assertMatches(Object.keys(await remote.tree()), ["/b"]);
  await remote.reset();
  assertMatches(
    [Object.keys(await server.tree()), (await getErrorCode(testServerAt(undefined))) === 0],
    [[], false],
  );
});

await check("accepts a session ID in every format", async () => {
  const [{ session }] = await Promise.all([connect(server.connectString), connect(server.connectString)]);
  const digits = session.id.slice(2);
  const sessionIds: SessionId[] = [
    session.id,
    digits,
    BigInt(session.id),
    String(BigInt(session.id)),
    Buffer.from(digits.padStart(16, "0"), "hex"),
  ];
  for (const sessionId of sessionIds)
    assertMatches(
      [await server.sessions(sessionId), await remote.sessions(sessionId)],
      [[{ id: session.id }], [{ id: session.id }]],
      String(sessionId),
    );
  assertMatches(await call(server.control, `GET /sessions/${BigInt(session.id)}`), [
    200,
    [{ id: session.id }],
  ]);
  await server.expire(BigInt(session.id));
  assertMatches(
    [
      await call(server.control, `GET /sessions/${session.id}`),
      (await call(server.control, "GET /sessions/all"))[1].length,
    ],
    [[200, []], 1],
  );
});

await server.stop();

/** Starts three servers that take minutes to detect a silent partition. */
async function startEnsemble(
  config = {},
): Promise<{ ensemble: TestServer; leader: TestServerMember; follower: TestServerMember }> {
  const ensemble: TestServer = await startTestServer({
    servers: 3,
    token: "secret",
    config: { syncLimit: 1000, initLimit: 1000, ...config },
  });
  await waitUntilServing(ensemble);
  const [leader, follower] = [true, false].map((shouldLead) =>
    ensemble.servers.find(({ isLeader }) => isLeader === shouldLead),
  ) as [TestServerMember, TestServerMember];
  return { ensemble, leader, follower };
}

function waitUntilServing(ensemble: TestServer): Promise<true> {
  return waitUntil("all members to serve", () => ensemble.servers.every(({ isServing }) => isServing));
}

/** Partitions the follower, writes through another server, and returns what the follower's client reads. */
async function readAfterPartition(
  ensemble: TestServer,
  follower: TestServerMember,
  partition: () => Promise<unknown>,
  healAfterMs?: number,
): Promise<string> {
  await waitUntilServing(ensemble);
  await ensemble.load({ "/a": "old" });
  const reader = await connect(follower.connectString);
  const writer = await connect(ensemble.servers.find(({ id }) => id !== follower.id)?.connectString ?? "");
  await reader.sync();
  await partition();
  await writer.set("/a", "new");
  // Give the write time to reach the follower if the partition leaks. Its absence cannot be polled.
  await sleep(50);
  if (healAfterMs !== undefined) setTimeout(() => void follower.rejoin(), healAfterMs);
  return await reader.getText("/a");
}

const { ensemble, leader, follower } = await startEnsemble();
const silent: PartitionOptions = { silent: true };
const remoteFollower = (await testServerAt(ensemble.control, { token: "secret" })).server(follower.id);
const partitions = {
  "isolate({ silent: true })": () => follower.isolate(silent),
  "cut(other, { silent: true })": () => follower.cut(leader.id, silent),
  "isolate({ silent: true }) of testServerAt": () => remoteFollower.isolate(silent),
  "cut(other, { silent: true }) of testServerAt": () => remoteFollower.cut(leader.id, silent),
  "POST /servers/<id>/isolate?silent=true": () =>
    call(ensemble.control, `POST /servers/${follower.id}/isolate?silent=true`),
  "POST /servers/<id>/cut?from=<id>&silent=true": () =>
    call(ensemble.control, `POST /servers/${follower.id}/cut?from=${leader.id}&silent=true`),
};

for (const [name, partition] of Object.entries(partitions))
  await check(`${name} causes stale reads until rejoin`, async () => {
    try {
      assertMatches(await readAfterPartition(ensemble, follower, partition), "old");
    } finally {
      await remoteFollower.rejoin();
    }
    const reader = await connect(follower.connectString);
    await reader.sync();
    assertMatches(await reader.getText("/a"), "new");
  });

await check("cut disconnects a follower until the leader rejoins", async () => {
  await follower.cut(leader.id);
  await waitUntil("a follower without its leader", () => !follower.isServing);
  await leader.rejoin();
  await waitUntilServing(ensemble);
});

await ensemble.stop();

await check("zabra.linearizableReads delays reads on a partitioned follower", async () => {
  const { ensemble, follower } = await startEnsemble({ "zabra.linearizableReads": true });
  assertMatches(await readAfterPartition(ensemble, follower, () => follower.isolate(silent), 200), "new");
  await ensemble.stop();
});
