import type { EventEmitter } from "node:events";
import { Server, type AddressInfo } from "node:net";
import { getErrorCode } from "../../util/errorInspection.ts";
import { resolveListenAddresses } from "./addresses.ts";
import { rejectIfListening } from "./listenAddressChecks.ts";

/** Address and port to listen on. */
interface ListenOptions {
  /** Host name or address, or null for all addresses of the machine. */
  readonly host: string | null;
  /** The port number, or 0 for any port that is free on all addresses of the host. */
  readonly port: number;
  readonly backlog?: number;
  /**
   * A default address that was not explicitly configured. It is skipped if the port is already in use on that
   * address.
   */
  readonly optionalHost?: string | undefined;
}

/** The subset of Node's `Server` that a listener uses. */
export interface PortServer extends EventEmitter {
  readonly listening: boolean;
  maxConnections: number;
  listen(
    options: {
      readonly port: number;
      readonly host: string | undefined;
      readonly backlog: number | undefined;
      readonly exclusive: true;
    },
    callback: () => void,
  ): unknown;
  address(): AddressInfo | string | null;
  close(callback: () => void): unknown;
}

/** Callbacks for non-fatal listener errors. */
interface PortListenerCallbacks {
  /** Called for addresses that could not be bound. */
  onAddressSkipped(message: string): void;
  /** Called when the system could not accept a connection. Only that connection is lost. */
  onAcceptError(error: Error): void;
}

/** Error codes for a port that is in use or requires privileges. */
const fatalErrorCodes = new Set(["EADDRINUSE", "EACCES"]);
/** Maximum number of attempts to find a port that is free on all addresses of the host. */
const maxFreePortAttempts = 20;

/** Listens on one port on all addresses of a host, with one server socket per address. */
export class PortListener {
  readonly #createServer: () => PortServer;
  readonly #callbacks: PortListenerCallbacks;
  readonly #servers: PortServer[] = [];
  #isClosed = false;

  /** @param createServer Creates a server that is not listening yet. */
  constructor(createServer: () => PortServer, callbacks: PortListenerCallbacks) {
    this.#createServer = createServer;
    this.#callbacks = callbacks;
  }

  /** The first bound address, IPv4 if there is one. Null if nothing is bound. */
  get address(): AddressInfo | null {
    const address = this.#servers.at(0)?.address() ?? null;
    return typeof address === "string" ? null : address;
  }

  /**
   * Binds all addresses of the host. An address that is unavailable, for example because IPv6 is disabled, is
   * skipped as long as another can be bound. If the port is in use on any address, releases all addresses and
   * rejects.
   */
  async open(options: ListenOptions): Promise<void> {
    const hosts = await resolveListenAddresses(options.host);
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#bindAll(options, hosts);
      } catch (error) {
        const isFirstAddress = this.#servers.length === 0;
        await this.#closeServers();
        const isPortTaken = options.port === 0 && !isFirstAddress && getErrorCode(error) === "EADDRINUSE";
        if (!isPortTaken || attempt === maxFreePortAttempts || this.#isClosed) throw error;
      }
    }
  }

  async #bindAll(
    { port, backlog, optionalHost }: ListenOptions,
    hosts: readonly (string | null)[],
  ): Promise<void> {
    const addressErrors: unknown[] = [];
    const skippedHosts: string[] = [];
    for (const host of hosts) {
      const server = this.#createServer();
      try {
        const targetPort = this.address?.port ?? port;
        // The in-memory network used by test servers does not bind real ports.
        if (server instanceof Server) await checkPortOverlap(host, targetPort);
        if (this.#isClosed) break;
        await bind(server, { port: targetPort, backlog, host: host ?? undefined });
      } catch (error) {
        if (port !== 0 && host === optionalHost && getErrorCode(error) === "EADDRINUSE") {
          this.#callbacks.onAddressSkipped(
            `another program is listening on this port at ${host}, so clients that connect to ` +
              "localhost may reach that program instead",
          );
          continue;
        }
        if (fatalErrorCodes.has(getErrorCode(error))) throw error;
        addressErrors.push(error);
        // Skip ::1 silently: many containers resolve localhost to ::1 but have no IPv6.
        if (host !== "::1") skippedHosts.push(host ?? "all addresses");
        continue;
      }
      server.on("error", (error) => this.#callbacks.onAcceptError(error));
      this.#servers.push(server);
    }
    if (this.#isClosed) throw new Error("the listener was closed before it started listening");
    if (this.#servers.length === 0) throw addressErrors[0];
    if (skippedHosts.length > 0)
      this.#callbacks.onAddressSkipped(
        `not listening on ${skippedHosts.join(", ")}: address not available on this machine`,
      );
  }

  /**
   * Stops accepting connections. Resolves when the existing connections have closed. May be called during
   * `open`.
   */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#closeServers();
  }

  async #closeServers(): Promise<void> {
    const servers = this.#isClosed ? this.#servers : this.#servers.splice(0);
    await Promise.all(servers.map(closeServer));
  }
}

function bind(
  server: PortServer,
  options: { port: number; backlog: number | undefined; host: string | undefined },
): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // Without `exclusive`, node:cluster workers would share the port, even port 0.
    server.listen({ ...options, exclusive: true }, () => {
      server.off("error", reject);
      resolve();
    });
  });
}

function closeServer(server: PortServer): Promise<void> {
  return new Promise((resolve) => {
    if (!server.listening) server.once("close", () => resolve());
    server.close(() => resolve());
  });
}

/**
 * Rejects with EADDRINUSE if another program listens on an overlapping address, as `listen` does on Linux.
 * Call this before listening. On macOS, BSD and Windows, a socket can bind 127.0.0.1 while another program
 * listens on all addresses at the same port, and vice versa. One program then silently receives the other's
 * connections.
 *
 * @param host Null for all addresses of the machine.
 */
export async function checkPortOverlap(host: string | null, port: number): Promise<void> {
  if (process.platform === "linux" || port === 0) return;
  await rejectIfListening(host, port);
}
