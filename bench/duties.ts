import { adler32, signedCrc32, signedCrc32OfText } from "../protocol/checksums.ts";
import { JuteReader } from "../protocol/jute/reader.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { txnDigestVersion } from "../protocol/records/txn.ts";
import { endOfRecord, recordHeadBytes } from "../src/core/storage/txnLogFormat.ts";
import { effectOfContent, effectOfField } from "../src/core/znode/digestEffects.ts";
import { DigestSum, statDigest } from "../src/core/znode/nodeDigest.ts";
import { copyStat, statBytes, StatBlock, StatOffset, statStride } from "../src/core/znode/statLayout.ts";

const blockBytes = 8 * 1024 * 1024;
/** Headroom for a chunk's transactions, in addition to twice the chunk's length. */
const chunkRecordsMax = 1024 * 1024;
const statsInBlock = 4096;
const requestHeaderBytes = 12;
const multiHeaderBytes = 9;
const sequenceDigits = 10;
const two32 = 2 ** 32;
/** Above this many bytes, the native copy is faster than copying word by word. */
const copiedByWordsMax = 256;

/** Raw request bytes as read from a socket. */
interface Chunk {
  readonly bytes: Buffer;
  readonly view: DataView;
}

function chunkOf(bytes: Buffer): Chunk {
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, bytes.length) };
}

/** A bump allocator for many small records. */
class Memory {
  bytes = Buffer.allocUnsafeSlow(blockBytes);
  view = new DataView(this.bytes.buffer);
  used = 0;

  hasRoom(size: number): boolean {
    return this.used + size <= blockBytes;
  }

  /**
   * Switches to a new block if `size` bytes do not fit. The old block is not reused, because a disk write may
   * still be reading from it.
   */
  reserve(size: number): void {
    if (this.hasRoom(size)) return;
    this.bytes = Buffer.allocUnsafeSlow(blockBytes);
    this.view = new DataView(this.bytes.buffer);
    this.used = 0;
  }

  /** Copies a range of a chunk to offset `at`. */
  put(chunk: Chunk, from: number, to: number, at: number): void {
    const length = to - from;
    if (length < 4 || length > copiedByWordsMax) return void chunk.bytes.copy(this.bytes, at, from, to);
    for (let i = 0; i + 4 <= length; i += 4) this.view.setInt32(at + i, chunk.view.getInt32(from + i));
    this.view.setInt32(at + length - 4, chunk.view.getInt32(to - 4));
  }
}

interface Znode {
  readonly ofPath: number;
  readonly stats: StatBlock;
  readonly view: DataView;
  /** Offset of the committed Stat, which is what clients see. */
  readonly statAt: number;
  /** Offset of the pending Stat, which reflects all in-flight requests. */
  readonly nextStatAt: number;
  readonly children: string[];
  memory: Memory;
  dataAt: number;
  dataLength: number;
  /** CRC of the path and data. */
  content: number;
  digest: number;
}

/** A setData request that is waiting for its log write. */
export interface Change {
  readonly node: Znode;
  readonly version: number;
  readonly zxid: number;
  readonly timeMs: number;
  /** The new data is the range [from, to) of the request chunk. */
  readonly chunk: Chunk;
  readonly from: number;
  readonly to: number;
  /** The buffer and offset to which the reply's Stat is written. */
  readonly reply: DataView;
  readonly replyAt: number;
}

/**
 * The minimum work that a ZooKeeper write requires: look up the znode, update its data, its Stat and the tree
 * digest, and append a transaction in ZooKeeper's log format. A setData becomes visible only once it is on
 * disk, and its reply contains the Stat. There are no sessions, ACLs, watches, quotas, errors, cross-client
 * ordering, snapshots or validation. Only the load generator's requests are supported.
 */
export class Duties {
  readonly #nodes = new Map<string, Znode>();
  readonly #digest = new DigestSum();
  readonly #reader = new JuteReader(new Uint8Array(0));
  readonly #log = new Memory();
  #data = new Memory();
  #takenTo = 0;
  #chunk = chunkOf(Buffer.alloc(4));
  #stats = new StatBlock(statsInBlock);
  #statsUsed = 0;
  #zxid = 0;
  #nowMs = 0;
  #reply: DataView = new DataView(new ArrayBuffer(0));
  #replyAt = 0;
  #changes: Change[] = [];

  constructor() {
    this.#add("/", 0);
  }

  /** Starts a new chunk of requests. Their transactions accumulate until `taken` is called. */
  begin(bytes: Buffer): void {
    this.#chunk = chunkOf(bytes);
    this.#nowMs = Date.now();
    this.#log.reserve(bytes.length * 2 + chunkRecordsMax);
    this.#takenTo = this.#log.used;
  }

  taken(): Buffer {
    return this.#log.bytes.subarray(this.#takenTo, this.#log.used);
  }

  /** Returns and clears the setData changes for the transactions returned by `taken`. */
  changes(): readonly Change[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }

  /** Applies changes that have been synced to disk. */
  apply(changes: readonly Change[]): void {
    for (const { node, version, zxid, timeMs, chunk, from, to, reply, replyAt } of changes) {
      const { view, statAt } = node;
      if (to - from !== node.dataLength) {
        if (!this.#data.hasRoom(to - from)) this.#data = new Memory();
        node.memory = this.#data;
        node.dataAt = this.#data.used;
        node.dataLength = to - from;
        this.#data.used += to - from;
      }
      node.memory.put(chunk, from, to, node.dataAt);
      stamp(view, statAt + StatOffset.mzxid, zxid);
      stamp(view, statAt + StatOffset.mtime, timeMs);
      view.setInt32(statAt + StatOffset.version, version);
      for (let i = 0; i < StatOffset.pzxid; i += 4) reply.setInt32(replyAt + i, view.getInt32(statAt + i));
      reply.setInt32(replyAt + StatOffset.pzxid, to - from);
      reply.setInt32(replyAt + StatOffset.pzxid + 4, node.children.length);
      for (let i = 0; i < 8; i += 4)
        reply.setInt32(replyAt + statBytes + i, view.getInt32(statAt + StatOffset.pzxid + i));
    }
  }

  /**
   * Processes the request at [at, end) in the current chunk. The reply body, which follows the header, starts
   * at offset `replyAt` in `reply`.
   */
  write(type: number, at: number, end: number, reply: DataView, replyAt: number): void {
    this.#reply = reply;
    this.#replyAt = replyAt;
    const { view, bytes, used: start } = this.#log;
    const body = start + recordHeadBytes;
    this.#zxid++;
    view.setInt32(start, 0);
    view.setInt32(body, 0);
    view.setInt32(body + 4, 1);
    view.setInt32(body + 8, this.#chunk.view.getInt32(at + 4));
    stamp(view, body + 12, this.#zxid);
    stamp(view, body + 20, this.#nowMs);
    view.setInt32(body + 28, type);
    this.#log.used = body + 32;
    const from = at + requestHeaderBytes;
    if (type === OpCode.setData) this.#set(from);
    else if (type === OpCode.create) this.#create(from, end);
    else if (type === OpCode.multi) this.#multi(from);
    this.#putInt(txnDigestVersion);
    this.#putInt(this.#digest.high);
    this.#putInt(this.#digest.low);
    const last = this.#log.used;
    view.setInt32(start + 4, adler32(bytes, body, last));
    view.setInt32(start + 8, last - body);
    bytes[last] = endOfRecord;
    this.#log.used = last + 1;
  }

  /** Copies bytes that are identical in the request and the transaction. */
  #copy(from: number, to: number): void {
    this.#log.put(this.#chunk, from, to, this.#log.used);
    this.#log.used += to - from;
  }

  #putInt(value: number): void {
    this.#log.view.setInt32(this.#log.used, value);
    this.#log.used += 4;
  }

  #path(at: number): string {
    const { bytes } = this.#chunk;
    this.#reader.reset(bytes, at, bytes.length);
    return this.#reader.readString() ?? "";
  }

  /**
   * Handles a setData. Both SetDataRequest and SetDataTxn consist of path, data and version. Returns the end
   * offset of the request.
   */
  #set(at: number): number {
    const node = this.#nodes.get(this.#path(at));
    if (node === undefined) throw new Error("a znode that nobody has made");
    const { view, nextStatAt, digest } = node;
    const from = this.#reader.position + 4;
    const dataEnd = from + this.#chunk.view.getInt32(from - 4);
    const version = view.getInt32(nextStatAt + StatOffset.version) + 1;
    changeLong(node, StatOffset.mzxid, this.#zxid);
    changeLong(node, StatOffset.mtime, this.#nowMs);
    changeInt(node, StatOffset.version, version);
    const content = signedCrc32(this.#chunk.bytes, from, dataEnd, node.ofPath);
    node.digest ^= effectOfContent(node.content ^ content);
    node.content = content;
    this.#digest.replace(digest, node.digest);
    this.#changes.push({
      node,
      version,
      zxid: this.#zxid,
      timeMs: this.#nowMs,
      chunk: this.#chunk,
      from,
      to: dataEnd,
      reply: this.#reply,
      replyAt: this.#replyAt,
    });
    this.#copy(at, dataEnd);
    this.#putInt(version);
    return dataEnd + 4;
  }

  /**
   * Converts a CreateRequest (path, data, acl, flags) to a CreateTxn (path, data, acl, ephemeral,
   * parentCVersion).
   */
  #create(at: number, end: number): void {
    const asked = this.#path(at);
    const pathEnd = this.#reader.position;
    const slash = asked.lastIndexOf("/");
    const parent = this.#nodes.get(slash === 0 ? "/" : asked.slice(0, slash));
    if (parent === undefined) throw new Error("a parent that nobody has made");
    const { view, nextStatAt: statAt } = parent;
    const changes = view.getInt32(statAt + StatOffset.cversion);
    const isSequential = this.#chunk.view.getInt32(end - 4) === 2;
    const number = isSequential ? String(changes).padStart(sequenceDigits, "0") : "";
    const path = asked + number;
    if (this.#nodes.has(path)) return;
    const { digest } = parent;
    changeInt(parent, StatOffset.cversion, changes + 1);
    changeLong(parent, StatOffset.pzxid, this.#zxid);
    this.#digest.replace(digest, parent.digest);
    parent.children.push(path.slice(slash + 1));
    this.#add(path, pathEnd);
    this.#putInt(path.length);
    this.#copy(at + 4, pathEnd);
    for (let i = 0; i < number.length; i++) this.#log.bytes[this.#log.used++] = number.charCodeAt(i);
    this.#copy(pathEnd, end - 4);
    this.#log.bytes[this.#log.used++] = 0;
    this.#putInt(changes + 1);
  }

  /**
   * Handles a multi that contains only setData operations. In the transaction, each operation is preceded by
   * its type and length. In the request, it is preceded by its type, the "done" flag and an error code.
   */
  #multi(from: number): void {
    const countAt = this.#log.used;
    this.#log.used += 4;
    let count = 0;
    for (let at = from; this.#chunk.bytes[at + 4] === 0; count++) {
      this.#putInt(OpCode.setData);
      this.#replyAt += multiHeaderBytes;
      const lengthAt = this.#log.used;
      this.#log.used += 4;
      at = this.#set(at + 9);
      this.#replyAt += statBytes + 8;
      this.#log.view.setInt32(lengthAt, this.#log.used - lengthAt - 4);
    }
    this.#log.view.setInt32(countAt, count);
  }

  /** Adds a znode whose length-prefixed data is at `dataAt` in the current chunk. */
  #add(path: string, dataAt: number): void {
    if (this.#statsUsed + 2 > statsInBlock) {
      this.#stats = new StatBlock(statsInBlock);
      this.#statsUsed = 0;
    }
    const ofPath = path === "/" ? 0 : signedCrc32OfText(path);
    const view = new DataView(this.#stats.bytes.buffer);
    const statAt = this.#statsUsed * statStride;
    this.#statsUsed += 2;
    const node: Znode = {
      ofPath,
      stats: this.#stats,
      view,
      statAt,
      nextStatAt: statAt + statStride,
      children: [],
      memory: this.#data,
      dataAt: 0,
      dataLength: -1,
      content: ofPath,
      digest: 0,
    };
    stamp(view, statAt + StatOffset.czxid, this.#zxid);
    stamp(view, statAt + StatOffset.mzxid, this.#zxid);
    stamp(view, statAt + StatOffset.pzxid, this.#zxid);
    stamp(view, statAt + StatOffset.ctime, this.#nowMs);
    stamp(view, statAt + StatOffset.mtime, this.#nowMs);
    copyStat(node.stats, statAt, node.stats, node.nextStatAt);
    this.#keep(node, dataAt);
    node.digest = statDigest(node.content, node.stats, node.nextStatAt);
    this.#digest.add(node.digest);
    this.#nodes.set(path, node);
  }

  /**
   * Stores a znode's data, overwriting the old data in place if the length is unchanged. Returns the data's
   * end offset in the chunk.
   */
  #keep(node: Znode, at: number): number {
    const length = this.#chunk.view.getInt32(at);
    if (length !== node.dataLength) {
      if (!this.#data.hasRoom(length)) this.#data = new Memory();
      node.memory = this.#data;
      node.dataAt = this.#data.used;
      node.dataLength = length;
      this.#data.used += length;
    }
    const end = at + 4 + length;
    node.memory.put(this.#chunk, at + 4, end, node.dataAt);
    node.content = signedCrc32(this.#chunk.bytes, at + 4, end, node.ofPath);
    return end;
  }
}

/** Updates a field of the pending Stat and adjusts the znode's digest. */
function changeInt(node: Znode, offset: number, value: number): void {
  const { view, nextStatAt } = node;
  node.digest ^= effectOfField(offset, view.getInt32(nextStatAt + offset) ^ value);
  view.setInt32(nextStatAt + offset, value);
}

function changeLong(node: Znode, offset: number, value: number): void {
  changeInt(node, offset, (value / two32) | 0);
  changeInt(node, offset + 4, value | 0);
}

/** Writes a 64-bit integer, which must be less than 2 ** 53. */
function stamp(view: DataView, at: number, value: number): void {
  view.setInt32(at, (value / two32) | 0);
  view.setInt32(at + 4, value | 0);
}
