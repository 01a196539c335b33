import { once } from "node:events";
import { expect } from "chai";
import { RepeatedLookup } from "../../../../src/server/peers/repeatedLookup.ts";
import { nameAddresses } from "../../../support/names.ts";

describe("RepeatedLookup", () => {
  it("notifies when a name resolves to none of its original addresses", async () => {
    const answers = [["127.0.0.1", "127.0.0.2"], ["127.0.0.2", "127.0.0.3"], [], ["127.0.0.4"]];
    const addresses = {
      get "moved.test"(): readonly string[] {
        return answers.shift() ?? ["127.0.0.4"];
      },
    };
    const names = nameAddresses(addresses);
    const events = new EventTarget();
    const watch = new RepeatedLookup("moved.test", () => events.dispatchEvent(new Event("moved")));
    try {
      const moved = once(events, "moved");
      watch.lookup("moved.test", { all: true }, (_, found) => expect(found).to.have.length(2));
      await moved;
      expect(answers, "answers that it did not need").to.deep.equal([]);
    } finally {
      watch.stop();
      names.forget();
    }
  });
});
