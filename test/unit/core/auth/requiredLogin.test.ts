import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  type AuthSettings,
  defaultAuthSettings,
  splitAtCommas,
} from "../../../../src/core/auth/authSettings.ts";
import { RequiredLogin } from "../../../../src/core/auth/requiredLogin.ts";

const available = (scheme: string): boolean => ["ip", "digest", "sasl"].includes(scheme);
const enforcement = (settings: Partial<AuthSettings>): RequiredLogin =>
  new RequiredLogin({ ...defaultAuthSettings, ...settings }, available);
const ip = { scheme: "ip", id: "::1" };
const digest = { scheme: "digest", id: "a:b" };

describe("RequiredLogin", () => {
  it("rejects nothing when disabled, regardless of the configured schemes", () => {
    const off = enforcement({ enforceAuthSchemes: ["foo"] });
    expect(off.refuses(OpCode.create, [])).to.equal(false);
    expect(off.saslRequired).to.equal(false);
  });

  it("allows only auth and sasl requests until the connection has an identity in a listed scheme", () => {
    const on = enforcement({ enforceAuthEnabled: true, enforceAuthSchemes: ["sasl", "digest"] });
    for (const opcode of [OpCode.create, OpCode.ping, OpCode.closeSession, 12345]) {
      expect(on.refuses(opcode, [ip]), String(opcode)).to.equal(true);
      expect(on.refuses(opcode, [ip, digest]), String(opcode)).to.equal(false);
    }
    expect(on.refuses(OpCode.auth, [ip])).to.equal(false);
    expect(on.refuses(OpCode.sasl, [ip])).to.equal(false);
    expect(on.saslRequired).to.equal(true);
  });

  it("accepts a connection by its address if ip is listed", () => {
    expect(enforcement({ enforceAuthEnabled: true, enforceAuthSchemes: ["ip"] }).refuses(1, [ip])).to.equal(
      false,
    );
  });

  it("gives sessionRequireClientSASLAuth precedence over the enforce.auth settings", () => {
    const on = enforcement({
      sessionRequireClientSASLAuth: true,
      enforceAuthEnabled: true,
      enforceAuthSchemes: ["digest"],
    });
    expect(on.refuses(1, [digest])).to.equal(true);
    expect(on.saslRequired).to.equal(true);
  });

  it("rejects a configuration with no scheme or with a scheme that has no provider", () => {
    expect(() => enforcement({ enforceAuthEnabled: true })).to.throw(/enforce\.auth\.schemes is not set/);
    expect(() => enforcement({ enforceAuthEnabled: true, enforceAuthSchemes: ["ip", "foo"] })).to.throw(
      /enforce\.auth\.schemes.*"foo"/,
    );
    const noSasl = { ...defaultAuthSettings, sessionRequireClientSASLAuth: true };
    expect(() => new RequiredLogin(noSasl, () => false)).to.throw(/sessionRequireClientSASLAuth.*"sasl"/);
  });

  it("splits lists as Java does", () => {
    expect(splitAtCommas(" a, b ")).to.deep.equal(["a", "b"]);
    expect(splitAtCommas("a,,")).to.deep.equal(["a"]);
    expect(splitAtCommas(",a")).to.deep.equal(["", "a"]);
    expect(splitAtCommas(",")).to.deep.equal([]);
    expect(splitAtCommas("")).to.deep.equal([""]);
  });
});
