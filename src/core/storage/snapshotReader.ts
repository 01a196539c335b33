import { adler32 } from "../../../protocol/checksums.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { vector } from "../../../protocol/jute/schema.ts";
import { allocateUninitialized } from "../../../protocol/jute/strings.ts";
import { ACL } from "../../../protocol/records/client.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { SnapshotError } from "./errors.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { SnappyError, snappyHeader, snappyUncompress } from "./snappy.ts";
import { detectCompression, findHeaderProblem, SnapshotNode, snapshotProbeBytes } from "./snapshotFormat.ts";
import type { SnapshotSink } from "./types.ts";

const readChunkBytes = 1024 * 1024;

/**
 * Reads a file sequentially in chunks, prefetching the next chunk while the caller processes the current one.
 */
export class PrefetchReader {
  readonly #file: ReadableFile;
  readonly #fileBytes: number;
  #position = 0;
  #buffer: Uint8Array;
  #spareBuffer: Uint8Array;
  #pendingRead: Promise<number> | null = null;

  constructor(file: ReadableFile, fileBytes: number) {
    this.#file = file;
    this.#fileBytes = fileBytes;
    this.#buffer = allocateUninitialized(Math.min(readChunkBytes, fileBytes));
    this.#spareBuffer = allocateUninitialized(this.#buffer.length);
  }

  /** Returns the next chunk, or null at the end of the file. The chunk is valid until the next call. */
  async next(): Promise<Uint8Array | null> {
    const bytesRead = await (this.#pendingRead ?? this.#read());
    this.#pendingRead = null;
    if (bytesRead === 0) return null;
    const chunk = this.#buffer.subarray(0, bytesRead);
    this.#position += bytesRead;
    [this.#buffer, this.#spareBuffer] = [this.#spareBuffer, this.#buffer];
    this.#pendingRead = this.#read();
    // Prevent an unhandled rejection if `next()` is never called again. If it is called, it still reports the
    // error.
    this.#pendingRead.catch(() => undefined);
    return chunk;
  }

  #read(): Promise<number> {
    const length = Math.min(this.#buffer.length, this.#fileBytes - this.#position);
    return length === 0 ? Promise.resolve(0) : this.#file.read(this.#buffer, length, this.#position);
  }

  /** Resolves when no read is in progress and the file can be closed safely. */
  async end(): Promise<void> {
    await this.#pendingRead?.catch(() => undefined);
  }
}

/** Returns the next chunk of a stream, or null at the end. A chunk is valid until the next call. */
export type ChunkSource = () => Promise<Uint8Array | null>;

/** A gzip decompressor, provided by the server's I/O layer. `push` throws if the input is not valid gzip. */
export interface Inflater {
  push(bytes: Uint8Array): Promise<Uint8Array>;
  /** Throws if the gzip stream is truncated or has trailing data. */
  end(): Promise<Uint8Array>;
}

/** Maximum block size in a snappy-java stream. */
const maxSnappyBlockBytes = 64 * 1024 * 1024;

/** The uncompressed content of a snapshot. */
interface DecompressedSnapshot {
  readonly next: ChunkSource;
  readonly isCompressed: boolean;
}

/**
 * Decompresses a snapshot, detecting the compression from its first bytes. Throws SnapshotError if the input
 * is not a snapshot.
 */
async function decompressSnapshot(
  next: ChunkSource,
  createInflater: () => Inflater,
): Promise<DecompressedSnapshot> {
  const stream = new ChunkReader(next);
  const compression = detectCompression(await stream.peek(snapshotProbeBytes));
  if (compression === "none") return { next: await validateHeader(stream), isCompressed: false };
  const decompressedSource =
    compression === "gz" ? createGzipSource(stream.next, createInflater()) : createSnappySource(stream);
  return { next: await validateHeader(new ChunkReader(decompressedSource)), isCompressed: true };
}

async function validateHeader(stream: ChunkReader): Promise<ChunkSource> {
  const problem = findHeaderProblem(await stream.peek(snapshotProbeBytes));
  if (problem !== null) throw new SnapshotError(problem);
  return stream.next;
}

/** Buffers a stream of chunks so that callers can read an exact number of bytes. */
class ChunkReader {
  readonly #source: ChunkSource;
  /**
   * Bytes read from the source but not yet consumed. They are copied because the source reuses its chunks.
   */
  #buffer: Uint8Array = new Uint8Array(0);

  constructor(source: ChunkSource) {
    this.#source = source;
  }

  /** Returns the next `count` bytes without consuming them, or fewer at the end of the stream. */
  async peek(count: number): Promise<Uint8Array> {
    let buffer = this.#buffer;
    let length = buffer.length;
    while (length < count) {
      const chunk = await this.#source();
      if (chunk === null) break;
      if (buffer.length < length + chunk.length) {
        const newBuffer = new Uint8Array(Math.max(2 * length, length + chunk.length));
        newBuffer.set(buffer.subarray(0, length));
        buffer = newBuffer;
      }
      buffer.set(chunk, length);
      length += chunk.length;
    }
    this.#buffer = buffer.subarray(0, length);
    return this.#buffer.subarray(0, count);
  }

  async read(count: number): Promise<Uint8Array> {
    const bytes = await this.peek(count);
    this.#buffer = this.#buffer.subarray(bytes.length);
    return bytes;
  }

  /** Consumes the next chunk, of any length. Defined as a field so that it can be passed as a callback. */
  readonly next: ChunkSource = async () => {
    const buffer = this.#buffer;
    if (buffer.length === 0) return this.#source();
    this.#buffer = new Uint8Array(0);
    return buffer;
  };
}

/** Limits the output of one step, which can be a thousand times as large as its input. */
const maxGzipSliceBytes = 16 * 1024;

/** Decompresses the chunks of a gzip stream. */
function createGzipSource(source: ChunkSource, inflater: Inflater): ChunkSource {
  let input: Uint8Array | null = new Uint8Array(0);
  return async () => {
    while (input !== null) {
      if (input.length === 0) input = await source();
      const bytes = await inflate(inflater, input?.subarray(0, maxGzipSliceBytes) ?? null);
      input = input?.subarray(maxGzipSliceBytes) ?? null;
      if (bytes.length > 0) return bytes;
    }
    return null;
  };
}

/**
 * Decompresses a chunk, or ends the stream if `chunk` is null. Any gzip error is treated as file corruption.
 */
async function inflate(inflater: Inflater, chunk: Uint8Array | null): Promise<Uint8Array> {
  try {
    return chunk === null ? await inflater.end() : await inflater.push(chunk);
  } catch (error) {
    throw new SnapshotError(`gzip decompression failed: ${getErrorMessage(error)}`);
  }
}

/** Decompresses a snappy-java stream, in which each block is an int32 length followed by raw Snappy data. */
function createSnappySource(stream: ChunkReader): ChunkSource {
  let hasReadHeader = false;
  return async () => {
    if (!hasReadHeader) await stream.read(snappyHeader.length);
    hasReadHeader = true;
    const lengthPrefix = await stream.read(4);
    if (lengthPrefix.length === 0) return null;
    const length =
      lengthPrefix.length < 4 ? 0 : new DataView(lengthPrefix.buffer, lengthPrefix.byteOffset).getInt32(0);
    if (length <= 0 || length > maxSnappyBlockBytes) throw new SnapshotError("invalid snappy block length");
    const block = await stream.read(length);
    if (block.length < length) throw new SnapshotError("the file is truncated inside a snappy block");
    return snappyUncompress(block, maxSnappyBlockBytes);
  };
}

const maxNodeEstimateFactor = 32;
/** Maximum size of the trailer after the znodes, which holds at most a digest, a zxid and three checksums. */
const maxTailBytes = 64 * 1024;
const corruptTailMessage = "the end of the file is corrupt or has trailing data";

/**
 * Loads a snapshot into the sink. If the snapshot is incomplete, throws SnapshotError and leaves the sink
 * partially populated.
 */
export async function readSnapshot(
  file: ReadableFile,
  maxJuteLength: number,
  sink: SnapshotSink,
  createInflater: () => Inflater,
): Promise<void> {
  const fileBytes = await file.size();
  const prefetcher = new PrefetchReader(file, fileBytes);
  try {
    await readSnapshotStream(() => prefetcher.next(), maxJuteLength, sink, createInflater, fileBytes);
  } finally {
    await prefetcher.end();
  }
}

/**
 * Loads a snapshot file from a stream and verifies its seals. Compression is detected from the first bytes.
 * DIFFERS: ZooKeeper relies on the file name, and its `restore` command accepts only uncompressed snapshots,
 * even though its `snapshot` command can send compressed ones. Throws SnapshotError.
 *
 * @param next Returns the next chunk, or null at the end of the stream.
 *
 * @param expectedBytes Expected length of the stream, or 0 if unknown.
 */
export async function readSnapshotStream(
  next: ChunkSource,
  maxJuteLength: number,
  sink: SnapshotSink,
  createInflater: () => Inflater,
  expectedBytes: number,
): Promise<void> {
  try {
    const content = await decompressSnapshot(next, createInflater);
    await readSections(
      new SnapshotInput(content.next, maxJuteLength),
      sink,
      content.isCompressed ? 0 : expectedBytes,
    );
  } catch (error) {
    if (error instanceof JuteError)
      throw new SnapshotError(error.code === "EOF" ? "the file is truncated" : error.message);
    if (error instanceof SnappyError) throw new SnapshotError(error.message);
    throw error;
  }
}

async function readSections(input: SnapshotInput, sink: SnapshotSink, expectedBytes: number): Promise<void> {
  await input.readRecord((reader) => {
    // The magic number has already been checked. Like ZooKeeper, ignore the version and the dbid.
    reader.readLong();
    reader.readLong();
  });
  await readTree(input, sink, expectedBytes);
  await input.verifySeal();
  try {
    await readTail(input, sink);
  } catch (error) {
    if (error instanceof JuteError || error instanceof SnapshotError)
      throw new SnapshotError(corruptTailMessage);
    throw error;
  }
}

/**
 * Loads the snapshot that a leader sends after SNAP, which has no header or checksums and is followed by
 * `signature`. `next` returns the chunks of the stream. Returns any bytes read past the end of the snapshot.
 * Throws SnapshotError.
 */
export async function readLeaderSnapshot(
  next: () => Promise<Uint8Array | null>,
  maxJuteLength: number,
  sink: SnapshotSink,
  signature: string,
): Promise<Uint8Array> {
  const input = new SnapshotInput(next, maxJuteLength);
  try {
    await readTree(input, sink);
    const actualSignature = await input.readRecord((reader) => reader.readString());
    if (actualSignature !== signature) throw new SnapshotError("the signature after the snapshot is missing");
    return input.getUnreadBytes();
  } catch (error) {
    if (error instanceof JuteError) throw new SnapshotError(error.message);
    throw error;
  }
}

/** Loads sessions, ACLs and nodes. `expectedBytes` is the expected size, or 0 if unknown. */
async function readTree(input: SnapshotInput, sink: SnapshotSink, expectedBytes = 0): Promise<void> {
  const sessionCount = await input.readRecord((reader) => reader.readInt());
  for (let i = 0; i < sessionCount; i++) {
    await input.ensureBuffered(12);
    input.readBuffered((reader) => sink.addSession(reader.readLong(), reader.readInt()));
  }
  const aclListCodec = vector(ACL);
  const aclCount = await input.readRecord((reader) => reader.readInt());
  for (let i = 0; i < aclCount; i++) {
    const [id, acl] = await input.readRecord((reader): [bigint, ACL[] | null] => [
      reader.readLong(),
      aclListCodec.read(reader),
    ]);
    sink.addAcl(id, acl);
  }
  await readNodes(input, sink, expectedBytes);
}

async function readNodes(input: SnapshotInput, sink: SnapshotSink, expectedBytes: number): Promise<void> {
  const node = new SnapshotNode();
  let count = 0;
  const readNode = (reader: JuteReader): boolean => {
    if (!node.read(reader)) return false;
    count++;
    sink.addNode(node);
    return true;
  };
  while (!input.readAllBuffered(readNode)) {
    // Extrapolate the total znode count. Cap the estimate at a multiple of the znodes read so far, because it
    // would be too high if later znodes are larger.
    if (count > 0)
      sink.expectNodes?.(
        Math.min(count * maxNodeEstimateFactor, Math.floor((count * expectedBytes) / input.consumedBytes)),
      );
    await input.fill();
  }
}

/**
 * Reads the optional digest and last processed zxid that follow the first checksum. Any other trailing data
 * is an error.
 */
async function readTail(input: SnapshotInput, sink: SnapshotSink): Promise<void> {
  await input.fillToEnd();
  if (input.unreadBytes > 21) {
    input.readBuffered((reader) => {
      const zxid = reader.readLong();
      const version = reader.readInt();
      if (version >= 2) return sink.setDigest(zxid, version, reader.readLong());
      reader.readString();
      sink.setDigest(zxid, version, null);
    });
    await input.verifySeal();
  }
  if (input.unreadBytes > 0) {
    sink.setLastProcessedZxid(input.readBuffered((reader) => reader.readLong()));
    await input.verifySeal();
  }
  if (input.unreadBytes > 0) throw new SnapshotError(corruptTailMessage);
}

/** Reads records from the uncompressed stream and computes its checksum. */
class SnapshotInput {
  readonly #next: () => Promise<Uint8Array | null>;
  readonly #reader: JuteReader;
  /** The buffered bytes, a view of the start of `#memory`. */
  #bytes: Uint8Array = new Uint8Array(0);
  #memory: Uint8Array = this.#bytes;
  #position = 0;
  /** Number of bytes that have been consumed and dropped from the buffer. */
  #droppedBytes = 0;
  /** Buffer offset up to which `#checksum` has been computed. */
  #checksumOffset = 0;
  #checksum = 1;
  #hasEnded = false;

  constructor(next: () => Promise<Uint8Array | null>, maxJuteLength: number) {
    this.#next = next;
    this.#reader = new JuteReader(this.#bytes, 0, 0, maxJuteLength);
  }

  /** Number of bytes consumed so far. */
  get consumedBytes(): number {
    return this.#droppedBytes + this.#position;
  }

  /** Number of unread bytes in the buffer. */
  get unreadBytes(): number {
    return this.#bytes.length - this.#position;
  }

  /** Returns the unread bytes in the buffer. */
  getUnreadBytes(): Uint8Array {
    return this.#bytes.subarray(this.#position);
  }

  /** Reads one record from the buffer. Throws JuteError EOF if the record is incomplete. */
  readBuffered<T>(read: (reader: JuteReader) => T): T {
    const reader = this.#reader;
    reader.reset(this.#bytes, this.#position, this.#bytes.length);
    const value = read(reader);
    this.#position = reader.position;
    return value;
  }

  /**
   * Reads buffered records. Returns true once `read` returns false, or false if the next record needs more
   * input.
   */
  readAllBuffered(read: (reader: JuteReader) => boolean): boolean {
    const reader = this.#reader;
    reader.reset(this.#bytes, this.#position, this.#bytes.length);
    try {
      while (read(reader)) this.#position = reader.position;
      this.#position = reader.position;
      return true;
    } catch (error) {
      if (error instanceof JuteError && error.code === "EOF" && !this.#hasEnded) return false;
      throw error;
    }
  }

  /** Reads one record, refilling the buffer if necessary. */
  async readRecord<T>(read: (reader: JuteReader) => T): Promise<T> {
    for (;;) {
      try {
        return this.readBuffered(read);
      } catch (error) {
        if (!(error instanceof JuteError) || error.code !== "EOF" || this.#hasEnded) throw error;
        await this.fill();
      }
    }
  }

  async ensureBuffered(count: number): Promise<void> {
    while (this.unreadBytes < count && !this.#hasEnded) await this.fill();
  }

  /** Reads more of the stream into the buffer and drops the consumed bytes. */
  async fill(): Promise<void> {
    const chunk = await this.#next();
    if (chunk === null) {
      this.#hasEnded = true;
      return;
    }
    this.#updateChecksum();
    this.#droppedBytes += this.#position;
    const unreadBytes = this.unreadBytes;
    const length = unreadBytes + chunk.length;
    if (length > this.#memory.length) {
      const memory = allocateUninitialized(length + (length >> 2));
      memory.set(this.getUnreadBytes());
      this.#memory = memory;
    } else {
      this.#memory.set(this.getUnreadBytes());
    }
    this.#memory.set(chunk, unreadBytes);
    this.#bytes = this.#memory.subarray(0, length);
    this.#position = 0;
    this.#checksumOffset = 0;
  }

  /** Adds the consumed bytes to the checksum. */
  #updateChecksum(): void {
    this.#checksum = adler32(this.#bytes, this.#checksumOffset, this.#position, this.#checksum);
    this.#checksumOffset = this.#position;
  }

  /** Buffers the rest of the stream. Throws if more than `maxTailBytes` bytes remain. */
  async fillToEnd(): Promise<void> {
    while (!this.#hasEnded) {
      if (this.unreadBytes > maxTailBytes) throw new SnapshotError(corruptTailMessage);
      await this.fill();
    }
  }

  async verifySeal(): Promise<void> {
    this.#updateChecksum();
    const expected = BigInt(this.#checksum);
    const actualChecksum = await this.readRecord((reader) => {
      const value = reader.readLong();
      reader.readString();
      return value;
    });
    if (actualChecksum !== expected) throw new SnapshotError("checksum mismatch");
  }
}
