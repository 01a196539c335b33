import { once } from "node:events";
import { expect } from "chai";
import { AddressWatcher } from "../../../../src/server/peers/hostResolver.ts";
import { stubDnsLookup } from "../../../harness/dnsStub.ts";

describe("AddressWatcher", () => {
  it("calls back once a host name no longer resolves to any of its original addresses", async () => {
    const dnsResponses = [["127.0.0.1", "127.0.0.2"], ["127.0.0.2", "127.0.0.3"], [], ["127.0.0.4"]];
    const addresses = {
      get "moved.test"(): readonly string[] {
        return dnsResponses.shift() ?? ["127.0.0.4"];
      },
    };
    const dnsStub = stubDnsLookup(addresses);
    const events = new EventTarget();
    const watcher = new AddressWatcher(
      "moved.test",
      () => events.dispatchEvent(new Event("moved")),
      () => false,
    );
    try {
      const movedPromise = once(events, "moved");
      watcher.lookup("moved.test", { all: true }, (_, resolvedAddresses) =>
        expect(resolvedAddresses).to.have.length(2),
      );
      await movedPromise;
      expect(dnsResponses, "all DNS responses should be consumed").to.deep.equal([]);
    } finally {
      watcher.stop();
      dnsStub.restore();
    }
  });
});
