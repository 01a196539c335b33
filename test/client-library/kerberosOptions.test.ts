import { expect } from "chai";
import { connect as browserConnect } from "../../src/client/browser/browserClient.ts";
import { connect } from "../../src/client/node/nodeClient.ts";
import { getRejection } from "./rejection.ts";

// Authentication against a real KDC is tested in compat/deployments/kerberos.
describe("the kerberos option", () => {
  const invalidOptions: readonly (readonly [options: object, expectedMessage: string])[] = [
    [{ kerberos: "app" }, "kerberos expects an object with principal, keyTab"],
    [{ kerberos: { keytab: "k" } }, "kerberos has no option keytab; use keyTab"],
    [{ kerberos: { keyTab: "k" } }, "keyTab requires principal"],
    [{ kerberos: { principal: "app\0admin" } }, "principal is"],
    [
      { kerberos: { principal: "a", keyTab: "k", ticketCache: "c" } },
      "keyTab and ticketCache are mutually exclusive",
    ],
    [
      { kerberos: { service: "zk", serverPrincipal: "zk/a" } },
      "service and serverPrincipal are mutually exclusive",
    ],
    [
      { kerberos: true, sasl: { username: "a", password: "b" } },
      "the sasl and kerberos options are mutually exclusive",
    ],
  ];
  for (const [options, expectedMessage] of invalidOptions)
    it(`causes a TypeError before connecting if the options are ${JSON.stringify(options)}`, async () => {
      const error = await getRejection(connect("127.0.0.1:1", options));
      expect(error).to.be.instanceOf(TypeError).with.property("message").that.includes(expectedMessage);
    });

  it("is rejected in a browser", async () => {
    const error = await getRejection(browserConnect("ws://127.0.0.1:1/zk", { kerberos: true }));
    expect(error).to.have.property("message").that.includes("browsers do not support Kerberos");
  });
});
