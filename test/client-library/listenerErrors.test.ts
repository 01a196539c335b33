import { expect } from "chai";
import { cacheChildren, cacheTree, connect, keepSession } from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { waitFor } from "../harness/poll.ts";

const pollOptions = { timeoutMs: 10_000, intervalMs: 5 };

describe("an exception in a listener", () => {
  let server: TestServer;
  const failure = new Error("the listener failed");
  const listeners = {
    throws() {
      throw failure;
    },
    rejects: () => Promise.reject(failure),
  };

  before(async () => {
    server = await startTestServer();
    await server.load({ "/a/b": "" });
  });

  after(() => server.stop());

  for (const [behavior, listener] of Object.entries(listeners)) {
    for (const openCache of [cacheTree, cacheChildren])
      it(`reaches onError if the onChange of ${openCache.name} ${behavior}, and the cache continues`, async () => {
        const errors: unknown[] = [];
        await using sessions = keepSession(() => connect(server.connectString), {
          onError: (error) => errors.push(error),
        });
        const zk = await sessions.session();
        await using _cache = await openCache(zk, "/a", {
          onChange: ({ path }) => path === "/a/b" && listener(),
        });
        await zk.set("/a/b", "new");
        await waitFor("onError", () => errors.length === 2, pollOptions);
        expect(errors).to.deep.equal([failure, failure]);
      });

    it(`reaches onError if a state listener ${behavior}, even after the session has ended`, async () => {
      const errors: unknown[] = [];
      const sessions = keepSession(() => connect(server.connectString), {
        onError: (error) => errors.push(error),
      });
      (await sessions.session()).on("closed", listener);
      await sessions.close();
      await waitFor("onError", () => errors.length > 0, pollOptions);
      expect(errors).to.deep.equal([failure]);
    });
  }
});
