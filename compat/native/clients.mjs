import { createRequire } from "node:module";

const library = createRequire(process.env.ZK_NATIVE)("zookeeper");
export const { constants } = library;
const patienceMs = 30_000;

/** Rejects if the promise does not settle within 30 seconds. The error message includes `what`. */
export function soon(promise, what) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} did not come`)), patienceMs);
  });
  const awaited = Promise.race([promise, late]).finally(() => clearTimeout(timer));
  // Avoid an unhandled rejection if the scenario fails elsewhere and never awaits this promise.
  awaited.catch(() => undefined);
  return awaited;
}

/** Resolves when the client emits the event. */
export function emitted(client, event) {
  return soon(new Promise((resolve) => client.once(event, resolve)), `the client's event ${event}`);
}

/** Returns the error code of a failed request. Throws if the request succeeds. */
export async function codeOf(request) {
  try {
    await request;
  } catch (error) {
    return Number.parseInt(error.message, 10);
  }
  throw new Error("a request that had to fail did not");
}

/** The sessions of one scenario, which are closed when the scenario ends. */
export class Clients {
  #open = [];

  async open(server, options = {}) {
    // By default, the library abandons a session after ten polls without a response, and a server restart can
    // take longer than that.
    const patience = { timeout: 20_000, response_counter_limit: 100_000 };
    const config = { connect: server.address, debug_level: 1, ...patience, ...options };
    const client = new library.Promise({ ...config, host_order_deterministic: true, data_as_buffer: true });
    this.#open.push(client);
    // An expired session never connects. The library closes the client instead.
    const refused = new Promise((_, reject) => {
      client.once("close", () => {
        this.#open = this.#open.filter((one) => one !== client);
        reject(new Error("the client was closed before it was connected"));
      });
    });
    refused.catch(() => undefined);
    const connected = Promise.race([emitted(client, "connect"), refused]);
    client.init({});
    await connected;
    return client;
  }

  /** Opens a client and creates the scenario's root znode if it does not exist. */
  async rooted(server, root, options) {
    const client = await this.open(server, options);
    if (!(await client.pathExists(root, false))) await client.create(root, "", 0);
    return client;
  }

  async close(client) {
    this.#open = this.#open.filter((one) => one !== client);
    const closed = emitted(client, "close");
    client.close();
    await closed;
  }

  /**
   * Closes the clients one at a time and waits for each, because the library can confuse sockets that are
   * closed and opened concurrently.
   */
  async closeAll() {
    for (const client of this.#open) {
      const closed = emitted(client, "close");
      client.close();
      await closed.catch(() => undefined);
    }
  }
}
