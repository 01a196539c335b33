import { allocateReceiveBuffer, minSharedBytes } from "./immutableBytes.ts";
import { PacketType } from "./records/quorum.ts";

/** Receives the packets produced by a `PacketSplitter`. */
export interface PacketListener {
  /**
   * Receives one complete QuorumPacket in `bytes[start, end)`. The splitter never overwrites `bytes`.
   * `bytes[end, inputEnd)` holds the input received after the packet.
   */
  onPacket(bytes: Uint8Array, start: number, end: number, inputEnd: number): void;
  /** Reports an invalid length in a packet. The stream is unusable, and no more packets are delivered. */
  onBadPacket(reason: string): void;
}

/**
 * Consumes raw, non-packet bytes, such as the snapshot that follows SNAP. Returns the number of bytes
 * consumed from `bytes[start, end)`, or -1 if all were consumed and more are expected.
 */
export type RawReader = (bytes: Uint8Array, start: number, end: number) => number;

/** Size of a packet's leading fields: type, zxid and data length. */
const headerBytes = 16;
const intBytes = 4;
/** Size of an ACK, which has neither data nor identities. */
const ackBytes = headerBytes + intBytes;
/** Maximum number of identities in one packet. This is far more than a server allows per client. */
const maxAuthIds = 10_000;
/** The space for identities in the buffer of a large packet. More identities cost a copy. */
const reservedIdentityBytes = 512;

/**
 * Returns true if the packet in bytes[start, end) is an ACK and the next packet acknowledges a later proposal
 * in the same epoch. ACKs are cumulative, and a learner may send hundreds in a row.
 */
export function isSupersededAck(bytes: Uint8Array, start: number, end: number, inputEnd: number): boolean {
  if (end - start !== ackBytes || inputEnd - end < ackBytes) return false;
  if (readInt(bytes, start) !== PacketType.ACK || readInt(bytes, end) !== PacketType.ACK) return false;
  const counter = readInt(bytes, start + 8) >>> 0;
  return (
    // A counter of 0 identifies the ACK of NEWLEADER, which is counted separately.
    counter > 0 &&
    readInt(bytes, end + 8) >>> 0 > counter &&
    readInt(bytes, start + intBytes) === readInt(bytes, end + intBytes)
  );
}

/**
 * Splits the stream between learner and leader into QuorumPackets (spec/peer.md#packets). A packet consists
 * of type, zxid, data and identities, with no length prefix. A partial packet is buffered. The buffer grows
 * in proportion to the bytes that arrive, regardless of the declared lengths.
 */
export class PacketSplitter {
  #maxBytes: number;
  readonly #listener: PacketListener;
  /** The first `#bufferEnd` bytes of `#buffer` contain a partial packet. */
  #buffer: Uint8Array = new Uint8Array(0);
  #bufferEnd = 0;
  /** Minimum size of the partial packet, based on the bytes received so far. */
  #requiredBytes = headerBytes;
  /** The buffer size for the partial packet if its data is large enough to be shared, or 0. */
  #largeBufferBytes = 0;
  #rawReader: RawReader | null = null;
  #hasEnded = false;

  /** @param maxBytes Maximum size in bytes of a packet's data. The identity list has the same limit. */
  constructor(maxBytes: number, listener: PacketListener) {
    this.#maxBytes = maxBytes;
    this.#listener = listener;
  }

  /** Number of buffered bytes. */
  get bufferedBytes(): number {
    return this.#bufferEnd;
  }

  /** Sets a new `maxBytes` limit for subsequent packets. */
  setMaxBytes(maxBytes: number): void {
    this.#maxBytes = maxBytes;
  }

  /** Consumes the next chunk of the stream and delivers any packets that it completes. */
  push(chunk: Uint8Array, start = 0, end = chunk.length): void {
    for (let offset = start; offset < end && !this.#hasEnded;) {
      if (this.#bufferEnd === 0) offset = this.#splitPackets(chunk, offset, end);
      if (offset === end || this.#hasEnded) return;
      offset = this.#append(chunk, offset, end);
      if (this.#bufferEnd >= this.#requiredBytes) this.#splitBuffer();
    }
  }

  /**
   * Returns whether the next `length` bytes only continue a partial packet. The splitter copies such a chunk,
   * so the caller may overwrite it after `push`.
   */
  isPacketPart(length: number): boolean {
    return this.#bufferEnd > 0 && this.#bufferEnd + length <= this.#requiredBytes;
  }

  #splitBuffer(): void {
    const buffer = this.#buffer;
    const end = this.#bufferEnd;
    const consumedOffset = this.#splitPackets(buffer, 0, end);
    if (this.#hasEnded || consumedOffset === 0) return;
    this.#buffer = buffer.slice(consumedOffset, end);
    this.#bufferEnd = end - consumedOffset;
  }

  /**
   * Passes the bytes after the current packet to `reader` until `reader` finishes. Call this from `onPacket`.
   */
  readRaw(reader: RawReader): void {
    this.#rawReader = reader;
  }

  /** Discards the buffered bytes. No more packets are delivered. */
  end(): void {
    this.#hasEnded = true;
    this.#rawReader = null;
    this.#buffer = new Uint8Array(0);
    this.#bufferEnd = 0;
  }

  /**
   * Delivers the complete packets in bytes[start, end) and returns the offset of the first unconsumed byte.
   */
  #splitPackets(bytes: Uint8Array, start: number, end: number): number {
    let offset = start;
    while (offset < end && !this.#hasEnded) {
      if (this.#rawReader !== null) {
        const consumedBytes = this.#rawReader(bytes, offset, end);
        if (consumedBytes === -1) return end;
        offset += consumedBytes;
        this.#rawReader = null;
        continue;
      }
      const size = this.#measure(bytes, offset, end);
      if (size === 0) return offset;
      offset += size;
      this.#requiredBytes = headerBytes;
      this.#largeBufferBytes = 0;
      this.#listener.onPacket(bytes, offset - size, offset, end);
    }
    return offset;
  }

  /** Returns the size of the packet at `offset`, or 0 if it is incomplete or invalid. */
  #measure(bytes: Uint8Array, offset: number, end: number): number {
    if (!this.#hasBytes(offset, offset + headerBytes, end)) return 0;
    const dataLength = readInt(bytes, offset + headerBytes - intBytes);
    if (!this.#checkLength(dataLength, "data")) return 0;
    if (dataLength >= minSharedBytes)
      this.#largeBufferBytes = headerBytes + dataLength + reservedIdentityBytes;
    let position = offset + headerBytes + Math.max(0, dataLength);
    if (!this.#hasBytes(offset, position + intBytes, end)) return 0;
    const count = readInt(bytes, position);
    position += intBytes;
    if (count < -1 || count > maxAuthIds) return this.#fail(`invalid identity count ${count}`);
    const idsStart = position;
    // Each identity is two strings: scheme and id.
    for (let i = 0; i < count * 2; i++) {
      if (!this.#hasBytes(offset, position + intBytes, end)) return 0;
      const length = readInt(bytes, position);
      if (!this.#checkLength(length, "identity")) return 0;
      position += intBytes + Math.max(0, length);
      if (position - idsStart > this.#maxBytes)
        return this.#fail(
          `invalid identity list length of ${position - idsStart} bytes${this.#describeLimit()}`,
        );
    }
    return this.#hasBytes(offset, position, end) ? position - offset : 0;
  }

  #hasBytes(offset: number, requiredEnd: number, end: number): boolean {
    if (requiredEnd <= end) return true;
    this.#requiredBytes = requiredEnd - offset;
    return false;
  }

  #checkLength(length: number, fieldName: string): boolean {
    if (length >= -1 && length <= this.#maxBytes) return true;
    const isTooLarge = length > this.#maxBytes;
    this.#fail(`invalid ${fieldName} length of ${length} bytes${isTooLarge ? this.#describeLimit() : ""}`);
    return false;
  }

  #describeLimit(): string {
    return (
      ` (the limit is ${this.#maxBytes}: jute.maxbuffer plus its extrasize); set the same ` +
      "jute.maxbuffer on all servers"
    );
  }

  #fail(reason: string): 0 {
    this.end();
    this.#listener.onBadPacket(reason);
    return 0;
  }

  /**
   * Buffers the input from `start`, but not beyond the buffer of a large packet. Returns the offset of the
   * remaining input.
   */
  #append(chunk: Uint8Array, start: number, chunkEnd: number): number {
    const largeSpace = this.#largeBufferBytes - this.#bufferEnd;
    const end = largeSpace > 0 ? Math.min(chunkEnd, start + largeSpace) : chunkEnd;
    const size = this.#bufferEnd + end - start;
    if (size > this.#buffer.length) {
      const newBuffer =
        largeSpace > 0
          ? allocateReceiveBuffer(this.#largeBufferBytes, size)
          : new Uint8Array(Math.max(size, Math.min(this.#bufferEnd * 2, this.#requiredBytes)));
      newBuffer.set(this.#buffer.subarray(0, this.#bufferEnd));
      this.#buffer = newBuffer;
    }
    this.#buffer.set(chunk.subarray(start, end), this.#bufferEnd);
    this.#bufferEnd = size;
    return end;
  }
}

function readInt(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] << 24) | (bytes[offset + 1] << 16) | (bytes[offset + 2] << 8) | bytes[offset + 3];
}
