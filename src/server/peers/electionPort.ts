import type { Socket } from "node:net";
import type { InitialMessage } from "../../../protocol/records/election.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { admit } from "../../core/election/connectionRules.ts";
import { errorText } from "../../core/thrown.ts";
import { foreignSpeech } from "../fourLetter/wordNames.ts";
import type { FileReserve } from "../limits/fileReserve.ts";
import { PortListener } from "../net/portListener.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { UnidentifiedCallers } from "./unidentifiedCallers.ts";
import type { ElectionDials, ElectionDialsOptions } from "./electionDials.ts";
import { InitialMessageReader } from "./initialMessage.ts";
import type { DialTarget } from "./peerTransport.ts";
import { discard, type FailureLevel } from "./transportEnd.ts";

export interface ElectionPortOptions extends ElectionDialsOptions {
  /** Reserves file descriptors for the log and snapshots. */
  readonly files: FileReserve;
  /** Tracks unidentified connections on all server-to-server ports, including the election port. */
  readonly callers: UnidentifiedCallers;
  /**
   * If true, binds the port on all local addresses (quorumListenOnAllIPs) instead of only the configured one.
   */
  readonly listenOnAllIps?: boolean;
  /** Number of bind attempts, one per second (electionPortBindRetry). 0 means unlimited. Default: 1. */
  readonly electionPortBindRetry?: number;
}

export interface ElectionPortHost {
  /** Called when an incoming connection is ready for votes. The host takes ownership of the socket. */
  connected(sid: bigint, socket: Socket): void;
  report(level: FailureLevel | "error", message: string): void;
}

/**
 * Maximum number of connections on the port, more than any ensemble needs. Further connections are closed
 * immediately.
 */
const connectionsMax = 1000;
const bindAgainMs = 1000;

/**
 * Listens on the election port, identifies each connecting peer, and decides whether to keep its connection.
 */
export class ElectionPort {
  readonly #options: ElectionPortOptions;
  readonly #dials: ElectionDials;
  readonly #host: ElectionPortHost;
  /** Sockets that have not become election connections, and may never do so. */
  readonly #loose = new Set<Socket>();
  #listeners: PortListener[] = [];
  #isClosed = false;
  /** Interrupts the delay before the next bind attempt. */
  #wake: () => void = () => undefined;

  /** @param dials Connects to peers that must be dialed back. */
  constructor(options: ElectionPortOptions, dials: ElectionDials, host: ElectionPortHost) {
    this.#options = options;
    this.#dials = dials;
    this.#host = host;
  }

  // ---- binding -----------------------------------------------------------------------------------------

  /**
   * Binds this server's addresses. Resolves to the first bound port, or rejects if no address can be bound.
   */
  async listen(addresses: readonly DialTarget[]): Promise<number> {
    const binds = this.#boundAddresses(addresses).map((address) => this.#bindPatiently(address));
    const ports: number[] = [];
    const errors: unknown[] = [];
    for (const bound of await Promise.allSettled(binds))
      if (bound.status === "fulfilled") ports.push(bound.value);
      else errors.push(bound.reason);
    if (ports.length === 0) throw errors[0];
    for (const error of errors) this.#host.report("warn", `election port: ${String(error)}`);
    return ports[0];
  }

  /** Closes the listeners and binds the new addresses. */
  move(addresses: readonly DialTarget[]): void {
    for (const listener of this.#listeners.splice(0)) void listener.close();
    this.listen(addresses).catch((error: unknown) =>
      this.#host.report("error", `cannot listen on the new election port: ${String(error)}`),
    );
  }

  /** Closes the listeners and any connections that are not yet ready for votes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    for (const socket of this.#loose) socket.destroy();
    this.#loose.clear();
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()));
  }

  /** Returns the addresses to bind. When listening on all interfaces, duplicate ports are removed. */
  #boundAddresses(addresses: readonly DialTarget[]): readonly DialTarget[] {
    if (this.#options.listenOnAllIps !== true) return addresses;
    return addresses.filter(({ port }, i) => addresses.findIndex((other) => other.port === port) === i);
  }

  /** Binds an address with retries, because a server that is shutting down may still hold the port. */
  async #bindPatiently(address: DialTarget): Promise<number> {
    const { electionPortBindRetry = 1 } = this.#options;
    for (let tried = 1; ; tried++) {
      try {
        return await this.#bind(address);
      } catch (error) {
        if (tried === electionPortBindRetry || this.#isClosed) throw error;
        const reason = errorText(error);
        this.#host.report("warn", `cannot listen on the election port ${address.port} yet: ${reason}`);
        await new Promise<void>((resolve) => {
          const timer = setTimeout(resolve, bindAgainMs);
          this.#wake = () => {
            clearTimeout(timer);
            resolve();
          };
        });
      }
    }
  }

  async #bind({ host, port }: DialTarget): Promise<number> {
    const listener = new PortListener(
      () => {
        const server = this.#options.transport.listener((socket) => this.#onAccepted(socket));
        server.maxConnections = connectionsMax;
        return server;
      },
      {
        leftOut: (message) => this.#host.report("warn", `election port: ${message}`),
        acceptFailed: (error) => this.#options.files.acceptFailed("election port", error),
      },
    );
    this.#listeners.push(listener);
    try {
      await listener.open({ host: this.#options.listenOnAllIps === true ? null : host, port });
    } catch (error) {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
      throw error;
    }
    return listener.address?.port ?? port;
  }

  // ---- incoming connections ----------------------------------------------------------------------------

  #onAccepted(raw: Socket): void {
    const { callers, transport } = this.#options;
    callers.arrived(raw);
    if (raw.destroyed) return;
    this.#loose.add(raw);
    transport.accept(raw, {
      ready: (socket) => {
        this.#loose.delete(raw);
        callers.becomes(raw, socket);
        this.#onReady(socket);
      },
      failed: (reason, level) => this.#refuse(raw, reason, level),
    });
  }

  /** Reads the initial message, then authenticates the peer. */
  #onReady(socket: Socket): void {
    const reader = new InitialMessageReader();
    this.#loose.add(socket);
    const refuse = (reason: string): void => this.#refuse(socket, reason);
    const onSilence = (): void => refuse("no initial message came in time");
    const onGone = (): void => this.#drop(socket);
    const onData = (chunk: Uint8Array): void => {
      try {
        const read = reader.push(chunk);
        if (read === null) return;
        socket.off("error", onGone).off("close", onGone).off("data", onData);
        socket.setTimeout(0, onSilence);
        socket.pause();
        if (read.rest.length > 0) socket.unshift(read.rest);
        this.#options.transport.check(socket, {
          ready: () => this.#admit(socket, read.message),
          failed: refuse,
        });
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        socket.off("data", onData);
        refuse(error.message);
      }
    };
    socket.setTimeout(this.#options.openingMsMax, onSilence);
    socket.on("error", onGone).on("close", onGone).on("data", onData);
  }

  #admit(socket: Socket, message: InitialMessage): void {
    // The first bytes of another protocol decode to a number far higher than any real server ID.
    const speech = foreignSpeech(Number(BigInt.asUintN(32, message.sid >> 32n)));
    if (speech === "TLS")
      return this.#refuse(
        socket,
        "it speaks TLS, and this server does not: sslQuorum or portUnification is off here",
      );
    if (speech !== null)
      return this.#refuse(socket, `it speaks ${speech}, while this port is for the servers of the ensemble`);
    const { sid, addressesOf, callers } = this.#options;
    const admission = admit(sid, message, (other) => addressesOf(other) !== null);
    switch (admission.kind) {
      case "keep":
        callers.known(socket);
        this.#loose.delete(socket);
        this.#dials.called(admission.sid);
        this.#host.connected(admission.sid, socket);
        return;
      case "dialBack":
        // Keep any existing connection until the new one is established, because the peer may be a different
        // server with the same ID.
        this.#dials.callBack(socket, message);
        this.#drop(socket);
        return;
      case "silent":
        socket.setTimeout(0);
        socket.on("error", () => this.#drop(socket));
        socket.on("close", () => this.#drop(socket));
        socket.resume();
        return;
      case "refuse":
        if (this.#dials.callBack(socket, message)) this.#drop(socket);
        else this.#refuse(socket, admission.reason);
    }
  }

  #refuse(socket: Socket, reason: string, level: FailureLevel = "warn"): void {
    if (!this.#isClosed)
      this.#host.report(level, `election connection from ${socket.remoteAddress ?? "nowhere"}: ${reason}`);
    this.#drop(socket);
  }

  #drop(socket: Socket): void {
    this.#loose.delete(socket);
    discard(socket);
  }
}
