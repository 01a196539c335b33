import { expect } from "chai";
import { Perms } from "../../../../protocol/flags.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import { AccessControl } from "../../../../src/core/auth/accessControl.ts";
import { mergeAuthIds, type AuthId } from "../../../../src/core/auth/authId.ts";
import type { AuthSettings } from "../../../../src/core/auth/settings.ts";
import { defaultAuthSettings } from "../../../harness/defaultOptions.ts";
import { nodeHashFunctions } from "./testHashFunctions.ts";

const getProviderClassName = (name: string): string =>
  `org.apache.zookeeper.server.auth.${name}AuthenticationProvider`;
const registeredProviders = ["SASL", "X509", "Ensemble"].map((name) => ({
  key: `authProvider.${name}`,
  className: getProviderClassName(name),
}));

function createAccessControl(settings: Partial<AuthSettings> = {}): AccessControl {
  return new AccessControl({ ...defaultAuthSettings, ...settings }, nodeHashFunctions);
}

/** Builds an ACL entry for `scheme:id` with the given permissions (all by default). */
function createAclEntry(scheme: string | null, id: string | null, perms: number = Perms.ALL): ACL {
  return { perms, id: { scheme, id } };
}

const ipId: AuthId = { scheme: "ip", id: "127.0.0.1" };
const bobDigestId: AuthId = { scheme: "digest", id: "bob:x" };
const bobSaslId: AuthId = { scheme: "sasl", id: "bob" };
const superId: AuthId = { scheme: "super", id: "" };

describe("AccessControl.isExplicitlyAllowed", () => {
  const worldAnyone = createAclEntry("world", "anyone");
  const cases: [string, ACL[], AuthId[], boolean, Partial<AuthSettings>?][] = [
    ["an empty ACL", [], [bobDigestId], false],
    ["world:anyone", [worldAnyone], [bobDigestId], false],
    ["skipACL", [worldAnyone], [bobDigestId], false, { skipAcl: true }],
    ["a matching digest ID", [worldAnyone, createAclEntry("digest", "bob:x")], [bobDigestId], true],
    ["a different digest ID", [worldAnyone, createAclEntry("digest", "bob:y")], [bobDigestId], false],
    [
      "a matching ID with only some permissions",
      [worldAnyone, createAclEntry("digest", "bob:x", Perms.ADMIN)],
      [bobDigestId],
      false,
    ],
    [
      "a matching ID whose permissions are split across two entries",
      [createAclEntry("digest", "bob:x", 15), createAclEntry("digest", "bob:x", 16)],
      [bobDigestId],
      true,
    ],
    ["a matching IP address", [createAclEntry("ip", "127.0.0.1")], [ipId], true],
    ["the super user", [], [superId], true],
  ];
  for (const [title, acl, ids, expected, settings] of cases)
    it(`returns ${expected} for ${title}`, () =>
      expect(createAccessControl(settings).isExplicitlyAllowed(acl, Perms.ALL, ids)).to.equal(expected));
});

describe("AccessControl.isAllowed", () => {
  const cases: [string, ACL[], number, AuthId[], boolean, Partial<AuthSettings>?][] = [
    ["an empty ACL", [], Perms.READ, [], true],
    [
      "world:anyone with the permission",
      [createAclEntry("world", "anyone", Perms.READ)],
      Perms.READ,
      [],
      true,
    ],
    [
      "world:anyone without the permission",
      [createAclEntry("world", "anyone", Perms.READ)],
      Perms.WRITE,
      [ipId],
      false,
    ],
    [
      "an entry with one of the two requested permissions",
      [createAclEntry("world", "anyone", Perms.ADMIN)],
      Perms.READ | Perms.ADMIN,
      [],
      true,
    ],
    ["perms 0", [createAclEntry("world", "anyone", 0)], Perms.READ, [ipId], false],
    ["perms -1", [createAclEntry("world", "anyone", -1)], Perms.ADMIN, [], true],
    ["world:other", [createAclEntry("world", "other")], Perms.READ, [ipId], false],
    ["a matching digest ID", [createAclEntry("digest", "bob:x")], Perms.READ, [ipId, bobDigestId], true],
    [
      "a matching digest ID without the permission",
      [createAclEntry("digest", "bob:x", Perms.READ)],
      Perms.WRITE,
      [bobDigestId],
      false,
    ],
    ["a different digest ID", [createAclEntry("digest", "bob:y")], Perms.READ, [ipId, bobDigestId], false],
    [
      "the same ID in a different scheme",
      [createAclEntry("ip", "bob:x")],
      Perms.READ,
      [ipId, bobDigestId],
      false,
    ],
    [
      "a digest ID while the digest scheme is disabled",
      [createAclEntry("digest", "bob:x")],
      Perms.READ,
      [bobDigestId],
      false,
      { digestEnabled: false },
    ],
    ["the super user", [createAclEntry("digest", "bob:y", 0)], Perms.READ, [ipId, superId], true],
    ["skipACL", [createAclEntry("digest", "bob:y")], Perms.READ, [], true, { skipAcl: true }],
    ["an address in the subnet", [createAclEntry("ip", "127.0.0.0/8")], Perms.READ, [ipId], true],
    ["an address outside the subnet", [createAclEntry("ip", "128.0.0.0/8")], Perms.READ, [ipId], false],
    ["a sasl ID without a SASL provider", [createAclEntry("sasl", "bob")], Perms.READ, [bobSaslId], false],
    ["sasl", [createAclEntry("sasl", "bob")], Perms.READ, [bobSaslId], true, { registeredProviders }],
    [
      'the SASL user named "super"',
      [createAclEntry("sasl", "al")],
      Perms.READ,
      [{ scheme: "sasl", id: "super" }],
      true,
      { registeredProviders },
    ],
    [
      "letAnySaslUserDoX",
      [createAclEntry("sasl", "any")],
      Perms.READ,
      [bobSaslId],
      true,
      { registeredProviders, letAnySaslUserDoX: "any" },
    ],
    [
      "the x509 super user",
      [createAclEntry("x509", "CN=a")],
      Perms.READ,
      [{ scheme: "x509", id: "CN=root" }],
      true,
      { registeredProviders, x509SuperUser: "CN=root" },
    ],
    [
      "ACL entries with a null scheme or ID",
      [createAclEntry("digest", null), createAclEntry(null, "a")],
      Perms.READ,
      [ipId, bobDigestId],
      false,
    ],
  ];
  for (const [title, acl, perms, ids, expected, settings] of cases) {
    it(`${expected ? "grants" : "denies"} access for ${title}`, () => {
      expect(createAccessControl(settings).isAllowed(acl, perms, ids)).to.equal(expected);
      const extraIds = Array.from({ length: 20 }, (_, i) => ({ scheme: "digest", id: `user-${i}:x` }));
      expect(
        createAccessControl(settings).isAllowed(acl, perms, [...extraIds, ...ids]),
        "with many identities",
      ).to.equal(expected);
    });
  }

  it("reads each identity at most three times when checking a long ACL", () => {
    let readCount = 0;
    const ids = Array.from({ length: 900 }, (_, i) => ({
      get scheme(): string {
        readCount++;
        return "digest";
      },
      id: `user-${i}:x`,
    }));
    const acl = Array.from({ length: 10_000 }, (_, i) =>
      createAclEntry(i % 2 === 0 ? "digest" : "ip", `${i}:y`),
    );
    expect(createAccessControl().isAllowed(acl, Perms.READ, ids)).to.equal(false);
    expect(readCount).to.be.at.most(3 * ids.length);
  });
});

describe("AccessControl.fixAcl", () => {
  const providerSettings: Partial<AuthSettings> = { registeredProviders };
  const validCases: [string, ACL[], AuthId[], ACL[]][] = [
    ["world:anyone", [createAclEntry("world", "anyone", 64)], [], [createAclEntry("world", "anyone", 64)]],
    [
      "duplicate entries",
      [createAclEntry("world", "anyone"), createAclEntry("digest", "a:b"), createAclEntry("world", "anyone")],
      [],
      [createAclEntry("world", "anyone"), createAclEntry("digest", "a:b")],
    ],
    [
      "the same ID with different permissions",
      [createAclEntry("digest", "a:b", 1), createAclEntry("digest", "a:b", 2)],
      [],
      [createAclEntry("digest", "a:b", 1), createAclEntry("digest", "a:b", 2)],
    ],
    [
      "auth",
      [createAclEntry("auth", null, 3)],
      [ipId, bobDigestId, superId, bobSaslId],
      [createAclEntry("digest", "bob:x", 3), createAclEntry("sasl", "bob", 3)],
    ],
    [
      "an auth entry that expands to a duplicate of a digest entry",
      [createAclEntry("digest", "bob:x"), createAclEntry("auth", "")],
      [bobDigestId],
      [createAclEntry("digest", "bob:x"), createAclEntry("digest", "bob:x")],
    ],
    ["an empty sasl name", [createAclEntry("sasl", "")], [], [createAclEntry("sasl", "")]],
    ["an x509 name", [createAclEntry("x509", "CN=a,O=b")], [], [createAclEntry("x509", "CN=a,O=b")]],
  ];
  for (const [title, acl, ids, expected] of validCases) {
    it(`accepts ${title}`, () =>
      expect(createAccessControl(providerSettings).fixAcl(acl, ids)).to.deep.equal(expected));
  }

  const invalidCases: [string, ACL[] | null, AuthId[], number][] = [
    ["a null ACL", null, [], -114],
    ["an empty ACL", [], [], -114],
    ["a null scheme", [createAclEntry(null, "a")], [], -114],
    [
      "an entry with a null scheme after an entry with the same permissions",
      [createAclEntry("world", "anyone"), createAclEntry(null, "a")],
      [],
      -5,
    ],
    [
      "an entry with a null scheme after an entry with different permissions",
      [createAclEntry("world", "anyone", 1), createAclEntry(null, "a", 2)],
      [],
      -114,
    ],
    [
      "an entry with a null ID after an entry with the same scheme",
      [createAclEntry("auth", ""), createAclEntry("auth", null)],
      [bobDigestId],
      -5,
    ],
    ["world:other", [createAclEntry("world", "other")], [], -114],
    ["a world entry with a null ID", [createAclEntry("world", null)], [], -5],
    ["an auth entry when the client has only an ip identity", [createAclEntry("auth", "")], [ipId], -114],
    [
      "an auth entry when the client has only ip and super identities",
      [createAclEntry("auth", "")],
      [ipId, superId],
      -114,
    ],
    ["a digest entry with a null ID", [createAclEntry("digest", null)], [], -5],
    ["an ip entry with a null ID", [createAclEntry("ip", null)], [], -5],
    ["a digest ID without a colon", [createAclEntry("digest", "a")], [], -114],
    ["an ip entry with a host name", [createAclEntry("ip", "localhost")], [], -114],
    ["super", [createAclEntry("super", "")], [superId], -114],
    ["an unknown scheme", [createAclEntry("foo", "a")], [], -114],
    ["an unknown scheme with a null ID", [createAclEntry("foo", null)], [], -114],
    ["ensemble", [createAclEntry("ensemble", "a")], [], -114],
    ["a sasl name with two @ signs", [createAclEntry("sasl", "a@b@c")], [], -114],
    ["an invalid X.500 name", [createAclEntry("x509", "bob")], [], -114],
    [
      "a valid entry followed by an invalid entry",
      [createAclEntry("world", "anyone"), createAclEntry("ip", "")],
      [],
      -114,
    ],
  ];
  for (const [title, acl, ids, expected] of invalidCases) {
    it(`returns ${expected} for ${title}`, () =>
      expect(createAccessControl(providerSettings).fixAcl(acl, ids)).to.equal(expected));
  }

  it("rejects sasl and x509 entries if their providers are not registered", () => {
    expect(createAccessControl().fixAcl([createAclEntry("sasl", "bob")], [bobSaslId])).to.equal(-114);
    expect(createAccessControl().fixAcl([createAclEntry("auth", "")], [bobSaslId])).to.equal(-114);
    expect(createAccessControl().fixAcl([createAclEntry("x509", "CN=a")], [])).to.equal(-114);
    expect(createAccessControl({ skipAcl: true }).fixAcl([], [])).to.equal(-114);
  });
});

describe("AccessControl", () => {
  it("masks the password hash of digest IDs in maskAcl()", () => {
    const acl = [
      createAclEntry("digest", "a:b:c", 1),
      createAclEntry("sasl", "a:b", 2),
      createAclEntry("digest", "a", 3),
      createAclEntry("digest", null),
    ];
    expect(createAccessControl().maskAcl(acl)).to.deep.equal([
      createAclEntry("digest", "a:x", 1),
      ...acl.slice(1),
    ]);
  });

  it("returns a scheme-specific user name from getUserName()", () => {
    expect(createAccessControl().getUserName(bobDigestId)).to.equal("bob");
    expect(createAccessControl().getUserName(ipId)).to.equal("127.0.0.1");
    expect(createAccessControl().getUserName(superId)).to.equal(null);
    expect(createAccessControl().getUserName(bobSaslId)).to.equal(null);
    expect(createAccessControl({ registeredProviders }).getUserName(bobSaslId)).to.equal("bob");
  });
});

describe("AccessControl.authenticate", () => {
  const connection = { remoteAddress: "127.0.0.1", authIds: [ipId] };
  const toBytes = (text: string): Uint8Array => Buffer.from(text);
  const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";

  it("fails for unsupported schemes and invalid credentials", () => {
    for (const scheme of [null, "", "world", "auth", "super", "sasl", "x509", "ensemble", "foo"]) {
      expect(
        createAccessControl().authenticate(scheme, toBytes("a"), connection),
        String(scheme),
      ).to.deep.equal({
        ok: false,
      });
    }
    expect(createAccessControl().authenticate("digest", null, connection)).to.deep.equal({ ok: false });
    const accessControl = createAccessControl({ registeredProviders });
    expect(accessControl.authenticate("sasl", toBytes("a"), connection)).to.deep.equal({ ok: false });
    expect(accessControl.authenticate("x509", toBytes("a"), connection)).to.deep.equal({ ok: false });
  });

  it("succeeds for the ip scheme without adding an identity", () => {
    for (const data of [null, toBytes("10.0.0.1")]) {
      expect(createAccessControl().authenticate("ip", data, connection)).to.deep.equal({
        ok: true,
        addedIds: [],
      });
    }
  });

  const digestCases: [string, string, string?][] = [
    ["super:test", superDigest],
    ["bob", "bob:SBgazSKz7a68ikR4aKfffOYpkgo="],
    ["", ":2jmj7l5rSw0yVb/vlWAYkK/YBwk="],
    ["super:test", "super:cRy/KPYuDpW/dtsepniTMpuiuupnWgdU9txltIfv3hA=", "SHA3-256"],
  ];
  for (const [text, expected, digestAlg] of digestCases) {
    it(`computes the digest ID ${expected} for ${JSON.stringify(text)}`, () => {
      const settings = digestAlg === undefined ? {} : { digestAlg };
      const result = createAccessControl(settings).authenticate("digest", toBytes(text), connection);
      expect(result.ok && result.addedIds.map(({ id }) => id)).to.deep.equal([expected]);
    });
  }

  it("adds the super identity once if the credentials match superDigest", () => {
    const accessControl = createAccessControl({ superDigest });
    const firstResult = accessControl.authenticate("digest", toBytes("super:test"), connection);
    const digestId = { scheme: "digest", id: superDigest };
    expect(firstResult).to.deep.equal({ ok: true, addedIds: [superId, digestId] });
    const authenticatedConnection = { ...connection, authIds: [ipId, superId, digestId] };
    expect(
      accessControl.authenticate("digest", toBytes("super:test"), authenticatedConnection),
    ).to.deep.equal({ ok: true, addedIds: [] });
  });

  it("sets isWrongSuperPassword if the super user's password is wrong", () => {
    const accessControl = createAccessControl({ superDigest });
    const wrongPasswordResult = accessControl.authenticate("digest", toBytes("super:guess"), connection);
    expect(wrongPasswordResult).to.deep.include({ ok: true, isWrongSuperPassword: true });
    expect(accessControl.authenticate("digest", toBytes("bob:guess"), connection)).not.to.have.property(
      "isWrongSuperPassword",
    );
    expect(
      createAccessControl().authenticate("digest", toBytes("super:guess"), connection),
    ).not.to.have.property("isWrongSuperPassword");
  });

  it("replaces invalid UTF-8 in digest credentials with U+FFFD before hashing", () => {
    const invalidUtf8Result = createAccessControl().authenticate(
      "digest",
      new Uint8Array([0xff]),
      connection,
    );
    expect(invalidUtf8Result).to.deep.equal(
      createAccessControl().authenticate("digest", toBytes("\ufffd"), connection),
    );
  });

  it("accepts only the configured names for the ensemble scheme", () => {
    const accessControl = createAccessControl({ registeredProviders, ensembleAuthNames: ["a", "b"] });
    const successResult = { ok: true, metric: "ensembleAuthSuccess" };
    expect(accessControl.authenticate("ensemble", toBytes("b"), connection)).to.include(successResult);
    expect(accessControl.authenticate("ensemble", null, connection)).to.include({
      metric: "ensembleAuthSkip",
    });
    expect(accessControl.authenticate("ensemble", toBytes("c"), connection)).to.deep.equal({
      ok: false,
      isSilent: true,
      metric: "ensembleAuthFail",
    });
    const unrestrictedAccessControl = createAccessControl({ registeredProviders });
    expect(unrestrictedAccessControl.authenticate("ensemble", toBytes("c"), connection)).to.include({
      ok: true,
    });
  });
});

describe("AccessControl constructor", () => {
  it("throws an error that names the unsupported provider class or digest algorithm", () => {
    const createProviderSettings = (name: string): Partial<AuthSettings> => ({
      registeredProviders: [{ key: "authProvider.1", className: name }],
    });
    expect(() => createAccessControl(createProviderSettings("com.example.Own"))).to.throw(
      /authProvider\.1.*com\.example\.Own/,
    );
    expect(() => createAccessControl(createProviderSettings(getProviderClassName("Key")))).to.throw(
      /authProvider\.1.*\/key/,
    );
    expect(() => createAccessControl({ digestAlg: "SHA9" })).to.throw(/digestAlg.*SHA9/);
    expect(createAccessControl({ digestAlg: "SHA9", digestEnabled: false }).hasScheme("digest")).to.equal(
      false,
    );
    expect(
      createAccessControl(createProviderSettings(getProviderClassName("SASL"))).hasScheme("sasl"),
    ).to.equal(true);
  });
});

describe("mergeAuthIds", () => {
  it("returns the same array when there are no new identities", () => {
    const ids = [ipId, bobDigestId];
    expect(mergeAuthIds(ids, [{ ...bobDigestId }])).to.equal(ids);
    expect(mergeAuthIds(ids, [superId, superId])).to.have.deep.members([ipId, bobDigestId, superId]);
  });

  // The expected orders were recorded on Java 17 from a ConcurrentHashMap-backed set of ZooKeeper Id objects.
  // The ip identity was added first, then user0, user1 and so on.
  for (const [lastIndex, expectedOrder] of [
    [4, "1 0 ip 3 2 4"],
    [10, "7 6 9 8 10 1 0 ip 3 2 5 4"],
    [11, "7 6 9 8 11 10 1 0 ip 3 2 5 4"],
    [29, "7 28 6 29 9 26 8 27 24 25 22 23 20 21 1 0 ip 3 2 5 4 17 18 15 16 13 14 11 12 10 19"],
  ] as const)
    it(`matches ZooKeeper's set iteration order with ${lastIndex + 2} identities`, () => {
      let ids: readonly AuthId[] = [ipId];
      for (let i = 0; i <= lastIndex; i++) ids = mergeAuthIds(ids, [{ scheme: "digest", id: `user${i}` }]);
      const labels = ids.map(({ scheme, id }) => (scheme === "ip" ? "ip" : id.slice(4)));
      expect(labels.join(" ")).to.equal(expectedOrder);
    });
});
