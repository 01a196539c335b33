import { ZabraError } from "../../core/zabraError.ts";

/** The value of a variable set by a shell script, and the line of its last assignment. */
export interface Assignment {
  readonly value: string;
  readonly line: number;
}

/** The result of parsing a shell script. */
export interface Assignments {
  readonly variables: ReadonlyMap<string, Assignment>;
  /** Commands that were skipped because they require a real shell. */
  readonly unread: readonly UnreadCommand[];
}

export interface UnreadCommand {
  readonly line: number;
  /** The start of the command text. */
  readonly text: string;
}

/**
 * Delimits the parts of a value that only a real shell could evaluate. Whitespace within them is replaced
 * with {@link unknownBlank} so that the value is not split into multiple arguments.
 */
export const unknownMark = "\u0000";
const unknownBlank = "\u0001";

/** Restores the original text of a value's unevaluated parts. */
export function writtenText(value: string): string {
  return value.replaceAll(unknownMark, "").replaceAll(unknownBlank, " ");
}

interface Word {
  readonly text: string;
  readonly line: number;
}

interface Command {
  readonly words: readonly Word[];
  /** True if the command runs conditionally on the result of the previous command. */
  readonly isConditional: boolean;
}

const OPENING = new Set(["if", "case", "for", "while", "until", "{", "select"]);
const CLOSING = new Set(["fi", "esac", "done", "}"]);
/** Commands that do not change variables. */
const HARMLESS = new Set([":", "true", "echo", "printf", "set", "[", "test", "then", "else", "do"]);
/** Limits the total size of variable expansions, because each `A=$A$A` line doubles the size. */
const expandedCharsMax = 4 * 1024 * 1024;
const DECLARING = new Set(["export", "readonly", "declare", "typeset"]);

/**
 * Extracts the variable assignments from a shell script such as java.env without executing it. Supports
 * `NAME=value` and `export NAME=value`, including quotes, line continuations, `$NAME` and `${NAME:-value}`.
 * Ignores assignments inside an `if` or a loop, or after `&&`.
 *
 * @param outside Looks up variables that the script does not set.
 */
export function readAssignments(text: string, outside: (name: string) => string | undefined): Assignments {
  const variables = new Map<string, Assignment>();
  const unread: UnreadCommand[] = [];
  let expandedChars = 0;
  const scanner = new ShellScanner(text, (name, line) => {
    const value = variables.get(name)?.value ?? outside(name);
    expandedChars += value?.length ?? 0;
    if (expandedChars > expandedCharsMax)
      throw new ZabraError(
        `line ${line}: $${name} expands to too much text`,
        "do not repeat a variable in its own value",
      );
    return value;
  });
  let depth = 0;
  for (let command = scanner.next(); command !== null; command = scanner.next()) {
    const [first] = command.words;
    if (CLOSING.has(first.text)) depth = Math.max(0, depth - 1);
    else if (OPENING.has(first.text) || first.text.endsWith("()")) {
      if (depth++ === 0) unread.push(describe(command));
    } else if (depth > 0) {
      if (command.words.some(({ text }) => /^\w+=/.test(text))) unread.push(describe(command));
    } else if (!assign(command, variables) && !HARMLESS.has(first.text)) unread.push(describe(command));
  }
  return { variables, unread };
}

/** Applies a command that only sets variables. Returns false for any other command. */
function assign({ words, isConditional }: Command, variables: Map<string, Assignment>): boolean {
  if (isConditional) return false;
  const isDeclared = DECLARING.has(words[0].text);
  const pairs = isDeclared ? words.slice(1).filter(({ text }) => !text.startsWith("-")) : words;
  const parts = pairs.map(({ text, line }) => ({
    match: /^([A-Za-z_]\w*)(?:=([\s\S]*))?$/.exec(text),
    line,
  }));
  if (parts.some(({ match }) => match === null || (match[2] === undefined && !isDeclared))) return false;
  for (const { match, line } of parts)
    if (match?.[2] !== undefined) variables.set(match[1], { value: match[2], line });
  return true;
}

function describe({ words }: Command): UnreadCommand {
  // The value of a -D option may be a password.
  const text = writtenText(words.map((word) => word.text).join(" "))
    .slice(0, 61)
    .replace(/(-D[^=\s]*=).*/s, "$1…");
  return { line: words[0].line, text: text.length > 60 ? `${text.slice(0, 57)}...` : text };
}

/** Tokenizes a shell script into commands and their arguments, expanding variables and removing quotes. */
class ShellScanner {
  readonly #text: string;
  readonly #valueOf: (name: string, line: number) => string | undefined;
  #at = 0;
  #line = 1;
  #isConditional = false;

  constructor(text: string, valueOf: (name: string, line: number) => string | undefined) {
    this.#text = text;
    this.#valueOf = valueOf;
  }

  /** Returns the next command, or null at the end. */
  next(): Command | null {
    const words: Word[] = [];
    const isConditional = this.#isConditional;
    for (;;) {
      this.#skipBlanks();
      const end = this.#separator();
      if (end === null) {
        words.push({ line: this.#line, text: this.#word() });
        continue;
      }
      this.#isConditional = end === "&&" || end === "||" || end === "|";
      if (words.length > 0) return { words, isConditional };
      if (end === "") return null;
    }
  }

  #skipBlanks(): void {
    for (;;) {
      const blank = this.#take(/(?:[ \t]|\\\n)+/y);
      const comment = this.#take(/#[^\n]*/y);
      if (blank === "" && comment === "") return;
    }
  }

  /**
   * Consumes and returns a command separator. Returns "" at the end of the input, or null if the command
   * continues.
   */
  #separator(): string | null {
    if (this.#at >= this.#text.length) return "";
    const found = this.#take(/&&|\|\||;;|[\n;|&]/y);
    return found === "" ? null : found;
  }

  #word(): string {
    let word = "";
    for (;;) {
      const char = this.#text.charAt(this.#at);
      // As in bash, other whitespace, such as a no-break space, is part of the word.
      if (char === "" || /[ \t\n;|&]/.test(char)) return word;
      if (char === "'") word += this.#take(/'[^']*'?/y).replace(/^'|'$/g, "");
      else if (char === '"') word += this.#quoted();
      else if (char === "\\")
        word += this.#take(/\\[\s\S]?/y)
          .slice(1)
          .replace("\n", "");
      else if (char === "$" || char === "`") word += this.#substitution();
      else word += this.#take(/[^ \t\n;|&'"\\$`]+/y);
    }
  }

  /** Reads a double-quoted string, in which a backslash escapes only a few characters. */
  #quoted(): string {
    let word = "";
    this.#take(/"/y);
    for (;;) {
      const char = this.#text.charAt(this.#at);
      if (char === "" || char === '"') break;
      if (char === "\\")
        word += this.#take(/\\[\s\S]?/y)
          .replace(/^\\([$`"\\])/, "$1")
          .replace(/^\\\n/, "");
      else if (char === "$" || char === "`") word += this.#substitution();
      else word += this.#take(/[^"\\$`]+/y);
    }
    this.#take(/"/y);
    return word;
  }

  #substitution(): string {
    const simple = this.#take(/\$(?:[A-Za-z_]\w*|\{[A-Za-z_]\w*\})/y);
    if (simple !== "") return this.#valueOf(simple.replace(/[${}]/g, ""), this.#line) ?? "";
    const whole = this.#take(/\$\{[A-Za-z_]\w*:?[-+][^{}$`"']*\}/y);
    const choice = /^\$\{(\w+)(:?)([-+])([\s\S]*)\}$/.exec(whole);
    if (choice !== null) {
      const [, name, colon, sign, other] = choice;
      const value = this.#valueOf(name, this.#line);
      const isSet = value !== undefined && (colon === "" || value !== "");
      if (sign === "+") return isSet ? other : "";
      return isSet ? value : other;
    }
    const unknown = this.#take(/\$\((?:[^()]|\([^()]*\))*\)|`[^`]*`?|\$\{[^}]*\}?|\$[\s\S]?/y);
    return unknownMark + unknown.replace(/\s/g, unknownBlank) + unknownMark;
  }

  /** Consumes and returns the match of a sticky pattern, or returns "" if there is no match. */
  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const [found] = pattern.exec(this.#text) ?? [""];
    this.#at += found.length;
    this.#line += found.split("\n").length - 1;
    return found;
  }
}
