/**
 * Matches characters that end a line, or that nobody sees although they change how the text around them
 * looks: control characters, line separators, marks for the direction of text, and marks without a width. A
 * half of a surrogate pair matches as well.
 */
const misleading = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Default_Ignorable_Code_Point}]/gu;

/** Matches a text that needs no closer look. Most texts do. */
const plain = /^[ -~]*$/;

const shortEscapes: Readonly<Record<string, string>> = { "\t": "\\t", "\n": "\\n", "\r": "\\r" };

/**
 * Returns a text as it can stand in a log, a page or a terminal. Characters that could hide or reorder a part
 * of the text, or end the line, become escapes such as `\n` and `\u202e`. In a JSON text, the escapes stand
 * for the same characters as before. DIFFERS: Apache writes such text as it is.
 *
 * @param kept Characters that stay as they are, such as a tab between fields.
 */
export function visibleText(text: string, kept = ""): string {
  if (plain.test(text)) return text;
  return text.replace(misleading, (found) =>
    kept.includes(found) ? found : (shortEscapes[found] ?? unitEscapes(found)),
  );
}

/** Returns each UTF-16 unit of a text as an escape such as `\u202e`. */
export function unitEscapes(found: string): string {
  let escapes = "";
  for (let i = 0; i < found.length; i++) escapes += `\\u${found.charCodeAt(i).toString(16).padStart(4, "0")}`;
  return escapes;
}
