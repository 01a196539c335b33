import { once } from "node:events";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import zookeeper from "node-zookeeper-client";
import { connectClient, decodeLong, type NodeClient } from "../../test/client/nodeClient.ts";
import type { Member } from "./ensemble.ts";
import { withTimeout } from "./load.ts";

const ephemeralPath = "/held-by-library";
const watchedPath = "/watched-by-library";

interface OpenSession {
  readonly client: NodeClient;
  readonly sessionId: bigint;
  /** Rejects when the server reports that the session has expired. */
  readonly expired: Promise<never>;
}

/**
 * Wraps a third-party client (node-zookeeper-client) whose connect string lists all members. The session
 * timeout is short enough that the session expires if a server loses track of it. The client's session ID,
 * ephemeral node and data watch must all survive.
 */
export class ThirdPartyClient {
  /** Number of successful connections, including the first. */
  connectedCount = 0;
  readonly #members: readonly Member[];
  readonly #timeoutMs: number;
  #session: OpenSession | null = null;
  /** Number of times the watch has fired since it was last set. */
  #watchEventCount = 0;

  constructor(members: readonly Member[], timeoutMs: number) {
    this.#members = members;
    this.#timeoutMs = timeoutMs;
  }

  /** Calls `run`, and rejects if the session, its ephemeral node or its watch does not survive. */
  async assertSurvives(run: () => Promise<void>): Promise<void> {
    const session = (this.#session ??= await this.#connect());
    await run();
    await withTimeout(
      Promise.race([this.#verifySession(session.client, session.sessionId), session.expired]),
      "the third-party client timed out waiting for a response or a watch event",
    );
  }

  /** Drops the connection repeatedly until the client fails over to `member`. */
  async moveTo(member: Member): Promise<void> {
    const { client } = (this.#session ??= await this.#connect());
    while (client.client.connectionManager.socket?.remotePort !== member.port) {
      const reconnected = client.waitForState("connected");
      client.client.connectionManager.socket?.destroy();
      await withTimeout(reconnected);
    }
  }

  /** Replaces the session with a new one, and returns its ID and password. */
  async renew(): Promise<{ sessionId: bigint; password: Buffer }> {
    await this.#session?.client.remove(watchedPath);
    await this.close();
    const { client, sessionId } = (this.#session = await this.#connect());
    this.#watchEventCount = 0;
    return { sessionId, password: client.client.getSessionPassword() };
  }

  /** Closes the session, so that the client does not keep reconnecting to servers that have stopped. */
  async close(): Promise<void> {
    await this.#session?.client.close();
  }

  async #connect(): Promise<OpenSession> {
    const hosts = this.#members.map(({ port }) => `127.0.0.1:${port}`).join();
    const client = await connectClient(hosts, { sessionTimeout: this.#timeoutMs, spinDelay: 200 });
    this.connectedCount = 1;
    client.client.on("connected", () => this.connectedCount++);
    const expired = once(client.client, "expired").then(() => {
      throw new Error("the third-party client's session expired");
    });
    expired.catch(() => undefined);
    void this.#enforceReadTimeout(client);
    await client.create(ephemeralPath, "", zookeeper.CreateMode.EPHEMERAL);
    await client.create(watchedPath);
    await this.#watch(client);
    return { client, sessionId: client.sessionId, expired };
  }

  async #watch(client: NodeClient): Promise<void> {
    const { event } = await client.watchData(watchedPath);
    void event.then(() => this.#watchEventCount++);
  }

  async #verifySession(client: NodeClient, sessionId: bigint): Promise<void> {
    const stat = await client.exists(ephemeralPath);
    if (client.sessionId !== sessionId) throw new Error("the third-party client's session ID changed");
    if (stat === null || decodeLong(stat.ephemeralOwner) !== sessionId)
      throw new Error("the third-party client's ephemeral node was deleted");
    // This also catches a duplicate event for the previous change, because the watch was re-registered after
    // that change.
    if (this.#watchEventCount > 0) throw new Error("the third-party client's watch fired without a change");
    await client.setData(watchedPath, "changed");
    while (this.#watchEventCount === 0) await sleep(10);
    this.#watchEventCount = 0;
    await this.#watch(client);
  }

  /**
   * Adds a read timeout, because the library would wait forever for a paused server. As in the Java client,
   * the read timeout is two-thirds of the session timeout. Until the first response, it is the session
   * timeout divided by the number of servers.
   */
  async #enforceReadTimeout(client: NodeClient): Promise<void> {
    let socket: Socket | undefined;
    let bytesRead = 0;
    let lastReadMs = 0;
    for (;;) {
      const currentSocket = client.client.connectionManager.socket;
      if (currentSocket !== socket || currentSocket?.bytesRead !== bytesRead) {
        socket = currentSocket;
        bytesRead = currentSocket?.bytesRead ?? 0;
        lastReadMs = performance.now();
      }
      const readTimeoutMs =
        bytesRead > 0 ? (this.#timeoutMs * 2) / 3 : this.#timeoutMs / this.#members.length;
      if (performance.now() - lastReadMs > readTimeoutMs) socket?.destroy();
      await sleep(100);
    }
  }
}
