import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { TLS_HANDSHAKE } from "./clientHello.ts";

/** Callbacks for the result of peeking at a connection's first bytes. Exactly one of them is called, once. */
export interface LookEnd<Answer> {
  seen(answer: Answer): void;
  /** Called if the peer closes the connection before there is a result. */
  gone(): void;
}

/** Callbacks for the result of protocol detection. Exactly one of them is called, once. */
export interface Speech {
  tls(): void;
  plain(): void;
  /** Called if the client closes the connection before sending any data. */
  gone(): void;
}

/**
 * Detects whether a client uses TLS on a port with port unification. A first byte of 0x16 means TLS. The
 * connection is treated as plaintext if it starts with any other byte or sends nothing within `detectionMs`.
 */
export function tlsOrPlain(socket: Socket, detectionMs: number, { tls, plain, gone }: Speech): void {
  const stopLooking = lookAhead(socket, (bytes) => bytes[0] === TLS_HANDSHAKE, {
    seen: (isTls) => {
      clearTimeout(timer);
      if (isTls) tls();
      else plain();
    },
    gone: () => {
      clearTimeout(timer);
      gone();
    },
  });
  const timer = setTimeout(() => {
    stopLooking();
    plain();
  }, detectionMs);
}

/**
 * Buffers the first bytes of a connection until `look` returns a result, then pushes the bytes back onto the
 * socket and reports the result. The socket must not have been read from yet. Returns a function that cancels
 * the operation.
 */
export function lookAhead<Answer>(
  socket: Socket,
  look: (bytes: Buffer) => Answer | undefined,
  end: LookEnd<Answer>,
): () => void {
  let held: Buffer = Buffer.alloc(0);
  const leave = (): void => {
    socket.off("readable", onReadable);
    socket.off("close", onGone);
  };
  const onGone = (): void => {
    leave();
    end.gone();
  };
  const onReadable = (): void => {
    const chunk: unknown = socket.read();
    if (!Buffer.isBuffer(chunk)) return onGone();
    held = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
    const answer = look(held);
    if (answer === undefined) return;
    leave();
    socket.unshift(held);
    end.seen(answer);
  };
  socket.on("readable", onReadable);
  socket.on("close", onGone);
  return leave;
}
