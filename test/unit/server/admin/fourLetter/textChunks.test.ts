import { constants } from "node:buffer";
import { expect } from "chai";
import type { ServerView } from "../../../../../src/core/metrics/serverView.ts";
import { TraceMask } from "../../../../../src/core/requests/telemetry/requestTracing.ts";
import { FourLetterCommands } from "../../../../../src/server/admin/fourLetter/commands.ts";
import {
  minChunkLength,
  joinIntoChunks,
  maxPausesPerChunk,
  type Lines,
} from "../../../../../src/server/admin/fourLetter/textChunks.ts";
import { createFakeServerView } from "../../../../harness/fakeServerView.ts";

/** Collects all chunks, including the last one, which is the generator's return value. */
function collectChunks(lines: Lines, onChunk?: (charCount: number) => void): string[] {
  const chunks = joinIntoChunks(lines, onChunk);
  const collectedChunks: string[] = [];
  for (let next = chunks.next(); ; next = chunks.next()) {
    collectedChunks.push(next.value);
    if (next.done === true) return collectedChunks;
  }
}

describe("joinIntoChunks", () => {
  it("returns a short text as a single chunk", () => {
    expect(collectChunks(["imok"])).to.deep.equal(["imok"]);
    expect(collectChunks([])).to.deep.equal([""]);
  });

  it("splits long text at the first line boundary after minChunkLength", () => {
    const lines = Array.from({ length: 10_000 }, (_, i) => `${i} `.repeat(10));
    const chunkLengths: number[] = [];
    const chunks = collectChunks(lines, (charCount) => void chunkLengths.push(charCount));
    expect(chunks.join("") === lines.join("")).to.equal(true);
    expect(chunks.length).to.be.greaterThan(5);
    for (const chunk of chunks.slice(0, -1))
      expect(chunk.length).to.be.within(minChunkLength, minChunkLength + 60);
    expect(chunkLengths).to.deep.equal(chunks.map(({ length }) => length));
  });

  it("yields an empty chunk after maxPausesPerChunk empty lines without losing buffered text", () => {
    const pauses = Array.from({ length: maxPausesPerChunk * 2 }, () => "");
    expect(collectChunks(["a", ...pauses, "b"])).to.deep.equal(["", "", "ab"]);
  });
});

describe("large four-letter command responses", () => {
  const runCommand = (command: "wchc" | "wchp" | "dump" | "cons", view: ServerView): Lines =>
    new FourLetterCommands({
      whitelist: "*",
      isReadOnlyModeEnabled: false,
      traceMask: new TraceMask(),
      getHealth: () => ({}),
    }).execute(command, view) ?? [];

  /**
   * Reusing one long path produces output that exceeds the maximum string length while using little memory.
   */
  const longPath = "x".repeat(1024 * 1024);
  const pathCount = Math.ceil(constants.MAX_STRING_LENGTH / longPath.length) + 1;
  function* generateLongPaths(): Generator<string> {
    for (let i = 0; i < pathCount; i++) yield longPath;
  }
  function* generateWatchedPaths(): Generator<[string, bigint[]]> {
    for (const path of generateLongPaths()) yield [path, [1n]];
  }

  const view = createFakeServerView({
    getWatches: () => ({
      sessionsByPath: generateWatchedPaths(),
      pathsBySession: [{ sessionId: 1n, paths: generateLongPaths() }],
    }),
    getEphemeralsBySession: () => ({ size: 1, keys: () => [1n], get: generateLongPaths }),
  });

  for (const command of ["wchc", "wchp", "dump"] as const)
    it(`can exceed the maximum string length for ${command}`, () => {
      let charCount = 0;
      const chunks = joinIntoChunks(runCommand(command, view), (length) => (charCount += length));
      for (const chunk of chunks) expect(chunk.length).to.be.lessThan(longPath.length + minChunkLength + 10);
      expect(charCount).to.be.greaterThan(constants.MAX_STRING_LENGTH);
    });

  it("are generated lazily, one chunk at a time, for cons", () => {
    const [connection] = view.getConnections();
    let generatedCount = 0;
    function* generateConnections() {
      for (; generatedCount < 100_000; generatedCount++) yield connection;
    }
    const chunks = joinIntoChunks(
      runCommand("cons", createFakeServerView({ getConnections: generateConnections })),
    );
    chunks.next();
    expect(generatedCount).to.be.within(1, minChunkLength / 40);
    chunks.return("");
    expect(generatedCount).to.be.lessThan(minChunkLength / 40);
  });
});
