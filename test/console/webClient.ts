import { once } from "node:events";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { WebSocket, type ClientOptions } from "ws";
import { RawClient } from "../support/rawClient.ts";

/**
 * Adapts the length-prefixed frames of the client port to a WebSocket, which carries frames without the
 * prefix.
 */
class FrameStream extends Duplex {
  readonly #web: WebSocket;

  constructor(web: WebSocket) {
    super();
    this.#web = web;
    web.on("message", (data: Buffer) => {
      const length = Buffer.alloc(4);
      length.writeInt32BE(data.length);
      this.push(Buffer.concat([length, data]));
    });
    web.on("close", () => this.destroy());
    web.on("error", () => this.destroy());
  }

  override _read(): void {
    // Nothing to do: messages are pushed as they arrive.
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#web.send(chunk.subarray(4), done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#web.terminate();
    done(error);
  }
}

/** Opens a WebSocket. Rejects with the response status and body if the server denies the upgrade. */
export async function openWeb(url: string, options: ClientOptions = {}): Promise<WebSocket> {
  const web = new WebSocket(url, options);
  await new Promise<void>((resolve, reject) => {
    web.once("open", resolve);
    web.once("error", reject);
    web.once("unexpected-response", (_, response) => {
      let text = String(response.statusCode);
      response.on("data", (chunk) => (text += ` ${chunk}`));
      response.on("end", () => reject(new Error(text)));
    });
  });
  return web;
}

/** Opens a raw ZooKeeper protocol client over WebSocket. */
export async function openRawWeb(
  port: number,
  options: ClientOptions = {},
  scheme = "ws",
): Promise<{ readonly client: RawClient; readonly web: WebSocket }> {
  const web = await openWeb(`${scheme}://127.0.0.1:${port}/zk`, options);
  return { client: new RawClient(new FrameStream(web) as unknown as Socket), web };
}

/** Resolves with the close code of a WebSocket. */
export async function closeCode(web: WebSocket): Promise<number> {
  const [code] = (await once(web, "close")) as [number];
  return code;
}
