// Client library scenarios that run in both Node and a browser. `client` holds the library's exports, `url`
// is the address to connect to, and `cut` drops a session's connection. This file is passed to the browser as
// text, so it has no imports.

const text = (data) => new TextDecoder().decode(data);

function equal(found, expected) {
  const [a, b] = [found, expected].map((value) =>
    JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${part}n` : part)),
  );
  if (a !== b) throw new Error(`${a} instead of ${b}`);
}

async function failure(promise) {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error("this should have failed");
}

export const scenarios = {
  async "create, read, set and delete"({ client, zk }) {
    equal(await zk.create("/a/b-é", "text: ü 😀", { parents: true }), "/a/b-é");
    const { data, stat } = await zk.get("/a/b-é");
    equal([text(data), stat.version, typeof stat.mzxid], ["text: ü 😀", 0, "bigint"]);
    equal((await zk.set("/a/b-é", new Uint8Array([1, 2]), { version: 0 })).dataLength, 2);
    equal(await zk.children("/a"), ["b-é"]);
    const error = await failure(zk.set("/a/b-é", "", { version: 7 }));
    equal(
      [error instanceof client.BadVersionError, error.name, error.path],
      [true, "BadVersionError", "/a/b-é"],
    );
    await zk.delete("/a", { recursive: true });
    equal(await zk.exists("/a"), null);
    equal((await failure(zk.get("/a"))) instanceof client.NoNodeError, true);
  },

  async "many requests at once, and large data"({ zk }) {
    const large = new Uint8Array(900_000).map((_, i) => i);
    await zk.create("/large", large);
    const all = await Promise.all(Array.from({ length: 20 }, () => zk.get("/large")));
    for (const { data } of all)
      equal(data.length === large.length && data.every((byte, i) => byte === large[i]), true);
    await Promise.all(Array.from({ length: 2000 }, (_, i) => zk.create(`/large/${i}`)));
    equal((await zk.children("/large")).length, 2000);
    equal(await zk.countBelow("/large"), 2000);
    await zk.delete("/large", { recursive: true });
  },

  async "all of a multi, or none"({ client, zk }) {
    await zk.multi([
      { create: "/m", data: "1" },
      { check: "/m", version: 0 },
      { set: "/m", data: "2" },
    ]);
    const error = await failure(zk.multi([{ delete: "/m" }, { create: "/none/x" }]));
    equal([error instanceof client.NoNodeError, error.path], [true, "/none/x"]);
    const [found, missing] = await zk.multiRead([{ get: "/m" }, { get: "/none" }]);
    equal([text(found.data), missing.error.name], ["2", "NoNodeError"]);
    await zk.delete("/m");
  },

  async "a login, and ACLs"({ client, zk, connect }) {
    const bob = await connect({ auth: [{ scheme: "digest", auth: "bob:secret" }] });
    await bob.create("/bobs", "x", { acl: "creator" });
    equal((await failure(zk.get("/bobs"))) instanceof client.NoAuthError, true);
    equal((await bob.getAcl("/bobs")).acl[0].perms, "cdrwa");
    await bob.delete("/bobs");
    await bob.close();
  },

  async "watches, and the session, outlast a lost connection"({ zk, cut }) {
    const watch = zk.watch("/w", { recursive: true });
    await zk.create("/w", "", { mode: "ephemeral" });
    equal((await watch.next()).value.type, "created");
    const { id } = zk.session;
    await cut(`0x${id.toString(16)}`);
    equal((await zk.exists("/w")).ephemeralOwner, id);
    await zk.set("/w", "new");
    const { type, path } = (await watch.next()).value;
    equal([type, path], ["changed", "/w"]);
    await watch.return();
    await zk.delete("/w");
  },

  async "a lock goes from one to the next, with a higher token"({ client, zk, connect }) {
    const other = await connect();
    const first = await client.lock(zk, "/locks/job");
    const next = client.lock(other, "/locks/job");
    await first.release();
    const second = await next;
    equal([second.token > first.token, second.lost.aborted], [true, false]);
    await second.release();
    await other.close();
    equal((await failure(other.get("/"))) instanceof client.SessionExpiredError, true);
  },
};

/** Runs all scenarios. Resolves with the scenario count and the failures, keyed by scenario name. */
export async function runScenarios({ client, url, cut }) {
  const failed = {};
  for (const [name, run] of Object.entries(scenarios)) {
    const connect = (options) => client.connect(url, options);
    const zk = await connect();
    try {
      await run({ client, zk, connect, cut });
    } catch (error) {
      failed[name] = String(error?.stack ?? error);
    }
    await zk.close();
  }
  return { count: Object.keys(scenarios).length, failed };
}
