import { gunzipSync, gzipSync } from "node:zlib";
import type { Deflater } from "../../../src/core/storage/snapshotWriter.ts";
import type { Inflater } from "../../../src/core/storage/unpackSnapshot.ts";

/** Converts everything at the end, on this thread. The server's streams use the thread pool, whose timing no seed decides. */
function atEnd(convert: (bytes: Uint8Array) => Uint8Array): Deflater & Inflater {
  const chunks: Uint8Array[] = [];
  return {
    push: async (bytes) => {
      chunks.push(new Uint8Array(bytes));
      return new Uint8Array(0);
    },
    end: async () => convert(Buffer.concat(chunks)),
  };
}

export const deflater = (): Deflater => atEnd(gzipSync);
export const inflater = (): Inflater => atEnd(gunzipSync);
