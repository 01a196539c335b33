import { InvalidLineError } from "./jsonLinesFormat.ts";

/** Maximum UTF-16 length of one value. Escaping can make the default maximum of 1 MB six times as long. */
const maxValueLength = 64_000_000;

/**
 * Splits a stream into the JSON values that it contains, one after another or in arrays. `JSON.parse`
 * validates the values. Throws an `InvalidLineError` if the rest of the stream is unreadable.
 */
export class JsonValueSplitter {
  /** The line on which the current value starts, or which has undecodable bytes. */
  lineNumber = 1;
  /** Whether a value was outside an array. If so, truncation between two values is undetectable. */
  hasBareValues = false;
  readonly #decoder: { decode(bytes: Uint8Array, options: { stream: boolean }): string };
  #currentLine = 1;
  #value = "";
  /** The number of open braces in the current value. A value that is not an object ends with its line. */
  #depth = 0;
  #state: "between" | "object" | "string" | "escape" | "other" = "between";
  #isInArray = false;
  #needsComma = false;

  /** @param decoder Must throw for undecodable bytes. */
  constructor(decoder: { decode(bytes: Uint8Array, options: { stream: boolean }): string }) {
    this.#decoder = decoder;
  }

  /** Yields the values that end in this chunk. */
  *push(chunk: Uint8Array): Generator<string, undefined> {
    // Decode each line separately, so that an error has a line number. In UTF-16LE, NUL follows LF.
    for (let start = 0, end = 0; start < chunk.length; start = end) {
      end = chunk.indexOf(10, start) + 1 || chunk.length;
      if (chunk[end] === 0) end++;
      yield* this.#scan(this.#decode(chunk.subarray(start, end), true));
    }
  }

  /** Yields the last value if it is unterminated. */
  *end(): Generator<string, undefined> {
    this.#decode(new Uint8Array(0), false);
    if (this.#state !== "between") yield this.#value;
    else if (this.#isInArray)
      throw new InvalidLineError("the array has no closing bracket; check whether the file is truncated");
  }

  #decode(bytes: Uint8Array, stream: boolean): string {
    try {
      return this.#decoder.decode(bytes, { stream });
    } catch {
      this.lineNumber = this.#currentLine;
      throw new InvalidLineError("invalid UTF-8; save the file as UTF-8");
    }
  }

  *#scan(text: string): Generator<string, undefined> {
    let start = 0;
    for (let i = 0; i < text.length; i++) {
      const char = text[i];
      if (this.#state === "between") {
        if (char === (this.#isInArray ? "]" : "["))
          [this.#isInArray, this.#needsComma] = [!this.#isInArray, false];
        else if (char === "," && this.#needsComma) this.#needsComma = false;
        else if (char.trim() !== "") {
          [start, this.#depth, this.lineNumber] = [i, 1, this.#currentLine];
          if (this.#isInArray && (this.#needsComma || char === ","))
            throw new InvalidLineError("separate the elements of the array with exactly one comma");
          this.#needsComma = this.#isInArray && char === "{";
          this.hasBareValues ||= !this.#isInArray;
          this.#state = char === "{" ? "object" : "other";
        }
      } else if (this.#isEndOfValue(char)) {
        yield this.#value + text.slice(start, char === "\n" ? i : i + 1);
        [this.#value, this.#state] = ["", "between"];
      }
      if (char === "\n") this.#currentLine++;
    }
    if (this.#state !== "between") this.#value += text.slice(start);
    if (this.#value.length > maxValueLength)
      throw new InvalidLineError(
        "the value exceeds the limit of 64 million characters; check that this is the right file",
      );
  }

  #isEndOfValue(char: string): boolean {
    if (this.#state === "object") {
      if (char === '"') this.#state = "string";
      else if (char === "{") this.#depth++;
      return char === "}" && --this.#depth === 0;
    }
    if (this.#state === "escape") this.#state = "string";
    else if (this.#state === "string" && char === "\\") this.#state = "escape";
    else if (this.#state === "string" && char === '"') this.#state = "object";
    // A string cannot span lines, so the next line can still be checked.
    return char === "\n";
  }
}
