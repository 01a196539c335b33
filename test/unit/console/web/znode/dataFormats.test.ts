import { expect } from "chai";
import {
  detectFormats,
  formatData,
  formatDataInSteps,
  getReadOnlyReason,
  parseEditedText,
  toEditableText,
  type DataFormat,
} from "../../../../../src/console/web/znode/dataFormats.ts";

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
const decode = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Returns the data that would be saved if the user opened the editor and changed nothing. */
function roundTripThroughEditor(data: Uint8Array, format: DataFormat): Uint8Array | null {
  const text = toEditableText(data, format);
  return text === null ? null : parseEditedText(text, format, data);
}

describe("the znode data editor", () => {
  it("detects whether to display data as JSON, text or hex", () => {
    const getDefaultFormat = (data: Uint8Array): DataFormat => detectFormats(data)[0];
    expect(getDefaultFormat(encode('{"a":1}'))).to.equal("json");
    expect(getDefaultFormat(encode("[broken"))).to.equal("text");
    expect(getDefaultFormat(encode("17"))).to.equal("text");
    expect(getDefaultFormat(Uint8Array.of(0, 0, 0, 7))).to.equal("hex");
    expect(getDefaultFormat(Uint8Array.of(0xff, 0xfe))).to.equal("hex");
    expect(getDefaultFormat(encode("<svg onload='x'/>"))).to.equal("text");
  });

  it("escapes control and bidirectional override characters for display", () => {
    expect(formatData(encode("a\u202eb\u0007\tc\r\nd"), "text").text).to.equal("a\\u202eb\\u0007\tc\nd");
  });

  it("saves unedited data byte for byte", () => {
    const texts = [
      "",
      "a\nb\n",
      "a\r\nb\r\n",
      '{"a":[1,{}],"b":"x: y, z"}',
      '{"a": [1, 2], "b": 1e400}',
      "[ 1,2 ]",
      '{"a":1}\n',
      '{"a": [1, 2]}\r\n',
      '{\n    "four": 1\n}\n',
      '{\r\n  "a": 1\r\n}',
      "a\r\nb\nc",
    ];
    for (const text of texts)
      for (const format of detectFormats(encode(text)))
        expect(decode(roundTripThroughEditor(encode(text), format) ?? encode("null"))).to.equal(text);
    const allBytes = Uint8Array.from({ length: 256 }, (_, i) => i);
    expect(roundTripThroughEditor(allBytes, "hex")).to.deep.equal(allBytes);
  });

  it("preserves the original JSON formatting after an edit", () => {
    const applyEdit = (original: string): string => {
      const text = toEditableText(encode(original), "json") ?? "";
      return decode(parseEditedText(text.replace("1", "2"), "json", encode(original)));
    };
    for (const text of ['{"a":1,"b":[]}\n', '{"a": 1, "b": 0}', '{\n    "a": 1\n}\n', "[1,\n 3, 4]"])
      expect(applyEdit(text)).to.equal(text.replace("1", "2"));
  });

  it("does not allow editing as text if the data has a lone carriage return", () => {
    expect(toEditableText(encode("a\rb"), "text")).to.equal(null);
    expect(toEditableText(encode("a\rb"), "hex")).to.equal("61 0d 62");
  });

  it("explains why data is read-only in a given format", () => {
    const largeText = "\n".repeat(100_000);
    expect(getReadOnlyReason(encode("a\r\nb\n"), "text")).to.equal(null);
    expect(getReadOnlyReason(encode("a\rb"), "text")).to.match(/end with a bare \\r/);
    expect(getReadOnlyReason(encode(largeText), "text")).to.match(/up to 50,000 lines/);
    expect(getReadOnlyReason(encode(largeText), "hex")).to.match(/65\.5 KB/);
    expect(getReadOnlyReason(encode(largeText), "image")).to.match(/switch to Hex/);
  });

  it("pretty-prints JSON of any nesting depth", () => {
    const deeplyNestedJson = encode("[".repeat(100_000) + "]".repeat(100_000));
    expect(detectFormats(deeplyNestedJson)[0]).to.equal("json");
    expect(formatData(deeplyNestedJson, "json").text.length).to.be.below(1_000_000);
    const text = '{"a":[{"b":"\\\\"},{}],"c":[],"d":"\\"{"}';
    expect(formatData(encode(text), "json").text).to.equal(JSON.stringify(JSON.parse(text), null, 2));
  });

  it("formats large JSON in many steps", () => {
    const value = Array.from({ length: 30_000 }, (_, port) => ({ tags: [], port }));
    const data = encode(JSON.stringify(value));
    expect([...formatDataInSteps(data, "json")].length).to.be.above(10);
    expect(formatData(data, "json").text).to.equal(JSON.stringify(value, null, 2));
  });

  it("rejects invalid JSON or hex input with a descriptive error", () => {
    expect(() => parseEditedText("{", "json", encode("{}"))).to.throw("Invalid JSON: ");
    expect(() => parseEditedText("6g", "hex", encode(""))).to.throw("“g” is not a hexadecimal digit");
    expect(() => parseEditedText("616", "hex", encode(""))).to.throw("needs two hexadecimal digits");
  });
});
