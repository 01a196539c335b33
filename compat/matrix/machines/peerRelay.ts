import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { pause } from "../../ensemble/members.ts";

/** Address of the row's process on the virtual switch created by `Machines`. */
export const relayHost = "10.0.0.254";

/**
 * Maximum number of connection attempts. A follower may connect before its leader is listening, and the relay
 * cannot refuse a connection that it has already accepted.
 */
const attemptsMax = 10;

/** A TCP proxy between members that can delay or modify their traffic. */
export class PeerRelay {
  /** Returns the delay for the next chunk. Chunks are never reordered. */
  delayMs: () => number = () => 0;
  /** Hook that can modify the bytes that a listening member sends to the member at `toHost`. */
  tamper: (bytes: Buffer, toHost: string | undefined) => void = () => undefined;
  delayedCount = 0;

  /** Forwards connections from a port on `relayHost` to the same port on a member. */
  async open(port: number, host: string): Promise<void> {
    const server = createServer({ noDelay: true }, (near) => void this.#join(near, port, host));
    await once(server.listen(port, relayHost), "listening");
  }

  async #join(near: Socket, port: number, host: string): Promise<void> {
    near.on("error", () => undefined);
    for (let attempt = 0; attempt < attemptsMax && !near.destroyed; attempt++) {
      const far = connect({ host, port, noDelay: true }).on("error", () => undefined);
      const isOpen = await once(far, "connect").then(
        () => true,
        () => false,
      );
      if (isOpen) {
        if (near.destroyed) return void far.destroy();
        far.on("data", (bytes: Buffer) => this.tamper(bytes, near.remoteAddress));
        this.#pass(near, far);
        return this.#pass(far, near);
      }
      await pause(30);
    }
    near.destroy();
  }

  #pass(from: Socket, to: Socket): void {
    let underWay = Promise.resolve();
    const later = (deliver: () => void): void => {
      const delayMs = this.delayMs();
      if (delayMs > 0) this.delayedCount++;
      const arrival = delayMs > 0 ? pause(delayMs) : undefined;
      underWay = underWay.then(() => arrival).then(deliver);
    };
    from.on("data", (bytes: Buffer) => later(() => to.write(bytes)));
    from.on("close", () => later(() => to.destroySoon()));
  }
}
