import { errorText } from "../../core/thrown.ts";
import { visibleText } from "../../core/visibleText.ts";
import { isJson, lineLayoutOf, writeJson } from "./jsonText.ts";
import { fieldText } from "./lineEnds.ts";
import { rasterImageOf } from "./rasterImage.ts";
import { hasMoreLines } from "./textParts.ts";

/** Ways to look at the data of a znode. */
export type DataForm = "text" | "json" | "hex" | "image";

/** Hexadecimal text is five times as long as the data, so it shows so many bytes at most. */
export const hexBytesMax = 65_536;
const bytesPerLine = 16;
/** A field takes some 20 µs for each line, whenever it is drawn or changed. */
const fieldLinesMax = 50_000;
/** JSON with more lines is changed as it is written, which mostly is one line. */
const jsonLinesMax = 5000;

/** Returns the data as text, or null if they are no UTF-8. */
function textOf(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** Returns the forms in which data can be shown. The first one suits them best. */
export function formsOf(bytes: Uint8Array): DataForm[] {
  if (rasterImageOf(bytes) !== null) return ["image", "hex"];
  const text = textOf(bytes);
  if (text === "") return ["text"];
  if (text === null) return ["hex"];
  if (isJson(text)) return ["json", "text", "hex"];
  // Bytes below the space are rare in a text, and usual in numbers.
  // oxlint-disable-next-line no-control-regex
  return /[\0-\x08\x0e-\x1f]/.test(text) ? ["hex", "text"] : ["text", "hex"];
}

/** Data as a reader sees them. */
export interface ShownData {
  readonly text: string;
  /** Whether characters that nobody sees are written as escapes such as `\u202e`. */
  readonly hasEscapes: boolean;
}

export function shownData(bytes: Uint8Array, form: DataForm): ShownData {
  const written = form === "text" || form === "json" ? textOf(bytes) : null;
  if (written === null) return { text: hexDump(bytes.subarray(0, hexBytesMax)), hasEscapes: false };
  const lines = fieldText(form === "json" && isJson(written) ? writeJson(written, "lines") : written);
  const text = /^[\n\t -~]*$/.test(lines) ? lines : visibleText(lines, "\n\t");
  return { text, hasEscapes: text !== lines };
}

/** Returns lines of an offset, 16 bytes, and the ASCII characters among them. */
function hexDump(bytes: Uint8Array): string {
  const lines = splitLines(bytes).map((line, i) => {
    const letters = String.fromCharCode(...line).replace(/[^ -~]/g, "·");
    return `${(i * bytesPerLine).toString(16).padStart(6, "0")}  ${hexOf(line).padEnd(3 * bytesPerLine)} ${letters}`;
  });
  return lines.join("\n");
}

function splitLines(bytes: Uint8Array): Uint8Array[] {
  const length = Math.ceil(bytes.length / bytesPerLine);
  return Array.from({ length }, (_, i) => bytes.subarray(i * bytesPerLine, (i + 1) * bytesPerLine));
}

function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

/** Returns why data cannot be changed in this form, for the reader, or null if they can. */
export function editRefusal(bytes: Uint8Array, form: DataForm): string | null {
  if (form === "image") return "To edit an image, switch to Hex.";
  if (form === "hex") return bytes.length <= hexBytesMax ? null : "Hex editing is limited to 65.5 KB.";
  const text = textOf(bytes) ?? "";
  if (/\r(?!\n)/.test(text)) return "Some lines end with \\r alone. To edit this data, switch to Hex.";
  if (hasMoreLines(text, fieldLinesMax))
    return `The editor supports up to ${fieldLinesMax.toLocaleString("en")} lines.`;
  return null;
}

/** Returns data as somebody can change them in a field for text, or null if `editRefusal` has a reason. */
export function editableData(bytes: Uint8Array, form: DataForm): string | null {
  if (editRefusal(bytes, form) !== null) return null;
  if (form === "hex") return splitLines(bytes).map(hexOf).join("\n");
  const text = textOf(bytes) ?? "";
  // A single line can be written as it was. Whoever has chosen other lines and spaces keeps them.
  if (form !== "json" || lineLayoutOf(text.trim()) === null) return text;
  const lines = writeJson(text, "lines");
  return hasMoreLines(lines, jsonLinesMax) ? text : lines;
}

/**
 * Returns the data that a changed text stands for. JSON that was a single line is one again, with the same
 * space. Throws an Error for the reader if the text does not fit the form.
 */
export function dataOfText(edited: string, form: DataForm, before: Uint8Array): Uint8Array {
  if (form === "hex") return bytesOfHex(edited);
  if (form !== "json") return new TextEncoder().encode(edited);
  if (!isJson(edited)) throw new Error(`Invalid JSON: ${jsonFault(edited)}`);
  const former = textOf(before) ?? "";
  const line = former.trim();
  const layout = lineLayoutOf(line);
  return new TextEncoder().encode(
    layout === null ? edited : former.replace(line, () => writeJson(edited, layout)),
  );
}

function bytesOfHex(text: string): Uint8Array {
  const digits = text.replace(/\s+/g, "");
  const odd = /[^\da-f]/i.exec(digits);
  if (odd !== null) throw new Error(`“${visibleText(odd[0])}” is not a hexadecimal digit`);
  if (digits.length % 2 === 1) throw new Error("Each byte needs two hexadecimal digits");
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

function jsonFault(text: string): string {
  try {
    JSON.parse(text);
    return "expected an object or an array";
  } catch (error) {
    return errorText(error);
  }
}
