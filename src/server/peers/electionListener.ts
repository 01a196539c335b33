import type { Socket } from "node:net";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { initialAddressBytesMax, InitialMessage } from "../../../protocol/records/election.ts";
import { classifyIncomingConnection } from "../../core/zab/election/connectionRules.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { PortListener } from "../net/portListener.ts";
import { detectForeignProtocol } from "../net/wrongProtocol.ts";
import type { DescriptorReserve } from "../runtime/limits/fileDescriptors.ts";
import type { ElectionDialer, ElectionDialerOptions } from "./electionDialer.ts";
import type { DialTarget } from "./transport.ts";
import { destroySocket, type FailureLevel, type UnidentifiedConnections } from "./unidentifiedConnections.ts";

const sidBytes = 8;
/** Combined size of the version, server ID and address length fields. */
const initialHeaderBytes = 20;

/** A complete initial message, and the bytes that followed it. */
interface InitialMessageResult {
  readonly message: InitialMessage;
  readonly rest: Uint8Array;
}

/**
 * Buffers the initial message of an election connection. The length field is in the middle of the message, so
 * ordinary framing does not apply. Never buffers more than the longest valid message.
 */
class InitialMessageReader {
  #buffer: Buffer = Buffer.alloc(0);

  /**
   * Appends a chunk and returns the message, or null if it is still incomplete. Throws JuteError for invalid
   * bytes or an unknown version.
   */
  push(chunk: Uint8Array): InitialMessageResult | null {
    this.#buffer = Buffer.concat([this.#buffer, chunk]);
    const messageBytes = this.#getMessageSize();
    if (messageBytes === null || this.#buffer.length < messageBytes) return null;
    return {
      message: InitialMessage.decode(this.#buffer.subarray(0, messageBytes)),
      rest: this.#buffer.subarray(messageBytes),
    };
  }

  #getMessageSize(): number | null {
    const buffer = this.#buffer;
    if (buffer.length < sidBytes) return null;
    // Before ZooKeeper 3.5, the message contained only the server ID.
    if (buffer.readBigInt64BE(0) >= 0n) return sidBytes;
    if (buffer.length < initialHeaderBytes) return null;
    const length = buffer.readInt32BE(sidBytes * 2);
    // For an invalid length, pass only the header to the decoder, which throws.
    return initialHeaderBytes + (length < 1 || length > initialAddressBytesMax ? 0 : length);
  }
}

export interface ElectionPortOptions extends ElectionDialerOptions {
  /** Reserves file descriptors for the log and snapshots. */
  readonly descriptors: DescriptorReserve;
  /** Tracks connections whose peer has not identified itself yet, across all server-to-server ports. */
  readonly unidentifiedConnections: UnidentifiedConnections;
  /**
   * If true, binds the port on all local addresses (quorumListenOnAllIPs) instead of only the configured one.
   */
  readonly listenOnAllIps?: boolean;
  /** Number of bind attempts, one per second (electionPortBindRetry). 0 means unlimited. Default: 1. */
  readonly electionPortBindRetry?: number;
}

export interface ElectionPortListener {
  /** Called when an incoming connection is ready for votes. The listener takes ownership of the socket. */
  onConnect(sid: bigint, socket: Socket): void;
  report(level: FailureLevel | "error", message: string): void;
}

/**
 * Maximum number of connections on the election port, far more than any ensemble needs. Further connections
 * are closed immediately.
 */
const maxConnections = 1000;
const bindRetryDelayMs = 1000;

/**
 * Listens on the election port, identifies each connecting peer, and decides whether to keep its connection.
 */
export class ElectionPort {
  readonly #options: ElectionPortOptions;
  readonly #dialer: ElectionDialer;
  readonly #listener: ElectionPortListener;
  /** Inbound sockets that are not established election connections, tracked so that they can be closed. */
  readonly #pendingSockets = new Set<Socket>();
  #portListeners: PortListener[] = [];
  #isClosed = false;
  /** Interrupts the delay before the next bind attempt. */
  #cancelRetryDelay: () => void = () => undefined;

  /** @param dialer Connects to peers that must be dialed back. */
  constructor(options: ElectionPortOptions, dialer: ElectionDialer, listener: ElectionPortListener) {
    this.#options = options;
    this.#dialer = dialer;
    this.#listener = listener;
  }

  // ---- binding -----------------------------------------------------------------------------------------

  /**
   * Binds this server's addresses. Resolves to the first bound port, or rejects if no address can be bound.
   */
  async listen(addresses: readonly DialTarget[]): Promise<number> {
    const bindPromises = this.#getBindAddresses(addresses).map((address) => this.#bindWithRetry(address));
    const ports: number[] = [];
    const errors: unknown[] = [];
    for (const result of await Promise.allSettled(bindPromises))
      if (result.status === "fulfilled") ports.push(result.value);
      else errors.push(result.reason);
    if (ports.length === 0) throw errors[0];
    for (const error of errors)
      this.#listener.report("warn", `cannot listen on one of the election addresses: ${String(error)}`);
    return ports[0];
  }

  /** Closes the listeners and binds the new addresses. */
  rebind(addresses: readonly DialTarget[]): void {
    for (const listener of this.#portListeners.splice(0)) void listener.close();
    this.listen(addresses).catch((error: unknown) =>
      this.#listener.report("error", `cannot listen on the new election port: ${String(error)}`),
    );
  }

  /** Closes the listeners and any connections that are not yet ready for votes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelRetryDelay();
    for (const socket of this.#pendingSockets) socket.destroy();
    this.#pendingSockets.clear();
    await Promise.all(this.#portListeners.splice(0).map((listener) => listener.close()));
  }

  /** Returns the addresses to bind. When listening on all interfaces, duplicate ports are removed. */
  #getBindAddresses(addresses: readonly DialTarget[]): readonly DialTarget[] {
    if (this.#options.listenOnAllIps !== true) return addresses;
    return addresses.filter(({ port }, i) => addresses.findIndex((other) => other.port === port) === i);
  }

  /** Binds an address with retries, because a server that is shutting down may still hold the port. */
  async #bindWithRetry(address: DialTarget): Promise<number> {
    const { electionPortBindRetry = 1 } = this.#options;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#bind(address);
      } catch (error) {
        if (attempt === electionPortBindRetry || this.#isClosed) throw error;
        const reason = getErrorMessage(error);
        this.#listener.report("warn", `cannot listen on election port ${address.port}, retrying: ${reason}`);
        await new Promise<void>((resolve) => {
          const timer = setTimeout(resolve, bindRetryDelayMs);
          this.#cancelRetryDelay = () => {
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
        const server = this.#options.transport.createServer((socket) => this.#onAccept(socket));
        server.maxConnections = maxConnections;
        return server;
      },
      {
        onAddressSkipped: (message) => this.#listener.report("warn", `election port: ${message}`),
        onAcceptError: (error) => this.#options.descriptors.onAcceptError("election port", error),
      },
    );
    this.#portListeners.push(listener);
    try {
      await listener.open({ host: this.#options.listenOnAllIps === true ? null : host, port });
    } catch (error) {
      this.#portListeners = this.#portListeners.filter((other) => other !== listener);
      throw error;
    }
    return listener.address?.port ?? port;
  }

  // ---- incoming connections ----------------------------------------------------------------------------

  #onAccept(rawSocket: Socket): void {
    const { unidentifiedConnections, transport } = this.#options;
    unidentifiedConnections.add(rawSocket);
    if (rawSocket.destroyed) return;
    this.#pendingSockets.add(rawSocket);
    transport.accept(rawSocket, {
      onReady: (socket) => {
        this.#pendingSockets.delete(rawSocket);
        unidentifiedConnections.replace(rawSocket, socket);
        this.#onReady(socket);
      },
      onError: (reason, level) => this.#reject(rawSocket, reason, level),
    });
  }

  /** Reads the initial message, then authenticates the peer. */
  #onReady(socket: Socket): void {
    const reader = new InitialMessageReader();
    this.#pendingSockets.add(socket);
    const reject = (reason: string): void => this.#reject(socket, reason);
    const onTimeout = (): void => reject("timed out waiting for the initial message");
    const onClose = (): void => this.#dropSocket(socket);
    const onData = (chunk: Uint8Array): void => {
      try {
        const result = reader.push(chunk);
        if (result === null) return;
        socket.off("error", onClose).off("close", onClose).off("data", onData);
        socket.setTimeout(0, onTimeout);
        socket.pause();
        if (result.rest.length > 0) socket.unshift(result.rest);
        this.#options.transport.verifyPeer(socket, {
          onReady: () => this.#admit(socket, result.message),
          onError: reject,
        });
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        socket.off("data", onData);
        reject(error.message);
      }
    };
    socket.setTimeout(this.#options.handshakeTimeoutMs, onTimeout);
    socket.on("error", onClose).on("close", onClose).on("data", onData);
  }

  #admit(socket: Socket, message: InitialMessage): void {
    // The first bytes of another protocol decode to a number far higher than any real server ID.
    const protocol = detectForeignProtocol(Number(BigInt.asUintN(32, message.sid >> 32n)));
    if (protocol === "TLS")
      return this.#reject(
        socket,
        "the peer uses TLS, but neither sslQuorum nor portUnification is enabled on this server",
      );
    if (protocol !== null)
      return this.#reject(
        socket,
        `received ${protocol} traffic on a port that is reserved for ensemble members`,
      );
    const { sid, getAddresses, unidentifiedConnections } = this.#options;
    const admission = classifyIncomingConnection(sid, message, (peerSid) => getAddresses(peerSid) !== null);
    switch (admission.kind) {
      case "keep":
        unidentifiedConnections.markIdentified(socket);
        this.#pendingSockets.delete(socket);
        this.#dialer.onInboundConnection(admission.sid);
        this.#listener.onConnect(admission.sid, socket);
        return;
      case "dialBack":
        // Keep any existing connection until the dial-back succeeds, because the peer may be a different
        // server with the same ID.
        this.#dialer.dialBack(socket, message);
        this.#dropSocket(socket);
        return;
      case "silent":
        socket.setTimeout(0);
        socket.on("error", () => this.#dropSocket(socket));
        socket.on("close", () => this.#dropSocket(socket));
        socket.resume();
        return;
      case "refuse":
        if (this.#dialer.dialBack(socket, message)) this.#dropSocket(socket);
        else this.#reject(socket, admission.reason);
    }
  }

  #reject(socket: Socket, reason: string, level: FailureLevel = "warn"): void {
    if (!this.#isClosed)
      this.#listener.report(
        level,
        `election connection from ${socket.remoteAddress ?? "an unknown address"}: ${reason}`,
      );
    this.#dropSocket(socket);
  }

  #dropSocket(socket: Socket): void {
    this.#pendingSockets.delete(socket);
    destroySocket(socket);
  }
}
