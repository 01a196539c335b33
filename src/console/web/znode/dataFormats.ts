import { getErrorMessage } from "../../../util/errorInspection.ts";
import { escapeInvisible } from "../../../util/escapeInvisible.ts";
import { detectSingleLineLayout, formatJson, formatJsonInChunks, isJson } from "../../../util/json.ts";
import { detectRasterImage } from "./rasterImage.ts";
import { exceedsLineCount, normalizeLineEndings } from "./textLines.ts";

/** The formats in which a znode's data can be displayed. */
export type DataFormat = "text" | "json" | "hex" | "image";

/** Maximum number of data bytes shown as a hex dump. A dump is five times as long as its data. */
export const maxHexBytes = 65_536;
const bytesPerLine = 16;
/** Maximum number of editable lines. A textarea takes about 20 µs per line on every render or edit. */
export const maxEditorLines = 50_000;
/** Maximum line count for pretty-printing JSON in the editor. Longer JSON keeps its original formatting. */
const maxPrettyJsonLines = 5000;

/** Decodes the data as text. Returns null if it is not valid UTF-8. */
function decodeUtf8(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** Returns the formats in which the data can be displayed, best match first. */
export function detectFormats(bytes: Uint8Array): DataFormat[] {
  if (detectRasterImage(bytes) !== null) return ["image", "hex"];
  const text = decodeUtf8(bytes);
  if (text === "") return ["text"];
  if (text === null) return ["hex"];
  if (isJson(text)) return ["json", "text", "hex"];
  // Control characters are rare in text but common in binary data.
  // oxlint-disable-next-line no-control-regex
  return /[\0-\x08\x0e-\x1f]/.test(text) ? ["hex", "text"] : ["text", "hex"];
}

/** Data formatted for display. */
export interface FormattedData {
  readonly text: string;
  /** Whether invisible characters were replaced with escapes such as `\u202e`. */
  readonly hasEscapes: boolean;
}

export function formatData(bytes: Uint8Array, format: DataFormat): FormattedData {
  const steps = formatDataInSteps(bytes, format);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** Like `formatData`, but yields wherever the caller may pause. */
export function* formatDataInSteps(
  bytes: Uint8Array,
  format: DataFormat,
): Generator<undefined, FormattedData> {
  const decodedText = format === "text" || format === "json" ? decodeUtf8(bytes) : null;
  if (decodedText === null) return { text: formatHexDump(bytes.subarray(0, maxHexBytes)), hasEscapes: false };
  const chunks =
    format === "json" && isJson(decodedText) ? formatJsonInChunks(decodedText, "lines") : [decodedText];
  let normalizedText = "";
  for (const chunk of chunks) {
    normalizedText += normalizeLineEndings(chunk);
    yield;
  }
  const text = /^[\n\t -~]*$/.test(normalizedText) ? normalizedText : escapeInvisible(normalizedText, "\n\t");
  return { text, hasEscapes: text !== normalizedText };
}

/** Formats a hex dump. Each line has an offset, 16 bytes, and their ASCII representation. */
function formatHexDump(bytes: Uint8Array): string {
  const lines = splitIntoHexRows(bytes).map((line, i) => {
    const ascii = String.fromCharCode(...line).replace(/[^ -~]/g, "·");
    return `${(i * bytesPerLine).toString(16).padStart(6, "0")}  ${formatHexBytes(line).padEnd(3 * bytesPerLine)} ${ascii}`;
  });
  return lines.join("\n");
}

function splitIntoHexRows(bytes: Uint8Array): Uint8Array[] {
  const rowCount = Math.ceil(bytes.length / bytesPerLine);
  return Array.from({ length: rowCount }, (_, i) => bytes.subarray(i * bytesPerLine, (i + 1) * bytesPerLine));
}

function formatHexBytes(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

/** Returns a user-facing reason that the data cannot be edited in this format, or null if it can. */
export function getReadOnlyReason(bytes: Uint8Array, format: DataFormat): string | null {
  if (format === "image") return "To edit an image, switch to Hex.";
  if (format === "hex") return bytes.length <= maxHexBytes ? null : "Hex editing is limited to 65.5 KB.";
  const text = decodeUtf8(bytes) ?? "";
  if (/\r(?!\n)/.test(text)) return "Some lines end with a bare \\r. To edit this data, switch to Hex.";
  if (exceedsLineCount(text, maxEditorLines))
    return `The editor supports up to ${maxEditorLines.toLocaleString("en")} lines.`;
  return null;
}

/** Returns the data as editable text, or null if the data cannot be edited in this format. */
export function toEditableText(bytes: Uint8Array, format: DataFormat): string | null {
  if (getReadOnlyReason(bytes, format) !== null) return null;
  if (format === "hex") return splitIntoHexRows(bytes).map(formatHexBytes).join("\n");
  const text = decodeUtf8(bytes) ?? "";
  // Pretty-print only single-line JSON, whose layout can be restored on save. Custom formatting is preserved.
  if (format !== "json" || detectSingleLineLayout(text.trim()) === null) return text;
  const prettyJson = formatJson(text, "lines");
  return exceedsLineCount(prettyJson, maxPrettyJsonLines) ? text : prettyJson;
}

/**
 * Converts edited text back to data. JSON that was a single line is saved as a single line with the same
 * spacing. Throws an Error with a user-facing message if the text is invalid for the format.
 */
export function parseEditedText(
  editedText: string,
  format: DataFormat,
  originalData: Uint8Array,
): Uint8Array {
  if (format === "hex") return parseHex(editedText);
  if (format !== "json") return new TextEncoder().encode(editedText);
  if (!isJson(editedText)) throw new Error(`Invalid JSON: ${describeJsonError(editedText)}`);
  const originalText = decodeUtf8(originalData) ?? "";
  const trimmedText = originalText.trim();
  const layout = detectSingleLineLayout(trimmedText);
  return new TextEncoder().encode(
    layout === null ? editedText : originalText.replace(trimmedText, () => formatJson(editedText, layout)),
  );
}

function parseHex(text: string): Uint8Array {
  const digits = text.replace(/\s+/g, "");
  const invalidChar = /[^\da-f]/i.exec(digits);
  if (invalidChar !== null)
    throw new Error(`“${escapeInvisible(invalidChar[0])}” is not a hexadecimal digit`);
  if (digits.length % 2 === 1) throw new Error("Each byte needs two hexadecimal digits");
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

function describeJsonError(text: string): string {
  try {
    JSON.parse(text);
    return "expected an object or an array";
  } catch (error) {
    return getErrorMessage(error);
  }
}
