// Finds the comments and words of a shell script. A complete parser would add a fifth to the code that every
// test server loads. The scanner accepts any text, and leaves syntax errors to the shell.
import { stripLineComments } from "../../node/textFile.ts";

/**
 * Returns the part of a word to remove, given the earlier words of the command. Words include their quotes. A
 * missing quote turns commands into a string, so `word` has a string only as far as its lines start like a
 * list of options, and `wholeWord` has all of it. A command substitution can have any lines.
 */
export type WordFilter = (word: string, earlierWords?: readonly string[], wholeWord?: string) => Range | null;

type Range = readonly [start: number, end: number];

/** A script, subshell, command substitution or array, or else a string or another expansion. */
interface Scope {
  /** The scope whose word contains this string or expansion. Null for a scope with commands. */
  readonly owner: Scope | null;
  readonly closingToken: string;
  /** The position of the unfinished word. */
  wordStart: number | null;
  /** The position in the unfinished word from which the filter does not get it. */
  wordLimit: number | null;
  words: string[];
  /** The number of open `case` commands, in which a parenthesis ends a pattern. */
  caseDepth: number;
}

interface HereDocument {
  readonly delimiter: string;
  readonly ignoresTabs: boolean;
  /** The variable to which `read` assigns the document. */
  readonly variable: string | undefined;
}

const EXPANSION = String.raw`\\[^]|\$\$|\$\(\(?|\$\{`;
const SINGLE_QUOTED = String.raw`\$'(?:[^'\\]|\\[^])*'|'[^']*'`;
const HERE_DOCUMENT = String.raw`<<(-?)[ \t]*((?:'[^'\n]*'|"[^"\n]*"|[^\s;&|<>()'"\x60])+)`;
const STRING_TOKEN = new RegExp(`${EXPANSION}|[^]`, "y");
const EXPANSION_TOKEN = new RegExp(`${EXPANSION}|${SINGLE_QUOTED}|[^]`, "y");
const COMMAND_TOKEN = new RegExp(
  String.raw`${EXPANSION}|${SINGLE_QUOTED}|<<<|${HERE_DOCUMENT}|[=(]\(|[^]`,
  "y",
);
/** Matches a line break before more options, or in the middle of one. */
const CONTINUATION = String.raw`(?:(?<=\S\\)\n|\n(?=[ \t]*[-$"'\x60\\#}\n]))`;
const CONTINUATION_AT = new RegExp(CONTINUATION, "y");
const OTHER_LINE_BREAK = new RegExp(`(?!${CONTINUATION})\\n`);
/** Matches a line and its continuations. A quote inside a word is an ordinary character. */
const PLAIN_LINE = new RegExp(
  String.raw`(?:(?<![^\s=])(["'])(?:(?!\1)[^\n]|${CONTINUATION})*\1(?![^\s;])|(?<=\\)\n|[^\n])+`,
  "g",
);
const WORD_SEPARATOR = /^[ \t\n;&|<>()]/;
const COMMAND_SEPARATOR = /^[\n;&|()]/;

/** Removes the comments, and what the filter selects. The line numbers are unchanged. */
export function stripShellCode(text: string, filter: WordFilter = () => null): string {
  const code = new ShellScanner(`${text}\n`, filter).scan().slice(0, -1);
  // A line of a string that starts with a number sign is meant as a comment, which another command removes.
  // A quote could end the string, unless it is an apostrophe inside a word.
  return code.replace(/^([ \t]*)#(?:[^"'\n]|\b'\b)*$/gm, "$1");
}

/**
 * Like {@link stripShellCode}, for a here-document or a file that is not a script. Its quotes need not be
 * paired, so each line counts as one word, together with the lines that continue it.
 */
export function stripPlainText(text: string, filter: WordFilter): string {
  return stripLineComments(text).replace(PLAIN_LINE, (line) => {
    const [start, end] = filter(line) ?? [0, 0];
    return line.slice(0, start) + keepLineBreaks(line.slice(start, end)) + line.slice(end);
  });
}

function keepLineBreaks(text: string): string {
  return text.replace(/[^\n]+/g, "");
}

class ShellScanner {
  private readonly text: string;
  private readonly filter: WordFilter;
  private readonly scopes: Scope[] = [];
  /** A range is removed, unless it has a replacement. */
  private readonly edits: [...Range, replacement?: string][] = [];
  /** The here-documents that start on the next line. */
  private readonly hereDocuments: HereDocument[] = [];
  private position = 0;

  constructor(text: string, filter: WordFilter) {
    this.text = text;
    this.filter = filter;
  }

  scan(): string {
    this.openScope("", true);
    while (this.position < this.text.length) {
      const scope = this.scopes[this.scopes.length - 1];
      if (scope.owner === null) this.scanCommandToken(scope);
      else this.scanQuotedToken(scope.closingToken, scope.owner);
    }
    let code = "";
    let offset = 0;
    for (const [start, end, replacement] of this.edits.sort((a, b) => a[0] - b[0])) {
      if (end <= offset) continue;
      code += this.text.slice(offset, start);
      code +=
        start >= offset && replacement !== undefined
          ? replacement
          : keepLineBreaks(this.text.slice(Math.max(offset, start), end));
      offset = end;
    }
    return code + this.text.slice(offset);
  }

  private scanQuotedToken(closingToken: string, owner: Scope): void {
    const [token] = this.read(closingToken === '"' ? STRING_TOKEN : EXPANSION_TOKEN);
    this.limitWord(owner, token);
    if (token === closingToken) this.scopes.pop();
    else if (token === "(" && closingToken === ")") this.openScope(")", false);
    else this.openNestedScope(token);
  }

  private scanCommandToken(scope: Scope): void {
    const start = this.position;
    const [token, dash, delimiter] = this.read(COMMAND_TOKEN);
    if (token === "\\\n") return;
    if (token === "(" && scope.words.at(-1) === "=~") return this.openScope(")", false);
    if (token === "#" && scope.wordStart === null) {
      this.readLine(scope);
      this.edits.push([start, this.position]);
      return;
    }
    if (WORD_SEPARATOR.test(token) || token === scope.closingToken) this.endWord(scope, start);
    else {
      scope.wordStart ??= start;
      this.limitWord(scope, token);
    }
    if (COMMAND_SEPARATOR.test(token)) scope.words = [];

    if (token === scope.closingToken && (token !== ")" || scope.caseDepth === 0)) this.scopes.pop();
    else if (token === "(" || token === "=(") this.openScope(")", true);
    else if (token === "\n") this.scanHereDocuments(scope);
    else if (delimiter !== undefined)
      this.hereDocuments.push({
        delimiter: delimiter.replace(/['"\\]/g, ""),
        ignoresTabs: dash === "-",
        variable: scope.words.slice(0, 3).includes("read") ? scope.words.at(-1) : undefined,
      });
    else this.openNestedScope(token);
  }

  /** Checks the line breaks in the token that was just read. */
  private limitWord(scope: Scope, token: string): void {
    for (let index = token.indexOf("\n"); index >= 0; index = token.indexOf("\n", index + 1)) {
      const position = this.position - token.length + index;
      CONTINUATION_AT.lastIndex = position;
      if (!CONTINUATION_AT.test(this.text)) scope.wordLimit ??= position;
    }
  }

  private endWord(scope: Scope, end: number): void {
    if (scope.wordStart === null) return;
    const word = this.text.slice(scope.wordStart, scope.wordLimit ?? end);
    const range = this.filter(word, scope.words, this.text.slice(scope.wordStart, end));
    if (range !== null) this.edits.push([scope.wordStart + range[0], scope.wordStart + range[1]]);
    if (word === "in" && scope.words.at(-2) === "case") scope.caseDepth++;
    else if (word === "esac" && scope.caseDepth > 0) scope.caseDepth--;
    scope.words.push(word);
    scope.wordStart = scope.wordLimit = null;
  }

  private scanHereDocuments(scope: Scope): void {
    for (const { delimiter, ignoresTabs, variable } of this.hereDocuments.splice(0)) {
      const start = this.position;
      for (let isDone = false; !isDone;) {
        const line = this.readLine(scope);
        if (this.text[this.position] !== "\n") break;
        this.position++;
        isDone = (ignoresTabs ? line.replace(/^\t+/, "") : line) === delimiter;
      }
      const text = this.text.slice(start, this.position);
      const length = variable === undefined ? 0 : this.measureAssignedText(variable, text);
      const rest = stripPlainText(text.slice(length), this.filter);
      this.edits.push([start, this.position, keepLineBreaks(text.slice(0, length)) + rest]);
    }
  }

  /** Returns how much the filter selects of a here-document, which it gets like a string in an assignment. */
  private measureAssignedText(variable: string, text: string): number {
    const prefix = `${variable}=\n`;
    const word = (prefix + text).split(OTHER_LINE_BREAK, 1)[0];
    return Math.max(0, (this.filter(word, [], prefix + text)?.[1] ?? 0) - prefix.length);
  }

  /** A closing backtick also ends a comment or a here-document. */
  private readLine({ closingToken }: Scope): string {
    return this.read(closingToken === "`" ? /(?:\\`|[^\n`])*/y : /[^\n]*/y)[0];
  }

  private openNestedScope(token: string): void {
    if (token === '"') this.openScope('"', false);
    else if (token === "${") this.openScope("}", false);
    else if (token === "`") this.openScope("`", true);
    else if (token === "$(") this.openScope(")", true);
    else if (token === "$((" || token === "((") {
      this.openScope(")", false);
      this.openScope(")", false);
    }
  }

  private openScope(closingToken: string, hasCommands: boolean): void {
    const parent = this.scopes.at(-1);
    const owner = hasCommands ? null : (parent?.owner ?? parent ?? null);
    this.scopes.push({ owner, closingToken, wordStart: null, wordLimit: null, words: [], caseDepth: 0 });
  }

  /** Consumes a match of a sticky pattern that matches at every position. */
  private read(pattern: RegExp): readonly [string, ...(string | undefined)[]] {
    pattern.lastIndex = this.position;
    const match = pattern.exec(this.text) ?? [this.text.slice(this.position)];
    this.position += match[0].length;
    return match as [string];
  }
}
