import type { Steps } from "../../core/steps.ts";

/** Minimum number of characters in a chunk, except for the last chunk. */
export const pieceCharactersMin = 64 * 1024;
/**
 * Maximum number of pauses before yielding, whether or not the chunk is complete. Corresponds to a few
 * milliseconds of work.
 */
export const pausesMax = 16;

/**
 * The lines of a potentially long text. An empty string is a pause, which marks about a tenth of a
 * millisecond of work since the previous line or pause (see `Steps`).
 */
export type Lines = Iterable<string>;

/**
 * Joins lines into chunks that each take a few milliseconds to produce, so that the caller can do other work
 * in between. An empty chunk means that the next one is not ready yet. The last chunk is returned rather than
 * yielded.
 *
 * @param made Called with the length of each chunk, even an empty one, before the chunk is yielded.
 */
export function* inPieces(
  lines: Lines,
  made: (characters: number) => void = () => undefined,
): Generator<string, string> {
  let text = "";
  let pauses = 0;
  for (const line of lines) {
    text += line;
    if (line === "") pauses++;
    if (text.length < pieceCharactersMin && pauses < pausesMax) continue;
    pauses = 0;
    // Buffer short text until the chunk is complete, so that a slow reader never suspends the traversal in
    // the middle of a chunk.
    const piece = text.length < pieceCharactersMin ? "" : text;
    if (piece !== "") text = "";
    made(piece.length);
    yield piece;
  }
  made(text.length);
  return text;
}

/** Formats each element of a traversal as a line, preserving the pauses. */
export function* linesOf<T>(steps: Steps<T>, lineOf: (element: T) => string): Generator<string> {
  for (const step of steps) yield step === undefined ? "" : lineOf(step);
}
