import { expect } from "chai";
import { connect as connectPage } from "../../src/client/browser/browserClient.ts";
import { connect } from "../../src/client/node/nodeClient.ts";
import { rejection } from "./rejection.ts";

// Authentication against a real KDC is tested in compat/kerberos.
describe("the kerberos option", () => {
  const refusals: readonly (readonly [options: object, words: string])[] = [
    [{ kerberos: "app" }, "kerberos takes an object with principal, keyTab"],
    [{ kerberos: { keytab: "k" } }, "kerberos has no option keytab; write keyTab"],
    [{ kerberos: { keyTab: "k" } }, "a key tab needs a principal"],
    [{ kerberos: { principal: "app\0admin" } }, "principal is"],
    [{ kerberos: { principal: "a", keyTab: "k", ticketCache: "c" } }, "write keyTab or ticketCache"],
    [{ kerberos: { service: "zk", serverPrincipal: "zk/a" } }, "write one of the two"],
    [{ kerberos: true, sasl: { username: "a", password: "b" } }, "write sasl or kerberos"],
  ];
  for (const [options, words] of refusals)
    it(`rejects ${JSON.stringify(options)} before connecting`, async () => {
      const error = await rejection(connect("127.0.0.1:1", options));
      expect(error).to.be.instanceOf(TypeError).with.property("message").that.includes(words);
    });

  it("is rejected in a browser", async () => {
    const error = await rejection(connectPage("ws://127.0.0.1:1/zk", { kerberos: true }));
    expect(error).to.have.property("message").that.includes("a web page cannot log in by Kerberos");
  });
});
