import { expect } from "chai";
import { parseJaas } from "../../../../../src/core/auth/sasl/jaasSyntax.ts";
import {
  readKrb5Login,
  readKrb5Service,
  type Krb5Login,
} from "../../../../../src/core/auth/sasl/krb5LoginModule.ts";

function read(options: string, reader = readKrb5Login): Krb5Login | string {
  const text = `S { com.sun.security.auth.module.Krb5LoginModule required ${options}; };`;
  const [entry] = parseJaas(text, "jaas.conf").sections.get("S") ?? [];
  const found = reader(entry);
  return "principal" in found ? found : found.join("; ");
}

const none = {
  principal: null,
  usesKeyTab: false,
  keyTab: null,
  usesTicketCache: false,
  ticketCache: null,
};

describe("Krb5LoginModule options", () => {
  it("specify a principal and a keytab, as either a path or a URL", () => {
    const expected = { ...none, principal: "zk/h@R", usesKeyTab: true, keyTab: "/k" };
    for (const path of ["/k", "file:/k", "FILE:/k", "file:///k"])
      expect(read(`useKeyTab=TRUE keyTab="${path}" storeKey=true principal="zk/h@R"`)).to.deep.equal(
        expected,
      );
  });

  it("specify a ticket cache", () =>
    expect(read(`useTicketCache=true ticketCache="/t" renewTGT=true`)).to.deep.equal({
      ...none,
      usesTicketCache: true,
      ticketCache: "/t",
    }));

  for (const [options, message] of [
    ['keyTab="/k" principal="zk/h"', /keyTab has no effect without useKeyTab=true/],
    ['ticketCache="/t"', /ticketCache has no effect without useTicketCache=true/],
    ["", /nothing proves who this server is/],
    ["useKeyTab=true", /needs a principal/],
  ] as const)
    it(`are rejected if they are ${options || "missing"}`, () => expect(read(options)).to.match(message));

  for (const [options, message] of [
    ["useTicketCache=true", /only log in with a key tab/],
    ['useKeyTab=true principal="zookeeper@R"', /names no host/],
  ] as const)
    it(`are rejected for accepting client connections if they are ${options}`, () =>
      expect(read(options, readKrb5Service)).to.match(message));
});
