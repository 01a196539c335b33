/**
 * Equivalent to Java's String.trim: removes all characters up to U+0020 from both ends. Uses a loop because
 * an end-anchored regular expression takes quadratic time on interior spaces.
 */
export function javaTrim(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && text.charCodeAt(start) <= 0x20) start++;
  while (end > start && text.charCodeAt(end - 1) <= 0x20) end--;
  return text.slice(start, end);
}
