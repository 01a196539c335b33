import { expect } from "chai";
import {
  dataOfText,
  editableData,
  editRefusal,
  formsOf,
  shownData,
  type DataForm,
} from "../../../src/console/znode/dataForms.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const textOf = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Returns the data that would be saved if the user left the editor field unchanged. */
function saved(data: Uint8Array, form: DataForm): Uint8Array | null {
  const text = editableData(data, form);
  return text === null ? null : dataOfText(text, form, data);
}

describe("znode data", () => {
  it("is displayed in the most suitable format", () => {
    const first = (data: Uint8Array): DataForm => formsOf(data)[0];
    expect(first(bytes('{"a":1}'))).to.equal("json");
    expect(first(bytes("[broken"))).to.equal("text");
    expect(first(bytes("17"))).to.equal("text");
    expect(first(Uint8Array.of(0, 0, 0, 7))).to.equal("hex");
    expect(first(Uint8Array.of(0xff, 0xfe))).to.equal("hex");
    expect(first(bytes("<svg onload='x'/>"))).to.equal("text");
  });

  it("is displayed with escapes for characters that hide or reorder text", () => {
    expect(shownData(bytes("a\u202eb\u0007\tc\r\nd"), "text").text).to.equal("a\\u202eb\\u0007\tc\nd");
  });

  it("is saved byte for byte if it was not edited", () => {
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
      for (const form of formsOf(bytes(text)))
        expect(textOf(saved(bytes(text), form) ?? bytes("null"))).to.equal(text);
    const all = Uint8Array.from({ length: 256 }, (_, i) => i);
    expect(saved(all, "hex")).to.deep.equal(all);
  });

  it("keeps its original JSON layout after an edit", () => {
    const change = (before: string): string => {
      const text = editableData(bytes(before), "json") ?? "";
      return textOf(dataOfText(text.replace("1", "2"), "json", bytes(before)));
    };
    for (const text of ['{"a":1,"b":[]}\n', '{"a": 1, "b": 0}', '{\n    "a": 1\n}\n', "[1,\n 3, 4]"])
      expect(change(text)).to.equal(text.replace("1", "2"));
  });

  it("cannot be edited as text if a text field would lose information", () => {
    expect(editableData(bytes("a\rb"), "text")).to.equal(null);
    expect(editableData(bytes("a\rb"), "hex")).to.equal("61 0d 62");
  });

  it("comes with a reason if it cannot be edited", () => {
    const large = "\n".repeat(100_000);
    expect(editRefusal(bytes("a\r\nb\n"), "text")).to.equal(null);
    expect(editRefusal(bytes("a\rb"), "text")).to.match(/end with \\r alone/);
    expect(editRefusal(bytes(large), "text")).to.match(/up to 50,000 lines/);
    expect(editRefusal(bytes(large), "hex")).to.match(/65\.5 KB/);
    expect(editRefusal(bytes(large), "image")).to.match(/switch to Hex/);
  });

  it("is pretty-printed as JSON at any nesting depth", () => {
    const deep = bytes("[".repeat(100_000) + "]".repeat(100_000));
    expect(formsOf(deep)[0]).to.equal("json");
    expect(shownData(deep, "json").text.length).to.be.below(1_000_000);
    const text = '{"a":[{"b":"\\\\"},{}],"c":[],"d":"\\"{"}';
    expect(shownData(bytes(text), "json").text).to.equal(JSON.stringify(JSON.parse(text), null, 2));
  });

  it("is rejected with a reason if the input is invalid for the format", () => {
    expect(() => dataOfText("{", "json", bytes("{}"))).to.throw("Invalid JSON: ");
    expect(() => dataOfText("6g", "hex", bytes(""))).to.throw("“g” is not a hexadecimal digit");
    expect(() => dataOfText("616", "hex", bytes(""))).to.throw("needs two hexadecimal digits");
  });
});
