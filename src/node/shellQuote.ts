/** Quotes a shell argument if necessary. Used for commands suggested in error messages. */
export function quoteShellArg(arg: string): string {
  return /^[\w@%+=:,./-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", `'\\''`)}'`;
}

/**
 * Splits text into arguments as a shell does: whitespace separates arguments, except inside quotes. A
 * backslash escapes whitespace, a quote or another backslash. Otherwise it is literal, as in an unquoted
 * variable expansion.
 */
export function splitShellArgs(text: string): string[] {
  const args: string[] = [];
  for (const [rawArg] of text.matchAll(/(?:\\[\s\S]|'[^']*'|"(?:\\[\s\S]|[^"\\])*"|[^\s])+/g)) {
    const arg = rawArg.replace(
      /\\([\s'"\\])|'([^']*)'|"((?:\\[\s\S]|[^"\\])*)"/g,
      (_, escaped, singleQuoted, doubleQuoted) => {
        if (typeof escaped === "string") return escaped;
        if (typeof singleQuoted === "string") return singleQuoted;
        return String(doubleQuoted).replace(/\\(["\\])/g, "$1");
      },
    );
    args.push(arg);
  }
  return args;
}
