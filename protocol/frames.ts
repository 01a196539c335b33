/** Shared, because thousands of idle connections hold nothing. */
const none = new Uint8Array(0);

/** The receiver of the frames that a `FrameSplitter` cuts out. */
export interface FrameSink {
  /**
   * Takes one frame, without its length, in `bytes[start, end)`. Return false to stop the splitter, which
   * then holds the rest until `resume`. These bytes are never overwritten. A view of them keeps all of
   * `bytes` in memory, so copy a small part to keep it.
   */
  onFrame(bytes: Uint8Array, start: number, end: number): boolean;
  /** Reports a length that no frame can have. The stream is unusable, and no more frames follow. */
  onBadLength(length: number): void;
  /**
   * Asked about each length before it is checked, because it may be a four-letter word. Return true to take
   * over the stream, see `takeHeld`. The splitter may ask again about the same length.
   */
  onLength?(length: number): boolean;
}

/**
 * Cuts a byte stream into frames: a four-byte length and that many bytes (spec/client.md#framing).
 * A frame within one chunk is handed over in place. A frame that spans chunks is collected in a block. The
 * block grows with the bytes received, never with the length claimed.
 */
export class FrameSplitter {
  readonly #frameBytesMax: number;
  readonly #sink: FrameSink;
  /**
   * #held[#heldStart, #heldEnd) is an unfinished frame with its length, or the rest after the sink's stop.
   */
  #held: Uint8Array = none;
  #heldStart = 0;
  #heldEnd = 0;
  #stopped = false;
  #dead = false;

  constructor(frameBytesMax: number, sink: FrameSink) {
    this.#frameBytesMax = frameBytesMax;
    this.#sink = sink;
  }

  /** Number of bytes held for later. */
  get heldBytes(): number {
    return this.#heldEnd - this.#heldStart;
  }

  /** True after a stop, by the sink or by `stop`, until `resume`. */
  get isStopped(): boolean {
    return this.#stopped && !this.#dead;
  }

  /** Takes the next chunk of the stream and hands over the frames that it completes. */
  push(chunk: Uint8Array): void {
    if (this.#dead) return;
    if (this.#stopped || this.heldBytes > 0) {
      this.#hold(chunk, 0);
      if (!this.#stopped) this.#drain();
      return;
    }
    const used = this.#split(chunk, 0, chunk.length);
    if (used < chunk.length && !this.#dead) this.#hold(chunk, used);
  }

  /** Holds all further bytes until `resume`, as if the sink had stopped the splitter. */
  stop(): void {
    this.#stopped = true;
  }

  /** Continues after a stop, beginning with the bytes held. */
  resume(): void {
    if (!this.#stopped || this.#dead) return;
    this.#stopped = false;
    this.#drain();
  }

  /** Drops the bytes held. No more frames are handed over. */
  end(): void {
    this.#dead = true;
    this.#keep(none);
  }

  /** Returns the bytes held and forgets them, for the reader that takes over after `onLength`. */
  takeHeld(): Uint8Array {
    const rest = this.#held.slice(this.#heldStart, this.#heldEnd);
    this.#keep(none);
    return rest;
  }

  #keep(block: Uint8Array): void {
    this.#held = block;
    this.#heldStart = 0;
    this.#heldEnd = block.length;
  }

  #drain(): void {
    if (this.heldBytes < 4) return;
    const held = this.#held;
    const start = this.#heldStart;
    // Wait until the frame is complete. Until then, each chunk costs one copy of itself and no more.
    const needed = readLength(held, start) + 4;
    const isFrame = needed >= 4 && needed <= this.#frameBytesMax + 4;
    if (isFrame && this.heldBytes < needed && !this.#mayBeWord(held[start])) return;
    const used = this.#split(held, start, this.#heldEnd);
    if (this.#dead) return;
    this.#heldStart = used;
    // Drop the used part only when it is half of the block. Otherwise each frame costs a copy of the rest.
    if (used === this.#heldEnd || used * 2 >= held.length) this.#keep(held.slice(used, this.#heldEnd));
  }

  #mayBeWord(first: number): boolean {
    return this.#sink.onLength !== undefined && first >= 0x61;
  }

  /** Hands over the complete frames in bytes[start, end); returns the position after the last one. */
  #split(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (end - at >= 4) {
      const length = readLength(bytes, at);
      if (this.#sink.onLength?.(length) === true) {
        this.#dead = true;
        this.#keep(bytes.slice(at + 4, end));
        return end;
      }
      if (length < 0 || length > this.#frameBytesMax) {
        this.end();
        this.#sink.onBadLength(length);
        return end;
      }
      if (end - at - 4 < length) return at;
      const from = at + 4;
      at = from + length;
      if (!this.#sink.onFrame(bytes, from, at)) {
        this.#stopped = true;
        return at;
      }
      if (this.#dead) return end;
    }
    return at;
  }

  #hold(chunk: Uint8Array, from: number): void {
    const size = chunk.length - from;
    if (this.#heldEnd + size > this.#held.length) {
      const held = this.heldBytes;
      const grown = new Uint8Array(Math.max(held + size, Math.min(held * 2, this.#frameBytesMax + 4)));
      grown.set(this.#held.subarray(this.#heldStart, this.#heldEnd));
      this.#keep(grown);
      this.#heldEnd = held;
    }
    this.#held.set(chunk.subarray(from), this.#heldEnd);
    this.#heldEnd += size;
  }
}

function readLength(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
}
