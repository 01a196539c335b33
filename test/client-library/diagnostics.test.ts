import { AsyncLocalStorage } from "node:async_hooks";
import { channel, subscribe, unsubscribe } from "node:diagnostics_channel";
import { inspect } from "node:util";
import { expect } from "chai";
import { connect, type RequestMessage, type SessionStateMessage } from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { getRejection } from "./rejection.ts";

describe("the client's diagnostics channels", () => {
  let server: TestServer;
  const cleanups: (() => void)[] = [];

  function listen(name: string, listener: (message: unknown) => void): void {
    subscribe(name, listener);
    cleanups.push(() => unsubscribe(name, listener));
  }

  function collect<Message>(name: string): Message[] {
    const messages: Message[] = [];
    listen(name, (message) => messages.push(message as Message));
    return messages;
  }

  beforeEach(async () => {
    server = await startTestServer();
  });

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0)) cleanup();
    await server.stop();
  });

  it("publishes the start and the outcome of each request as one object", async () => {
    await using zk = await connect(`${server.connectString}/app`);
    const [starts, ends] = ["start", "end"].map((name) => collect<RequestMessage>(`zabra:request:${name}`));
    await zk.create("/");
    await zk.exists("/a");
    const getError = await getRejection(zk.get("/a"));
    await getRejection(zk.multi([{ check: "/" }, { delete: "/a" }]));
    const controller = new AbortController();
    const abortedRequest = getRejection(zk.children("/", { signal: controller.signal }));
    controller.abort(new Error("stop"));
    await abortedRequest;
    expect(ends.map(({ operation, path, error }) => [operation, path, error && String(error)])).to.deep.equal(
      [
        ["create2", "/", undefined],
        ["exists", "/a", undefined],
        ["getData", "/a", String(getError)],
        ["multi", "", String(getError)],
        ["getChildren", "/", "Error: stop"],
      ],
    );
    expect(starts).to.have.ordered.members(ends);
    for (const { sessionId, durationMs } of ends) {
      expect(BigInt(sessionId)).to.equal(zk.session.id);
      expect(durationMs).to.be.at.least(0);
    }
  });

  it("publishes the end of a request in the caller's asynchronous context", async () => {
    await using zk = await connect(server.connectString);
    const storage = new AsyncLocalStorage<string>();
    const contexts: unknown[] = [];
    listen("zabra:request:end", () => contexts.push(storage.getStore()));
    await Promise.all(["a", "b"].map((name) => storage.run(name, () => zk.get("/"))));
    storage.disable();
    expect(contexts).to.deep.equal(["a", "b"]);
  });

  it("publishes every state with its server, including the first connection", async () => {
    const messages = collect<SessionStateMessage>("zabra:session:state");
    const zk = await connect(server.connectString);
    const reconnected = new Promise((resolve) => zk.on("connected", resolve));
    await server.disconnect(zk.session.id);
    await reconnected;
    await zk.close();
    expect(messages.map(({ state, server: { host, port } }) => `${state} ${host}:${port}`)).to.deep.equal(
      ["connected", "connecting", "connected", "closed"].map((state) => `${state} ${server.connectString}`),
    );
  });

  it("publishes no credentials, data or ACLs", async () => {
    const messages = ["request:start", "request:end", "session:state"].map((name) =>
      collect(`zabra:${name}`),
    );
    const zk = await connect(server.connectString, { auth: [{ scheme: "digest", auth: "a:secret" }] });
    await zk.addAuth("digest", "b:secret");
    await zk.create("/a", "secret", { acl: [{ scheme: "digest", id: "a:secret", perms: "r" }] });
    await getRejection(zk.multi([{ set: "/a", data: "secret" }]));
    await getRejection(zk.addAuth("unknown", "secret"));
    await zk.close();
    const text = inspect(messages, { depth: null, showHidden: true });
    expect(text)
      .to.include("'auth'")
      .and.not.match(/secret|Buffer|Uint8Array/);
  });

  it("publishes nothing without a subscriber", async () => {
    for (const name of ["request:start", "request:end", "session:state"]) {
      const idleChannel = channel(`zabra:${name}`);
      idleChannel.publish = () => expect.fail(`published on ${name}`);
      cleanups.push(() => Reflect.deleteProperty(idleChannel, "publish"));
    }
    await using zk = await connect(server.connectString);
    await zk.get("/");
  });
});
