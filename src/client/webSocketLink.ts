import { asError } from "../core/thrown.ts";
import { faultOf, LastingFault } from "./lastingFault.ts";
import type { Link, LinkEvents } from "./clientWorld.ts";

interface CloseForm {
  readonly code: number;
  readonly reason: string;
}

/** The WebSocket API common to browsers and the `ws` package. */
export interface WebSocketLike {
  binaryType: string;
  addEventListener(type: "open", listener: () => void): void;
  addEventListener(type: "message", listener: (event: { readonly data: ArrayBuffer | string }) => void): void;
  /** With `ws`, the event has an `error` property. Browsers do not report the cause. */
  addEventListener(type: "error", listener: (event: object) => void): void;
  addEventListener(type: "close", listener: (event: CloseForm) => void): void;
  send(message: Uint8Array<ArrayBuffer>): void;
  close(): void;
  /** Closes the socket without a closing handshake, since the peer may be down. Not available in browsers. */
  terminate?(): void;
}

/**
 * Opens a link over a WebSocket. Each message carries one frame without its length prefix.
 * @param open Returns a connecting WebSocket, or throws.
 */
export function openWebSocketLink(url: string, events: LinkEvents, open: () => WebSocketLike): Link {
  let isOpen = false;
  let isOver = false;
  let unsent: Uint8Array<ArrayBuffer>[] = [];
  let fault: Error | null = null;
  const end = (reason: Error): void => {
    if (!isOver) events.onClosed(reason);
    isOver = true;
  };
  let socket: WebSocketLike;
  try {
    socket = open();
  } catch (error) {
    void Promise.resolve().then(() => end(new LastingFault(`${url}: ${asError(error).message}`)));
    return { send: () => {}, drop: () => (isOver = true) };
  }
  socket.binaryType = "arraybuffer";
  socket.addEventListener("open", () => {
    isOpen = true;
    for (const frame of unsent) socket.send(frame);
    unsent = [];
  });
  socket.addEventListener("message", ({ data }) => {
    if (isOver) return;
    if (typeof data !== "string") return events.onFrame(new Uint8Array(data));
    end(new LastingFault(`${url} is no ZooKeeper, because it sends text`));
    socket.close();
  });
  socket.addEventListener("error", (event) => {
    if (!("error" in event)) return;
    const cause = asError(event.error);
    fault = new (faultOf(cause) instanceof LastingFault ? LastingFault : Error)(`${url}: ${cause.message}`, {
      cause,
    });
  });
  socket.addEventListener("close", ({ code, reason }) => {
    const why = reason || (isOpen ? `the server has closed the connection (${code})` : "it cannot be opened");
    end(fault ?? new Error(`${url}: ${why}`));
  });
  return {
    send(bytes) {
      for (const frame of framesIn(bytes)) {
        if (isOpen) socket.send(frame);
        else unsent.push(frame);
      }
    },
    drop() {
      isOver = true;
      if (socket.terminate === undefined) socket.close();
      else socket.terminate();
    },
  };
}

/**
 * Returns the frames without their length prefixes. They are copied because browsers do not accept shared
 * memory.
 */
function framesIn(bytes: Uint8Array): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const frames: Uint8Array<ArrayBuffer>[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 4 + view.getInt32(at);
    frames.push(new Uint8Array(bytes.subarray(at + 4, end)));
    at = end;
  }
  return frames;
}
