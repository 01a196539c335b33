import { expect } from "chai";
import { AddWatchMode, EventType, WatcherType } from "../../protocol/flags.ts";
import { JuteReader, OpCode } from "../../protocol/index.ts";
import { MarshallingError } from "../../src/client/errors.ts";
import { Call } from "../../src/client/session/pendingRequest.ts";
import { WatchManager, type Watch } from "../../src/client/session/watchManager.ts";

/**
 * Models how ZooKeeper 3.6 to 3.8 handles a watch on /a, so that a test can interleave a write between two
 * requests. See compat/clients/zabra/recipes.ts for tests against real servers.
 */
class LegacyServer {
  mode: unknown = null;
  readonly watches = new WatchManager(
    (type, path, record) => {
      const call = new Call(type, path, record);
      this.#pendingRequests.push(() => {
        const { mode, type: watcherType }: Record<string, unknown> = Object(record);
        if (type === OpCode.removeWatches && watcherType !== WatcherType.ANY)
          return call.fail(new MarshallingError(path));
        this.mode = mode ?? null;
        call.complete(new JuteReader(new Uint8Array(4)), this.#zxid);
      });
      return call;
    },
    (path) => path,
    { setTimer: () => expect.fail("no request should be throttled") },
  );
  readonly #pendingRequests: (() => void)[] = [];
  #zxid = 1n;

  async reply(count = Infinity): Promise<void> {
    for (const handler of this.#pendingRequests.splice(0, count)) handler();
    await new Promise(setImmediate);
  }

  createChild(): void {
    this.#zxid++;
    if (this.mode === AddWatchMode.PERSISTENT_RECURSIVE)
      this.watches.onEvent({ type: EventType.NodeCreated, state: 3, path: "/a/b" }, -1n);
    else if (this.mode === AddWatchMode.PERSISTENT)
      this.watches.onEvent({ type: EventType.NodeChildrenChanged, state: 3, path: "/a" }, -1n);
  }

  /** Ends all watches and returns the event types that each watch received. */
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

describe("WatchManager with a server older than 3.9", () => {
  let server: LegacyServer;
  const addWatch = (isRecursive: boolean): Watch => server.watches.add("/a", isRecursive);

  beforeEach(() => {
    server = new LegacyServer();
  });

  for (const isRecursiveFirst of [true, false])
    it(`notifies both watches on a path if the ${isRecursiveFirst ? "recursive" : "non-recursive"} watch is added first`, async () => {
      const watches = [addWatch(isRecursiveFirst), addWatch(!isRecursiveFirst)];
      if (!isRecursiveFirst) watches.reverse();
      await server.reply();
      server.createChild();
      expect(await server.drain(...watches)).to.deep.equal([["created"], ["children"]]);
    });

  it('emits a "missed" event for a write during re-registration of a recursive watch', async () => {
    const recursiveWatch = addWatch(true);
    addWatch(false);
    await server.reply(2);
    server.createChild();
    expect(await server.drain(recursiveWatch)).to.deep.equal([["missed"]]);
  });

  for (const [replyCount, type] of ["children", "missed", "children"].entries())
    it(`reports a write that occurs ${replyCount} request(s) into the removal of a recursive watch`, async () => {
      const [nonRecursiveWatch, recursiveWatch] = [addWatch(false), addWatch(true)];
      await server.reply();
      await recursiveWatch.return();
      await server.reply(replyCount);
      server.createChild();
      expect(await server.drain(nonRecursiveWatch)).to.deep.equal([[type]]);
    });

  it("leaves no watch on the server after all watches on a path are removed", async () => {
    for (const watch of [addWatch(false), addWatch(true)]) await watch.return();
    await server.reply();
    expect(server.mode).to.equal(null);
  });
});
