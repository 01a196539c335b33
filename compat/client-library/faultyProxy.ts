import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";

interface Pair {
  readonly client: Socket;
  readonly server: Socket;
  isMuted: boolean;
}

/** A loopback TCP proxy for a single server that can drop connections and discard responses. */
export class FaultyProxy {
  readonly #door: Server;
  readonly #pairs = new Set<Pair>();
  #shutUntilMs = 0;

  private constructor(port: number) {
    this.#door = createServer((client) => {
      if (performance.now() < this.#shutUntilMs) return void client.destroy();
      const server = connect(port, "127.0.0.1");
      const pair = { client, server, isMuted: false };
      this.#pairs.add(pair);
      for (const socket of [client, server]) {
        socket.setNoDelay(true);
        socket.on("error", () => undefined);
        socket.on("close", () => this.#end(pair));
      }
      client.on("data", (chunk) => server.write(chunk));
      server.on("data", (chunk) => {
        if (!pair.isMuted) client.write(chunk);
      });
    });
  }

  static async open(port: number): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(port);
    proxy.#door.listen(0, "127.0.0.1");
    await once(proxy.#door, "listening");
    return proxy;
  }

  get connectString(): string {
    return `127.0.0.1:${(this.#door.address() as AddressInfo).port}`;
  }

  /** Closes all connections. */
  cut(): void {
    for (const pair of this.#pairs) this.#end(pair);
  }

  /** Closes all connections and rejects new ones for `ms` milliseconds. */
  shut(ms: number): void {
    this.#shutUntilMs = performance.now() + ms;
    this.cut();
  }

  /**
   * Picks a random connection and starts discarding its responses. Closes the connection after `ms` unless
   * the client has already done so.
   */
  mute(random: () => number, ms: number): void {
    const pair = [...this.#pairs][Math.floor(random() * this.#pairs.size)];
    if (pair === undefined) return;
    pair.isMuted = true;
    setTimeout(() => this.#end(pair), ms);
  }

  close(): void {
    this.cut();
    this.#door.close();
  }

  #end(pair: Pair): void {
    this.#pairs.delete(pair);
    pair.client.destroy();
    pair.server.destroy();
  }
}
