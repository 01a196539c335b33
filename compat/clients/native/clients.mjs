import { createRequire } from "node:module";

const zookeeper = createRequire(process.env.ZK_NATIVE)("zookeeper");
export const { constants } = zookeeper;
const timeoutMs = 30_000;

/** Rejects if the promise does not settle within 30 seconds. The error message includes `description`. */
export function withTimeout(promise, description) {
  let timer;
  const timeout = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out waiting for ${description}`)), timeoutMs);
  });
  const result = Promise.race([promise, timeout]).finally(() => clearTimeout(timer));
  // Avoid an unhandled rejection if the scenario fails elsewhere and never awaits this promise.
  result.catch(() => undefined);
  return result;
}

/** Resolves when the client emits the event. */
export function waitForEvent(client, event) {
  return withTimeout(new Promise((resolve) => client.once(event, resolve)), `the client's ${event} event`);
}

/** Returns the error code of a failed request. Throws if the request succeeds. */
export async function getErrorCode(request) {
  try {
    await request;
  } catch (error) {
    return Number.parseInt(error.message, 10);
  }
  throw new Error("expected the request to fail");
}

/** The sessions of one scenario, which are closed when the scenario ends. */
export class Clients {
  #openClients = [];

  async open(server, options = {}) {
    // By default, the library abandons a session after ten polls without a response, and a server restart can
    // take longer than that.
    const timeoutOptions = { timeout: 20_000, response_counter_limit: 100_000 };
    const config = { connect: server.address, debug_level: 1, ...timeoutOptions, ...options };
    const client = new zookeeper.Promise({ ...config, host_order_deterministic: true, data_as_buffer: true });
    this.#openClients.push(client);
    // If the session has expired, the library emits `close` instead of `connect`.
    const closedEarly = new Promise((_, reject) => {
      client.once("close", () => {
        this.#openClients = this.#openClients.filter((openClient) => openClient !== client);
        reject(new Error("the client closed before it connected"));
      });
    });
    closedEarly.catch(() => undefined);
    const connected = Promise.race([waitForEvent(client, "connect"), closedEarly]);
    client.init({});
    await connected;
    return client;
  }

  /** Opens a client and creates the scenario's root znode if it does not exist. */
  async openWithRoot(server, root, options) {
    const client = await this.open(server, options);
    if (!(await client.pathExists(root, false))) await client.create(root, "", 0);
    return client;
  }

  async close(client) {
    this.#openClients = this.#openClients.filter((openClient) => openClient !== client);
    const closed = waitForEvent(client, "close");
    client.close();
    await closed;
  }

  /**
   * Closes the clients sequentially, because the library can mix up sockets that are closed and opened
   * concurrently.
   */
  async closeAll() {
    for (const client of this.#openClients) {
      const closed = waitForEvent(client, "close");
      client.close();
      await closed.catch(() => undefined);
    }
  }
}
