/**
 * Returns what an error shows instead of a long or multi-line argument, which may be a misplaced secret such
 * as a private key, or instead of a URL with a password. Returns undefined for an argument that the error may
 * repeat.
 */
export function redactArgument(text: string, maxLength = 40): string | undefined {
  if (/[\r\n]/.test(text)) return "(multi-line text, not shown)";
  if (text.length > maxLength) return "(long text, not shown)";
  const redactedText = redactCredentials(text);
  return redactedText === text ? undefined : redactedText;
}

/** Hides everything that may be the password of a URL, even if the scheme is missing or mistyped. */
export function redactCredentials(text: string): string {
  const end = text.lastIndexOf("@");
  // An absolute or relative path is not a URL.
  const isUrl = end >= 0 && !/^([./\\]|[a-z]:\\)/i.test(text) && text.slice(0, end).includes(":");
  return isUrl ? `***${text.slice(end)}` : text;
}

/** Like `redactArgument`, for the path of a file or znode, which is often longer. */
export function redactPath(text: string): string | undefined {
  return redactArgument(text, 255);
}
