import { InitialMessage, initialAddressBytesMax } from "../../../protocol/records/election.ts";

const sidBytes = 8;
/** Combined size of the version, server ID and address length fields. */
const headBytes = 20;

/** A complete initial message, and the bytes that followed it. */
export interface InitialRead {
  readonly message: InitialMessage;
  readonly rest: Uint8Array;
}

/**
 * Buffers the first message on a connection, whose length field is in the middle of the message. Never
 * buffers more than the longest valid message.
 */
export class InitialMessageReader {
  #held: Buffer = Buffer.alloc(0);

  /** Returns null until the message is complete. Throws JuteError for invalid bytes or an unknown version. */
  push(chunk: Uint8Array): InitialRead | null {
    this.#held = Buffer.concat([this.#held, chunk]);
    const size = this.#size();
    if (size === null || this.#held.length < size) return null;
    return { message: InitialMessage.decode(this.#held.subarray(0, size)), rest: this.#held.subarray(size) };
  }

  #size(): number | null {
    const held = this.#held;
    if (held.length < sidBytes) return null;
    // Before 3.5, the message was only the server id.
    if (held.readBigInt64BE(0) >= 0n) return sidBytes;
    if (held.length < headBytes) return null;
    const length = held.readInt32BE(sidBytes * 2);
    // The codec reports the error for an invalid length.
    return headBytes + (length < 1 || length > initialAddressBytesMax ? 0 : length);
  }
}
