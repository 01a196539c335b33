import { once } from "node:events";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { WebSocket, type ClientOptions } from "ws";
import { RawClient } from "../harness/rawClient.ts";

/**
 * Converts between the client port's length-prefixed frames and WebSocket messages, which have no length
 * prefix.
 */
class FrameStream extends Duplex {
  readonly #ws: WebSocket;

  constructor(ws: WebSocket) {
    super();
    this.#ws = ws;
    ws.on("message", (data: Buffer) => {
      const lengthPrefix = Buffer.alloc(4);
      lengthPrefix.writeInt32BE(data.length);
      this.push(Buffer.concat([lengthPrefix, data]));
    });
    ws.on("close", () => this.destroy());
    ws.on("error", () => this.destroy());
  }

  override _read(): void {
    // Nothing to do: messages are pushed as they arrive.
  }

  override _write(chunk: Buffer, _encoding: string, callback: (error?: Error | null) => void): void {
    this.#ws.send(chunk.subarray(4), callback);
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.#ws.terminate();
    callback(error);
  }
}

/** Opens a WebSocket. Rejects with the response status and body if the server denies the upgrade. */
export async function openWebSocket(url: string, options: ClientOptions = {}): Promise<WebSocket> {
  const ws = new WebSocket(url, options);
  await new Promise<void>((resolve, reject) => {
    ws.once("open", resolve);
    ws.once("error", reject);
    ws.once("unexpected-response", (_, response) => {
      let errorMessage = String(response.statusCode);
      response.on("data", (chunk) => (errorMessage += ` ${chunk}`));
      response.on("end", () => reject(new Error(errorMessage)));
    });
  });
  return ws;
}

/** Opens a raw ZooKeeper protocol client over WebSocket. */
export async function openRawWebSocketClient(
  port: number,
  options: ClientOptions = {},
  scheme = "ws",
  path = "/zk",
): Promise<{ readonly client: RawClient; readonly ws: WebSocket }> {
  const ws = await openWebSocket(`${scheme}://127.0.0.1:${port}${path}`, options);
  return { client: new RawClient(new FrameStream(ws) as unknown as Socket), ws };
}

/** Resolves with the close code of a WebSocket. */
export async function waitForCloseCode(ws: WebSocket): Promise<number> {
  const [code] = (await once(ws, "close")) as [number];
  return code;
}
