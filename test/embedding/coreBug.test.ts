import { expect } from "chai";
import { ZooKeeperServer } from "../../src/core/server/zooKeeperServer.ts";
import { startServer } from "../../src/index.ts";
import { RawClient } from "../support/rawClient.ts";

type Method = "accept" | "countWord" | "disconnected" | "frame" | "logged" | "tick";

const brokenTickMs = 100;

/**
 * Makes a core method throw in every server whose tick time is `brokenTickMs`. Returns a function that
 * restores the method.
 */
function breakCore(method: Method): () => void {
  const whole = Object.getOwnPropertyDescriptor(ZooKeeperServer.prototype, method);
  if (whole === undefined) throw new Error(`the core has no ${method}`);
  Object.defineProperty(ZooKeeperServer.prototype, method, {
    ...whole,
    value(this: ZooKeeperServer, ...given: unknown[]): unknown {
      if (this.options.tickTimeMs !== brokenTickMs) return Reflect.apply(whole.value, this, given);
      throw new Error("a state that cannot be");
    },
  });
  return () => Object.defineProperty(ZooKeeperServer.prototype, method, whole);
}

describe("an unexpected exception in the core", () => {
  const ways: [Method, (client: RawClient) => unknown][] = [
    ["frame", (client) => client.send(1, 11)],
    ["logged", (client) => client.send(1, -11)],
    ["tick", () => undefined],
    ["disconnected", (client) => client.close()],
    ["accept", async (client) => RawClient.open(client.socket.remotePort ?? 0)],
    [
      "countWord",
      async (client) => (await RawClient.open(client.socket.remotePort ?? 0)).socket.write("ruok"),
    ],
  ];
  for (const [method, provoke] of ways) {
    it(`stops only the affected server, with exit code 1, when thrown from ${method}`, async () => {
      const config = { tickTime: brokenTickMs };
      const [broken, other] = [await startServer({ config }), await startServer()];
      const client = await RawClient.open(broken.port);
      await client.connect();
      const mend = breakCore(method);
      try {
        await provoke(client);
        expect(await broken.closed).to.deep.equal({ exitCode: 1 });
      } finally {
        mend();
      }
      client.close();
      const witness = await RawClient.open(other.port);
      expect(await witness.connect()).to.equal(true);
      witness.close();
      await other.stop();
      await broken.stop();
    });
  }
});
