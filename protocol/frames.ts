/** Shared empty buffer, because thousands of idle connections have nothing buffered. */
const none = new Uint8Array(0);

/** Receives the frames produced by a `FrameSplitter`. */
export interface FrameSink {
  /**
   * Receives one frame in `bytes[start, end)`, without its length prefix. Return false to pause the splitter,
   * which then buffers the remaining input until `resume` is called. The bytes are never overwritten. A view
   * of them retains all of `bytes`, so copy a small range if you need to keep it.
   */
  onFrame(bytes: Uint8Array, start: number, end: number): boolean;
  /** Reports an invalid frame length. The stream is unusable, and no more frames are delivered. */
  onBadLength(length: number): void;
  /**
   * Called with each length prefix before it is validated, because it may be a four-letter command. Return
   * true to take over the stream (see `takeHeld`). May be called more than once for the same prefix.
   */
  onLength?(length: number): boolean;
}

/**
 * Splits a byte stream into frames, each with a four-byte length prefix (spec/client.md#framing). A frame
 * contained in one chunk is delivered without copying. A frame that spans chunks is accumulated in a buffer,
 * which grows with the bytes actually received and never with the declared length.
 */
export class FrameSplitter {
  readonly #frameBytesMax: number;
  readonly #sink: FrameSink;
  /**
   * #held[#heldStart, #heldEnd) contains a partial frame with its length prefix, or the input that remained
   * when the sink paused the splitter.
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

  /** Number of buffered bytes. */
  get heldBytes(): number {
    return this.#heldEnd - this.#heldStart;
  }

  /** True from when the sink or `stop` pauses the splitter until `resume` is called. */
  get isStopped(): boolean {
    return this.#stopped && !this.#dead;
  }

  /** Consumes the next chunk of the stream and delivers any frames that it completes. */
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

  /** Buffers all further input until `resume` is called, as if the sink had paused the splitter. */
  stop(): void {
    this.#stopped = true;
  }

  /** Resumes after a pause, starting with the buffered bytes. */
  resume(): void {
    if (!this.#stopped || this.#dead) return;
    this.#stopped = false;
    this.#drain();
  }

  /** Discards the buffered bytes. No more frames are delivered. */
  end(): void {
    this.#dead = true;
    this.#keep(none);
  }

  /** Removes and returns the buffered bytes, for the reader that takes over the stream after `onLength`. */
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
    // Wait for the complete frame, so that each chunk is copied only once in the meantime.
    const needed = readLength(held, start) + 4;
    const isFrame = needed >= 4 && needed <= this.#frameBytesMax + 4;
    if (isFrame && this.heldBytes < needed && !this.#mayBeWord(held[start])) return;
    const used = this.#split(held, start, this.#heldEnd);
    if (this.#dead) return;
    this.#heldStart = used;
    // Compact only once half of the buffer has been consumed. Otherwise, every frame would copy the
    // remainder.
    if (used === this.#heldEnd || used * 2 >= held.length) this.#keep(held.slice(used, this.#heldEnd));
  }

  #mayBeWord(first: number): boolean {
    return this.#sink.onLength !== undefined && first >= 0x61;
  }

  /** Delivers the complete frames in bytes[start, end) and returns the offset after the last one. */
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
