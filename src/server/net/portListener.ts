import type { EventEmitter } from "node:events";
import { Server, type AddressInfo } from "node:net";
import { errorCode } from "../../core/thrown.ts";
import { addressesToListenOn } from "./hostAddresses.ts";
import { checkPortOverlap } from "./portGuard.ts";

/** Address and port to listen on. */
export interface PortPlace {
  /** Host name or address, or null for all addresses of the machine. */
  readonly host: string | null;
  /** 0 selects a free port, the same one for all addresses of the host. */
  readonly port: number;
  readonly backlog?: number;
  /**
   * An optional address that was not explicitly configured. It is skipped if another program is using the
   * port there.
   */
  readonly spareHost?: string | undefined;
}

/** The subset of Node's `Server` that a listener uses. */
export interface PortServer extends EventEmitter {
  readonly listening: boolean;
  maxConnections: number;
  listen(
    place: { readonly port: number; readonly host: string | undefined; readonly backlog: number | undefined },
    then: () => void,
  ): unknown;
  address(): AddressInfo | string | null;
  close(then: () => void): unknown;
}

/** Callbacks for non-fatal listener errors. */
export interface PortEvents {
  /** Called for addresses that could not be bound. */
  leftOut(message: string): void;
  /** Called when the system could not accept a connection. Only that connection is lost. */
  acceptFailed(error: Error): void;
}

/** Error codes for a port that is in use or requires privileges. */
const refusals = new Set(["EADDRINUSE", "EACCES"]);
/** Maximum number of attempts to find a port that is free on all addresses of the host. */
const freePortTriesMax = 20;

/** Listens on one port on all addresses of a host, with one server socket per address. */
export class PortListener {
  readonly #make: () => PortServer;
  readonly #events: PortEvents;
  readonly #servers: PortServer[] = [];
  #isClosed = false;

  /** @param make Creates a server that is not listening yet. */
  constructor(make: () => PortServer, events: PortEvents) {
    this.#make = make;
    this.#events = events;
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
  async open(place: PortPlace): Promise<void> {
    const hosts = await addressesToListenOn(place.host);
    for (let tried = 1; ; tried++) {
      try {
        return await this.#bindAll(place, hosts);
      } catch (error) {
        const isFirst = this.#servers.length === 0;
        await this.#closeServers();
        const isPortTaken = place.port === 0 && !isFirst && errorCode(error) === "EADDRINUSE";
        if (!isPortTaken || tried === freePortTriesMax || this.#isClosed) throw error;
      }
    }
  }

  async #bindAll({ port, backlog, spareHost }: PortPlace, hosts: readonly (string | null)[]): Promise<void> {
    const absent: unknown[] = [];
    const leftOut: string[] = [];
    for (const host of hosts) {
      const server = this.#make();
      try {
        const wanted = this.address?.port ?? port;
        // The in-memory network used by test servers does not bind real ports.
        if (server instanceof Server) await checkPortOverlap(host, wanted);
        if (this.#isClosed) break;
        await bind(server, { port: wanted, backlog, host: host ?? undefined });
      } catch (error) {
        if (port !== 0 && host === spareHost && errorCode(error) === "EADDRINUSE") {
          this.#events.leftOut(
            `another program uses it at ${host}, so clients of localhost may reach that program`,
          );
          continue;
        }
        if (refusals.has(errorCode(error))) throw error;
        absent.push(error);
        // Many containers resolve localhost to both families but have no IPv6.
        if (host !== "::1") leftOut.push(host ?? "all addresses");
        continue;
      }
      server.on("error", (error) => this.#events.acceptFailed(error));
      this.#servers.push(server);
    }
    if (this.#isClosed) throw new Error("closed before it listened");
    if (this.#servers.length === 0) throw absent[0];
    if (leftOut.length > 0)
      this.#events.leftOut(
        `not open at ${leftOut.join(", ")}, since this machine does not have that address`,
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
    await Promise.all(servers.map(closed));
  }
}

function bind(
  server: PortServer,
  options: { port: number; backlog: number | undefined; host: string | undefined },
): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(options, () => {
      server.off("error", reject);
      resolve();
    });
  });
}

function closed(server: PortServer): Promise<void> {
  return new Promise((resolve) => {
    if (!server.listening) server.once("close", () => resolve());
    server.close(() => resolve());
  });
}
