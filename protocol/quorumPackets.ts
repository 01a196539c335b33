import { PacketType } from "./records/quorum.ts";

/** Receives the packets produced by a `PacketSplitter`. */
export interface PacketSink {
  /**
   * Receives one complete QuorumPacket in `bytes[start, end)`, which is valid only during the call. Any bytes
   * received after the packet extend to `filled`.
   */
  onPacket(bytes: Uint8Array, start: number, end: number, filled: number): void;
  /** Reports an invalid length in a packet. The stream is unusable, and no more packets are delivered. */
  onBadPacket(reason: string): void;
}

/**
 * Reads raw bytes that are not packets, namely the snapshot that follows SNAP. Returns the number of bytes
 * consumed from `bytes[start, end)`, or -1 if all were consumed and more are expected.
 */
export type RawReader = (bytes: Uint8Array, start: number, end: number) => number;

/** Size of a packet's leading fields: type, zxid and data length. */
const headBytes = 16;
const intBytes = 4;
/** Size of an ACK, which has neither data nor identities. */
const ackBytes = headBytes + intBytes;
/** Maximum number of identities in one packet. This is far more than a server allows per client. */
const idsMax = 10_000;

/**
 * Returns true if the packet in bytes[start, end) is an ACK that is superseded by the next packet, that is,
 * by an ACK of a later proposal from the same leader. A learner may send hundreds of consecutive ACKs, and
 * the last one covers them all.
 */
export function isOutdone(bytes: Uint8Array, start: number, end: number, filled: number): boolean {
  if (end - start !== ackBytes || filled - end < ackBytes) return false;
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
 * of type, zxid, data and identities, with no length prefix. A partial packet is accumulated in a buffer,
 * which grows with the bytes actually received and never with the declared lengths.
 */
export class PacketSplitter {
  #bytesMax: number;
  readonly #sink: PacketSink;
  /** #held[0, #heldEnd) contains a partial packet. */
  #held: Uint8Array = new Uint8Array(0);
  #heldEnd = 0;
  /** Minimum size of the partial packet, based on the bytes received so far. */
  #needed = headBytes;
  #raw: RawReader | null = null;
  #isDead = false;

  /** @param bytesMax Maximum size in bytes of a packet's data, and of its identities combined. */
  constructor(bytesMax: number, sink: PacketSink) {
    this.#bytesMax = bytesMax;
    this.#sink = sink;
  }

  /** Number of buffered bytes. */
  get heldBytes(): number {
    return this.#heldEnd;
  }

  /** Sets a new `bytesMax` limit for subsequent packets. */
  allow(bytesMax: number): void {
    this.#bytesMax = bytesMax;
  }

  /** Consumes the next chunk of the stream and delivers any packets that it completes. */
  push(chunk: Uint8Array): void {
    if (this.#isDead) return;
    if (this.#heldEnd === 0) {
      const used = this.#split(chunk, 0, chunk.length);
      if (used < chunk.length && !this.#isDead) this.#hold(chunk, used);
      return;
    }
    this.#hold(chunk, 0);
    if (this.#heldEnd < this.#needed) return;
    const held = this.#held;
    const end = this.#heldEnd;
    const used = this.#split(held, 0, end);
    if (this.#isDead || used === 0) return;
    this.#held = held.slice(used, end);
    this.#heldEnd = end - used;
  }

  /**
   * Passes the bytes that follow the current packet to `reader` until it is done. Call this from `onPacket`.
   */
  readRaw(reader: RawReader): void {
    this.#raw = reader;
  }

  /** Discards the buffered bytes. No more packets are delivered. */
  end(): void {
    this.#isDead = true;
    this.#raw = null;
    this.#held = new Uint8Array(0);
    this.#heldEnd = 0;
  }

  /** Delivers the complete packets in bytes[start, end) and returns the offset after the last one. */
  #split(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (at < end && !this.#isDead) {
      if (this.#raw !== null) {
        const used = this.#raw(bytes, at, end);
        if (used === -1) return end;
        at += used;
        this.#raw = null;
        continue;
      }
      const size = this.#measure(bytes, at, end);
      if (size === 0) return at;
      at += size;
      this.#needed = headBytes;
      this.#sink.onPacket(bytes, at - size, at, end);
    }
    return at;
  }

  /** Returns the size of the packet at `at`, or 0 if it is incomplete or invalid. */
  #measure(bytes: Uint8Array, at: number, end: number): number {
    if (!this.#has(at, at + headBytes, end)) return 0;
    const dataLength = readInt(bytes, at + headBytes - intBytes);
    if (!this.#isLength(dataLength, "data")) return 0;
    let next = at + headBytes + Math.max(0, dataLength);
    if (!this.#has(at, next + intBytes, end)) return 0;
    const count = readInt(bytes, next);
    next += intBytes;
    if (count < -1 || count > idsMax) return this.#bad(`${count} identities`);
    const idsStart = next;
    // Each identity is two strings: scheme and id.
    for (let i = 0; i < count * 2; i++) {
      if (!this.#has(at, next + intBytes, end)) return 0;
      const length = readInt(bytes, next);
      if (!this.#isLength(length, "identity")) return 0;
      next += intBytes + Math.max(0, length);
      if (next - idsStart > this.#bytesMax)
        return this.#bad(`identities of ${next - idsStart} bytes${this.#limitText()}`);
    }
    return this.#has(at, next, end) ? next - at : 0;
  }

  #has(at: number, wanted: number, end: number): boolean {
    if (wanted <= end) return true;
    this.#needed = wanted - at;
    return false;
  }

  #isLength(length: number, what: string): boolean {
    if (length >= -1 && length <= this.#bytesMax) return true;
    const isMuch = length > this.#bytesMax;
    this.#bad(`${what} of ${length} bytes${isMuch ? this.#limitText() : ""}`);
    return false;
  }

  #limitText(): string {
    return `, where jute.maxbuffer and its extrasize allow ${this.#bytesMax}; set jute.maxbuffer alike on all servers`;
  }

  #bad(reason: string): 0 {
    this.end();
    this.#sink.onBadPacket(reason);
    return 0;
  }

  #hold(chunk: Uint8Array, from: number): void {
    const size = this.#heldEnd + chunk.length - from;
    if (size > this.#held.length) {
      const grown = new Uint8Array(Math.max(size, Math.min(this.#heldEnd * 2, this.#needed)));
      grown.set(this.#held.subarray(0, this.#heldEnd));
      this.#held = grown;
    }
    this.#held.set(chunk.subarray(from), this.#heldEnd);
    this.#heldEnd = size;
  }
}

function readInt(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
}
