import dns from "node:dns";
import { expect } from "chai";
import { connectClient } from "../client/nodeClient.ts";
import { serving, synced, TestEnsemble, type TestMember } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";

describe("servers addressed by host name", function () {
  this.timeout(60_000);
  before(function () {
    skipUnless(this, "loopbackRange");
  });
  const { lookup } = dns;
  /** The address that each host name currently resolves to. */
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

  it("re-resolve a peer that restarts with a new IP address, as pods do", async () => {
    for (const sid of [1, 2]) addresses.set(`zabra-${sid}.test`, `127.0.0.${sid}`);
    ensemble = await TestEnsemble.make(2, [], {}, (sid) => `zabra-${sid}.test`);
    await ensemble.start();
    const [first, second] = ensemble.members;
    // In round one, the first server must re-resolve its leader. In round two, the second server, which opens
    // the election connection, must re-resolve the first.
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
