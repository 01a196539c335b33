import { adler32 } from "../../../protocol/checksums.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { ACL } from "../../../protocol/records/client.ts";
import { allocateUnwritten } from "../../../protocol/jute/strings.ts";
import { vector } from "../../../protocol/jute/schema.ts";
import type { SnapshotSink } from "./storageInterfaces.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { ReadAhead } from "./readAhead.ts";
import { StoredNode } from "./storedNode.ts";
import { SnapshotError } from "./snapshotError.ts";
import { SnappyError } from "./snappy.ts";
import { unpackSnapshot, type Inflater, type Pieces } from "./unpackSnapshot.ts";

const expectedTimesMax = 32;
/** Maximum size of the data after the znodes, which holds at most a digest, a zxid, and three seals. */
const tailBytesMax = 64 * 1024;
const badEnd = "its end is damaged, or more follows than belongs to it";

/**
 * Loads a snapshot into the sink. If the snapshot is incomplete, throws SnapshotError and leaves the sink
 * partially populated.
 */
export async function readSnapshot(
  file: ReadableFile,
  juteLengthMax: number,
  sink: SnapshotSink,
  inflater: () => Inflater,
): Promise<void> {
  const fileBytes = await file.size();
  const ahead = new ReadAhead(file, fileBytes);
  try {
    await readSnapshotStream(() => ahead.next(), juteLengthMax, sink, inflater, fileBytes);
  } finally {
    await ahead.end();
  }
}

/**
 * Loads a snapshot file from a stream and verifies its seals. Compression is detected from the first bytes.
 * DIFFERS: ZooKeeper relies on the file name, and its `restore` command accepts only uncompressed snapshots,
 * even though its `snapshot` command can send compressed ones. Throws SnapshotError.
 *
 * @param next Returns the next chunk, or null at the end of the stream.
 *
 * @param bytes Expected length of the stream, or 0 if unknown.
 */
export async function readSnapshotStream(
  next: Pieces,
  juteLengthMax: number,
  sink: SnapshotSink,
  inflater: () => Inflater,
  bytes: number,
): Promise<void> {
  try {
    const plain = await unpackSnapshot(next, inflater);
    await readParts(new SnapshotInput(plain.next, juteLengthMax), sink, plain.isCompressed ? 0 : bytes);
  } catch (error) {
    if (error instanceof JuteError)
      throw new SnapshotError(error.code === "EOF" ? "it ends early" : error.message);
    if (error instanceof SnappyError) throw new SnapshotError(error.message);
    throw error;
  }
}

async function readParts(input: SnapshotInput, sink: SnapshotSink, bytes: number): Promise<void> {
  await input.take((reader) => {
    // The magic number has already been checked. Like ZooKeeper, ignore the version and the dbid.
    reader.readLong();
    reader.readLong();
  });
  await readTree(input, sink, bytes);
  await input.seal();
  try {
    await readTail(input, sink);
  } catch (error) {
    if (error instanceof JuteError || error instanceof SnapshotError) throw new SnapshotError(badEnd);
    throw error;
  }
}

/**
 * Loads the snapshot that a leader sends after SNAP. It has no header or seals and is followed by
 * `signature`. `next` returns the chunks of the stream. Returns any bytes read past the end of the snapshot.
 * Throws SnapshotError.
 */
export async function readStreamedSnapshot(
  next: () => Promise<Uint8Array | null>,
  juteLengthMax: number,
  sink: SnapshotSink,
  signature: string,
): Promise<Uint8Array> {
  const input = new SnapshotInput(next, juteLengthMax);
  try {
    await readTree(input, sink);
    const found = await input.take((reader) => reader.readString());
    if (found !== signature) throw new SnapshotError("the signature after it is missing");
    return input.rest();
  } catch (error) {
    if (error instanceof JuteError) throw new SnapshotError(error.message);
    throw error;
  }
}

/** Loads sessions, ACLs and nodes. `bytes` is the expected size, or 0 if unknown. */
async function readTree(input: SnapshotInput, sink: SnapshotSink, bytes = 0): Promise<void> {
  const sessions = await input.take((reader) => reader.readInt());
  for (let i = 0; i < sessions; i++) {
    await input.ensure(12);
    input.takeNow((reader) => sink.session(reader.readLong(), reader.readInt()));
  }
  const aclList = vector(ACL);
  const acls = await input.take((reader) => reader.readInt());
  for (let i = 0; i < acls; i++) {
    const [id, acl] = await input.take((reader): [bigint, ACL[] | null] => [
      reader.readLong(),
      aclList.read(reader),
    ]);
    sink.acl(id, acl);
  }
  await readNodes(input, sink, bytes);
}

async function readNodes(input: SnapshotInput, sink: SnapshotSink, bytes: number): Promise<void> {
  const node = new StoredNode();
  let count = 0;
  const readOne = (reader: JuteReader): boolean => {
    if (!node.read(reader)) return false;
    count++;
    sink.node(node);
    return true;
  };
  while (!input.takeWhole(readOne)) {
    // Later nodes may be larger than the first ones, so cap the estimate at a multiple of the number of nodes
    // read so far.
    if (count > 0)
      sink.expect?.(Math.min(count * expectedTimesMax, Math.floor((count * bytes) / input.taken)));
    await input.fill();
  }
}

/**
 * Reads the data after the first seal: the digest, the last processed zxid, both, or neither. Any other
 * trailing data is an error.
 */
async function readTail(input: SnapshotInput, sink: SnapshotSink): Promise<void> {
  await input.fillAll();
  if (input.left > 21) {
    input.takeNow((reader) => {
      const zxid = reader.readLong();
      const version = reader.readInt();
      if (version >= 2) return sink.digest(zxid, version, reader.readLong());
      reader.readString();
      sink.digest(zxid, version, null);
    });
    await input.seal();
  }
  if (input.left > 0) {
    sink.lastProcessedZxid(input.takeNow((reader) => reader.readLong()));
    await input.seal();
  }
  if (input.left > 0) throw new SnapshotError(badEnd);
}

/** Reads records from the uncompressed stream and computes its checksum. */
class SnapshotInput {
  readonly #next: () => Promise<Uint8Array | null>;
  readonly #reader: JuteReader;
  /** The buffered bytes, a prefix of `#memory`. */
  #bytes: Uint8Array = new Uint8Array(0);
  #memory: Uint8Array = this.#bytes;
  #at = 0;
  /** Number of bytes that have been consumed and dropped from the buffer. */
  #before = 0;
  /** `#checksum` covers the bytes before this offset. */
  #summedTo = 0;
  #checksum = 1;
  #ended = false;

  constructor(next: () => Promise<Uint8Array | null>, juteLengthMax: number) {
    this.#next = next;
    this.#reader = new JuteReader(this.#bytes, 0, 0, juteLengthMax);
  }

  /** Number of bytes consumed so far. */
  get taken(): number {
    return this.#before + this.#at;
  }

  /** Number of unread bytes in the buffer. */
  get left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Returns the unread bytes in the buffer. */
  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }

  /** Reads one record from the buffer. Throws JuteError EOF if the record is incomplete. */
  takeNow<T>(read: (reader: JuteReader) => T): T {
    const reader = this.#reader;
    reader.reset(this.#bytes, this.#at, this.#bytes.length);
    const value = read(reader);
    this.#at = reader.position;
    return value;
  }

  /**
   * Reads buffered records until `read` returns false. Returns true when done, or false if the next record
   * needs more input.
   */
  takeWhole(read: (reader: JuteReader) => boolean): boolean {
    const reader = this.#reader;
    reader.reset(this.#bytes, this.#at, this.#bytes.length);
    try {
      while (read(reader)) this.#at = reader.position;
      this.#at = reader.position;
      return true;
    } catch (error) {
      if (error instanceof JuteError && error.code === "EOF" && !this.#ended) return false;
      throw error;
    }
  }

  /** Reads one record, refilling the buffer if necessary. */
  async take<T>(read: (reader: JuteReader) => T): Promise<T> {
    for (;;) {
      try {
        return this.takeNow(read);
      } catch (error) {
        if (!(error instanceof JuteError) || error.code !== "EOF" || this.#ended) throw error;
        await this.fill();
      }
    }
  }

  async ensure(bytes: number): Promise<void> {
    while (this.left < bytes && !this.#ended) await this.fill();
  }

  /** Reads more of the stream into the buffer and drops the consumed bytes. */
  async fill(): Promise<void> {
    const chunk = await this.#next();
    if (chunk === null) {
      this.#ended = true;
      return;
    }
    this.#sum();
    this.#before += this.#at;
    const left = this.left;
    const length = left + chunk.length;
    if (length > this.#memory.length) {
      const memory = allocateUnwritten(length + (length >> 2));
      memory.set(this.rest());
      this.#memory = memory;
    } else {
      this.#memory.set(this.rest());
    }
    this.#memory.set(chunk, left);
    this.#bytes = this.#memory.subarray(0, length);
    this.#at = 0;
    this.#summedTo = 0;
  }

  /** Adds the consumed bytes to the checksum. */
  #sum(): void {
    this.#checksum = adler32(this.#bytes, this.#summedTo, this.#at, this.#checksum);
    this.#summedTo = this.#at;
  }

  /** Buffers the rest of the stream, which must be short. */
  async fillAll(): Promise<void> {
    while (!this.#ended) {
      if (this.left > tailBytesMax) throw new SnapshotError(badEnd);
      await this.fill();
    }
  }

  async seal(): Promise<void> {
    this.#sum();
    const expected = BigInt(this.#checksum);
    const found = await this.take((reader) => {
      const value = reader.readLong();
      reader.readString();
      return value;
    });
    if (found !== expected) throw new SnapshotError("its checksum is wrong");
  }
}
