const ESCAPES: Readonly<Record<string, string | undefined>> = { n: "\n", r: "\r", t: "\t", f: "\f" };

/**
 * Splits a `java` launcher argument file into options. Quotes preserve whitespace and are implicitly closed
 * at the end of the line. A backslash is an escape character only inside quotes, where it can also continue a
 * line.
 */
export function parseArgumentFile(text: string): string[] {
  const options = [""];
  let quote = "";
  for (let at = 0; at < text.length; at++) {
    let char = text[at];
    if ((quote === "" ? " \t\f\r\n#" : "\r\n").includes(char)) {
      if (char === "#") while (at < text.length && !"\r\n".includes(text[at])) at++;
      quote = "";
      options.push("");
    } else if (char === quote) quote = "";
    else if (quote === "" && "\"'".includes(char)) quote = char;
    else if (quote !== "" && char === "\\" && /[\r\n]/.test(text.charAt(at + 1))) {
      while (/\s/.test(text.charAt(at + 1))) at++;
    } else {
      if (quote !== "" && char === "\\") char = ESCAPES[text.charAt(++at)] ?? text.charAt(at);
      options[options.length - 1] += char;
    }
  }
  return options.filter((option) => option !== "");
}

/** Replaces `@file` and `-XX:VMOptionsFile=file` with the options in those files, as the JVM does. */
export function expandArgumentFiles(words: readonly string[], read: (file: string) => string): string[] {
  const expand = (list: readonly string[], reference: RegExp): string[] =>
    list.flatMap((word) => {
      const file = reference.exec(word)?.[1];
      return file === undefined ? [word] : parseArgumentFile(read(file));
    });
  return expand(expand(words, /^@([^@].*)/), /^-XX:VMOptionsFile=(.+)/);
}
