import { decodeJvmUtf8, encodeCodeUnits } from "./jvmUtf8.ts";

declare const TextDecoder: new (
  encoding: "utf-8",
  options: { ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

/**
 * Strings of up to this many bytes are built one character at a time. That allocates an object per character,
 * which would block the page for a large znode.
 */
const maxShortBytes = 1024;

/** Browser replacement for Node's `Buffer`, with the same string methods. */
class BrowserBytes extends Uint8Array<ArrayBufferLike> {
  utf8Slice(start: number, end: number): string {
    if (end - start <= maxShortBytes) return decodeJvmUtf8(this, start, end);
    // Copy the bytes, because browsers refuse to decode shared or resizable memory.
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(this.slice(start, end));
  }

  latin1Slice(start: number, end: number): string {
    let text = "";
    let i = start;
    for (; end - i > maxShortBytes; i += maxShortBytes)
      text += Reflect.apply(String.fromCharCode, null, this.subarray(i, i + maxShortBytes));
    for (; i < end; i++) text += String.fromCharCode(this[i]);
    return text;
  }

  utf8Write(text: string, offset: number): number {
    return encodeCodeUnits(this, text, offset);
  }
}

/** The subset of Node's `Buffer` API that `strings.ts` needs. */
export const browserBuffer = {
  allocUnsafeSlow: (size: number): BrowserBytes => new BrowserBytes(new ArrayBuffer(size)),
  from: (bytes: ArrayBufferLike, offset: number, length: number): BrowserBytes =>
    new BrowserBytes(bytes, offset, length),
};
