import { once } from "node:events";
import type { Socket } from "node:net";
import zookeeper from "node-zookeeper-client";
import { connectClient, long, type NodeClient } from "../../test/client/nodeClient.ts";
import { pause, within, type Place } from "./members.ts";

const heldPath = "/held-by-library";
const watchedPath = "/watched-by-library";

interface Open {
  readonly client: NodeClient;
  readonly sessionId: bigint;
  /** Rejects when the server reports that the session has expired. */
  readonly expired: Promise<never>;
}

/**
 * A third-party client, node-zookeeper-client, with all members in its connect string. Its session timeout is
 * short enough that the session expires if a server loses track of it. The client must keep its session ID,
 * an ephemeral node and a data watch.
 */
export class LibraryClient {
  /** Number of successful connections, including the first. */
  connectedCount = 0;
  readonly #places: readonly Place[];
  readonly #timeoutMs: number;
  #open: Open | null = null;
  /** Number of times the watch has fired since the last change. */
  #firedCount = 0;

  constructor(places: readonly Place[], timeoutMs: number) {
    this.#places = places;
    this.#timeoutMs = timeoutMs;
  }

  /** Calls `run`, and rejects if the session, its ephemeral node or its watch does not survive. */
  async through(run: () => Promise<void>): Promise<void> {
    const open = (this.#open ??= await this.#connect());
    await run();
    await within(
      Promise.race([this.#check(open.client, open.sessionId), open.expired]),
      "the library got no answer, or no event for its watch",
    );
  }

  /**
   * Drops the connection repeatedly, making the library fail over, until it is connected to the given member.
   */
  async goTo(place: Place): Promise<void> {
    const { client } = (this.#open ??= await this.#connect());
    while (client.client.connectionManager.socket?.remotePort !== place.port) {
      const back = client.until("connected");
      client.client.connectionManager.socket?.destroy();
      await within(back);
    }
  }

  async #connect(): Promise<Open> {
    const hosts = this.#places.map(({ port }) => `127.0.0.1:${port}`).join();
    const client = await connectClient(hosts, { sessionTimeout: this.#timeoutMs, spinDelay: 200 });
    this.connectedCount = 1;
    client.client.on("connected", () => this.connectedCount++);
    const expired = once(client.client, "expired").then(() => {
      throw new Error("the library's session has expired");
    });
    expired.catch(() => undefined);
    void this.#leaveTheSilent(client);
    await client.create(heldPath, "", zookeeper.CreateMode.EPHEMERAL);
    await client.create(watchedPath);
    await this.#watch(client);
    return { client, sessionId: client.sessionId, expired };
  }

  async #watch(client: NodeClient): Promise<void> {
    const { event } = await client.watchData(watchedPath);
    void event.then(() => this.#firedCount++);
  }

  async #check(client: NodeClient, sessionId: bigint): Promise<void> {
    const held = await client.exists(heldPath);
    if (client.sessionId !== sessionId) throw new Error("the library has another session");
    if (held === null || long(held.ephemeralOwner) !== sessionId)
      throw new Error("the library's ephemeral node is gone");
    // This also catches a duplicate event for the previous change, because the watch was set again after the
    // first event.
    if (this.#firedCount > 0) throw new Error("the library's watch fired without a change");
    await client.setData(watchedPath, "changed");
    while (this.#firedCount === 0) await pause(10);
    this.#firedCount = 0;
    await this.#watch(client);
  }

  /**
   * The library waits forever for a paused server (its read timeout is commented out). Like the Java client,
   * this disconnects from a server that is unresponsive for two-thirds of the session timeout or, before the
   * first response, for the timeout divided by the number of servers.
   */
  async #leaveTheSilent(client: NodeClient): Promise<void> {
    let socket: Socket | undefined;
    let bytesRead = 0;
    let heardMs = 0;
    for (;;) {
      const now = client.client.connectionManager.socket;
      if (now !== socket || now?.bytesRead !== bytesRead) {
        socket = now;
        bytesRead = now?.bytesRead ?? 0;
        heardMs = performance.now();
      }
      const silentMsMax = bytesRead > 0 ? (this.#timeoutMs * 2) / 3 : this.#timeoutMs / this.#places.length;
      if (performance.now() - heardMs > silentMsMax) socket?.destroy();
      await pause(100);
    }
  }
}
