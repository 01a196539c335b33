import { expect } from "chai";
import { readClientHello } from "../../../../src/server/tls/clientHello.ts";
import { selectKeys, type KeySelectionCriteria } from "../../../../src/server/tls/keySelection.ts";
import { loadKeyStore, type KeyStoreEntry } from "../../../../src/server/tls/keyStore.ts";
import { createCertificate, type CertificateSpec } from "../../../harness/certificates.ts";

const createValidity = (from: string, until: string): CertificateSpec => ({
  notBefore: from,
  notAfter: until,
});

/** Returns the keys of a PEM key store that contains the given certificates. */
function createKeyStore(...specs: readonly CertificateSpec[]): KeyStoreEntry[] {
  const pem = specs.map((spec) => createCertificate(spec).pem).join("");
  return loadKeyStore({ location: "store.pem" }, () => Buffer.from(pem), "ssl.keyStore");
}

function selectKeyNames(
  specs: readonly CertificateSpec[],
  criteria: Partial<KeySelectionCriteria> = {},
): string {
  const keys = selectKeys(createKeyStore(...specs), {
    use: "server",
    nowMs: Date.parse("2030-06-01"),
    ...criteria,
  });
  return keys.map(({ chain }) => chain[0].subject.replace("CN=", "")).join();
}

describe("selectKeys", () => {
  const expiredSpec = { name: "old", ...createValidity("2020", "2030") };
  const renewedSpec = { name: "renewed", ...createValidity("2029", "2040") };
  const futureSpec = { name: "next", ...createValidity("2031", "2040") };

  it("prefers a key whose certificate is currently valid", () => {
    expect(selectKeyNames([expiredSpec, renewedSpec])).to.equal("renewed");
    expect(selectKeyNames([futureSpec, renewedSpec])).to.equal("renewed");
    expect(selectKeyNames([expiredSpec, renewedSpec], { nowMs: Date.parse("2029-06-01") })).to.equal("old");
  });

  it("uses the first key if no certificate is currently valid", () =>
    expect(selectKeyNames([expiredSpec, futureSpec])).to.equal("old"));

  it("prefers a key with a valid chain", () => {
    const rootCa = createCertificate({ name: "CA", isCa: true });
    const expiredCa = createCertificate({ name: "old CA", isCa: true, issuer: rootCa, notAfter: "2030" });
    expect(selectKeyNames([{ name: "cut off", issuer: expiredCa }, renewedSpec])).to.equal("renewed");
  });

  it("prefers the key that matches the SNI hostname", () => {
    const specs = [
      { name: "plain", hosts: ["zk1.example.test"] },
      { name: "wildcard", hosts: ["*.other.test", "192.0.2.7"] },
      { name: "common.test" },
    ];
    const cases: [string | undefined, string][] = [
      [undefined, "plain"],
      ["zk1.example.test", "plain"],
      ["ZK2.Other.test", "wildcard"],
      ["192.0.2.7", "wildcard"],
      ["a.b.other.test", "plain"],
      ["common.test", "common.test"],
    ];
    for (const [hostName, name] of cases)
      expect(selectKeyNames(specs, { hostName }), hostName).to.equal(name);
  });

  it("ranks keys by purpose first, then validity period, then hostname", () => {
    const expiredHostSpec = { name: "expired", hosts: ["zk"], notAfter: "2021" };
    const otherHostSpec = { name: "other", hosts: ["elsewhere"] };
    const clientSpec = { name: "client", hosts: ["zk"], extendedKeyUsage: ["clientAuth"] } as const;
    expect(selectKeyNames([expiredHostSpec, otherHostSpec], { hostName: "zk" })).to.equal("other");
    expect(selectKeyNames([clientSpec, expiredHostSpec], { hostName: "zk" })).to.equal("expired");
  });

  it("selects server or client keys according to extendedKeyUsage and keyUsage", () => {
    const clientSpec = { name: "client", extendedKeyUsage: ["clientAuth"] } as const;
    const serverSpec = { name: "server", extendedKeyUsage: ["serverAuth"] } as const;
    const caSpec = { name: "CA", keyUsage: 0x04 };
    expect(selectKeyNames([caSpec, clientSpec, serverSpec])).to.equal("server");
    expect(selectKeyNames([caSpec, serverSpec, clientSpec], { use: "client" })).to.equal("client");
    const keyExchangeSpec = { name: "exchange", keyType: "rsa", keyUsage: 0x20 } as const;
    expect(selectKeyNames([caSpec, keyExchangeSpec])).to.equal("exchange");
    expect(selectKeyNames([keyExchangeSpec, { name: "any" }], { use: "client" })).to.equal("any");
  });

  it("selects one key per algorithm if several keys match equally well", () => {
    const specs = [
      { name: "ec" },
      { name: "second ec" },
      { name: "rsa", keyType: "rsa" },
      { name: "old rsa", keyType: "rsa", notAfter: "2021" },
    ] as const;
    expect(selectKeyNames(specs)).to.equal("ec,rsa");
    expect(selectKeyNames(specs, { keyTypes: new Set(["rsa"]) })).to.equal("rsa");
    expect(selectKeyNames([specs[0], specs[3]])).to.equal("ec");
    expect(selectKeyNames([specs[0], specs[3]], { keyTypes: new Set(["rsa"]) })).to.equal("old rsa");
    expect(selectKeyNames([specs[0]], { keyTypes: new Set(["rsa"]) })).to.equal("ec");
  });
});

describe("readClientHello", () => {
  const encodeExtension = (type: number, ...body: readonly number[]): number[] => [
    0,
    type,
    0,
    body.length,
    ...body,
  ];
  const name = Buffer.from("zk1.test");
  const serverNameExtension = encodeExtension(0, 0, name.length + 3, 0, 0, name.length, ...name);
  const signatureSchemesExtension = encodeExtension(13, 0, 4, 0x04, 0x03, 0x08, 0x04);

  function encodeClientHello(
    suites: readonly number[],
    ...extensions: readonly (readonly number[])[]
  ): Buffer {
    const extensionBytes = extensions.flat();
    const body = [
      3,
      3,
      ...Array<number>(32).fill(7),
      0,
      0,
      suites.length,
      ...suites,
      1,
      0,
      0,
      extensionBytes.length,
      ...extensionBytes,
    ];
    const message = [1, 0, 0, body.length, ...body];
    return Buffer.from([0x16, 3, 1, 0, message.length, ...message]);
  }

  it("extracts the SNI hostname and key types from a fragmented ClientHello", () => {
    const bytes = encodeClientHello(
      [0x13, 0x01],
      serverNameExtension,
      signatureSchemesExtension,
      encodeExtension(43, 2, 3, 4),
    );
    for (let end = 0; end < bytes.length; end++)
      expect(readClientHello(bytes.subarray(0, end)), String(end)).to.equal(undefined);
    const expected = { hostName: "zk1.test", keyTypes: new Set(["ec", "rsa"]) };
    expect(readClientHello(bytes)).to.deep.equal(expected);
    const records = [bytes.subarray(5, 7), bytes.subarray(7)].flatMap((fragment) => [
      Buffer.from([0x16, 3, 1, 0, fragment.length]),
      fragment,
    ]);
    expect(readClientHello(Buffer.concat(records))).to.deep.equal(expected);
  });

  it("ignores an invalid hostname", () => {
    for (const text of ["a\0b", "a b", "", "\u00fc"]) {
      const invalidName = Buffer.from(text, "latin1");
      const sniExtension = encodeExtension(
        0,
        0,
        invalidName.length + 3,
        0,
        0,
        invalidName.length,
        ...invalidName,
      );
      expect(readClientHello(encodeClientHello([0x13, 0x01], sniExtension))?.hostName, text).to.equal(
        undefined,
      );
    }
  });

  it("restricts the key types to the offered cipher suites in TLS 1.2", () => {
    expect(
      readClientHello(encodeClientHello([0xc0, 0x2f, 0x00, 0xff], signatureSchemesExtension))?.keyTypes,
    ).to.deep.equal(new Set(["rsa"]));
    expect(
      readClientHello(encodeClientHello([0xc0, 0x2b, 0x0a, 0x0a], signatureSchemesExtension))?.keyTypes,
    ).to.deep.equal(new Set(["ec"]));
  });

  it("returns no hostname or key types for an invalid ClientHello", () => {
    const emptyResult = { hostName: undefined, keyTypes: undefined };
    expect(readClientHello(Buffer.from("GET / HTTP/1.1"))).to.deep.equal(emptyResult);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 5, 2, 0, 0, 1, 0]))).to.deep.equal(emptyResult);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 5, 1, 0, 0, 1, 0]))).to.deep.equal(emptyResult);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 4, 1, 0xff, 0xff, 0xff]))).to.deep.equal(emptyResult);
    // An incomplete ClientHello, split into one-byte TLS records.
    const singleByteRecords = [1, 0, 1, ...Buffer.alloc(61)].map((byte) =>
      Buffer.from([0x16, 3, 1, 0, 1, byte]),
    );
    expect(readClientHello(Buffer.concat(singleByteRecords.slice(0, 63)))).to.equal(undefined);
    expect(readClientHello(Buffer.concat(singleByteRecords))).to.deep.equal(emptyResult);
  });
});
