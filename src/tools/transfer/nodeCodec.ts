import type { ByteCodec } from "../../core/changes/lineForm.ts";

/** Bytes and text for the lines of an export, by the means of Node. */
export const nodeCodec: ByteCodec = {
  utf8: (text) => Buffer.from(text),
  toBase64: (bytes) => Buffer.from(bytes).toString("base64"),
  fromBase64: (text) => Buffer.from(text, "base64"),
};
