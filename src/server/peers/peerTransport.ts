import { discard } from "./transportEnd.ts";
import type { TransportEnd } from "./transportEnd.ts";
import { connect, createServer, type LookupFunction, type Socket } from "node:net";
import { connectFailure } from "../net/hostAddresses.ts";
import type { PortServer } from "../net/portListener.ts";
import { RepeatedLookup } from "./repeatedLookup.ts";
import type { PeerTls } from "./peerTls.ts";
import type { SaslEnd } from "./quorumSasl.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

export interface DialTarget {
  readonly host: string;
  readonly port: number;
}

/** An authentication mechanism for connections between servers. */
export interface PeerLogins {
  /** Authenticates to the server that was dialed as `host`. */
  prove(socket: Socket, end: SaslEnd, host: string): void;
  /** Authenticates a server that has connected. */
  check(socket: Socket, end: SaslEnd): void;
  close?(): void;
}

/**
 * The server-to-server transport for the election and quorum ports: TCP, followed by TLS and SASL if
 * configured.
 */
export class PeerTransport {
  readonly #tls: PeerTls | null;
  readonly #sasl: PeerLogins | null;
  readonly #keepAlive: boolean;
  /** The host name that each socket was dialed with. */
  readonly #hosts = new WeakMap<Socket, string>();

  /** @param keepAlive Whether to enable TCP keepalive (tcpKeepAlive). */
  constructor(tls: PeerTls | null, sasl: PeerLogins | null, keepAlive = false) {
    this.#tls = tls;
    this.#sasl = sasl;
    this.#keepAlive = keepAlive;
  }

  /**
   * Expiry time of the certificate presented to other servers, in ms since the Unix epoch. Infinity if there
   * is none.
   */
  get certificateEndMs(): number {
    return this.#tls?.certificateEndMs ?? Infinity;
  }

  /**
   * Connects to a host. Resolves the name on every call and tries its addresses in order, IPv4 first. Starts
   * over if the name resolves to different addresses during the attempt. Returns a function that cancels the
   * attempt without calling `end`.
   */
  dial(target: DialTarget, patienceMs: number, { ready, failed }: TransportEnd): () => void {
    const end: TransportEnd = {
      ready: (dialled) => {
        this.#hosts.set(dialled, target.host);
        ready(dialled);
      },
      failed,
    };
    let giveUp = (): void => leave();
    let socket: Socket;
    const begin = (): void => {
      socket = this.#connect(target, patienceMs, name.lookup).on("error", onError).on("connect", onConnect);
    };
    const settle = (): void => {
      clearTimeout(timer);
      name.stop();
      socket.off("error", onError).off("connect", onConnect);
    };
    const leave = (): void => {
      settle();
      discard(socket);
    };
    const fail = (reason: string): void => {
      leave();
      end.failed(reason, "info");
    };
    const onError = (error: Error): void => fail(connectFailure(error));
    const onConnect = (): void => {
      settle();
      if (this.#tls?.dials !== true) return end.ready(socket);
      giveUp = this.#tls.connect(socket, target.host, patienceMs, end);
    };
    const timer = setTimeout(() => fail("timeout"), patienceMs);
    const name = new RepeatedLookup(target.host, () => {
      discard(socket.off("error", onError).off("connect", onConnect));
      begin();
    });
    begin();
    return () => giveUp();
  }

  #connect({ host, port }: DialTarget, patienceMs: number, lookup: LookupFunction): Socket {
    return connect({
      host,
      port,
      noDelay: true,
      keepAlive: this.#keepAlive,
      lookup,
      autoSelectFamily: true,
      // The last address gets the remaining time.
      autoSelectFamilyAttemptTimeout: Math.max(250, Math.trunc(patienceMs / 4)),
    });
  }

  /** Creates a TCP server for connections from other servers. It is not listening yet. */
  listener(onSocket: (socket: Socket) => void): PortServer {
    return createServer({ noDelay: true }, onSocket);
  }

  /** Prepares an inbound connection from another server. */
  accept(socket: Socket, end: TransportEnd): void {
    if (this.#keepAlive) socket.setKeepAlive(true);
    if (this.#tls === null) end.ready(socket);
    else this.#tls.accept(socket, end);
  }

  /**
   * Authenticates to the other server, if configured. Bytes received after authentication stay on the socket.
   */
  prove(socket: Socket, end: TransportEnd): void {
    if (this.#sasl === null) goOn(socket, end);
    else
      this.#sasl.prove(
        socket,
        { ...end, ready: () => goOn(socket, end) },
        this.#hosts.get(socket) ?? "localhost",
      );
  }

  /** Authenticates a server that has connected, if required. */
  check(socket: Socket, end: TransportEnd): void {
    if (this.#sasl === null) goOn(socket, end);
    else this.#sasl.check(socket, { ...end, ready: () => goOn(socket, end) });
  }

  close(): void {
    this.#tls?.close();
    this.#sasl?.close?.();
  }
}

/** Hands over the socket, then resumes it. Any bytes read ahead have already been pushed back onto it. */
function goOn(socket: Socket, end: TransportEnd): void {
  end.ready(socket);
  socket.resume();
}
