import { allocateReceiveBuffer, minSharedBytes } from "./immutableBytes.ts";

/** Shared empty buffer, so that idle connections do not each allocate their own. */
const emptyBuffer = new Uint8Array(0);

/** Receives the frames produced by a `FrameSplitter`. */
export interface FrameListener {
  /**
   * Receives one frame in `bytes[start, end)`, without its length prefix. Return false to pause the splitter,
   * which then buffers the remaining input until `resume` is called. The splitter never overwrites `bytes`,
   * but a view keeps the whole array alive, so copy any small range that you retain.
   */
  onFrame(bytes: Uint8Array, start: number, end: number): boolean;
  /**
   * Reports an invalid frame length. The stream is unusable, and no more frames are delivered. `received` is
   * the input after the length prefix that has already arrived, and is valid only during the call.
   */
  onBadLength(length: number, received?: Uint8Array): void;
  /**
   * Called with each length prefix before validation, because the prefix may be a four-letter command. Return
   * true to take over the stream (see `takeHeld`). May be called more than once for the same prefix.
   */
  onLength?(length: number): boolean;
}

/**
 * Splits a byte stream into frames, each with a four-byte length prefix (spec/client.md#framing). A frame
 * contained in one chunk is delivered without copying. A frame that spans chunks is buffered. The buffer
 * grows in proportion to the bytes that arrive, regardless of the declared length.
 */
export class FrameSplitter {
  readonly #maxFrameBytes: number;
  readonly #sink: FrameListener;
  /**
   * The bytes from `#bufferStart` to `#bufferEnd` hold a partial frame with its length prefix, or the input
   * that remained when the listener paused the splitter.
   */
  #buffer: Uint8Array = emptyBuffer;
  #bufferStart = 0;
  #bufferEnd = 0;
  #isPaused = false;
  #hasEnded = false;

  constructor(maxFrameBytes: number, sink: FrameListener) {
    this.#maxFrameBytes = maxFrameBytes;
    this.#sink = sink;
  }

  /** Number of buffered bytes. */
  get heldBytes(): number {
    return this.#bufferEnd - this.#bufferStart;
  }

  /** True while the splitter is paused, either by the listener or by `stop()`. */
  get isStopped(): boolean {
    return this.#isPaused && !this.#hasEnded;
  }

  /** Consumes the next chunk of the stream and delivers any frames that it completes. */
  push(chunk: Uint8Array): void {
    this.pushRange(chunk, 0, chunk.length);
  }

  /** Like `push`, but consumes only `chunk[start, end)`. */
  pushRange(chunk: Uint8Array, start: number, end: number): void {
    if (this.#hasEnded) return;
    if (this.#isPaused || this.heldBytes > 0) {
      const offset = this.#pushLargeFramePart(chunk, start, end);
      if (offset > start) return this.pushRange(chunk, offset, end);
      this.#append(chunk, start, end);
      if (!this.#isPaused) this.#drain();
      return;
    }
    const consumedOffset = this.#splitFrames(chunk, start, end);
    if (consumedOffset < end && !this.#hasEnded)
      this.#append(chunk, this.#pushLargeFramePart(chunk, consumedOffset, end), end);
  }

  /**
   * If `chunk[start, end)` begins with a part of a large frame, copies that part to the frame's own
   * buffer, and delivers the frame if it is complete. Returns the offset of the remaining input.
   */
  #pushLargeFramePart(chunk: Uint8Array, start: number, end: number): number {
    const { heldBytes } = this;
    const missingBytes = this.#countMissingLargeBytes(chunk, start, end);
    const size = Math.min(end - start, missingBytes);
    if (size <= 0) return start;
    if (this.#bufferEnd + size > this.#buffer.length)
      this.#moveTo(allocateReceiveBuffer(heldBytes + missingBytes, heldBytes + size));
    this.#append(chunk, start, start + size);
    if (!this.#isPaused) this.#drain();
    return start + size;
  }

  /** Returns how many bytes of the next frame are not buffered yet, or 0 if that frame is not large. */
  #countMissingLargeBytes(chunk: Uint8Array, start: number, end: number): number {
    const { heldBytes } = this;
    if ((heldBytes || end - start) < 4) return 0;
    const length = heldBytes > 0 ? readLength(this.#buffer, this.#bufferStart) : readLength(chunk, start);
    return length >= minSharedBytes && length <= this.#maxFrameBytes ? length + 4 - heldBytes : 0;
  }

  /**
   * Returns whether `chunk[0, end)` is only a part of one large frame. The splitter copies such a
   * chunk, so the caller may overwrite it after `pushRange`.
   */
  isLargeFramePart(chunk: Uint8Array, end: number): boolean {
    const missingBytes = this.#countMissingLargeBytes(chunk, 0, end);
    return this.heldBytes > 0 ? end <= missingBytes : end < missingBytes;
  }

  /** Pauses the splitter. All further input is buffered until `resume()` is called. */
  stop(): void {
    this.#isPaused = true;
  }

  /** Pauses the splitter, and inserts frames, given without length prefixes, before the buffered bytes. */
  unshift(frames: readonly Uint8Array[]): void {
    if (this.#hasEnded) return;
    this.stop();
    const held = this.#buffer.subarray(this.#bufferStart, this.#bufferEnd);
    const buffer = new Uint8Array(frames.reduce((size, frame) => size + 4 + frame.length, held.length));
    const view = new DataView(buffer.buffer);
    let offset = 0;
    for (const frame of frames) {
      view.setInt32(offset, frame.length);
      buffer.set(frame, offset + 4);
      offset += 4 + frame.length;
    }
    buffer.set(held, offset);
    this.#setBuffer(buffer);
  }

  /** Resumes after a pause, starting with the buffered bytes. */
  resume(): void {
    if (!this.#isPaused || this.#hasEnded) return;
    this.#isPaused = false;
    this.#drain();
  }

  /** Discards the buffered bytes. No more frames are delivered. */
  end(): void {
    this.#hasEnded = true;
    this.#setBuffer(emptyBuffer);
  }

  /** Removes and returns the buffered bytes. Call this after `onLength` has taken over the stream. */
  takeHeld(): Uint8Array {
    const remainder = this.#buffer.slice(this.#bufferStart, this.#bufferEnd);
    this.#setBuffer(emptyBuffer);
    return remainder;
  }

  #setBuffer(buffer: Uint8Array): void {
    this.#buffer = buffer;
    this.#bufferStart = 0;
    this.#bufferEnd = buffer.length;
  }

  #drain(): void {
    if (this.heldBytes < 4) return;
    const buffer = this.#buffer;
    const start = this.#bufferStart;
    // Wait for the complete frame before splitting, so that each incoming chunk is copied only once.
    const frameBytes = readLength(buffer, start) + 4;
    const isValidLength = frameBytes >= 4 && frameBytes <= this.#maxFrameBytes + 4;
    if (isValidLength && this.heldBytes < frameBytes && !this.#canBeFourLetterCommand(buffer[start])) return;
    const consumedOffset = this.#splitFrames(buffer, start, this.#bufferEnd);
    if (this.#hasEnded) return;
    this.#bufferStart = consumedOffset;
    // Compact only after half of the buffer has been consumed, to avoid copying the remainder for every
    // frame.
    if (consumedOffset === this.#bufferEnd || consumedOffset * 2 >= buffer.length)
      this.#setBuffer(buffer.slice(consumedOffset, this.#bufferEnd));
  }

  #canBeFourLetterCommand(firstByte: number): boolean {
    return this.#sink.onLength !== undefined && firstByte >= 0x61;
  }

  /** Delivers the complete frames in bytes[start, end) and returns the offset after the last one. */
  #splitFrames(bytes: Uint8Array, start: number, end: number): number {
    let offset = start;
    while (end - offset >= 4) {
      const length = readLength(bytes, offset);
      if (this.#sink.onLength?.(length) === true) {
        this.#hasEnded = true;
        this.#setBuffer(new Uint8Array(bytes.subarray(offset + 4, end)));
        return end;
      }
      if (length < 0 || length > this.#maxFrameBytes) {
        this.end();
        this.#sink.onBadLength(length, bytes.subarray(offset + 4, end));
        return end;
      }
      if (end - offset - 4 < length) return offset;
      const frameStart = offset + 4;
      offset = frameStart + length;
      if (!this.#sink.onFrame(bytes, frameStart, offset)) {
        this.#isPaused = true;
        return offset;
      }
      if (this.#hasEnded) return end;
    }
    return offset;
  }

  #moveTo(newBuffer: Uint8Array): void {
    const { heldBytes } = this;
    newBuffer.set(this.#buffer.subarray(this.#bufferStart, this.#bufferEnd));
    this.#setBuffer(newBuffer);
    this.#bufferEnd = heldBytes;
  }

  #append(chunk: Uint8Array, start: number, end: number): void {
    const size = end - start;
    const { heldBytes } = this;
    if (this.#bufferEnd + size > this.#buffer.length)
      this.#moveTo(
        new Uint8Array(Math.max(heldBytes + size, Math.min(heldBytes * 2, this.#maxFrameBytes + 4))),
      );
    this.#buffer.set(chunk.subarray(start, end), this.#bufferEnd);
    this.#bufferEnd += size;
  }
}

function readLength(bytes: Uint8Array, offset: number): number {
  return (bytes[offset] << 24) | (bytes[offset + 1] << 16) | (bytes[offset + 2] << 8) | bytes[offset + 3];
}
