import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** Address of this process on the virtual switch created by `SimulatedHosts`. */
export const relayHost = "10.0.0.254";

/**
 * Maximum number of upstream connection attempts. The relay must retry because it accepts a follower's
 * connection even if the leader is not listening yet.
 */
const maxConnectAttempts = 10;

/**
 * A TCP proxy between members that can delay or modify their traffic.
 * `TcpProxy` only pipes data unchanged, and does not retry the upstream connection.
 */
export class PeerRelay {
  /** Returns the delay for the next chunk. Chunks are never reordered. */
  getDelayMs: () => number = () => 0;
  /** Hook that can modify the bytes that a listening member sends to the member at `toHost`. */
  tamper: (chunk: Buffer, toHost: string | undefined) => void = () => undefined;
  delayedCount = 0;

  /** Forwards connections from a port on `relayHost` to the same port on a member. */
  async open(port: number, host: string): Promise<void> {
    const server = createServer(
      { noDelay: true },
      (downstream) => void this.#connectUpstream(downstream, port, host),
    );
    await once(server.listen(port, relayHost), "listening");
  }

  async #connectUpstream(downstream: Socket, port: number, host: string): Promise<void> {
    downstream.on("error", () => undefined);
    for (let attempt = 0; attempt < maxConnectAttempts && !downstream.destroyed; attempt++) {
      const upstream = connect({ host, port, noDelay: true }).on("error", () => undefined);
      const isConnected = await once(upstream, "connect").then(
        () => true,
        () => false,
      );
      if (isConnected) {
        if (downstream.destroyed) return void upstream.destroy();
        upstream.on("data", (chunk: Buffer) => this.tamper(chunk, downstream.remoteAddress));
        this.#forward(downstream, upstream);
        return this.#forward(upstream, downstream);
      }
      await sleep(30);
    }
    downstream.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    let deliveryChain = Promise.resolve();
    const schedule = (deliver: () => void): void => {
      const delayMs = this.getDelayMs();
      if (delayMs > 0) this.delayedCount++;
      const delayPromise = delayMs > 0 ? sleep(delayMs) : undefined;
      deliveryChain = deliveryChain.then(() => delayPromise).then(deliver);
    };
    from.on("data", (chunk: Buffer) => schedule(() => to.write(chunk)));
    from.on("close", () => schedule(() => to.destroySoon()));
  }
}
