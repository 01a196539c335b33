import { expect } from "chai";
import { DigestProvider } from "../../../../../src/core/auth/providers/digest.ts";
import { isX500Name } from "../../../../../src/core/auth/providers/x509.ts";
import { getAuthorizedName, isKerberosName } from "../../../../../src/core/auth/sasl/userNameValidation.ts";
import { defaultAuthSettings } from "../../../../harness/defaultOptions.ts";
import { nodeHashFunctions } from "../testHashFunctions.ts";

function describeIdValidation(
  title: string,
  isValid: (id: string) => boolean,
  validIds: string[],
  invalidIds: string[],
): void {
  describe(title, () => {
    for (const id of validIds) it(`accepts ${JSON.stringify(id)}`, () => expect(isValid(id)).to.equal(true));
    for (const id of invalidIds)
      it(`rejects ${JSON.stringify(id)}`, () => expect(isValid(id)).to.equal(false));
  });
}

const digestProvider = new DigestProvider(nodeHashFunctions, defaultAuthSettings);
describeIdValidation(
  "digest ID validation",
  (id) => digestProvider.isValid(id),
  ["a:b", ":b", "a:b:", "a:b::", " : "],
  ["", "a", ":", "::", "a:", "a::", "a:b:c", "a::b", "::b"],
);

describeIdValidation(
  "sasl ID validation",
  isKerberosName,
  ["", "bob", "a/b", "a/b/c", "a@R", "a/h@R", "@", "/@", "a/@"],
  ["a@b@c", "a/b/c@R", "a@b/c", "@@"],
);

// Each value was verified against X500Principal in Java 17.
describeIdValidation(
  "x509 ID validation",
  isX500Name,
  [
    "",
    "CN=",
    "CN=a",
    "cn = a",
    "CN=a,O=b",
    "CN=a;O=b+OU=c",
    "OID.1.2.3=a",
    "2.5.4.3=a",
    'CN="a,b",O=c',
    "CN=a\\,b",
    "CN=a\\41",
    "CN=#0401aa",
    "CN=#04810161",
    "EMAILADDRESS=a@b",
    "DNQ=a",
    "CN=a=b",
    'CN=" a " ',
    "CN=\\01\\\\;",
    "CN=a\\\\+",
  ],
  [
    "bob",
    "=a",
    " ",
    "CN=a,",
    ",CN=a",
    "CN=a,,O=b",
    "CN=a+",
    "XX=a",
    "1=a",
    "1.40=a",
    "3.1=a",
    "CN=a\\",
    "CN=a\\z",
    'CN="a',
    'CN="a"b',
    'CN="a\\\\",O=b',
    "CN=a<b",
    "CN=#",
    "CN=#0",
    "CN=#0402aa",
    "CN=#0500 ",
  ],
);

describe("getAuthorizedName", () => {
  const cases: [string, string | null][] = [
    ["bob", "bob"],
    ["bob@R", "bob@R"],
    ["bob@", "bob@"],
    ["a@b@c", null],
  ];
  for (const [name, expected] of cases) {
    it(`maps ${name} to ${expected}`, () => {
      expect(getAuthorizedName(name)).to.equal(expected);
    });
  }
});
