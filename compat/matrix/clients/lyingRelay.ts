import { once } from "node:events";
import { connect, createServer } from "node:net";
import { frame, int, RawClient } from "../../../test/support/rawClient.ts";
import type { Request } from "./requests.ts";
import type { Door } from "./session.ts";

const requestHeaderBytes = 8;
const replyHeaderBytes = 16;
const eventXid = -1;

/**
 * Hooks that alter the traffic between clients and a member. If a hook returns undefined, the original is
 * forwarded.
 */
export interface Lie {
  request?(request: Request): Request | undefined;
  /** Called only for successful replies. */
  reply?(request: Request, body: Buffer): Buffer | undefined;
  swallowsEvent?(body: Buffer): boolean;
}

/** Starts a loopback proxy in front of a member that makes the member appear to have a bug. */
export async function lyingDoor(door: Door, newLie: () => Lie): Promise<Door> {
  const server = createServer({ noDelay: true }, (socket) => {
    const near = new RawClient(socket);
    const far = new RawClient(connect({ host: door.host, port: door.port, noDelay: true }));
    const lie = newLie();
    const asked = new Map<number, Request>();
    void pass(near, far, (bytes) => {
      const original = { type: bytes.readInt32BE(4), body: bytes.subarray(requestHeaderBytes) };
      asked.set(bytes.readInt32BE(0), original);
      const { type, body } = lie.request?.(original) ?? original;
      return [bytes.subarray(0, 4), int(type), body];
    });
    void pass(far, near, (bytes) => {
      const [xid, err, body] = [
        bytes.readInt32BE(0),
        bytes.readInt32BE(12),
        bytes.subarray(replyHeaderBytes),
      ];
      if (xid === eventXid) return lie.swallowsEvent?.(body) === true ? null : [bytes];
      const request = asked.get(xid);
      asked.delete(xid);
      const told = request === undefined || err !== 0 ? undefined : lie.reply?.(request, body);
      return [bytes.subarray(0, replyHeaderBytes), told ?? body];
    });
  });
  const port = door.port + 100;
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { sid: door.sid, host: "127.0.0.1", port };
}

/**
 * Forwards the first frame (the session handshake) unchanged, and passes all later frames through `change`.
 */
async function pass(
  from: RawClient,
  to: RawClient,
  change: (bytes: Buffer) => Buffer[] | null,
): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    const bytes = await from.nextFrame();
    if (bytes === null) return to.socket.destroySoon();
    const parts = isFirst ? [bytes] : change(bytes);
    if (parts !== null) to.socket.write(frame(...parts));
  }
}
