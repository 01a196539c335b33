import { adler32 } from "../../../protocol/checksums.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import type { SnapshotSource } from "./storageInterfaces.ts";
import { datasync } from "./awaitDatasync.ts";
import { snapshotName, type SnapshotCompression } from "./fileNames.ts";
import type { FileHandle, FileSystem } from "./fileSystem.ts";
import { prepareFile, type ReadyFile } from "./replaceFile.ts";
import { snappyBlockBytes, snappyCompress, snappyHeader } from "./snappy.ts";

/** The snapshot magic number, "ZKSN". */
const snapshotMagic = 0x5a4b534e;

/** A gzip compressor, provided by the server's I/O layer. */
export interface Deflater {
  /** Returns the compressed bytes that are ready, possibly none. */
  push(bytes: Uint8Array): Promise<Uint8Array>;
  end(): Promise<Uint8Array>;
}

export interface SnapshotOptions {
  readonly compression: SnapshotCompression;
  /** Whether to write the digest section (digest.enabled). */
  readonly withDigest: boolean;
  /** Whether to write the last processed zxid (serializeLastProcessedZxid.enabled). */
  readonly withLastZxid: boolean;
}

/**
 * Maximum size of one slice, in bytes and in nodes. Serializing a slice takes at most half a millisecond,
 * after which the writer yields to other work.
 */
const sliceBytes = 128 * 1024;
const sliceNodes = 400;
/** The first slice is small because the server's load is not known yet. */
const firstSliceNodes = 50;

/** Minimum size of a file write, to amortize the fixed cost of each write. */
const writeBytesMin = 64 * 1024;

/**
 * Maximum number of snapshot bytes that can be written but not yet synced. If a large snapshot were synced
 * only at the end, the next log sync would wait for the entire snapshot and stall clients.
 */
const unsyncedBytesMax = 2 * 1024 * 1024;

export interface WrittenSnapshot {
  readonly name: string;
  readonly bytes: number;
}

/**
 * Writes a snapshot incrementally. The file is written as `<name>.tmp`, synced, and renamed, and then the
 * directory is synced, so a file with its final name is always complete. Returns the name and size.
 * `nextSlice` yields to other server work and then returns the maximum number of znodes for the next slice.
 */
export async function writeSnapshot(
  fileSystem: FileSystem,
  directory: string,
  source: SnapshotSource,
  options: SnapshotOptions,
  nextSlice: () => Promise<number>,
  deflater: () => Deflater,
): Promise<WrittenSnapshot> {
  const { ready, ...written } = await prepareSnapshot(
    fileSystem,
    directory,
    source,
    options,
    nextSlice,
    deflater,
  );
  await ready.install();
  return written;
}

/** Like `writeSnapshot`, but does not rename the file into place. */
export async function prepareSnapshot(
  fileSystem: FileSystem,
  directory: string,
  source: SnapshotSource,
  options: SnapshotOptions,
  nextSlice: () => Promise<number>,
  deflater: () => Deflater,
): Promise<WrittenSnapshot & { readonly ready: ReadyFile }> {
  assert(source.zxid >= 0n, "a server without data writes a snapshot");
  const name = snapshotName(source.zxid, options.compression);
  let bytes = 0;
  const ready = await prepareFile(fileSystem, directory, `${directory}/${name}`, async (file) => {
    const output = new SealedOutput(
      file,
      options.compression,
      options.compression === "gz" ? deflater() : null,
    );
    await output.start();
    await writeParts(output, source, options, nextSlice);
    await output.finish();
    bytes = await file.size();
  });
  return { name, bytes, ready };
}

async function writeParts(
  output: SealedOutput,
  source: SnapshotSource,
  options: SnapshotOptions,
  nextSlice: () => Promise<number>,
): Promise<void> {
  const { writer } = output;
  writer.writeInt(snapshotMagic);
  writer.writeInt(2);
  writer.writeLong(-1n);
  source.writeSessions(writer);
  await output.flush();
  source.writeAcls(writer);
  await output.flush();
  for (let nodes = firstSliceNodes; source.writeNodes(writer, sliceBytes, nodes);) {
    if (writer.length >= writeBytesMin) await output.flush();
    nodes = await nextSlice();
  }
  const { zxid, digest } = source.digestAtEnd();
  writer.writeString("/");
  output.seal();
  if (options.withDigest) {
    writer.writeLong(zxid);
    writer.writeInt(2);
    writer.writeLong(BigInt.asIntN(64, digest));
    output.seal();
  }
  if (options.withLastZxid) {
    // As in the digest, this is the zxid at the end of the snapshot, not the zxid in the file name
    // (test/golden/disk/fuzzy).
    writer.writeLong(zxid);
    output.seal();
  }
  await output.flush();
}

/**
 * Writes the snapshot that a leader sends after SNAP. It has no header or seals and ends with `signature`.
 * `write` resolves when the destination can accept more data.
 */
export async function streamSnapshot(
  source: SnapshotSource,
  signature: string,
  write: (bytes: Uint8Array) => Promise<void>,
  nextSlice: () => Promise<void>,
): Promise<void> {
  const writer = new JuteWriter(256 * 1024);
  try {
    source.writeSessions(writer);
    source.writeAcls(writer);
    for (let more = true; more;) {
      more = source.writeNodes(writer, sliceBytes, sliceNodes);
      await write(writer.copy());
      writer.clear();
      await nextSlice();
    }
    writer.writeString("/");
    writer.writeString(signature);
    await write(writer.copy());
  } finally {
    source.end();
  }
}

/** Checksums bytes, then compresses them and writes them to the file. */
class SealedOutput {
  readonly writer = new JuteWriter(256 * 1024);
  readonly #file: FileHandle;
  readonly #compression: SnapshotCompression;
  readonly #deflater: Deflater | null;
  #checksum = 1;
  /** Number of bytes in `writer` that are already included in the checksum. */
  #summed = 0;
  #position = 0;
  #unsynced = 0;

  constructor(file: FileHandle, compression: SnapshotCompression, deflater: Deflater | null) {
    this.#file = file;
    this.#compression = compression;
    this.#deflater = deflater;
  }

  async start(): Promise<void> {
    if (this.#compression === "snappy") await this.#write(snappyHeader);
  }

  #sum(): void {
    this.#checksum = adler32(this.writer.view(), this.#summed, this.writer.length, this.#checksum);
    this.#summed = this.writer.length;
  }

  /** Writes the Adler-32 checksum of all preceding bytes, followed by the string "/". */
  seal(): void {
    this.#sum();
    this.writer.writeLong(BigInt(this.#checksum));
    this.writer.writeString("/");
  }

  async flush(): Promise<void> {
    this.#sum();
    const bytes = this.writer.view();
    if (this.#deflater !== null) await this.#write(await this.#deflater.push(bytes));
    else if (this.#compression === "snappy") await this.#writeSnappy(bytes);
    else await this.#write(bytes);
    this.writer.clear();
    this.#summed = 0;
  }

  async #writeSnappy(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at += snappyBlockBytes) {
      const block = snappyCompress(bytes.subarray(at, at + snappyBlockBytes));
      const framed = new Uint8Array(4 + block.length);
      new DataView(framed.buffer).setInt32(0, block.length);
      framed.set(block, 4);
      await this.#write(framed);
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    const position = this.#position;
    this.#position += bytes.length;
    await new Promise<void>((resolve, reject) => {
      this.#file.write(bytes, position, (error) => (error === null ? resolve() : reject(error)));
    });
    this.#unsynced += bytes.length;
    if (this.#unsynced < unsyncedBytesMax) return;
    this.#unsynced = 0;
    await datasync(this.#file);
  }

  async finish(): Promise<void> {
    assert(this.writer.length === 0, "a snapshot ends before all of it is written");
    if (this.#deflater !== null) await this.#write(await this.#deflater.end());
    await datasync(this.#file);
  }
}
