import { copyRange } from "../../../protocol/copyBytes.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { CachedChildList, ChildSet } from "./childSet.ts";
import type { NodeRef } from "./nodeRef.ts";
import type { PathStore } from "./pathStore.ts";

const maxCachedLists = 1024;
const maxCachedBytes = 64 * 1024 * 1024;
/** A list with at least this many children is cached even if it changes between all requests. */
const minLongListChildren = 32;

/** Size of the element count at the start of a vector. */
const countBytes = 4;
const emptyBytes = new Uint8Array(0);

/** The names in a range of hash buckets. */
interface Chunk {
  byteLength: number;
  totalNameLength: number;
  isStale: boolean;
}

/** Appends the names in a range of buckets. Returns their total length in UTF-16 code units. */
function writeNames(
  children: ChildSet,
  names: PathStore,
  writer: JuteWriter,
  from = 0,
  to = Infinity,
): number {
  let totalNameLength = 0;
  const writeName = (child: NodeRef): void => {
    names.writeName(child, writer);
    totalNameLength += names.getNameLength(child);
  };
  if (children.capacity === 0) children.forEach(writeName);
  else children.forEachInBuckets(from, to, writeName);
  return totalNameLength;
}

/**
 * The serialized names of a znode's children. They are divided into chunks by hash bucket, so adding or
 * deleting a child invalidates only one chunk. With n buckets, there are about √n chunks of √n buckets.
 */
class SerializedChildList implements CachedChildList {
  readonly children: ChildSet;
  /** Holds `bytes`, with space to grow. */
  buffer = emptyBytes;
  bytes = emptyBytes;
  totalNameLength = 0;
  isStale = true;
  wasRecentlyUsed = false;
  readonly #cache: ChildListCache;
  #nameCount = 0;
  #chunks: Chunk[] = [];
  #bucketCount = -1;
  #chunkShift = 0;

  constructor(children: ChildSet, cache: ChildListCache) {
    this.children = children;
    this.#cache = cache;
  }

  invalidate({ size }: ChildSet, hash: number): CachedChildList | null {
    // Free the list when most of its names are gone, and therefore before its znode can be deleted.
    if (size <= Math.max(1, this.#nameCount >> 2)) {
      this.#cache.remove(this);
      return null;
    }
    // If the table has grown, `refresh` detects the new capacity and rebuilds all chunks.
    this.#chunks[(hash & (this.#bucketCount - 1)) >> this.#chunkShift].isStale = true;
    this.isStale = true;
    return this;
  }

  /** Appends the current names to `writer`, and caches them. */
  refresh(names: PathStore, writer: JuteWriter): void {
    const bucketCount = Math.max(1, this.children.capacity);
    if (bucketCount !== this.#bucketCount) this.#reset(bucketCount);
    const { length: start, shareFromBytes } = writer;
    // The result is copied from the writer's buffer, so even a huge name must be in that buffer.
    writer.shareFromBytes = 0;
    writer.reserve(this.bytes.length + 1024);
    writer.writeVectorCount(this.children.size);
    let firstStaleOffset = Infinity;
    let copiedOffset = countBytes;
    let offset = countBytes;
    this.#chunks.forEach((chunk, index) => {
      const chunkOffset = offset;
      offset += chunk.byteLength;
      if (!chunk.isStale) return;
      firstStaleOffset = Math.min(firstStaleOffset, chunkOffset);
      writer.writePart(this.bytes, copiedOffset, chunkOffset - copiedOffset);
      copiedOffset = offset;
      this.#writeChunk(chunk, index, names, writer);
    });
    writer.writePart(this.bytes, copiedOffset, offset - copiedOffset);
    writer.shareFromBytes = shareFromBytes;
    this.#store(writer.view(start), firstStaleOffset);
    this.#nameCount = this.children.size;
    this.isStale = false;
  }

  #reset(bucketCount: number): void {
    this.#bucketCount = bucketCount;
    this.#chunkShift = Math.ceil(Math.log2(bucketCount) / 2);
    this.totalNameLength = 0;
    this.#chunks = [];
    while (this.#chunks.length < bucketCount >> this.#chunkShift)
      this.#chunks.push({ byteLength: 0, totalNameLength: 0, isStale: true });
  }

  #writeChunk(chunk: Chunk, index: number, names: PathStore, writer: JuteWriter): void {
    const start = writer.length;
    const shift = this.#chunkShift;
    const totalNameLength = writeNames(this.children, names, writer, index << shift, (index + 1) << shift);
    this.totalNameLength += totalNameLength - chunk.totalNameLength;
    chunk.totalNameLength = totalNameLength;
    chunk.byteLength = writer.length - start;
    chunk.isStale = false;
  }

  #store(bytes: Uint8Array, firstStaleOffset: number): void {
    const canReuseBuffer = bytes.length <= this.buffer.length && bytes.length >= this.buffer.length >> 2;
    if (!canReuseBuffer) this.buffer = new Uint8Array(bytes.length + (bytes.length >> 4));
    const start = canReuseBuffer ? firstStaleOffset : 0;
    copyRange(bytes, 0, countBytes, this.buffer, 0);
    copyRange(bytes, start, bytes.length, this.buffer, start);
    this.bytes = this.buffer.subarray(0, bytes.length);
  }
}

/** Marks a list that has been requested once. Most lists are not requested again, or change before that. */
const requestedOnceMarker: CachedChildList = {
  invalidate: (children) => (children.size >= minLongListChildren ? requestedOnceMarker : null),
};

/**
 * Serializes and caches child lists. Clients request some lists repeatedly, such as those of locks, queues
 * and group membership. Copying a cached list is much faster than serializing the names.
 */
export class ChildListCache {
  readonly #names: PathStore;
  readonly #lists = new Set<SerializedChildList>();
  #cachedBytes = 0;
  #budgetBytes = maxCachedBytes;

  constructor(names: PathStore) {
    this.#names = names;
  }

  /** Appends the names as a vector. Returns their total length in UTF-16 code units. */
  write(children: ChildSet, writer: JuteWriter): number {
    const { cachedList } = children;
    if (cachedList instanceof SerializedChildList) {
      cachedList.wasRecentlyUsed = true;
      if (cachedList.isStale) this.#refresh(cachedList, writer);
      else writer.writeBytes(cachedList.bytes);
      return cachedList.totalNameLength;
    }
    if (cachedList === null || this.#budgetBytes === 0) {
      children.cachedList = requestedOnceMarker;
      writer.writeVectorCount(children.size);
      return writeNames(children, this.#names, writer);
    }
    const list = new SerializedChildList(children, this);
    children.cachedList = list;
    this.#lists.add(list);
    this.#refresh(list, writer);
    return list.totalNameLength;
  }

  #refresh(list: SerializedChildList, writer: JuteWriter): void {
    this.#cachedBytes -= list.buffer.length;
    list.refresh(this.#names, writer);
    this.#cachedBytes += list.buffer.length;
    this.#evict();
  }

  /** Enforces the limits with the second-chance algorithm. */
  #evict(): void {
    for (const list of this.#lists) {
      if (this.#lists.size <= maxCachedLists && this.#cachedBytes <= this.#budgetBytes) return;
      if (list.wasRecentlyUsed) {
        list.wasRecentlyUsed = false;
        this.#lists.delete(list);
        this.#lists.add(list);
      } else this.remove(list);
    }
  }

  remove(list: SerializedChildList): void {
    list.children.cachedList = null;
    if (this.#lists.delete(list)) this.#cachedBytes -= list.buffer.length;
  }

  get cachedBytes(): number {
    return this.#cachedBytes;
  }

  setBudget(bytes: number): void {
    this.#budgetBytes = Math.min(bytes, maxCachedBytes);
    this.#evict();
  }

  clear(): void {
    this.#lists.clear();
    this.#cachedBytes = 0;
  }
}
