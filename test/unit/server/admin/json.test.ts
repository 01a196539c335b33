import { expect } from "chai";
import { jsonLines, type Field, type Json } from "../../../../src/server/admin/json.ts";
import { recordedAnswer, recordedCommands } from "../../../support/adminGolden.ts";

/** Fields that are written with a fractional part. JSON.parse cannot distinguish them from integers. */
const doubles = /^(avg_.*|connection_drop_probability)$/;

function fieldsOf(object: object): Field[] {
  return Object.entries(object).map(([name, value]): Field => [name, jsonOf(value, name)]);
}

function jsonOf(value: unknown, name: string): Json {
  if (Array.isArray(value)) return { elements: value.map((each) => jsonOf(each, name)) };
  if (typeof value === "object" && value !== null) return { fields: fieldsOf(value) };
  if (typeof value === "number") return doubles.test(name) ? { double: value } : value;
  return value as string | boolean | null;
}

const written = (fields: Iterable<Field | undefined>): string => Array.from(jsonLines(fields)).join("");

describe("AdminServer JSON output", () => {
  it("matches the recorded whitespace and line breaks", () => {
    for (const role of ["standalone", "leader"])
      for (const command of recordedCommands(role)) {
        const text = recordedAnswer(role, command);
        // In `connections`, the average is an integer. Longs would lose precision here.
        if (command === "connections" || /\d{17}/.test(text)) continue;
        expect(written(fieldsOf(JSON.parse(text) as object)), `${role} ${command}`).to.equal(text);
      }
  });

  it("preserves all digits of a long and the fractional part of a double", () => {
    const fields: Field[] = [
      ["session", 72057936000778241n],
      ["zero", { double: 0 }],
      ["none", { double: Number.NaN }],
    ];
    expect(written(fields)).to.equal(
      '{\n  "session" : 72057936000778241,\n  "zero" : 0.0,\n  "none" : "NaN"\n}',
    );
  });

  it("preserves the yield points in long traversals, so that other clients can be served", () => {
    const fields: Field[] = [["list", { elements: [1, undefined, undefined, 2] }]];
    const lines = Array.from(jsonLines(fields));
    expect(lines.filter((line) => line === "")).to.have.length(2);
    expect(lines.join("")).to.equal('{\n  "list" : [ 1, 2 ]\n}');
  });

  it("escapes strings that a client may have stored", () => {
    expect(written([["paths", { elements: ['/"quoted"\n'] }]])).to.equal(
      '{\n  "paths" : [ "/\\"quoted\\"\\n" ]\n}',
    );
  });
});
