import { expect } from "chai";
import { commands } from "../../../src/cli/arguments/commandTable.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { toConnectionArgs } from "../../../src/cli/connection/options.ts";

const parse = (args: string[]) => parseArguments(commands.restore, args);

describe("connection option parsing", () => {
  it("accepts the forms -option value, --option value and --option=value", () => {
    const { tokens, values, positionals } = parse(
      "-server a:1 --timeout=500 --sequence-max 3 -r --tls --auth digest:b:c -Dp=q=r -Dempty -- --server".split(
        " ",
      ),
    );
    expect([positionals, values.sequenceMax]).to.deep.equal([["--server"], "3"]);
    expect(toConnectionArgs(tokens)).to.deep.equal({
      server: "a:1",
      timeoutMs: 500,
      readOnly: true,
      configFile: undefined,
      properties: new Map([
        ["zookeeper.client.secure", "true"],
        ["p", "q=r"],
        ["empty", ""],
      ]),
      pem: {},
      credentials: ["digest:b:c"],
      authFile: undefined,
      kerberos: undefined,
      serverPrincipal: undefined,
    });
  });

  it("rejects an option whose value is missing or invalid", () => {
    expect(() => parse(["--server"])).to.throw("option --server requires a value");
    expect(() => parse(["--timeout", "soon"])).to.throw(
      'invalid value "soon" for --timeout; expected an integer',
    );
  });
});
