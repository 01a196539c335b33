import { toError } from "../../util/errorInspection.ts";
import type { Link, LinkListener } from "../platform.ts";
import { setLinkErrorCode } from "./connectErrors.ts";
import { classifyLinkError, PermanentConnectionError } from "./serverConnection.ts";

interface WebSocketCloseEvent {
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
  addEventListener(type: "close", listener: (event: WebSocketCloseEvent) => void): void;
  send(message: Uint8Array<ArrayBuffer>): void;
  close(): void;
  /** Closes the socket without a closing handshake, since the peer may be down. Not available in browsers. */
  terminate?(): void;
}

/**
 * Opens a link over a WebSocket. Each message carries one frame without its length prefix.
 * @param createSocket Returns a connecting WebSocket, or throws.
 */
export function openWebSocketLink(
  url: string,
  linkListener: LinkListener,
  createSocket: () => WebSocketLike,
): Link {
  let isOpen = false;
  let isClosed = false;
  let pendingFrames: Uint8Array<ArrayBuffer>[] = [];
  let socketError: Error | null = null;
  const notifyClosed = (reason: Error): void => {
    if (!isClosed) linkListener.onClose(reason);
    isClosed = true;
  };
  let socket: WebSocketLike;
  try {
    socket = createSocket();
  } catch (error) {
    void Promise.resolve().then(() =>
      notifyClosed(new PermanentConnectionError(`${url}: ${toError(error).message}`)),
    );
    return { send: () => {}, destroy: () => (isClosed = true) };
  }
  socket.binaryType = "arraybuffer";
  socket.addEventListener("open", () => {
    isOpen = true;
    for (const frame of pendingFrames) socket.send(frame);
    pendingFrames = [];
  });
  socket.addEventListener("message", ({ data }) => {
    if (isClosed) return;
    if (typeof data !== "string") return linkListener.onFrame(new Uint8Array(data));
    notifyClosed(
      setLinkErrorCode(
        "UNKNOWN_PROTOCOL",
        new PermanentConnectionError(`${url} is not a ZooKeeper server: received a text frame`),
      ),
    );
    socket.close();
  });
  socket.addEventListener("error", (event) => {
    if (!("error" in event)) return;
    const cause = toError(event.error);
    socketError = new (
      classifyLinkError(cause) instanceof PermanentConnectionError ? PermanentConnectionError : Error
    )(`${url}: ${cause.message}`, {
      cause,
    });
  });
  socket.addEventListener("close", ({ code, reason }) => {
    if (socketError !== null) return notifyClosed(socketError);
    if (reason !== "" || !isOpen) return notifyClosed(new Error(`${url}: ${reason || "failed to connect"}`));
    const cause = setLinkErrorCode("CLOSED_BY_SERVER", new Error("the server closed the connection"));
    notifyClosed(new Error(`${url}: ${cause.message} (${code})`, { cause }));
  });
  return {
    send(bytes) {
      for (const frame of splitFrames(bytes)) {
        if (isOpen) socket.send(frame);
        else pendingFrames.push(frame);
      }
    },
    destroy() {
      isClosed = true;
      if (socket.terminate === undefined) socket.close();
      else socket.terminate();
    },
  };
}

/**
 * Splits bytes into frames without their length prefixes. Copies each frame, because browsers cannot send
 * shared memory.
 */
function splitFrames(bytes: Uint8Array): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const frames: Uint8Array<ArrayBuffer>[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const end = offset + 4 + view.getInt32(offset);
    frames.push(new Uint8Array(bytes.subarray(offset + 4, end)));
    offset = end;
  }
  return frames;
}
