import { expect } from "chai";
import { formatChange } from "../../../src/cli/transfer/valueDiff.ts";
import { emptyZnode, type ZnodeSource } from "../../../src/client/subtree/znodeSource.ts";

type Value = string | Uint8Array | null;

function diff(oldValue: Value, newValue: Value): string[] {
  const [oldData, data] = [oldValue, newValue].map((value) => (value === null ? null : Buffer.from(value)));
  const znodes: ZnodeSource = {
    has: () => true,
    get: () => ({ ...emptyZnode, data: oldData }),
    isPersistent: () => true,
    listChildren: () => [],
  };
  return formatChange({ kind: "set", path: "/a", data, version: 0 }, znodes).split("\n").slice(0, -1);
}

describe("the diff of a znode's data", () => {
  it("shows only the changed line of a long value, with context", () => {
    const text = Array.from({ length: 100 }, (_, i) => `k${i}`).join("\n");
    expect(diff(text, text.replace("k50", "new")).join("|")).to.equal(
      "--- /a|+++ /a|@@ -48,7 +48,7 @@| k47| k48| k49|-k50|+new| k51| k52| k53",
    );
  });

  const cases: [description: string, oldValue: Value, newValue: Value, changedLines: string[]][] = [
    [
      "the changed field of JSON, without rounding",
      '{"a":1,"id":9007199254740992}',
      '{"a":1,"id":9007199254740993}',
      ['-  "id": 9007199254740992', '+  "id": 9007199254740993'],
    ],
    ["a change to only the spacing of JSON", '{"a":1}', '{"a": 1}', ['-{"a":1}', '+{"a": 1}']],
    ["a final line feed", "a", "a\n", ["+"]],
    ["control characters as escapes", "a\n", "a\r\u009b\n", ["-a", "+a\\r\\u009b"]],
    ["null as different from empty data", null, "", ["+"]],
    ["binary data as base64", Uint8Array.of(0, 1), Uint8Array.of(0, 2), ["-AAE=", "+AAI="]],
  ];
  for (const [description, oldValue, newValue, changedLines] of cases)
    it(`shows ${description}`, () => {
      expect(
        diff(oldValue, newValue)
          .slice(2)
          .filter((line) => /^[-+]/.test(line)),
      ).to.deep.equal(changedLines);
    });

  it("shows all lines as replaced if there are too many differences", () => {
    const lines = diff("a\n".repeat(200_000), "b\n".repeat(200_000));
    expect([lines[2], lines.length]).to.deep.equal(["@@ -1,200001 +1,200001 @@", 400_005]);
  });
});
