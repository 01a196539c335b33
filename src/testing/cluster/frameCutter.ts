/** Receives the output of a `FrameCutter`. */
export interface CutSink {
  /** Receives a frame, including its length prefix. */
  frame(bytes: Buffer): void;
  /** Receives unframed bytes. Once this is called, it receives the rest of the stream. */
  rest(bytes: Buffer): void;
}

/**
 * Splits a stream into frames, like `FrameSplitter` in protocol/frames.ts, but never discards data: an
 * invalid length prefix and everything after it are passed through unchanged.
 */
export class FrameCutter {
  readonly #sink: CutSink;
  readonly #isFrame: (length: number) => boolean;
  #chunks: Buffer[] = [];
  #held = 0;
  /** Size of the next frame in bytes, or 4 until its length prefix has been read. */
  #needed = 4;
  #isRaw = false;

  /** @param isFrame Returns whether a length is valid for a frame. */
  constructor(isFrame: (length: number) => boolean, sink: CutSink) {
    this.#isFrame = isFrame;
    this.#sink = sink;
  }

  /** Whether framing has stopped and bytes are being passed through unchanged. */
  get isRaw(): boolean {
    return this.#isRaw;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#held += chunk.length;
    if (this.#held < this.#needed && !this.#isRaw) return;
    let bytes = this.#take();
    while (!this.#isRaw && bytes.length >= 4) {
      const length = bytes.readInt32BE(0);
      if (!this.#isFrame(length)) {
        this.#isRaw = true;
        break;
      }
      this.#needed = length + 4;
      if (bytes.length < this.#needed) break;
      const frame = bytes.subarray(0, this.#needed);
      bytes = bytes.subarray(this.#needed);
      this.#needed = 4;
      this.#sink.frame(frame);
    }
    if (bytes.length === 0) return;
    if (this.#isRaw) return this.#sink.rest(bytes);
    this.#chunks = [bytes];
    this.#held = bytes.length;
  }

  /** Ends the stream, passing through any incomplete frame. */
  end(): void {
    if (this.#held > 0) this.#sink.rest(this.#take());
  }

  #take(): Buffer {
    const bytes = this.#chunks.length === 1 ? this.#chunks[0] : Buffer.concat(this.#chunks);
    this.#chunks = [];
    this.#held = 0;
    return bytes;
  }
}
