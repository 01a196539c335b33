import { runInNewContext } from "node:vm";
import { expect } from "chai";
import { asError, errorCode, errorParts, errorText, isError } from "../../../src/core/thrown.ts";

describe("a thrown value", () => {
  const foreign: unknown = runInNewContext("Object.assign(new Error('no file'), { code: 'ENOENT' })");

  it("is recognized as an error even if it comes from another realm", () => {
    expect(foreign).to.not.be.instanceOf(Error);
    expect([isError(foreign), errorText(foreign), errorCode(foreign)]).to.deep.equal([
      true,
      "no file",
      "ENOENT",
    ]);
    expect(asError(foreign)).to.equal(foreign);
  });

  it("is split into its inner errors if it is an AggregateError", () => {
    const parts = errorParts(runInNewContext("new AggregateError([new Error('one'), 'two'])"));
    expect(parts.map(errorText)).to.deep.equal(["one", "two"]);
    expect(errorParts(foreign)).to.deep.equal([]);
  });

  it("can be of any type", () => {
    for (const thrown of ["text", 7, null, undefined, { code: 1 }]) {
      expect([isError(thrown), errorText(thrown)]).to.deep.equal([false, String(thrown)]);
      expect(asError(thrown).message).to.equal(String(thrown));
    }
    expect([errorCode("text"), errorCode(null), errorCode({ code: 1 })]).to.deep.equal(["", "", "1"]);
  });
});
