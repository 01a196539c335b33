import { once } from "node:events";
import { connect, createServer } from "node:net";
import { encodeFrame, encodeInt, RawClient, Xid } from "../../../../test/harness/rawClient.ts";
import type { Request } from "./requests.ts";
import type { Endpoint } from "./session.ts";

const requestHeaderBytes = 8;
const replyHeaderBytes = 16;

/**
 * Hooks that alter the traffic between clients and a member. If a hook returns undefined, the message is
 * forwarded unchanged.
 */
export interface TamperHooks {
  onRequest?(request: Request): Request | undefined;
  /** Called only for successful replies. */
  onReply?(request: Request, body: Buffer): Buffer | undefined;
  shouldDropEvent?(body: Buffer): boolean;
}

/** Starts a loopback proxy that tampers with a member's client traffic to simulate a server bug. */
export async function startTamperingProxy(
  endpoint: Endpoint,
  createHooks: () => TamperHooks,
): Promise<Endpoint> {
  const server = createServer({ noDelay: true }, (socket) => {
    const downstream = new RawClient(socket);
    const upstream = new RawClient(connect({ host: endpoint.host, port: endpoint.port, noDelay: true }));
    const hooks = createHooks();
    const pendingRequests = new Map<number, Request>();
    void forwardFrames(downstream, upstream, (frame) => {
      const originalRequest = { type: frame.readInt32BE(4), body: frame.subarray(requestHeaderBytes) };
      pendingRequests.set(frame.readInt32BE(0), originalRequest);
      const { type, body } = hooks.onRequest?.(originalRequest) ?? originalRequest;
      return [frame.subarray(0, 4), encodeInt(type), body];
    });
    void forwardFrames(upstream, downstream, (frame) => {
      const [xid, err, body] = [
        frame.readInt32BE(0),
        frame.readInt32BE(12),
        frame.subarray(replyHeaderBytes),
      ];
      if (xid === Xid.watchEvent) return hooks.shouldDropEvent?.(body) === true ? null : [frame];
      const request = pendingRequests.get(xid);
      pendingRequests.delete(xid);
      const replacementBody = request === undefined || err !== 0 ? undefined : hooks.onReply?.(request, body);
      return [frame.subarray(0, replyHeaderBytes), replacementBody ?? body];
    });
  });
  const port = endpoint.port + 100;
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { sid: endpoint.sid, host: "127.0.0.1", port };
}

/**
 * Forwards the first frame (the session handshake) unchanged, and passes all later frames through
 * `transform`.
 */
async function forwardFrames(
  from: RawClient,
  to: RawClient,
  transform: (frame: Buffer) => Buffer[] | null,
): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    const frame = await from.nextFrame();
    if (frame === null) return to.socket.destroySoon();
    const parts = isFirst ? [frame] : transform(frame);
    if (parts !== null) to.socket.write(encodeFrame(...parts));
  }
}
