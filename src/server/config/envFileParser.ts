import { ZabraError } from "../../util/zabraError.ts";

/** The value of a variable set by a shell script, and the line of its last assignment. */
export interface Assignment {
  readonly value: string;
  readonly line: number;
}

/** The result of parsing a shell script. */
export interface ParsedScript {
  readonly variables: ReadonlyMap<string, Assignment>;
  /** Commands that were skipped because they require a real shell. */
  readonly skippedCommands: readonly SkippedCommand[];
}

export interface SkippedCommand {
  readonly line: number;
  /** The start of the command text. */
  readonly text: string;
}

/**
 * Delimits the parts of a value that only a real shell could evaluate. Whitespace within them is replaced
 * with {@link whitespacePlaceholder} so that the value is not split into multiple arguments.
 */
export const unevaluatedMarker = "\u0000";
const whitespacePlaceholder = "\u0001";

/** Restores the original text of a value's unevaluated parts. */
export function restoreOriginalText(value: string): string {
  return value.replaceAll(unevaluatedMarker, "").replaceAll(whitespacePlaceholder, " ");
}

interface Token {
  readonly text: string;
  readonly line: number;
}

interface Command {
  readonly tokens: readonly Token[];
  /** True if the command runs conditionally on the result of the previous command. */
  readonly isConditional: boolean;
}

const BLOCK_OPENERS = new Set(["if", "case", "for", "while", "until", "{", "select"]);
const BLOCK_CLOSERS = new Set(["fi", "esac", "done", "}"]);
/** Commands that do not change variables. */
const IGNORED_COMMANDS = new Set([":", "true", "echo", "printf", "set", "[", "test", "then", "else", "do"]);
/** Limits the total size of variable expansions, because each `A=$A$A` line doubles the size. */
const maxExpandedChars = 4 * 1024 * 1024;
const DECLARATION_COMMANDS = new Set(["export", "readonly", "declare", "typeset"]);

/**
 * Extracts the variable assignments from a shell script such as java.env without executing it. Supports
 * `NAME=value` and `export NAME=value`, including quotes, line continuations, `$NAME` and `${NAME:-value}`.
 * Ignores assignments inside an `if` or a loop, or after `&&`.
 *
 * @param lookupEnv Looks up variables that the script does not set.
 */
export function readAssignments(text: string, lookupEnv: (name: string) => string | undefined): ParsedScript {
  const variables = new Map<string, Assignment>();
  const skippedCommands: SkippedCommand[] = [];
  let expandedChars = 0;
  const scanner = new ShellScanner(text, (name, line) => {
    const value = variables.get(name)?.value ?? lookupEnv(name);
    expandedChars += value?.length ?? 0;
    if (expandedChars > maxExpandedChars)
      throw new ZabraError(
        `line ${line}: the expansion of $${name} is too large`,
        "check for a variable that repeatedly references itself",
      );
    return value;
  });
  let depth = 0;
  for (let command = scanner.next(); command !== null; command = scanner.next()) {
    const [firstToken] = command.tokens;
    if (BLOCK_CLOSERS.has(firstToken.text)) depth = Math.max(0, depth - 1);
    else if (BLOCK_OPENERS.has(firstToken.text) || firstToken.text.endsWith("()")) {
      if (depth++ === 0) skippedCommands.push(toSkippedCommand(command));
    } else if (depth > 0) {
      if (command.tokens.some(({ text }) => /^\w+=/.test(text)))
        skippedCommands.push(toSkippedCommand(command));
    } else if (!applyAssignments(command, variables) && !IGNORED_COMMANDS.has(firstToken.text))
      skippedCommands.push(toSkippedCommand(command));
  }
  return { variables, skippedCommands };
}

/**
 * Applies a command that consists only of variable assignments, and returns true. Returns false for any other
 * command.
 */
function applyAssignments({ tokens, isConditional }: Command, variables: Map<string, Assignment>): boolean {
  if (isConditional) return false;
  const isDeclaration = DECLARATION_COMMANDS.has(tokens[0].text);
  const assignmentTokens = isDeclaration
    ? tokens.slice(1).filter(({ text }) => !text.startsWith("-"))
    : tokens;
  const parsedAssignments = assignmentTokens.map(({ text, line }) => ({
    match: /^([A-Za-z_]\w*)(?:=([\s\S]*))?$/.exec(text),
    line,
  }));
  if (parsedAssignments.some(({ match }) => match === null || (match[2] === undefined && !isDeclaration)))
    return false;
  for (const { match, line } of parsedAssignments)
    if (match?.[2] !== undefined) variables.set(match[1], { value: match[2], line });
  return true;
}

function toSkippedCommand({ tokens }: Command): SkippedCommand {
  // Redact everything after `-Dname=`, because the value may be a password.
  const text = restoreOriginalText(tokens.map((token) => token.text).join(" "))
    .slice(0, 61)
    .replace(/(-D[^=\s]*=).*/s, "$1…");
  return { line: tokens[0].line, text: text.length > 60 ? `${text.slice(0, 57)}...` : text };
}

/** Tokenizes a shell script into commands and their arguments, expanding variables and removing quotes. */
class ShellScanner {
  readonly #text: string;
  readonly #lookupVariable: (name: string, line: number) => string | undefined;
  #offset = 0;
  #line = 1;
  #isConditional = false;

  constructor(text: string, lookupVariable: (name: string, line: number) => string | undefined) {
    this.#text = text;
    this.#lookupVariable = lookupVariable;
  }

  /** Returns the next command, or null at the end. */
  next(): Command | null {
    const tokens: Token[] = [];
    const isConditional = this.#isConditional;
    for (;;) {
      this.#skipWhitespace();
      const separator = this.#readSeparator();
      if (separator === null) {
        tokens.push({ line: this.#line, text: this.#readToken() });
        continue;
      }
      this.#isConditional = separator === "&&" || separator === "||" || separator === "|";
      if (tokens.length > 0) return { tokens, isConditional };
      if (separator === "") return null;
    }
  }

  #skipWhitespace(): void {
    for (;;) {
      const whitespace = this.#consume(/(?:[ \t]|\\\n)+/y);
      const comment = this.#consume(/#[^\n]*/y);
      if (whitespace === "" && comment === "") return;
    }
  }

  /**
   * Consumes and returns a command separator. Returns "" at the end of the input, or null if the command
   * continues.
   */
  #readSeparator(): string | null {
    if (this.#offset >= this.#text.length) return "";
    const match = this.#consume(/&&|\|\||;;|[\n;|&]/y);
    return match === "" ? null : match;
  }

  #readToken(): string {
    let token = "";
    for (;;) {
      const char = this.#text.charAt(this.#offset);
      // As in bash, other whitespace, such as a no-break space, is part of the word.
      if (char === "" || /[ \t\n;|&]/.test(char)) return token;
      if (char === "'") token += this.#consume(/'[^']*'?/y).replace(/^'|'$/g, "");
      else if (char === '"') token += this.#readDoubleQuoted();
      else if (char === "\\")
        token += this.#consume(/\\[\s\S]?/y)
          .slice(1)
          .replace("\n", "");
      else if (char === "$" || char === "`") token += this.#readSubstitution();
      else token += this.#consume(/[^ \t\n;|&'"\\$`]+/y);
    }
  }

  /** Reads a double-quoted string, in which a backslash escapes only a few characters. */
  #readDoubleQuoted(): string {
    let content = "";
    this.#consume(/"/y);
    for (;;) {
      const char = this.#text.charAt(this.#offset);
      if (char === "" || char === '"') break;
      if (char === "\\")
        content += this.#consume(/\\[\s\S]?/y)
          .replace(/^\\([$`"\\])/, "$1")
          .replace(/^\\\n/, "");
      else if (char === "$" || char === "`") content += this.#readSubstitution();
      else content += this.#consume(/[^"\\$`]+/y);
    }
    this.#consume(/"/y);
    return content;
  }

  #readSubstitution(): string {
    const simpleExpansion = this.#consume(/\$(?:[A-Za-z_]\w*|\{[A-Za-z_]\w*\})/y);
    if (simpleExpansion !== "")
      return this.#lookupVariable(simpleExpansion.replace(/[${}]/g, ""), this.#line) ?? "";
    const conditionalExpansion = this.#consume(/\$\{[A-Za-z_]\w*:?[-+][^{}$`"']*\}/y);
    const match = /^\$\{(\w+)(:?)([-+])([\s\S]*)\}$/.exec(conditionalExpansion);
    if (match !== null) {
      const [, name, colon, operator, operand] = match;
      const value = this.#lookupVariable(name, this.#line);
      const isSet = value !== undefined && (colon === "" || value !== "");
      if (operator === "+") return isSet ? operand : "";
      return isSet ? value : operand;
    }
    const unevaluatedText = this.#consume(/\$\((?:[^()]|\([^()]*\))*\)|`[^`]*`?|\$\{[^}]*\}?|\$[\s\S]?/y);
    return unevaluatedMarker + unevaluatedText.replace(/\s/g, whitespacePlaceholder) + unevaluatedMarker;
  }

  /** Consumes and returns the match of a sticky pattern, or returns "" if there is no match. */
  #consume(pattern: RegExp): string {
    pattern.lastIndex = this.#offset;
    const [match] = pattern.exec(this.#text) ?? [""];
    this.#offset += match.length;
    this.#line += match.split("\n").length - 1;
    return match;
  }
}
