import type { ByteCodec } from "../../client/subtree/jsonLinesFormat.ts";

/** The Node.js implementation of the byte and text conversions for export lines. */
export const nodeCodec: ByteCodec = {
  encodeUtf8: (text) => Buffer.from(text),
  toBase64: (bytes) => Buffer.from(bytes).toString("base64"),
  fromBase64: (text) => Buffer.from(text, "base64"),
};
