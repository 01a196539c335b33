import { ZabraError, type MessageParts } from "../../../util/zabraError.ts";

/** The control flags of a login module, spelled as in the Java documentation. */
const jaasFlags = ["required", "requisite", "sufficient", "optional"] as const;
type JaasFlag = (typeof jaasFlags)[number];

/** An entry `<module class> <flag> <option>=<value> ... ;`. */
export interface JaasEntry {
  readonly moduleClass: string;
  /** The type of login module: DigestLoginModule, Krb5LoginModule, or any other class. */
  readonly kind: "digest" | "kerberos" | "other";
  readonly flag: JaasFlag;
  readonly options: ReadonlyMap<string, string>;
  /** The 1-based line number on which the entry starts. */
  readonly line: number;
}

/** A login configuration: entries by section name. An empty file has no sections. */
interface JaasFile {
  readonly fileName: string;
  readonly sections: ReadonlyMap<string, readonly JaasEntry[]>;
}

/**
 * Parses a JAAS login configuration file (java.security.auth.login.config). `${name}` in an option value
 * refers to a Java property and is looked up in `properties`. A section without entries is treated as
 * missing. Throws a ZabraError on a syntax error or an unknown property. Unlike the JDK, this parser also
 * accepts `#` comments, single quotes and unquoted numbers.
 */
export function parseJaas(
  text: string,
  fileName: string,
  properties: ReadonlyMap<string, string> = new Map(),
): JaasFile {
  const cursor = new TokenCursor(tokenizeJaas(text, fileName), fileName, properties);
  const sections = new Map<string, readonly JaasEntry[]>();
  while (!cursor.isAtEnd) {
    const name = cursor.expectWord("a section name");
    if (sections.has(name.text))
      throw cursor.createError(name, `a unique section name; merge the two ${name.text} sections`);
    cursor.expectSymbol("{", "after the section name");
    const entries: JaasEntry[] = [];
    while (!cursor.acceptSymbol("}")) entries.push(parseEntry(cursor));
    cursor.expectSymbol(";", "after the section's closing `}`");
    if (entries.length > 0) sections.set(name.text, entries);
  }
  return { fileName, sections };
}

/**
 * Returns a map from user name to password, built from a section's `user_<name>="<password>"` options. As in
 * ZooKeeper's callback handler, any login module may define users. Kerberos modules are skipped.
 */
export function getDigestPasswords(entries: readonly JaasEntry[]): ReadonlyMap<string, string> {
  const passwords = new Map<string, string>();
  for (const { kind, options } of entries) {
    if (kind === "kerberos") continue;
    for (const [name, value] of options) {
      if (name.startsWith("user_")) passwords.set(name.slice("user_".length), value);
    }
  }
  return passwords;
}

function parseEntry(cursor: TokenCursor): JaasEntry {
  const moduleToken = cursor.expectWord("a login module class or `}`");
  const flagToken = cursor.expectWord(
    `a control flag, one of ${jaasFlags.join(", ")} (\`;\` is only allowed after the last option)`,
  );
  const flag = jaasFlags.find((candidate) => candidate === flagToken.text.toLowerCase());
  if (flag === undefined)
    throw cursor.createError(flagToken, `a control flag, one of ${jaasFlags.join(", ")}`);
  const options = new Map<string, string>();
  while (!cursor.acceptSymbol(";")) {
    const key = cursor.expectWord("an option, or `;` after the last option");
    cursor.expectSymbol("=", "after the option name; values with more than one word must be quoted");
    const value = cursor.expectWord("an option value (quoted if it has more than one word)");
    options.set(key.text, cursor.expandProperties(value, /^(user_.*|password)$/i.test(key.text)));
  }
  return {
    moduleClass: moduleToken.text,
    kind: getModuleKind(moduleToken.text),
    flag,
    options,
    line: moduleToken.line,
  };
}

function getModuleKind(moduleClass: string): JaasEntry["kind"] {
  if (moduleClass === "org.apache.zookeeper.server.auth.DigestLoginModule") return "digest";
  return moduleClass.endsWith(".Krb5LoginModule") ? "kerberos" : "other";
}

class TokenCursor {
  readonly #tokens: readonly JaasToken[];
  readonly #fileName: string;
  readonly #properties: ReadonlyMap<string, string>;
  #position = 0;

  constructor(tokens: readonly JaasToken[], fileName: string, properties: ReadonlyMap<string, string>) {
    this.#tokens = tokens;
    this.#fileName = fileName;
    this.#properties = properties;
  }

  get isAtEnd(): boolean {
    return this.#tokens[this.#position].kind === "end";
  }

  acceptSymbol(symbol: string): boolean {
    const token = this.#tokens[this.#position];
    const isMatch = token.kind === "symbol" && token.text === symbol;
    if (isMatch) this.#position++;
    return isMatch;
  }

  expectSymbol(symbol: string, context: string): void {
    if (!this.acceptSymbol(symbol))
      throw this.createError(this.#tokens[this.#position], `\`${symbol}\` ${context}`);
  }

  expectWord(expected: string): JaasToken {
    const token = this.#tokens[this.#position];
    if (token.kind !== "word") throw this.createError(token, expected);
    if (token.text.includes("\ufffd"))
      throw new ZabraError(
        `${this.#fileName}:${token.line}: found bytes that are not valid UTF-8`,
        "save the file as UTF-8",
      );
    this.#position++;
    return token;
  }

  /**
   * Expands properties like the JDK's PropertyExpander. `${/}` expands to a slash. `${{...}}` and an
   * unterminated `${` are left unchanged.
   */
  expandProperties(token: JaasToken, isSecret: boolean): string {
    return token.text.replace(/\$\{(?:\{[^]*?\}\}|([^{}][^}]*|)\})/g, (match, name: string | undefined) => {
      if (name === undefined) return match;
      const value = name === "/" ? "/" : this.#properties.get(name);
      // In a password, the text inside `${...}` may be secret, so show it only if it looks like a property
      // name (`a.b`).
      if (value === undefined) {
        const displayName = isSecret && !/^\w+(\.\w+)+$/.test(name) ? "…" : name;
        throw new ZabraError(
          `${this.#fileName}:${token.line}: unknown Java property \${${displayName}}`,
          "replace the property reference with its value",
        );
      }
      return value;
    });
  }

  /**
   * Creates the error for an unexpected token. The message never quotes a word token, because after a missing
   * quote or symbol, any word could be part of a password.
   */
  createError(token: JaasToken, expected: string): ZabraError {
    const actualDescription = { end: "the end of the file", word: "a word", symbol: `"${token.text}"` }[
      token.kind
    ];
    return new ZabraError(
      `${this.#fileName}:${token.line}: found ${actualDescription}, but expected ${expected}`,
    );
  }
}

/**
 * A token of a login configuration. `line` is the 1-based line number on which it starts. The last token has
 * the kind "end".
 */
interface JaasToken {
  readonly kind: "word" | "symbol" | "end";
  /** The token's text, with quotes removed and escapes resolved. */
  readonly text: string;
  readonly line: number;
}

const charByEscape: Readonly<Record<string, string>> = {
  n: "\n",
  r: "\r",
  t: "\t",
  b: "\b",
  f: "\f",
  a: "\x07",
  v: "\v",
};

// Sticky patterns, which are tried in this order at each position.
const whitespacePattern = /(?:\s|\/\/[^\n\r]*|\/\*[^]*?\*\/|#[^\n\r]*)+/y;
const symbolPattern = /[{};=]/y;
const quotedStringPattern = /"(?:[^"\\\n\r]|\\[^\n\r])*"|'(?:[^'\\\n\r]|\\[^\n\r])*'/y;
const wordPattern = /(?:[^\s{};="'/#]|\/(?![/*]))+/y;

/**
 * Splits a file into words, quoted strings (returned as words) and the symbols `{ } ; =`. Skips `//`, `#` and
 * block comments. Throws a ZabraError for an unterminated quote or block comment.
 */
function tokenizeJaas(text: string, fileName: string): JaasToken[] {
  const tokens: JaasToken[] = [];
  let offset = 0;
  let line = 1;
  const matchAt = (pattern: RegExp): string | null => {
    pattern.lastIndex = offset;
    return pattern.exec(text)?.[0] ?? null;
  };
  while (offset < text.length) {
    let lexeme = matchAt(whitespacePattern);
    if (lexeme === null) {
      lexeme = matchAt(symbolPattern);
      if (lexeme !== null) tokens.push({ kind: "symbol", text: lexeme, line });
    }
    if (lexeme === null) {
      lexeme = matchAt(quotedStringPattern);
      if (lexeme !== null) tokens.push({ kind: "word", text: resolveEscapes(lexeme.slice(1, -1)), line });
    }
    if (lexeme === null) {
      lexeme = matchAt(wordPattern);
      // Otherwise, the quotes would silently become part of a password.
      if (/^[\u2018-\u201f\u00ab\u00bb]/.test(lexeme ?? ""))
        throw new ZabraError(`${fileName}:${line}: found a typographic quote`, 'use " instead');
      if (lexeme !== null) tokens.push({ kind: "word", text: lexeme, line });
    }
    if (lexeme === null) {
      const problem = text.startsWith("/*", offset)
        ? "an unterminated comment; close it with `*/`"
        : `an unterminated quote (${text[offset]}); close it on the same line`;
      throw new ZabraError(`${fileName}:${line}: found ${problem}`);
    }
    offset += lexeme.length;
    line += lexeme.split("\n").length - 1;
  }
  tokens.push({ kind: "end", text: "", line });
  return tokens;
}

/**
 * Resolves backslash escapes like java.io.StreamTokenizer: control characters such as `\t`, and octal codes
 * of up to three digits. Any other escaped character is taken literally.
 */
function resolveEscapes(text: string): string {
  return text.replace(/\\([0-3][0-7]{0,2}|[4-7][0-7]?|[^])/g, (_match, code: string) =>
    /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (charByEscape[code] ?? code),
  );
}

/** The login options of a Krb5LoginModule entry in a JAAS section. */
export interface Krb5LoginOptions {
  /** Null if the principal comes from the ticket cache. */
  readonly principal: string | null;
  /** True if the principal authenticates with a keytab (useKeyTab). */
  readonly useKeyTab: boolean;
  /** Path of the keytab, or null for the system default. */
  readonly keyTab: string | null;
  /** True if tickets are read from a ticket cache created by kinit (useTicketCache). */
  readonly useTicketCache: boolean;
  /** Path of the ticket cache, or null for the system default. */
  readonly ticketCache: string | null;
}

/**
 * Parses the options of a Krb5LoginModule entry. If they are inconsistent under Java's rules, returns an
 * error message and a suggested fix instead. `storeKey`, `isInitiator`, `doNotPrompt` and `refreshKrb5Config`
 * are ignored, because Zabra always behaves as if they were true.
 */
export function parseKrb5Options({ options }: JaasEntry): Krb5LoginOptions | MessageParts {
  const isEnabled = (name: string): boolean => options.get(name)?.toLowerCase() === "true";
  const getPath = (name: string): string | null =>
    options.get(name)?.replace(/^file:(\/\/(?=\/))?/i, "") ?? null;
  const loginOptions = {
    principal: options.get("principal") ?? null,
    useKeyTab: isEnabled("useKeyTab"),
    keyTab: getPath("keyTab"),
    useTicketCache: isEnabled("useTicketCache"),
    ticketCache: getPath("ticketCache"),
  };
  if (loginOptions.keyTab !== null && !loginOptions.useKeyTab)
    return ["keyTab has no effect without useKeyTab=true", "add useKeyTab=true"];
  if (loginOptions.ticketCache !== null && !loginOptions.useTicketCache)
    return ["ticketCache has no effect without useTicketCache=true", "add useTicketCache=true"];
  if (!loginOptions.useKeyTab && !loginOptions.useTicketCache)
    return ["no Kerberos credentials are configured", 'add useKeyTab=true and keyTab="<path>"'];
  if (loginOptions.useKeyTab && loginOptions.principal === null)
    return ["useKeyTab=true requires a principal", 'add principal="<service>/<host>@<realm>"'];
  return loginOptions;
}

/**
 * Like `parseKrb5Options`, but for a section that accepts incoming connections. Requires a keytab, which is
 * needed to verify the peers' tickets.
 */
export function parseKrb5ServiceOptions(entry: JaasEntry): Krb5LoginOptions | MessageParts {
  const loginOptions = parseKrb5Options(entry);
  if (!("principal" in loginOptions)) return loginOptions;
  if (!loginOptions.useKeyTab)
    return [
      "a keytab is required to accept Kerberos authentication",
      'add useKeyTab=true and keyTab="<path>"',
    ];
  if (!/^[^/@]+\/[^/@]+(@[^/@]+)?$/.test(loginOptions.principal ?? ""))
    return [
      `principal ${JSON.stringify(loginOptions.principal)} has no host component`,
      "use the format <service>/<host>@<realm>",
    ];
  return loginOptions;
}
