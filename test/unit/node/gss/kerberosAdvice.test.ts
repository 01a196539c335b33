import { expect } from "chai";
import { kerberosAdvice } from "../../../../src/node/gss/kerberosAdvice.ts";

const general = "Unspecified GSS failure.  Minor code may provide more information: ";
const decrypt = (asked: string): string =>
  `${general}Cannot decrypt ticket for zk/${asked}@R using keytab key for zk/a@R`;

const own = { principal: "zk/a@R", keyTab: "/etc/zk.keytab" };

describe("the error message for a Kerberos authentication failure", () => {
  for (const [words, expected] of [
    [`${general}Clock skew too great`, /^Clock skew too great; set the clocks/],
    [decrypt("b"), /^the other end asks for zk\/b@R, and this server is zk\/a@R; the host must be/],
    [decrypt("a"), /^Cannot decrypt ticket .*; its key has changed at the KDC; add the present one/],
    [
      `${general}Cannot find key for zk/a@R kvno 2 in keytab`,
      /its key has changed .*ktadd -norandkey -k \/etc\/zk\.keytab zk\/a@R/,
    ],
    [
      `${general}Cannot find key for zk/a@R kvno 2 in keytab (request ticket server zk/b@R)`,
      /^the other end asks for zk\/b@R, and this server is zk\/a@R/,
    ],
    ["No key table entry found for zk/a@R", /the ticket's encryption type; .*klist -ke \/etc\/zk/],
    ["Invalid token was supplied", /^Invalid token was supplied$/],
  ] as const)
    it(`suggests a fix for ${words.slice(-40)}`, () =>
      expect(kerberosAdvice(words, own).join("; ")).to.match(expected));
});
