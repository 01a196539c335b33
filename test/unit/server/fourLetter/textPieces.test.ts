import { constants } from "node:buffer";
import { expect } from "chai";
import type { ServerView } from "../../../../src/core/stats/serverView.ts";
import { TraceMask } from "../../../../src/core/stats/traceMask.ts";
import { FourLetterWords } from "../../../../src/server/fourLetter/fourLetterWords.ts";
import {
  inPieces,
  pausesMax,
  pieceCharactersMin,
  type Lines,
} from "../../../../src/server/fourLetter/textPieces.ts";
import { fakeServerView } from "../../../support/fakeServerView.ts";

/** Collects all chunks, including the last one, which is the generator's return value. */
function piecesOf(lines: Lines, made?: (characters: number) => void): string[] {
  const pieces = inPieces(lines, made);
  const all: string[] = [];
  for (let next = pieces.next(); ; next = pieces.next()) {
    all.push(next.value);
    if (next.done === true) return all;
  }
}

describe("inPieces", () => {
  it("returns a short text as a single chunk", () => {
    expect(piecesOf(["imok"])).to.deep.equal(["imok"]);
    expect(piecesOf([])).to.deep.equal([""]);
  });

  it("ends a chunk after the line that fills it, and reports its length first", () => {
    const lines = Array.from({ length: 10_000 }, (_, i) => `${i} `.repeat(10));
    const lengths: number[] = [];
    const pieces = piecesOf(lines, (characters) => void lengths.push(characters));
    expect(pieces.join("") === lines.join("")).to.equal(true);
    expect(pieces.length).to.be.greaterThan(5);
    for (const piece of pieces.slice(0, -1))
      expect(piece.length).to.be.within(pieceCharactersMin, pieceCharactersMin + 60);
    expect(lengths).to.deep.equal(pieces.map(({ length }) => length));
  });

  it("yields an empty chunk after many pauses and carries the text over to the next chunk", () => {
    const pauses = Array.from({ length: pausesMax * 2 }, () => "");
    expect(piecesOf(["a", ...pauses, "b"])).to.deep.equal(["", "", "ab"]);
  });
});

describe("long responses", () => {
  const ask = (word: "wchc" | "wchp" | "dump" | "cons", view: ServerView): Lines =>
    new FourLetterWords({ whitelist: "*", readOnlyModeEnabled: false, traceMask: new TraceMask() }).answer(
      word,
      view,
    ) ?? [];

  /** Repeating one path builds output that exceeds the maximum string length while using little memory. */
  const longPath = "x".repeat(1024 * 1024);
  const count = Math.ceil(constants.MAX_STRING_LENGTH / longPath.length) + 1;
  function* longPaths(): Generator<string> {
    for (let i = 0; i < count; i++) yield longPath;
  }
  function* watchedPaths(): Generator<[string, bigint[]]> {
    for (const path of longPaths()) yield [path, [1n]];
  }

  const view = fakeServerView({
    watches: () => ({
      sessionsByPath: watchedPaths(),
      pathsBySession: [{ sessionId: 1n, paths: longPaths() }],
    }),
    ephemeralsBySession: () => ({ size: 1, keys: () => [1n], get: longPaths }),
  });

  for (const word of ["wchc", "wchp", "dump"] as const)
    it(`${word} output can exceed the maximum string length`, () => {
      let characters = 0;
      const pieces = inPieces(ask(word, view), (length) => (characters += length));
      for (const piece of pieces)
        expect(piece.length).to.be.lessThan(longPath.length + pieceCharactersMin + 10);
      expect(characters).to.be.greaterThan(constants.MAX_STRING_LENGTH);
    });

  it("cons generates the lines of a chunk only when that chunk is requested", () => {
    const [connection] = view.connections();
    let made = 0;
    function* connections() {
      for (; made < 100_000; made++) yield connection;
    }
    const pieces = inPieces(ask("cons", fakeServerView({ connections })));
    pieces.next();
    expect(made).to.be.within(1, pieceCharactersMin / 40);
    pieces.return("");
    expect(made).to.be.lessThan(pieceCharactersMin / 40);
  });
});
