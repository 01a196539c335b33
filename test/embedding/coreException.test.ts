import { expect } from "chai";
import { ZooKeeperServer } from "../../src/core/requests/zooKeeperServer.ts";
import { startServer } from "../../src/index.ts";
import { Op, RawClient } from "../harness/rawClient.ts";

type CoreMethodName =
  "accept" | "recordFourLetterCommand" | "onDisconnect" | "handleFrame" | "onLogSynced" | "tick";

const faultyServerTickMs = 100;

/**
 * Makes a `ZooKeeperServer` method throw, but only in servers whose tick time is `faultyServerTickMs`.
 * Returns a function that restores the method.
 */
function injectCoreException(method: CoreMethodName): () => void {
  const originalDescriptor = Object.getOwnPropertyDescriptor(ZooKeeperServer.prototype, method);
  if (originalDescriptor === undefined) throw new Error(`the core has no method ${method}`);
  Object.defineProperty(ZooKeeperServer.prototype, method, {
    ...originalDescriptor,
    value(this: ZooKeeperServer, ...args: unknown[]): unknown {
      if (this.options.tickTimeMs !== faultyServerTickMs)
        return Reflect.apply(originalDescriptor.value, this, args);
      throw new Error("injected failure");
    },
  });
  return () => Object.defineProperty(ZooKeeperServer.prototype, method, originalDescriptor);
}

describe("an unexpected exception in ZooKeeperServer", () => {
  const triggers: [CoreMethodName, (client: RawClient) => unknown][] = [
    ["handleFrame", (client) => client.send(1, Op.ping)],
    ["onLogSynced", (client) => client.send(1, Op.closeSession)],
    ["tick", () => undefined],
    ["onDisconnect", (client) => client.close()],
    ["accept", async (client) => RawClient.open(client.socket.remotePort ?? 0)],
    [
      "recordFourLetterCommand",
      async (client) => (await RawClient.open(client.socket.remotePort ?? 0)).socket.write("ruok"),
    ],
  ];
  for (const [method, trigger] of triggers) {
    it(`stops only the affected server when thrown from ${method}()`, async () => {
      const config = { tickTime: faultyServerTickMs };
      const [faultyServer, healthyServer] = [await startServer({ config }), await startServer()];
      const client = await RawClient.open(faultyServer.port);
      await client.connect();
      const restore = injectCoreException(method);
      try {
        await trigger(client);
        expect(await faultyServer.closed).to.deep.equal({ exitCode: 1 });
      } finally {
        restore();
      }
      client.close();
      const healthyClient = await RawClient.open(healthyServer.port);
      expect(await healthyClient.connect()).to.equal(true);
      healthyClient.close();
      await healthyServer.stop();
      await faultyServer.stop();
    });
  }
});
