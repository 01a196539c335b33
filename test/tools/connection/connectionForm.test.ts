import { expect } from "chai";
import { takeConnectionOptions } from "../../../src/tools/connection/connectionForm.ts";

describe("takeConnectionOptions", () => {
  it("takes options with one dash and with two, with = and without, and leaves the others", () => {
    const { form, rest } = takeConnectionOptions(
      "-server a:1 --timeout=500 x --keep 3 -r --tls --auth digest:b:c -Dp=q=r -Dempty -- --server z".split(
        " ",
      ),
    );
    expect(rest).to.deep.equal(["x", "--keep", "3", "--", "--server", "z"]);
    expect(form).to.deep.equal({
      server: "a:1",
      timeoutMs: 500,
      readOnly: true,
      configuration: undefined,
      properties: new Map([
        ["zookeeper.client.secure", "true"],
        ["p", "q=r"],
        ["empty", ""],
      ]),
      pem: {},
      logins: ["digest:b:c"],
      loginFile: undefined,
      kerberos: undefined,
      serverPrincipal: undefined,
    });
  });

  it("names an option whose value is missing or wrong", () => {
    expect(() => takeConnectionOptions(["--server"])).to.throw("--server needs a value after it");
    expect(() => takeConnectionOptions(["--timeout", "soon"])).to.throw('the timeout "soon" is no number');
  });
});
