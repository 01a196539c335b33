// Finds the comments and words of a shell script. A complete parser would add a fifth to the code that every
// test server loads. The scanner accepts any text, because scripts also read files that are not scripts.

/** Decides about a word, given the previous word of the same command. Words include their quotes. */
export type WordFilter = (word: string, previousWord: string | undefined) => boolean;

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

/** Removes the comments, and the words that the filter selects. The line numbers are unchanged. */
export function stripShellCode(text: string, shouldRemove: WordFilter = () => false): string {
  return new ShellScanner(`${text}\n`, shouldRemove).scan().slice(0, -1);
}

class ShellScanner {
  private readonly text: string;
  private readonly shouldRemove: WordFilter;
  private readonly scopes: Scope[] = [];
  /** Ordered ranges that do not overlap. */
  private readonly removedRanges: [start: number, end: number][] = [];
  /** The here-documents that start on the next line. */
  private readonly hereDocuments: HereDocument[] = [];
  private position = 0;

  constructor(text: string, shouldRemove: WordFilter) {
    this.text = text;
    this.shouldRemove = shouldRemove;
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
    for (const [start, end] of this.removedRanges) {
      code += this.text.slice(offset, start) + this.text.slice(start, end).replace(/[^\n]+/g, "");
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
    if (token === "#" && scope.wordStart === null) {
      this.readLine(scope);
      this.remove(start, this.position);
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
    if (this.shouldRemove(word, scope.words.at(-1))) this.remove(scope.wordStart, end);
    if (word === "in" && scope.words.at(-2) === "case") scope.caseDepth++;
    else if (word === "esac" && scope.caseDepth > 0) scope.caseDepth--;
    scope.words.push(word);
    scope.wordStart = null;
  }

  /** Removes the lines that look like comments, because the reader of the document usually ignores them. */
  private skipHereDocuments(scope: Scope): void {
    for (const { delimiter, ignoresTabs } of this.hereDocuments.splice(0))
      while (this.position < this.text.length) {
        const start = this.position;
        const line = this.readLine(scope);
        if (this.text[this.position] !== "\n") return;
        this.position++;
        if ((ignoresTabs ? line.replace(/^\t+/, "") : line) === delimiter) break;
        if (/^\s*#/.test(line)) this.remove(start, this.position);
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

  private remove(start: number, end: number): void {
    while ((this.removedRanges.at(-1)?.[0] ?? -1) >= start) this.removedRanges.pop();
    this.removedRanges.push([start, end]);
  }
}
