import { expect } from "chai";

import { readClientHello } from "../../../../src/server/tls/clientHello.ts";
import { chooseKeys } from "../../../../src/server/tls/keyChoice.ts";
import type { KeyWish } from "../../../../src/server/tls/keyChoice.ts";
import { loadKeyStore } from "../../../../src/server/tls/keyStore.ts";
import type { KeyStoreEntry } from "../../../../src/server/tls/keyStore.ts";
import { makeCertificate } from "../../../support/certificates.ts";
import type { CertificateSpec } from "../../../support/certificates.ts";

const years = (from: string, until: string): CertificateSpec => ({ from, until });

/** Returns the keys of a PEM key store that contains the given certificates. */
function store(...specs: readonly CertificateSpec[]): KeyStoreEntry[] {
  const pem = specs.map((spec) => makeCertificate(spec).pem).join("");
  return loadKeyStore({ location: "store.pem" }, () => Buffer.from(pem), "ssl.keyStore");
}

function chosen(specs: readonly CertificateSpec[], wish: Partial<KeyWish> = {}): string {
  const keys = chooseKeys(store(...specs), { use: "server", nowMs: Date.parse("2030-06-01"), ...wish });
  return keys.map(({ chain }) => chain[0].subject.replace("CN=", "")).join();
}

describe("chooseKeys", () => {
  const old = { name: "old", ...years("2020", "2030") };
  const renewed = { name: "renewed", ...years("2029", "2040") };
  const next = { name: "next", ...years("2031", "2040") };

  it("prefers the valid key", () => {
    expect(chosen([old, renewed])).to.equal("renewed");
    expect(chosen([next, renewed])).to.equal("renewed");
    expect(chosen([old, renewed], { nowMs: Date.parse("2029-06-01") })).to.equal("old");
  });

  it("uses the first key if none is valid", () => expect(chosen([old, next])).to.equal("old"));

  it("prefers a key with a valid chain", () => {
    const ended = makeCertificate({ name: "CA", isCa: true });
    const above = makeCertificate({ name: "old CA", isCa: true, issuer: ended, until: "2030" });
    expect(chosen([{ name: "cut off", issuer: above }, renewed])).to.equal("renewed");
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
    for (const [hostName, name] of cases) expect(chosen(specs, { hostName }), hostName).to.equal(name);
  });

  it("ranks keys by purpose first, then validity period, then hostname", () => {
    const expired = { name: "expired", hosts: ["zk"], until: "2021" };
    const other = { name: "other", hosts: ["elsewhere"] };
    const client = { name: "client", hosts: ["zk"], extendedKeyUsage: ["clientAuth"] } as const;
    expect(chosen([expired, other], { hostName: "zk" })).to.equal("other");
    expect(chosen([client, expired], { hostName: "zk" })).to.equal("expired");
  });

  it("selects server or client keys according to extendedKeyUsage and keyUsage", () => {
    const client = { name: "client", extendedKeyUsage: ["clientAuth"] } as const;
    const server = { name: "server", extendedKeyUsage: ["serverAuth"] } as const;
    const ca = { name: "CA", keyUsage: 0x04 };
    expect(chosen([ca, client, server])).to.equal("server");
    expect(chosen([ca, server, client], { use: "client" })).to.equal("client");
    const exchange = { name: "exchange", kind: "rsa", keyUsage: 0x20 } as const;
    expect(chosen([ca, exchange])).to.equal("exchange");
    expect(chosen([exchange, { name: "any" }], { use: "client" })).to.equal("any");
  });

  it("offers one key of each type if several match equally well", () => {
    const specs = [
      { name: "ec" },
      { name: "second ec" },
      { name: "rsa", kind: "rsa" },
      { name: "old rsa", kind: "rsa", until: "2021" },
    ] as const;
    expect(chosen(specs)).to.equal("ec,rsa");
    expect(chosen(specs, { kinds: new Set(["rsa"]) })).to.equal("rsa");
    expect(chosen([specs[0], specs[3]])).to.equal("ec");
    expect(chosen([specs[0], specs[3]], { kinds: new Set(["rsa"]) })).to.equal("old rsa");
    expect(chosen([specs[0]], { kinds: new Set(["rsa"]) })).to.equal("ec");
  });
});

describe("readClientHello", () => {
  const extension = (type: number, ...body: readonly number[]): number[] => [
    0,
    type,
    0,
    body.length,
    ...body,
  ];
  const name = Buffer.from("zk1.test");
  const serverName = extension(0, 0, name.length + 3, 0, 0, name.length, ...name);
  const schemes = extension(13, 0, 4, 0x04, 0x03, 0x08, 0x04);

  function hello(suites: readonly number[], ...extensions: readonly (readonly number[])[]): Buffer {
    const more = extensions.flat();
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
      more.length,
      ...more,
    ];
    const message = [1, 0, 0, body.length, ...body];
    return Buffer.from([0x16, 3, 1, 0, message.length, ...message]);
  }

  it("extracts the hostname and key types from a fragmented or multi-record message", () => {
    const bytes = hello([0x13, 0x01], serverName, schemes, extension(43, 2, 3, 4));
    for (let end = 0; end < bytes.length; end++)
      expect(readClientHello(bytes.subarray(0, end)), String(end)).to.equal(undefined);
    const expected = { hostName: "zk1.test", kinds: new Set(["ec", "rsa"]) };
    expect(readClientHello(bytes)).to.deep.equal(expected);
    const records = [bytes.subarray(5, 7), bytes.subarray(7)].flatMap((part) => [
      Buffer.from([0x16, 3, 1, 0, part.length]),
      part,
    ]);
    expect(readClientHello(Buffer.concat(records))).to.deep.equal(expected);
  });

  it("ignores an invalid hostname", () => {
    for (const text of ["a\0b", "a b", "", "\u00fc"]) {
      const odd = Buffer.from(text, "latin1");
      const extended = extension(0, 0, odd.length + 3, 0, 0, odd.length, ...odd);
      expect(readClientHello(hello([0x13, 0x01], extended))?.hostName, text).to.equal(undefined);
    }
  });

  it("also derives the key types from the cipher suites in TLS 1.2", () => {
    expect(readClientHello(hello([0xc0, 0x2f, 0x00, 0xff], schemes))?.kinds).to.deep.equal(new Set(["rsa"]));
    expect(readClientHello(hello([0xc0, 0x2b, 0x0a, 0x0a], schemes))?.kinds).to.deep.equal(new Set(["ec"]));
  });

  it("leaves invalid messages to OpenSSL", () => {
    const none = { hostName: undefined, kinds: undefined };
    expect(readClientHello(Buffer.from("GET / HTTP/1.1"))).to.deep.equal(none);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 5, 2, 0, 0, 1, 0]))).to.deep.equal(none);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 5, 1, 0, 0, 1, 0]))).to.deep.equal(none);
    expect(readClientHello(Buffer.from([0x16, 3, 1, 0, 4, 1, 0xff, 0xff, 0xff]))).to.deep.equal(none);
    // An incomplete message, sent as one byte per record.
    const pieces = [1, 0, 1, ...Buffer.alloc(61)].map((byte) => Buffer.from([0x16, 3, 1, 0, 1, byte]));
    expect(readClientHello(Buffer.concat(pieces.slice(0, 63)))).to.equal(undefined);
    expect(readClientHello(Buffer.concat(pieces))).to.deep.equal(none);
  });
});
