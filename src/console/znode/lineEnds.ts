/** Returns a text as a field of a page holds it: with `\n` at the end of each line. */
export function fieldText(text: string): string {
  return text.replaceAll("\r\n", "\n");
}

/**
 * Returns a text after a change in a field. Lines that were there keep their ends, and new ones get `newEnd`.
 */
export function changedText(before: string, field: string, newEnd: "\n" | "\r\n"): string {
  let start = 0;
  let from = 0;
  for (; start < before.length && from < field.length; start++, from++) {
    if (before.startsWith("\r\n", start)) start += 1;
    if (before[start] !== field[from]) break;
  }
  if (before[start - 1] === "\r") start -= 1;
  let end = before.length;
  let to = field.length;
  while (end > start && to > from && before[end - 1] === field[to - 1]) {
    end -= before[end - 1] === "\n" && end - 2 >= start && before[end - 2] === "\r" ? 2 : 1;
    to -= 1;
  }
  return before.slice(0, start) + field.slice(from, to).replaceAll("\n", newEnd) + before.slice(end);
}

/** Returns how the first line of a text in UTF-8 ends. */
export function firstLineEnd(bytes: Uint8Array): "\n" | "\r\n" {
  return bytes[bytes.indexOf(0x0a) - 1] === 0x0d ? "\r\n" : "\n";
}
