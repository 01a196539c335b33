// Finds the comments and words of a shell script. A complete parser would add a fifth to the code that every
// test server loads. The scanner accepts any text, because scripts also read files that are not scripts.

/**
 * Returns the part of a word to remove, given the previous word of the same command. Words include their
 * quotes. Each line of a here-document counts as one word.
 */
export type WordFilter = (word: string, previousWord?: string) => Range | null;

type Range = readonly [start: number, end: number];

/** A script, subshell, command substitution or array, or else a string or another expansion. */
interface Scope {
  readonly hasCommands: boolean;
  readonly closingToken: string;
  /** The position of the unfinished word. */
  wordStart: number | null;
  words: string[];
  /** The number of open `case` commands, in which a parenthesis ends a pattern. */
  caseDepth: number;
}

interface HereDocument {
  readonly delimiter: string;
  readonly ignoresTabs: boolean;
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
const WORD_SEPARATOR = /^[ \t\n;&|<>()]/;
const COMMAND_SEPARATOR = /^[\n;&|()]/;

/**
 * Removes the comments, and what the filter selects. The line numbers are unchanged. Text that its author
 * sees as a comment counts as one in a here-document, and on a line of its own in a string.
 */
export function stripShellCode(text: string, filter: WordFilter = () => null): string {
  return new ShellScanner(`${text}\n`, filter)
    .scan()
    .slice(0, -1)
    .replace(/^([ \t]*)#.*/gm, "$1");
}

class ShellScanner {
  private readonly text: string;
  private readonly filter: WordFilter;
  private readonly scopes: Scope[] = [];
  private readonly removedRanges: Range[] = [];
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
      if (scope.hasCommands) this.scanCommandToken(scope);
      else this.scanQuotedToken(scope);
    }
    let code = "";
    let offset = 0;
    for (const [start, end] of this.removedRanges.sort((a, b) => a[0] - b[0])) {
      if (end <= offset) continue;
      code += this.text.slice(offset, start);
      code += this.text.slice(Math.max(offset, start), end).replace(/[^\n]+/g, "");
      offset = end;
    }
    return code + this.text.slice(offset);
  }

  private scanQuotedToken({ closingToken }: Scope): void {
    const [token] = this.read(closingToken === '"' ? STRING_TOKEN : EXPANSION_TOKEN);
    if (token === closingToken) this.scopes.pop();
    else if (token === "(" && closingToken === ")") this.openScope(")", false);
    else this.openNestedScope(token);
  }

  private scanCommandToken(scope: Scope): void {
    const start = this.position;
    const [token, dash, delimiter] = this.read(COMMAND_TOKEN);
    if (token === "\\\n") return;
    // After these operators, a number sign is more often part of a pattern or a password than a comment.
    if (token === "#" && scope.wordStart === null && !/[&|(]/.test(this.text.charAt(start - 1))) {
      this.readLine(scope);
      this.removedRanges.push([start, this.position]);
      return;
    }
    if (WORD_SEPARATOR.test(token) || token === scope.closingToken) this.endWord(scope, start);
    else scope.wordStart ??= start;
    if (COMMAND_SEPARATOR.test(token)) scope.words = [];

    if (token === scope.closingToken && (token !== ")" || scope.caseDepth === 0)) this.scopes.pop();
    else if (token === "(" || token === "=(") this.openScope(")", true);
    else if (token === "\n") this.skipHereDocuments(scope);
    else if (delimiter !== undefined)
      this.hereDocuments.push({ delimiter: delimiter.replace(/['"\\]/g, ""), ignoresTabs: dash === "-" });
    else this.openNestedScope(token);
  }

  private endWord(scope: Scope, end: number): void {
    if (scope.wordStart === null) return;
    const word = this.text.slice(scope.wordStart, end);
    this.filterWord(word, scope.wordStart, scope.words.at(-1));
    if (word === "in" && scope.words.at(-2) === "case") scope.caseDepth++;
    else if (word === "esac" && scope.caseDepth > 0) scope.caseDepth--;
    scope.words.push(word);
    scope.wordStart = null;
  }

  private filterWord(word: string, start: number, previousWord?: string): void {
    const range = this.filter(word, previousWord);
    if (range !== null) this.removedRanges.push([start + range[0], start + range[1]]);
  }

  private skipHereDocuments(scope: Scope): void {
    for (const { delimiter, ignoresTabs } of this.hereDocuments.splice(0))
      while (this.position < this.text.length) {
        const start = this.position;
        const line = this.readLine(scope);
        if (this.text[this.position] !== "\n") return;
        this.position++;
        if ((ignoresTabs ? line.replace(/^\t+/, "") : line) === delimiter) break;
        this.filterWord(line, start);
        const commentIndex = line.search(/(?<!\S)#/);
        if (commentIndex >= 0) this.removedRanges.push([start + commentIndex, this.position]);
      }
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
    this.scopes.push({ hasCommands, closingToken, wordStart: null, words: [], caseDepth: 0 });
  }

  /** Consumes a match of a sticky pattern that matches at every position. */
  private read(pattern: RegExp): readonly [string, ...(string | undefined)[]] {
    pattern.lastIndex = this.position;
    const match = pattern.exec(this.text) ?? [this.text.slice(this.position)];
    this.position += match[0].length;
    return match as [string];
  }
}
