import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { ConnectRequest } from "../../../../protocol/records/client.ts";

/** A decoded ConnectRequest. `readOnly` is null if the client is too old to send that byte. */
export interface Handshake {
  readonly request: ConnectRequest;
  readonly readOnly: boolean | null;
}

/**
 * Decodes a ConnectRequest, ignoring any trailing bytes. Returns null if it is malformed, in which case the
 * caller closes the connection.
 */
export function readHandshake(reader: JuteReader): Handshake | null {
  try {
    const request = ConnectRequest.read(reader);
    return { request, readOnly: reader.remaining > 0 ? reader.readBoolean() : null };
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

/**
 * Writes a ConnectResponse frame. A rejection has timeout 0, session ID 0 and a password of 16 zero bytes.
 * The read-only byte is written only if the client sent one, and is set if the server is in read-only mode
 * (spec/client.md#connect-request).
 */
export function writeConnectResponse(
  out: JuteWriter,
  timeoutMs: number,
  sessionId: bigint,
  password: Uint8Array,
  sentReadOnlyByte: boolean,
  isReadOnly: boolean,
): void {
  const mark = out.beginFrame();
  out.writeInt(0);
  out.writeInt(timeoutMs);
  out.writeLong(sessionId);
  out.writeBuffer(password);
  if (sentReadOnlyByte) out.writeBoolean(isReadOnly);
  out.endFrame(mark);
}

export const noPassword: Uint8Array = new Uint8Array(16);

/** Returns whether the two passwords are equal. A null password never matches. */
export function passwordFits(given: Uint8Array | null, expected: Uint8Array): boolean {
  if (given === null || given.length !== expected.length) return false;
  let difference = 0;
  for (let i = 0; i < expected.length; i++) difference |= given[i] ^ expected[i];
  return difference === 0;
}
