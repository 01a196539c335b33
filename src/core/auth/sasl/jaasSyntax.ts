import { ZabraError } from "../../zabraError.ts";
/** The control flags of a login module, spelled as in the Java documentation. */
export const jaasFlags = ["required", "requisite", "sufficient", "optional"] as const;
export type JaasFlag = (typeof jaasFlags)[number];

/** An entry `<module class> <flag> <option>=<value> ... ;`. */
export interface JaasEntry {
  readonly moduleClass: string;
  /** The module's type: passwords for DIGEST-MD5, a Kerberos ticket, or anything else. */
  readonly kind: "digest" | "kerberos" | "other";
  readonly flag: JaasFlag;
  readonly options: ReadonlyMap<string, string>;
  /** The 1-based line number on which the entry starts. */
  readonly line: number;
}

/** A login configuration: entries by section name. An empty file has no sections. */
export interface JaasFile {
  readonly fileName: string;
  readonly sections: ReadonlyMap<string, readonly JaasEntry[]>;
}

/**
 * Parses a JAAS login configuration, the file that java.security.auth.login.config points to on a JVM.
 * `${name}` in an option value refers to a Java property and is looked up in `properties`. A section without
 * entries is treated as missing. Throws a ZabraError on a syntax error or an unknown property. Unlike the
 * JDK, this parser also accepts `#` comments, single quotes and unquoted numbers.
 */
export function parseJaas(
  text: string,
  fileName: string,
  properties: ReadonlyMap<string, string> = new Map(),
): JaasFile {
  const cursor = new Cursor(readJaasTokens(text, fileName), fileName, properties);
  const sections = new Map<string, readonly JaasEntry[]>();
  while (!cursor.atEnd) {
    const name = cursor.word("the name of a section");
    if (sections.has(name.text))
      throw cursor.error(name, `each section once; join the two sections ${name.text}`);
    cursor.symbol("{", "behind the name of a section");
    const entries: JaasEntry[] = [];
    while (!cursor.takes("}")) entries.push(readEntry(cursor));
    cursor.symbol(";", "behind the `}` of a section");
    if (entries.length > 0) sections.set(name.text, entries);
  }
  return { fileName, sections };
}

/**
 * Returns the passwords by user, from the `user_<name>="<password>"` options of a section. As in ZooKeeper's
 * callback handler, the module names are irrelevant. Kerberos modules have no passwords.
 */
export function digestPasswords(entries: readonly JaasEntry[]): ReadonlyMap<string, string> {
  const passwords = new Map<string, string>();
  for (const { kind, options } of entries) {
    if (kind === "kerberos") continue;
    for (const [name, value] of options) {
      if (name.startsWith("user_")) passwords.set(name.slice("user_".length), value);
    }
  }
  return passwords;
}

function readEntry(cursor: Cursor): JaasEntry {
  const moduleClass = cursor.word("the class of a login module, or `}`");
  const flagToken = cursor.word(
    `a flag, one of ${jaasFlags.join(", ")} (a \`;\` stands after the last option alone),`,
  );
  const flag = jaasFlags.find((known) => known === flagToken.text.toLowerCase());
  if (flag === undefined) throw cursor.error(flagToken, `a flag, one of ${jaasFlags.join(", ")}`);
  const options = new Map<string, string>();
  while (!cursor.takes(";")) {
    const key = cursor.word("an option, or `;` behind the last one");
    cursor.symbol("=", "behind the name of an option; a value of more than a word needs quotes");
    const value = cursor.word("the value of an option, in quotes if it is more than a word,");
    options.set(key.text, cursor.expand(value, /^(user_.*|password)$/i.test(key.text)));
  }
  return {
    moduleClass: moduleClass.text,
    kind: kindOf(moduleClass.text),
    flag,
    options,
    line: moduleClass.line,
  };
}

function kindOf(moduleClass: string): JaasEntry["kind"] {
  if (moduleClass === "org.apache.zookeeper.server.auth.DigestLoginModule") return "digest";
  return moduleClass.endsWith(".Krb5LoginModule") ? "kerberos" : "other";
}

class Cursor {
  readonly #tokens: readonly JaasToken[];
  readonly #fileName: string;
  readonly #properties: ReadonlyMap<string, string>;
  #at = 0;

  constructor(tokens: readonly JaasToken[], fileName: string, properties: ReadonlyMap<string, string>) {
    this.#tokens = tokens;
    this.#fileName = fileName;
    this.#properties = properties;
  }

  get atEnd(): boolean {
    return this.#tokens[this.#at].kind === "end";
  }

  takes(symbol: string): boolean {
    const token = this.#tokens[this.#at];
    const found = token.kind === "symbol" && token.text === symbol;
    if (found) this.#at++;
    return found;
  }

  symbol(symbol: string, place: string): void {
    if (!this.takes(symbol)) throw this.error(this.#tokens[this.#at], `\`${symbol}\` ${place}`);
  }

  word(what: string): JaasToken {
    const token = this.#tokens[this.#at];
    if (token.kind !== "word") throw this.error(token, what);
    this.#at++;
    return token;
  }

  /**
   * Expands properties like the JDK's PropertyExpander. `${/}` expands to a slash. `${{...}}` and an
   * unterminated `${` are left unchanged.
   */
  expand(token: JaasToken, isSecret: boolean): string {
    return token.text.replace(/\$\{(?:\{[^]*?\}\}|([^{}][^}]*|)\})/g, (all, name: string | undefined) => {
      if (name === undefined) return all;
      const value = name === "/" ? "/" : this.#properties.get(name);
      // The value may contain a password, which must not appear in the message. A dotted name is assumed to
      // be a property name and is safe to show.
      if (value === undefined) {
        const shown = isSecret && !/^\w+(\.\w+)+$/.test(name) ? "…" : name;
        throw new ZabraError(
          `${this.#fileName}:${token.line}: found \${${shown}}, which is no known Java property`,
          "write its value instead",
        );
      }
      return value;
    });
  }

  /**
   * Creates the error for an unexpected token. The message never includes words from the file: if a quote or
   * symbol is missing, any word could be part of a password.
   */
  error(token: JaasToken, wanted: string): ZabraError {
    const found = { end: "the end of the file", word: "a word", symbol: `"${token.text}"` }[token.kind];
    return new ZabraError(
      `${this.#fileName}:${token.line}: found ${found}, but wanted ${wanted.replace(/,$/, "")}`,
    );
  }
}

/**
 * A token of a login configuration. `line` is the 1-based line number on which it starts. The last token has
 * the kind "end".
 */
export interface JaasToken {
  readonly kind: "word" | "symbol" | "end";
  /** The token's text, with quotes removed and escapes resolved. */
  readonly text: string;
  readonly line: number;
}

const escapes: Readonly<Record<string, string>> = {
  n: "\n",
  r: "\r",
  t: "\t",
  b: "\b",
  f: "\f",
  a: "\x07",
  v: "\v",
};

// Sticky patterns, which are tried in this order at each position.
const blank = /(?:\s|\/\/[^\n\r]*|\/\*[^]*?\*\/|#[^\n\r]*)+/y;
const symbol = /[{};=]/y;
const quoted = /"(?:[^"\\\n\r]|\\[^\n\r])*"|'(?:[^'\\\n\r]|\\[^\n\r])*'/y;
const word = /(?:[^\s{};="'/#]|\/(?![/*]))+/y;

/**
 * Splits a file into words, quoted strings (returned as words) and the symbols `{ } ; =`. Skips `//`, `#` and
 * block comments. Throws a ZabraError for an unterminated quote or block comment.
 */
export function readJaasTokens(text: string, fileName: string): JaasToken[] {
  const tokens: JaasToken[] = [];
  let at = text.startsWith("\ufeff") ? 1 : 0;
  let line = 1;
  const match = (pattern: RegExp): string | null => {
    pattern.lastIndex = at;
    return pattern.exec(text)?.[0] ?? null;
  };
  while (at < text.length) {
    let found = match(blank);
    if (found === null) {
      found = match(symbol);
      if (found !== null) tokens.push({ kind: "symbol", text: found, line });
    }
    if (found === null) {
      found = match(quoted);
      if (found !== null) tokens.push({ kind: "word", text: unescape(found.slice(1, -1)), line });
    }
    if (found === null) {
      found = match(word);
      if (found !== null) tokens.push({ kind: "word", text: found, line });
    }
    if (found === null) {
      const what = text.startsWith("/*", at)
        ? "a comment without an end; close it by `*/`"
        : `a quote (${text[at]}) without an end on its line; close it there`;
      throw new ZabraError(`${fileName}:${line}: found ${what}`);
    }
    at += found.length;
    line += found.split("\n").length - 1;
  }
  tokens.push({ kind: "end", text: "", line });
  return tokens;
}

/**
 * Resolves escapes like java.io.StreamTokenizer. Certain letters produce control characters, and up to three
 * octal digits produce a character code. Any other escaped character is taken literally.
 */
function unescape(text: string): string {
  return text.replace(/\\([0-3][0-7]{0,2}|[4-7][0-7]?|[^])/g, (_all, code: string) =>
    /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (escapes[code] ?? code),
  );
}
