import {
  either,
  escapedKinds,
  isLineEnd,
  namedKind,
  not,
  ofAnyCase,
  range,
  type CharTest,
} from "./charTests.ts";
import * as nodes from "./patternNodes.ts";
import type { Greed, Node, Repetition } from "./patternNodes.ts";

/** A character in a pattern. Characters between `\Q` and `\E` are literal. */
interface Sign {
  readonly text: string;
  readonly isPlain: boolean;
}

/** A pattern node, with its character test if it matches a single character. */
interface Part {
  readonly node: Node;
  readonly test?: CharTest;
}

export interface ParsedPattern {
  readonly node: Node;
  readonly groupCount: number;
  readonly names: ReadonlyMap<string, number>;
}

const controls: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 };
/** Bounds the parsing time. */
const patternCharsMax = 8192;
/** Bounds the parser's recursion depth. */
const depthMax = 200;
const nobody: CharTest = () => false;

/**
 * Parses a `java.util.regex.Pattern` expression. Throws an Error that identifies the invalid or unsupported
 * construct and suggests a fix.
 */
export class PatternParser {
  readonly #signs: readonly Sign[];
  readonly #names = new Map<string, number>();
  #at = 0;
  #depth = 0;
  #groupCount = 0;
  /** The `i` and `s` flags, which apply until the end of the enclosing group. */
  #anyCase = false;
  #dotAll = false;
  /** True inside a lookbehind, for which Java requires a bounded maximum length. */
  #isBehind = false;

  constructor(pattern: string) {
    if (pattern.length > patternCharsMax)
      throw new Error(`it is longer than ${patternCharsMax} characters; split the rule`);
    this.#signs = withoutQuotes(pattern);
  }

  parse(): ParsedPattern {
    const node = this.#alternatives();
    if (this.#at < this.#signs.length) throw new Error("a ) has no ( before it; write \\)");
    return { node, groupCount: this.#groupCount, names: this.#names };
  }

  /** Returns the next character, or an empty string if it is quoted or the pattern has ended. */
  #peek(): string {
    const sign = this.#signs[this.#at];
    return sign === undefined || sign.isPlain ? "" : sign.text;
  }

  #takes(text: string): boolean {
    const signs = this.#signs.slice(this.#at, this.#at + text.length);
    const isNext = signs.every((sign) => !sign.isPlain) && signs.map((sign) => sign.text).join("") === text;
    if (isNext) this.#at += text.length;
    return isNext;
  }

  /** Consumes the next character. Throws at the end of the pattern. */
  #take(): string {
    const sign = this.#signs[this.#at++];
    if (sign === undefined) throw new Error("it ends too early");
    return sign.text;
  }

  /** Consumes characters for as long as the consumed text matches a JavaScript regular expression. */
  #takeAll(pattern: RegExp): string {
    let found = "";
    while (this.#at < this.#signs.length && pattern.test(found + this.#signs[this.#at].text))
      found += this.#take();
    return found;
  }

  #alternatives(): Node {
    if (++this.#depth > depthMax) throw new Error(`its groups are nested more than ${depthMax} deep`);
    const branches = [this.#sequence()];
    while (this.#takes("|")) branches.push(this.#sequence());
    this.#depth--;
    return branches.length === 1 ? branches[0] : nodes.oneOf(branches);
  }

  #sequence(): Node {
    const parts: Node[] = [];
    while (this.#at < this.#signs.length && !["|", ")"].includes(this.#peek())) {
      const part = this.#part();
      if (part !== null) parts.push(this.#repeated(part));
    }
    return nodes.sequence(parts);
  }

  /** Returns null for inline flags, which match no input. */
  #part(): Part | null {
    const sign = this.#peek();
    if (sign === "(") return this.#group();
    if (sign === "[") return this.#one(this.#class());
    if (sign === "\\") return this.#escaped();
    if (/^[*+?{]$/.test(sign)) throw new Error(`${sign} has nothing to repeat; write \\${sign}`);
    const text = this.#take();
    if (sign === ".") return this.#one(this.#dotAll ? not(nobody) : not(isLineEnd));
    if (sign === "^") return { node: nodes.place((_text, at) => at === 0) };
    if (sign === "$") return { node: nodes.place(isBeforeLastLineEnd) };
    return this.#one(this.#letter(text));
  }

  #one(test: CharTest): Part {
    return { node: nodes.character(test), test };
  }

  #letter(text: string): CharTest {
    return this.#range(codeOf(text), codeOf(text));
  }

  #range(from: number, to: number): CharTest {
    if (to < from)
      throw new Error(
        `a range goes from ${textOf(from)} down to ${textOf(to)}; write it the other way round`,
      );
    const test = range(from, to);
    return this.#anyCase ? ofAnyCase(test) : test;
  }

  #repeated({ node, test }: Part): Node {
    const bounds = this.#bounds();
    if (bounds === null) return node;
    if (this.#isBehind && bounds.most === Infinity)
      throw new Error("a look-behind must have a greatest length; write for example {0,99} in place of *");
    const greed: Greed = this.#takes("?") ? "reluctant" : this.#takes("+") ? "possessive" : "greedy";
    const repetition: Repetition = { ...bounds, greed };
    return test === undefined ? nodes.repeated(node, repetition) : nodes.repeatedCharacter(test, repetition);
  }

  #bounds(): Pick<Repetition, "least" | "most"> | null {
    if (this.#takes("?")) return { least: 0, most: 1 };
    if (this.#takes("*")) return { least: 0, most: Infinity };
    if (this.#takes("+")) return { least: 1, most: Infinity };
    if (!this.#takes("{")) return null;
    const [, least, comma, most] = /^(\d+)(?!\d)(,?)(\d*)$/.exec(this.#takeAll(/^\d+(?:,\d*)?$/)) ?? [];
    const last = most === "" ? Infinity : Number(most);
    const bounds = { least: Number(least), most: comma === "" ? Number(least) : last };
    if (!this.#takes("}") || !(bounds.least <= bounds.most))
      throw new Error("{ begins no number of repetitions; write \\{, or for example {1,3}");
    return bounds;
  }

  #group(): Part | null {
    this.#take();
    const [anyCase, dotAll, isBehind] = [this.#anyCase, this.#dotAll, this.#isBehind];
    const wrap = this.#groupKind();
    if (wrap === null) return null;
    const node = wrap(this.#alternatives());
    if (!this.#takes(")")) throw new Error("a ( has no ) after it; write \\(");
    [this.#anyCase, this.#dotAll, this.#isBehind] = [anyCase, dotAll, isBehind];
    return { node };
  }

  /**
   * Parses what follows `(`. Returns a function that builds the group from its body, or null for standalone
   * flags.
   */
  #groupKind(): ((body: Node) => Node) | null {
    if (this.#takes("?:")) return (body) => body;
    if (this.#takes("?=")) return (body) => nodes.lookAhead(body, true);
    if (this.#takes("?!")) return (body) => nodes.lookAhead(body, false);
    if (this.#takes("?<=")) return this.#lookBehind(true);
    if (this.#takes("?<!")) return this.#lookBehind(false);
    if (this.#takes("?>")) return nodes.atomic;
    const hasName = this.#takes("?<");
    if (!hasName && this.#takes("?")) return this.#flags() ? (body) => body : null;
    const number = ++this.#groupCount;
    if (hasName) {
      const name = this.#takeAll(/^[A-Za-z][A-Za-z0-9]*$/);
      if (!this.#takes(">") || this.#names.has(name)) throw new Error(`(?<${name} is no new name of a group`);
      this.#names.set(name, number);
    }
    return (body) => nodes.group(number, body);
  }

  #lookBehind(isWanted: boolean): (body: Node) => Node {
    this.#isBehind = true;
    return (body) => nodes.lookBehind(body, isWanted);
  }

  /** Parses flags such as `i` or `s-i`. Returns true if they are followed by a group that they apply to. */
  #flags(): boolean {
    const flags = this.#takeAll(/^[a-zA-Z]*(?:-[a-zA-Z]*)?$/);
    const strange = /[^is-]/.exec(flags)?.[0];
    if (strange !== undefined)
      throw new Error(
        `the flag ${strange} of (?${flags}) is not known here, only i and s; write the pattern without it`,
      );
    const [on, off = ""] = flags.split("-");
    this.#anyCase = (this.#anyCase || on.includes("i")) && !off.includes("i");
    this.#dotAll = (this.#dotAll || on.includes("s")) && !off.includes("s");
    if (this.#takes(":")) return true;
    if (!this.#takes(")")) throw new Error(`(?${flags} begins no group`);
    return false;
  }

  /** Parses a `\` escape outside a character class. */
  #escaped(): Part {
    const [, sign] = this.#signs.slice(this.#at, this.#at + 2);
    const found = placeOf(sign?.text);
    if (found !== undefined) {
      this.#at += 2;
      return { node: nodes.place(found) };
    }
    if (sign?.text === "R") {
      this.#at += 2;
      const isCrLf = nodes.sequence([nodes.character(range(13, 13)), nodes.character(range(10, 10))]);
      return { node: nodes.oneOf([isCrLf, nodes.character(escapedKinds["v"])]) };
    }
    if (!/^[1-9k]$/.test(sign?.text ?? "")) {
      const found = this.#escapedCharacter();
      return this.#one(typeof found === "number" ? this.#range(found, found) : found);
    }
    this.#at++;
    const anyCase = this.#anyCase;
    return {
      node: nodes.reference(this.#reference(), (one, other) =>
        anyCase ? inLowerCase(one) === inLowerCase(other) : one === other,
      ),
    };
  }

  #reference(): number {
    if (this.#takes("k<")) {
      const name = this.#takeAll(/^\w+$/);
      const number = this.#names.get(name);
      if (!this.#takes(">") || number === undefined) throw new Error(`\\k<${name}> names no group before it`);
      return number;
    }
    let number = Number(this.#take());
    // Consume more digits as long as a group with that number exists.
    while (/^\d$/.test(this.#peek()) && number * 10 + Number(this.#peek()) <= this.#groupCount)
      number = number * 10 + Number(this.#take());
    return number;
  }

  /** Parses a `\` escape and returns either a code point or a character class. */
  #escapedCharacter(): number | CharTest {
    this.#take();
    const sign = this.#take();
    if (sign === "p" || sign === "P") {
      const name = this.#takes("{") ? this.#takeAll(/^[^}]*$/) : this.#take();
      if (name.length > 1 && !this.#takes("}")) throw new Error(`\\${sign}{${name} has no }`);
      const kind = namedKind(name, this.#anyCase);
      if (kind === null)
        throw new Error(`\\${sign}{${name}} is not known here; write a class such as [a-z] instead`);
      return sign === "p" ? kind : not(kind);
    }
    const kind = escapedKinds[sign.toLowerCase()];
    if (kind !== undefined) return sign === sign.toLowerCase() ? kind : not(kind);
    if (controls[sign] !== undefined) return controls[sign];
    if (sign === "0") return this.#number(/^(?:[0-3][0-7]{0,2}|[4-7][0-7]?)$/, 8);
    if (sign === "x" && this.#takes("{")) {
      const code = this.#number(/^[0-9a-fA-F]+$/, 16);
      if (this.#takes("}") && code <= 0x10ffff) return code;
    } else if (sign === "x" || sign === "u") {
      const digits = sign === "x" ? 2 : 4;
      return this.#number(new RegExp(`^[0-9a-fA-F]{1,${digits}}$`), 16, digits);
    } else if (sign === "c") return codeOf(this.#take()) ^ 64;
    if (/^[A-Za-z0-9]$/.test(sign))
      throw new Error(`\\${sign} is not known here; write the character that is meant`);
    return codeOf(sign);
  }

  #number(pattern: RegExp, radix: number, digitsMin = 1): number {
    const digits = this.#takeAll(pattern);
    if (digits.length < digitsMin) throw new Error("digits are missing after a \\");
    return Number.parseInt(digits, radix);
  }

  /** Parses a character class, including its brackets. */
  #class(depth = 0): CharTest {
    this.#take();
    const isNegative = this.#takes("^");
    const test = this.#classContent(depth);
    if (!this.#takes("]")) throw new Error("a [ has no ] after it; write \\[");
    return isNegative ? not(test) : test;
  }

  /**
   * Parses up to the closing `]` without consuming it. `&&` intersects both sides, and its right side extends
   * to the end of the class.
   */
  #classContent(depth: number): CharTest {
    if (depth > depthMax) throw new Error(`its classes are nested more than ${depthMax} deep`);
    let test: CharTest | null = null;
    while (this.#at < this.#signs.length && (this.#peek() !== "]" || test === null)) {
      if (this.#takes("&&")) {
        if (["]", "&"].includes(this.#peek())) throw new Error("&& has no class after it; write \\&\\&");
        const [left, right] = [test, this.#classContent(depth + 1)];
        return left === null ? right : (code) => left(code) && right(code);
      }
      const more = this.#peek() === "[" ? this.#class(depth + 1) : this.#classRange();
      test = test === null ? more : either(test, more);
    }
    return test ?? nobody;
  }

  #classRange(): CharTest {
    const from = this.#classCharacter();
    if (typeof from !== "number") return from;
    const [dash, end] = this.#signs.slice(this.#at);
    const isRange = this.#peek() === "-" && end !== undefined && (end.isPlain || !/^[[\]]$/.test(end.text));
    if (dash === undefined || !isRange) return this.#range(from, from);
    this.#take();
    const to = this.#classCharacter();
    if (typeof to !== "number")
      throw new Error("a range ends with a kind of characters; write \\- for the -");
    return this.#range(from, to);
  }

  #classCharacter(): number | CharTest {
    return this.#peek() === "\\" ? this.#escapedCharacter() : codeOf(this.#take());
  }
}

/** Splits a pattern into characters, removing `\Q` and `\E`. */
function withoutQuotes(pattern: string): Sign[] {
  const signs: Sign[] = [];
  for (const [text, quoted] of pattern.matchAll(/\\Q([^]*?)(?:\\E|$)|\\[^]|[^]/gu)) {
    const isPlain = quoted !== undefined;
    for (const sign of isPlain ? quoted : text) signs.push({ text: sign, isPlain });
  }
  return signs;
}

function placeOf(sign: string | undefined): ((text: string, at: number) => boolean) | undefined {
  switch (sign) {
    case "A":
      return (_text, at) => at === 0;
    case "z":
      return (text, at) => at === text.length;
    case "Z":
      return isBeforeLastLineEnd;
    case "b":
      return isWordEnd;
    case "B":
      return (text, at) => !isWordEnd(text, at);
    default:
      return undefined;
  }
}

function isWordEnd(text: string, at: number): boolean {
  return /^\w/.test(text.slice(at)) !== /\w$/.test(text.slice(0, at));
}

function isBeforeLastLineEnd(text: string, at: number): boolean {
  const rest = text.slice(at);
  return (
    rest === "" || rest === "\r\n" || (isLineEnd(codeOf(rest)) && rest.length === 1 && !text.endsWith("\r\n"))
  );
}

function inLowerCase(text: string): string {
  return text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

function codeOf(text: string): number {
  return text.codePointAt(0) ?? 0;
}

function textOf(code: number): string {
  return String.fromCodePoint(code);
}
