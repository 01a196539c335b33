import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { addCleanup } from "./harness.ts";
import { setMemberHostAddress, type ProductionEnsemble } from "./productionEnsemble.ts";

export const relayHost = "127.0.0.2";

/** Proxies port 2181 on each member's host to that member, and returns those addresses. */
export async function proxyDefaultPorts({ members }: ProductionEnsemble): Promise<string> {
  for (const { hostname, port } of members) {
    const proxy = await TcpProxy.start(port, 2181, hostname);
    addCleanup(() => proxy.close());
  }
  return members.map(({ hostname }) => `${hostname}:2181`).join();
}

/**
 * A TCP proxy between an observer and an ensemble. The relay listens on the members' ports at `relayHost`,
 * and the members' hostname resolves to `relayHost` while the relay is open. Backpressure and connection
 * closes propagate in both directions.
 * Unlike `TcpProxy`, the relay inspects and corrupts data, and drops packets without closing connections.
 */
export class Relay {
  /** Number of bytes that leaders have sent to the observer. */
  leaderBytes = 0;
  corruptedCount = 0;
  #marker: Buffer | null = null;
  #trigger: { readonly bytes: number; readonly callback: () => void } | null = null;
  #isPartitioned = false;
  readonly #sockets = new Set<Socket>();

  /** @param closedPorts The ports of each member that the relay does not forward. */
  static async open(
    ensemble: ProductionEnsemble,
    closedPorts: readonly ("quorumPort" | "electionPort")[] = [],
  ): Promise<Relay> {
    const relay = new Relay();
    for (const member of ensemble.members)
      for (const name of ["port", "quorumPort", "electionPort"] as const)
        if (!closedPorts.some((closedPort) => closedPort === name))
          await relay.#listen(member[name], name === "quorumPort");
    setMemberHostAddress(relayHost);
    addCleanup(() => {
      setMemberHostAddress("127.0.0.1");
      relay.heal();
      for (const socket of relay.#sockets) socket.destroy();
    });
    return relay;
  }

  /** Corrupts the last byte of `marker` the first time a leader sends it. */
  corruptMarker(marker: string): void {
    this.#marker = Buffer.from(marker);
  }

  /**
   * Calls `callback` once the leader has sent the given number of bytes, before any more data is forwarded.
   */
  afterBytes(byteThreshold: number, callback: () => void): void {
    this.#trigger = { bytes: byteThreshold, callback };
  }

  /** Makes the kernel silently drop all packets to and from the relay. Requires `nft`. */
  partition(): void {
    const dropRules = `ip saddr ${relayHost} drop; ip daddr ${relayHost} drop;`;
    const ruleset = `table ip cut { chain arriving { type filter hook input priority 0; ${dropRules} }; }\n`;
    execFileSync("nft", [ruleset]);
    this.#isPartitioned = true;
  }

  heal(): void {
    if (this.#isPartitioned) execFileSync("nft", ["delete table ip cut"]);
    this.#isPartitioned = false;
  }

  async #listen(port: number, isQuorumPort: boolean): Promise<void> {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (downstream) => {
      const upstream = connect({ host: "127.0.0.1", port, localAddress: relayHost, noDelay: true });
      if (isQuorumPort) this.#inspect(upstream);
      for (const [from, to] of [
        [downstream, upstream],
        [upstream, downstream],
      ]) {
        this.#sockets.add(from);
        from.pipe(to);
        from.on("error", () => to.destroy());
      }
      downstream.on("close", () => upstream.destroy());
      if (isQuorumPort) downstream.on("end", () => downstream.destroy());
    });
    await once(server.listen(port, relayHost), "listening");
    addCleanup(() => server.close());
  }

  /**
   * Inspects each chunk from the leader before it is forwarded: counts the bytes, fires the `afterBytes`
   * trigger and corrupts the marker.
   */
  #inspect(upstream: Socket): void {
    let previousTail = Buffer.alloc(0);
    upstream.on("data", (chunk: Buffer) => {
      this.leaderBytes += chunk.length;
      const trigger = this.#trigger;
      if (trigger !== null && this.leaderBytes >= trigger.bytes) {
        this.#trigger = null;
        trigger.callback();
      }
      if (this.#marker === null) return;
      const searchWindow = Buffer.concat([previousTail, chunk]);
      const offset = searchWindow.indexOf(this.#marker);
      if (offset < 0) {
        previousTail = searchWindow.subarray(1 - this.#marker.length);
        return;
      }
      chunk[offset + this.#marker.length - 1 - previousTail.length] ^= 1;
      this.#marker = null;
      this.corruptedCount++;
    });
  }
}
