import { errorText } from "../thrown.ts";
import { snappyHeader, snappyUncompress } from "./snappy.ts";
import { SnapshotError } from "./snapshotError.ts";
import { compressionOf, snapshotStartBytes, startFault } from "./snapshotHeader.ts";

/** Returns the next chunk of a stream, or null at the end. A chunk is valid until the next call. */
export type Pieces = () => Promise<Uint8Array | null>;

/** A gzip decompressor, provided by the server's I/O layer. `push` throws if the input is not valid gzip. */
export interface Inflater {
  push(bytes: Uint8Array): Promise<Uint8Array>;
  /** Throws if the gzip stream is truncated or has trailing data. */
  end(): Promise<Uint8Array>;
}

/** Maximum block size in a snappy-java stream. */
const blockBytesMax = 64 * 1024 * 1024;

/** The uncompressed content of a snapshot. */
export interface Unpacked {
  readonly next: Pieces;
  readonly isCompressed: boolean;
}

/**
 * Decompresses a snapshot, detecting the compression from its first bytes. Throws SnapshotError if the input
 * is not a snapshot.
 */
export async function unpackSnapshot(next: Pieces, inflater: () => Inflater): Promise<Unpacked> {
  const stream = new PieceReader(next);
  const compression = compressionOf(await stream.peek(snapshotStartBytes));
  if (compression === "none") return { next: await checked(stream), isCompressed: false };
  const plain = compression === "gz" ? inflated(stream.next, inflater()) : snappyPieces(stream);
  return { next: await checked(new PieceReader(plain)), isCompressed: true };
}

async function checked(stream: PieceReader): Promise<Pieces> {
  const fault = startFault(await stream.peek(snapshotStartBytes));
  if (fault !== null) throw new SnapshotError(fault);
  return stream.next;
}

/** Buffers a stream of chunks so that callers can read an exact number of bytes. */
class PieceReader {
  readonly #source: Pieces;
  /** Bytes read from the source but not yet consumed. They are copied because chunks are short-lived. */
  #held: Uint8Array = new Uint8Array(0);

  constructor(source: Pieces) {
    this.#source = source;
  }

  /** Returns the next `count` bytes without consuming them, or fewer at the end of the stream. */
  async peek(count: number): Promise<Uint8Array> {
    let held = this.#held;
    let length = held.length;
    while (length < count) {
      const piece = await this.#source();
      if (piece === null) break;
      if (held.length < length + piece.length) {
        const larger = new Uint8Array(Math.max(2 * length, length + piece.length));
        larger.set(held.subarray(0, length));
        held = larger;
      }
      held.set(piece, length);
      length += piece.length;
    }
    this.#held = held.subarray(0, length);
    return this.#held.subarray(0, count);
  }

  async take(count: number): Promise<Uint8Array> {
    const bytes = await this.peek(count);
    this.#held = this.#held.subarray(bytes.length);
    return bytes;
  }

  /** Consumes the next chunk, of any length. Defined as a field so that it can be passed as a callback. */
  readonly next: Pieces = async () => {
    const held = this.#held;
    if (held.length === 0) return this.#source();
    this.#held = new Uint8Array(0);
    return held;
  };
}

/** Decompresses the chunks of a gzip stream. */
function inflated(raw: Pieces, inflater: Inflater): Pieces {
  let ended = false;
  return async () => {
    while (!ended) {
      const chunk = await raw();
      const bytes = await inflate(inflater, chunk);
      if (chunk === null) ended = true;
      if (bytes.length > 0) return bytes;
    }
    return null;
  };
}

/** Treats any gzip error as file corruption. */
async function inflate(inflater: Inflater, chunk: Uint8Array | null): Promise<Uint8Array> {
  try {
    return chunk === null ? await inflater.end() : await inflater.push(chunk);
  } catch (error) {
    throw new SnapshotError(`it cannot be unpacked with gzip: ${errorText(error)}`);
  }
}

/** Decompresses a snappy-java stream, in which each block is an int32 length followed by raw Snappy data. */
function snappyPieces(stream: PieceReader): Pieces {
  let isBegun = false;
  return async () => {
    if (!isBegun) await stream.take(snappyHeader.length);
    isBegun = true;
    const head = await stream.take(4);
    if (head.length === 0) return null;
    const length = head.length < 4 ? 0 : new DataView(head.buffer, head.byteOffset).getInt32(0);
    if (length <= 0 || length > blockBytesMax) throw new SnapshotError("it has a bad snappy block length");
    const block = await stream.take(length);
    if (block.length < length) throw new SnapshotError("it ends early, within a snappy block");
    return snappyUncompress(block, blockBytesMax);
  };
}
