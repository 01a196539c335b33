import type { Attempt } from "./patternNodes.ts";
import { PatternParser, type ParsedPattern } from "./patternParser.ts";

/** One part of a replacement: literal text or a group number. */
type Piece = string | number;

/**
 * A Java regular expression. JavaScript's syntax is similar, but it interprets `\p{Alpha}`, `\A`, `\Q…\E`,
 * `[a-z&&[^b]]` and `a++` differently, often without raising an error.
 */
export class JavaPattern {
  readonly #parsed: ParsedPattern;

  /** Throws an Error that identifies the invalid or unsupported construct and suggests a fix. */
  constructor(pattern: string) {
    this.#parsed = new PatternParser(pattern).parse();
  }

  /** Returns true if the entire string matches (`Matcher.matches`). */
  matches(text: string): boolean {
    return this.#parsed.node(this.#attempt(text), 0, (end) => end === text.length);
  }

  /**
   * Returns a function that replaces the first match or all matches in a string. The replacement uses Java's
   * syntax: `$1` and `${name}` refer to groups, and `\` escapes the next character. Throws an Error if the
   * replacement is invalid.
   */
  replacer(replacement: string, isForAll: boolean): (text: string) => string {
    const pieces = this.#pieces(replacement);
    return (text) => {
      let result = "";
      let done = 0;
      for (let from = 0; from <= text.length;) {
        const groups = this.#find(text, from);
        if (groups === null) break;
        const [start, end] = groups;
        result += text.slice(done, start) + pieces.map((piece) => pieceText(piece, text, groups)).join("");
        done = end;
        if (!isForAll) break;
        from = end === start ? end + 1 : end;
      }
      return result + text.slice(done);
    };
  }

  #attempt(text: string): Attempt {
    return { text, groups: Array.from({ length: 2 * this.#parsed.groupCount + 2 }, () => -1) };
  }

  /** Returns the offsets of the next match and its groups, or null. */
  #find(text: string, from: number): readonly number[] | null {
    for (let start = from; start <= text.length; start++) {
      const attempt = this.#attempt(text);
      const isFound = this.#parsed.node(attempt, start, (end) => {
        attempt.groups[0] = start;
        attempt.groups[1] = end;
        return true;
      });
      if (isFound) return attempt.groups;
    }
    return null;
  }

  #pieces(replacement: string): Piece[] {
    const pieces: Piece[] = [];
    for (const [all, plain, name, digits] of replacement.matchAll(/\\([^]?)|\$(?:\{(\w*)\}|(\d+))|[^]/gu)) {
      if (plain !== undefined && plain !== "") pieces.push(plain);
      else if (name !== undefined) pieces.push(this.#groupNamed(name));
      else if (digits !== undefined) pieces.push(...this.#groupNumbered(digits));
      else if (all === "$" || all === "\\") throw new Error(`${all} stands for nothing; write \\${all}`);
      else pieces.push(all);
    }
    return pieces;
  }

  #groupNamed(name: string): number {
    const number = this.#parsed.names.get(name);
    if (number === undefined) throw new Error(`\${${name}} names no group of the pattern`);
    return number;
  }

  /** Consumes as many digits as form a valid group number. The remaining digits are literal text. */
  #groupNumbered(digits: string): Piece[] {
    const { groupCount } = this.#parsed;
    let length = 1;
    while (length < digits.length && Number(digits.slice(0, length + 1)) <= groupCount) length++;
    const number = Number(digits.slice(0, length));
    if (number > groupCount)
      throw new Error(`$${number} is more than the ${groupCount} groups of the pattern`);
    return [number, digits.slice(length)];
  }
}

function pieceText(piece: Piece, text: string, groups: readonly number[]): string {
  if (typeof piece === "string") return piece;
  const start = groups[2 * piece];
  return start < 0 ? "" : text.slice(start, groups[2 * piece + 1]);
}
