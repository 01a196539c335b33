import { expect } from "chai";
import { nodeCodec } from "../../../src/cli/transfer/byteCodec.ts";
import * as lineForm from "../../../src/client/subtree/jsonLinesFormat.ts";
import type { Znode } from "../../../src/client/subtree/znodeSource.ts";

const { InvalidLineError } = lineForm;
const formatLine = (path: string, znode: Znode, childCount: number) =>
  lineForm.formatLine(path, znode, childCount, nodeCodec);
const parseLine = (line: string) => lineForm.parseLine(line, nodeCodec);

const openAcl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
const defaultZnode: Znode = {
  data: null,
  acl: openAcl,
  kind: "void",
  session: 0n,
  ttlMs: 0,
  version: 0,
  aversion: 0,
  created: 0,
};

describe("the JSON Lines export format", () => {
  const toBytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
  const cases: [description: string, overrides: Partial<Znode>, line: string][] = [
    ["no data", {}, '{"path":"/a","data":null}'],
    ["empty data", { data: toBytes() }, '{"path":"/a","data":""}'],
    ["text", { data: Buffer.from('é "\n😀') }, '{"path":"/a","data":"é \\"\\n😀"}'],
    [
      "text with a bidirectional override character",
      { data: Buffer.from("a\u202eb") },
      '{"path":"/a","data":"a\\u202eb"}',
    ],
    ["a replacement character", { data: Buffer.from("\ufffd") }, '{"path":"/a","data":"\ufffd"}'],
    ["bytes that are not valid UTF-8", { data: toBytes(0x61, 0xff) }, '{"path":"/a","base64":"Yf8="}'],
    ["a binary-encoded number", { data: toBytes(0, 0, 0, 5) }, '{"path":"/a","base64":"AAAABQ=="}'],
    [
      "an ACL",
      {
        acl: [
          { perms: 1, id: { scheme: "ip", id: "::1" } },
          { perms: 31, id: { scheme: "x509", id: "CN=a,O=b" } },
        ],
      },
      '{"path":"/a","data":null,"acl":["ip:::1:r","x509:CN=a,O=b:cdrwa"]}',
    ],
    ["a container", { kind: "container" }, '{"path":"/a","data":null,"container":true}'],
    ["a TTL", { kind: "ttl", ttlMs: 5000 }, '{"path":"/a","data":null,"ttlMs":5000}'],
    [
      "a sequence counter that is ahead of the child count",
      { created: 3 },
      '{"path":"/a","data":null,"next":3}',
    ],
  ];
  for (const [description, overrides, line] of cases)
    it(`round-trips a znode with ${description}`, () => {
      const znode = { ...defaultZnode, ...overrides };
      expect(formatLine("/a", znode, 2)).to.equal(line);
      const { data, acl, ttlMs, isContainer, nextSequence } = parseLine(line);
      expect(data === null ? null : [...data]).to.deep.equal(znode.data === null ? null : [...znode.data]);
      expect({ acl, ttlMs, isContainer, next: nextSequence }).to.deep.equal({
        acl: znode.acl,
        ttlMs: znode.ttlMs,
        isContainer: znode.kind === "container",
        next: znode.created,
      });
    });

  const invalidLines: [line: string, cause: RegExp][] = [
    ["hello", /"hello" is not valid JSON; expected a line such as/],
    ["[1]", /is not a JSON object/],
    ['{"path":"/a","dta":"x"}', /unknown field "dta"; valid fields are path, data/],
    ['{"data":"x"}', /invalid path "missing"/],
    ['{"path":"/a/"}', /invalid path "\/a\/"; expected a znode path/],
    ['{"path":"/a","data":1}', /invalid data "1"; use a string/],
    ['{"path":"/a","data":"x","base64":"eA=="}', /data and base64/],
    ['{"path":"/a","base64":"eA"}', /invalid or truncated base64 value/],
    ['{"path":"/a","acl":[]}', /invalid acl "\[\]"; expected an array/],
    ['{"path":"/a","acl":["world:anyone:rx"]}', /invalid acl entry "world:anyone:rx"/],
    ['{"path":"/a","ttlMs":-1}', /invalid ttlMs "-1"/],
    ['{"path":"/a","ttlMs":5,"container":true}', /a container cannot have a TTL/],
    ['{"path":"/a","next":1.5}', /invalid next value "1.5"/],
  ];
  for (const [line, errorPattern] of invalidLines)
    it(`rejects the invalid line ${line}`, () => {
      expect(() => parseLine(line)).to.throw(InvalidLineError, errorPattern);
    });
});
