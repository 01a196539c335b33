import { expect } from "chai";
import { takeConnectionOptions } from "../../../src/cli/connection/connectionForm.ts";

describe("takeConnectionOptions", () => {
  it("parses one or two dashes, with or without =, and returns the remaining arguments", () => {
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

  it("reports an option whose value is missing or invalid", () => {
    expect(() => takeConnectionOptions(["--server"])).to.throw("--server needs a value after it");
    expect(() => takeConnectionOptions(["--timeout", "soon"])).to.throw('the timeout "soon" is no number');
  });
});
