// Client library scenarios that run in both Node and a browser. `client` holds the library's exports, `url`
// is the address to connect to, and `disconnect` drops a session's connection. This file is passed to the
// browser as text, so it has no imports.

const decodeText = (data) => new TextDecoder().decode(data);

function assertEqual(actual, expected) {
  const [a, b] = [actual, expected].map((value) =>
    JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${part}n` : part)),
  );
  if (a !== b) throw new Error(`expected ${b}, got ${a}`);
}

async function captureError(promise) {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error("expected the promise to reject");
}

export const scenarios = {
  async "creates, reads, updates and deletes znodes"({ client, zk }) {
    assertEqual(await zk.create("/a/b-é", "text: ü 😀", { parents: true }), "/a/b-é");
    const { data, stat } = await zk.get("/a/b-é");
    assertEqual([decodeText(data), stat.version, typeof stat.mzxid], ["text: ü 😀", 0, "bigint"]);
    assertEqual((await zk.set("/a/b-é", new Uint8Array([1, 2]), { version: 0 })).dataLength, 2);
    assertEqual(await zk.children("/a"), ["b-é"]);
    const error = await captureError(zk.set("/a/b-é", "", { version: 7 }));
    assertEqual(
      [error instanceof client.BadVersionError, error.name, error.path],
      [true, "BadVersionError", "/a/b-é"],
    );
    await zk.delete("/a", { recursive: true });
    assertEqual(await zk.exists("/a"), null);
    assertEqual((await captureError(zk.get("/a"))) instanceof client.NoNodeError, true);
  },

  async "handles concurrent requests with large payloads"({ zk }) {
    const largeData = new Uint8Array(900_000).map((_, i) => i);
    await zk.create("/large", largeData);
    const results = await Promise.all(Array.from({ length: 20 }, () => zk.get("/large")));
    for (const { data } of results)
      assertEqual(data.length === largeData.length && data.every((byte, i) => byte === largeData[i]), true);
    await Promise.all(Array.from({ length: 2000 }, (_, i) => zk.create(`/large/${i}`)));
    assertEqual((await zk.children("/large")).length, 2000);
    assertEqual(await zk.countBelow("/large"), 2000);
    await zk.delete("/large", { recursive: true });
  },

  async "applies a multi atomically"({ client, zk }) {
    await zk.multi([
      { create: "/m", data: "1" },
      { check: "/m", version: 0 },
      { set: "/m", data: "2" },
    ]);
    const error = await captureError(zk.multi([{ delete: "/m" }, { create: "/none/x" }]));
    assertEqual([error instanceof client.NoNodeError, error.path], [true, "/none/x"]);
    const [existingResult, missingResult] = await zk.multiRead([{ get: "/m" }, { get: "/none" }]);
    assertEqual([decodeText(existingResult.data), missingResult.error.name], ["2", "NoNodeError"]);
    await zk.delete("/m");
  },

  async "enforces ACLs for authenticated users"({ client, zk, connect }) {
    const bob = await connect({ auth: [{ scheme: "digest", auth: "bob:secret" }] });
    await bob.create("/bobs", "x", { acl: "creator" });
    assertEqual((await captureError(zk.get("/bobs"))) instanceof client.NoAuthError, true);
    assertEqual((await bob.getAcl("/bobs")).acl[0].perms, "cdrwa");
    await bob.delete("/bobs");
    await bob.close();
  },

  async "keeps the session and its watches after a connection loss"({ zk, disconnect }) {
    const watch = zk.watch("/w", { recursive: true });
    await zk.create("/w", "", { mode: "ephemeral" });
    assertEqual((await watch.next()).value.type, "created");
    const { id } = zk.session;
    await disconnect(`0x${id.toString(16)}`);
    assertEqual((await zk.exists("/w")).ephemeralOwner, id);
    await zk.set("/w", "new");
    const { type, path } = (await watch.next()).value;
    assertEqual([type, path], ["changed", "/w"]);
    await watch.return();
    await zk.delete("/w");
  },

  async "hands a lock to the next waiter with a higher fencing token"({ client, zk, connect }) {
    const otherClient = await connect();
    const first = await client.lock(zk, "/locks/job");
    const waiter = client.lock(otherClient, "/locks/job");
    await first.release();
    const second = await waiter;
    assertEqual([second.token > first.token, second.lost.aborted], [true, false]);
    await second.release();
    await otherClient.close();
    assertEqual((await captureError(otherClient.get("/"))) instanceof client.SessionExpiredError, true);
  },
};

/** Runs all scenarios. Resolves with the scenario count and the failures, keyed by scenario name. */
export async function runScenarios({ client, url, disconnect }) {
  const failed = {};
  for (const [name, run] of Object.entries(scenarios)) {
    const connect = (options) => client.connect(url, options);
    const zk = await connect();
    try {
      await run({ client, zk, connect, disconnect });
    } catch (error) {
      failed[name] = String(error?.stack ?? error);
    }
    await zk.close();
  }
  return { count: Object.keys(scenarios).length, failed };
}
