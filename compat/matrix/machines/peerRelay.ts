import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { pause } from "../../ensemble/members.ts";

/** The address of the row's own process on the switch of `Machines`. */
export const relayHost = "10.0.0.254";

/** A follower may knock before its leader listens, and the relay cannot refuse what it has accepted. */
const attemptsMax = 10;

/** Carries the traffic between members, and delays or changes it. */
export class PeerRelay {
  /** Returns how long the next bytes are under way. They never overtake earlier ones. */
  delayMs: () => number = () => 0;
  /** May change the bytes that a listening member sends to the member at an address. */
  tamper: (bytes: Buffer, toHost: string | undefined) => void = () => undefined;
  delayedCount = 0;

  /** Passes what comes to a port of `relayHost` on to the same port of a member. */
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
