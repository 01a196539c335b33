import { expect } from "chai";
import { AddWatchMode, EventType, WatcherType } from "../../protocol/flags.ts";
import { JuteReader, OpCode } from "../../protocol/index.ts";
import { Call } from "../../src/client/call.ts";
import { ClientWatches } from "../../src/client/clientWatches.ts";
import type { Watch } from "../../src/client/watchReader.ts";
import { MarshallingError } from "../../src/client/zooKeeperErrors.ts";

/**
 * Models the watch on /a in ZooKeeper 3.6 to 3.8, so that a test can place a write between two requests.
 * compat/client-library/recipes.ts runs against the real servers.
 */
class OlderServer {
  mode: unknown = null;
  readonly watches = new ClientWatches(
    (type, path, record) => {
      const call = new Call(type, path, record);
      this.#requests.push(() => {
        const { mode, type: watcherType }: Record<string, unknown> = Object(record);
        if (type === OpCode.removeWatches && watcherType !== WatcherType.ANY)
          return call.fail(new MarshallingError(path));
        this.mode = mode ?? null;
        call.succeed(new JuteReader(new Uint8Array(4)), this.#zxid);
      });
      return call;
    },
    (path) => path,
    { after: () => expect.fail("nothing is throttled") },
  );
  readonly #requests: (() => void)[] = [];
  #zxid = 1n;

  async reply(count = Infinity): Promise<void> {
    for (const handle of this.#requests.splice(0, count)) handle();
    await new Promise(setImmediate);
  }

  createChild(): void {
    this.#zxid++;
    if (this.mode === AddWatchMode.PERSISTENT_RECURSIVE)
      this.watches.onEvent({ type: EventType.NodeCreated, state: 3, path: "/a/b" }, -1n);
    else if (this.mode === AddWatchMode.PERSISTENT)
      this.watches.onEvent({ type: EventType.NodeChildrenChanged, state: 3, path: "/a" }, -1n);
  }

  /** Ends all watches and returns the event types that each one received. */
  async drain(...watches: Watch[]): Promise<string[][]> {
    await this.reply();
    this.watches.end(null);
    return Promise.all(
      watches.map(async (watch) => {
        const types: string[] = [];
        for await (const { type } of watch) types.push(type);
        return types;
      }),
    );
  }
}

describe("a plain and a recursive watch on one path, on a server before 3.9", () => {
  let server: OlderServer;
  const add = (isRecursive: boolean): Watch => server.watches.add("/a", isRecursive);

  beforeEach(() => {
    server = new OlderServer();
  });

  for (const isRecursiveFirst of [true, false])
    it(`both receive events if the ${isRecursiveFirst ? "recursive" : "plain"} watch is added first`, async () => {
      const watches = [add(isRecursiveFirst), add(!isRecursiveFirst)];
      if (!isRecursiveFirst) watches.reverse();
      await server.reply();
      server.createChild();
      expect(await server.drain(...watches)).to.deep.equal([["created"], ["children"]]);
    });

  it("report a missed event for a write that occurs while the recursive watch is replaced", async () => {
    const recursive = add(true);
    add(false);
    await server.reply(2);
    server.createChild();
    expect(await server.drain(recursive)).to.deep.equal([["missed"]]);
  });

  for (const [replies, type] of ["children", "missed", "children"].entries())
    it(`report a write that follows ${replies} of the requests that remove the recursive watch`, async () => {
      const [plain, recursive] = [add(false), add(true)];
      await server.reply();
      await recursive.return();
      await server.reply(replies);
      server.createChild();
      expect(await server.drain(plain)).to.deep.equal([[type]]);
    });

  it("leave no watch on the server after both are removed", async () => {
    for (const watch of [add(false), add(true)]) await watch.return();
    await server.reply();
    expect(server.mode).to.equal(null);
  });
});
