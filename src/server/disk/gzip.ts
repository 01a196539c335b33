import { createGunzip, createGzip, type Gunzip, type Gzip } from "node:zlib";
import type { Inflater } from "../../core/storage/snapshotReader.ts";
import type { Deflater } from "../../core/storage/snapshotWriter.ts";

/**
 * Adapts a gzip stream to the storage layer's interface: accepts bytes and returns whatever output is ready.
 */
class GzipStreamAdapter implements Deflater, Inflater {
  readonly #stream: Gzip | Gunzip;
  #chunks: Uint8Array[] = [];
  #pushedBytes = 0;
  #error: Error | null = null;

  constructor(stream: Gzip | Gunzip) {
    this.#stream = stream;
    stream.on("data", (chunk: Uint8Array) => this.#chunks.push(chunk));
    stream.on("error", (error: Error) => (this.#error = error));
  }

  async push(bytes: Uint8Array): Promise<Uint8Array> {
    // Copy the bytes, because the caller may reuse its buffer before zlib is done with it. `Buffer.slice`
    // would not copy.
    const copy = new Uint8Array(bytes);
    this.#pushedBytes += copy.length;
    await new Promise<void>((resolve) => {
      // zlib never calls the write callback if the input is corrupt.
      const onSettled = (): void => {
        this.#stream.off("error", onSettled);
        resolve();
      };
      this.#stream.on("error", onSettled);
      this.#stream.write(copy, onSettled);
    });
    return this.#takeOutput();
  }

  async end(): Promise<Uint8Array> {
    await new Promise<void>((resolve) => {
      this.#stream.once("end", resolve);
      this.#stream.once("error", () => resolve());
      // If the gzip data was followed by zero padding, the stream has already ended.
      if (this.#error !== null || this.#stream.readableEnded) resolve();
      this.#stream.end();
    });
    // Node silently ignores trailing data after a gzip stream.
    if (this.#error === null && this.#stream.bytesWritten < this.#pushedBytes)
      throw new Error("unexpected trailing data after the gzip stream");
    return this.#takeOutput();
  }

  #takeOutput(): Uint8Array {
    if (this.#error !== null) throw this.#error;
    const chunks = this.#chunks;
    this.#chunks = [];
    return Buffer.concat(chunks);
  }
}

export function createGzipDeflater(): Deflater {
  return new GzipStreamAdapter(createGzip());
}

export function createGzipInflater(): Inflater {
  return new GzipStreamAdapter(createGunzip());
}
