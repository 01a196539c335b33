import dns from "node:dns";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { serving, synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";

describe("servers that are found by name", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "loopbackRange");
  });
  const { lookup } = dns;
  /** What each name means at present. */
  const addresses = new Map<string, string>();
  let ensemble: TestEnsemble;

  beforeEach(() => {
    const asked = new Proxy(lookup, {
      apply: (target, self, [name, ...rest]: [string, ...unknown[]]): unknown =>
        Reflect.apply(target, self, [addresses.get(name) ?? name, ...rest]),
    });
    Reflect.set(dns, "lookup", asked);
  });

  afterEach(async () => {
    await ensemble.end();
    Reflect.set(dns, "lookup", lookup);
  });

  async function tell(from: TestMember, to: TestMember, path: string): Promise<void> {
    const writer = await connectClient(from.connectString);
    await writer.create(path);
    await writer.close();
    await synced(to);
    const reader = await connectClient(to.connectString);
    expect(await reader.exists(path)).to.not.equal(null);
    await reader.close();
  }

  it("are found again where they come back under another address, as pods do", async () => {
    for (const sid of [1, 2]) addresses.set(`zabra-${sid}.test`, `127.0.0.${sid}`);
    ensemble = await TestEnsemble.make(2, [], {}, (sid) => `zabra-${sid}.test`);
    await ensemble.start();
    const [first, second] = ensemble.members;
    // The first one has to find its leader anew; then the second one, which calls for votes, the first.
    for (const [moved, other] of [
      [second, first],
      [first, second],
    ]) {
      const over = other.says(/^the role is over/);
      await moved.stop();
      await over;
      addresses.set(`zabra-${moved.sid}.test`, `127.0.0.${moved.sid + 10}`);
      const again = [moved, other].map(serving);
      await moved.start();
      await Promise.all(again);
      await tell(other, moved, `/moved${moved.sid}`);
    }
  });
});
