import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { AuthEnforcement } from "../../../../src/core/auth/authEnforcement.ts";
import { splitCommaList, type AuthSettings } from "../../../../src/core/auth/settings.ts";
import { defaultAuthSettings } from "../../../harness/defaultOptions.ts";

const hasProvider = (scheme: string): boolean => ["ip", "digest", "sasl"].includes(scheme);
const createEnforcer = (settings: Partial<AuthSettings>): AuthEnforcement =>
  new AuthEnforcement({ ...defaultAuthSettings, ...settings }, hasProvider);
const ipId = { scheme: "ip", id: "::1" };
const digestId = { scheme: "digest", id: "a:b" };

describe("AuthEnforcement", () => {
  it("allows unauthenticated requests when disabled, regardless of enforce.auth.schemes", () => {
    const disabledEnforcer = createEnforcer({ enforceAuthSchemes: ["foo"] });
    expect(disabledEnforcer.shouldReject(OpCode.create, [])).to.equal(false);
    expect(disabledEnforcer.isSaslRequired).to.equal(false);
  });

  it("allows only auth and sasl requests before the client has authenticated", () => {
    const enforcer = createEnforcer({ enforceAuthEnabled: true, enforceAuthSchemes: ["sasl", "digest"] });
    for (const opcode of [OpCode.create, OpCode.ping, OpCode.closeSession, 12345]) {
      expect(enforcer.shouldReject(opcode, [ipId]), String(opcode)).to.equal(true);
      expect(enforcer.shouldReject(opcode, [ipId, digestId]), String(opcode)).to.equal(false);
    }
    expect(enforcer.shouldReject(OpCode.auth, [ipId])).to.equal(false);
    expect(enforcer.shouldReject(OpCode.sasl, [ipId])).to.equal(false);
    expect(enforcer.isSaslRequired).to.equal(true);
  });

  it("accepts any connection with an ip identity if enforce.auth.schemes includes ip", () => {
    expect(
      createEnforcer({ enforceAuthEnabled: true, enforceAuthSchemes: ["ip"] }).shouldReject(1, [ipId]),
    ).to.equal(false);
  });

  it("gives sessionRequireClientSASLAuth precedence over the enforce.auth settings", () => {
    const enforcer = createEnforcer({
      sessionRequireClientSASLAuth: true,
      enforceAuthEnabled: true,
      enforceAuthSchemes: ["digest"],
    });
    expect(enforcer.shouldReject(1, [digestId])).to.equal(true);
    expect(enforcer.isSaslRequired).to.equal(true);
  });

  it("throws if enforce.auth.schemes is unset or names a scheme without a provider", () => {
    expect(() => createEnforcer({ enforceAuthEnabled: true })).to.throw(/enforce\.auth\.schemes is not set/);
    expect(() => createEnforcer({ enforceAuthEnabled: true, enforceAuthSchemes: ["ip", "foo"] })).to.throw(
      /enforce\.auth\.schemes.*"foo"/,
    );
    const saslRequiredSettings = { ...defaultAuthSettings, sessionRequireClientSASLAuth: true };
    expect(() => new AuthEnforcement(saslRequiredSettings, () => false)).to.throw(
      /sessionRequireClientSASLAuth.*"sasl"/,
    );
  });

  it("splits comma-separated lists like Java's String.split()", () => {
    expect(splitCommaList(" a, b ")).to.deep.equal(["a", "b"]);
    expect(splitCommaList("a,,")).to.deep.equal(["a"]);
    expect(splitCommaList(",a")).to.deep.equal(["", "a"]);
    expect(splitCommaList(",")).to.deep.equal([]);
    expect(splitCommaList("")).to.deep.equal([""]);
  });
});
