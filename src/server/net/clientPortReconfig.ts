import type { ClientAddress, ClientAddresses } from "../../core/zab/quorum/quorumServer.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { toListenHost, type ListenAddress } from "../config/hostNames.ts";
import type { ServerContext } from "../runtime/context.ts";
import { formatServerAddress } from "../runtime/serverAddress.ts";
import type { ClientPortKind, ClientPorts } from "./clientPorts.ts";
import { getSystemErrorCode } from "./listenErrors.ts";

/** Interval between attempts to bind an address. */
const defaultRetryIntervalMs = 60_000;

/** Callbacks used to move a client port. */
interface PortRebinderDeps {
  /**
   * Binds the new address, or closes the port if `address` is null. Rejects if binding fails, leaving the old
   * address in use.
   */
  rebind(address: ListenAddress | null): Promise<void>;
  /** Called once clients are served at the new address. */
  onRebound(): void;
  /** Called after each failed attempt. */
  onError(address: ListenAddress, error: unknown): void;
}

/**
 * Moves a client port to the address specified by a reconfiguration. A failed move is retried every minute,
 * because leaving a port open that should be closed is a security risk. Only one move runs at a time, and the
 * most recently requested address wins.
 */
export class PortRebinder {
  readonly #deps: PortRebinderDeps;
  readonly #retryIntervalMs: number;
  /** The current address of the port, as requested rather than as resolved. Null while the port is closed. */
  #currentAddress: ListenAddress | null;
  #targetAddress: ListenAddress | null;
  #isRebinding = false;
  #retryTimer: NodeJS.Timeout | null = null;
  #isStopped = false;

  constructor(
    currentAddress: ListenAddress | null,
    deps: PortRebinderDeps,
    retryIntervalMs = defaultRetryIntervalMs,
  ) {
    this.#currentAddress = currentAddress;
    this.#targetAddress = currentAddress;
    this.#deps = deps;
    this.#retryIntervalMs = retryIntervalMs;
  }

  moveTo(address: ListenAddress | null): void {
    this.#targetAddress = address;
    void this.#reconcile();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRetry();
  }

  async #reconcile(): Promise<void> {
    if (this.#isRebinding) return;
    this.#isRebinding = true;
    this.#cancelRetry();
    while (!this.#isStopped && !isSameAddress(this.#targetAddress, this.#currentAddress)) {
      const address = this.#targetAddress;
      try {
        await this.#deps.rebind(address);
        this.#currentAddress = address;
        if (!this.#isStopped) this.#deps.onRebound();
      } catch (error) {
        if (this.#isStopped || this.#targetAddress !== address) continue;
        if (address !== null) this.#deps.onError(address, error);
        this.#retryTimer = setTimeout(() => void this.#reconcile(), this.#retryIntervalMs);
        this.#retryTimer.unref();
        break;
      }
    }
    this.#isRebinding = false;
  }

  #cancelRetry(): void {
    if (this.#retryTimer !== null) clearTimeout(this.#retryTimer);
    this.#retryTimer = null;
  }
}

function isSameAddress(a: ListenAddress | null, b: ListenAddress | null): boolean {
  return a?.host === b?.host && a?.port === b?.port;
}

/** Opens, moves and closes the client ports as this server's `server.N` line changes. */
export class ClientPortReconfig {
  readonly #context: ServerContext;
  readonly #ports: ClientPorts;
  readonly #disconnectClients: (kind: ClientPortKind) => void;
  readonly #rebinders: Readonly<Record<ClientPortKind, PortRebinder>>;
  /**
   * Ports that have been configured by a `server.N` line. A port configured only in zoo.cfg is never closed.
   */
  readonly #dynamicPorts = new Set<ClientPortKind>();

  /** @param disconnectClients Closes the client connections on a port that has been removed. */
  constructor(context: ServerContext, ports: ClientPorts, disconnectClients: (kind: ClientPortKind) => void) {
    this.#context = context;
    this.#ports = ports;
    this.#disconnectClients = disconnectClients;
    this.#rebinders = { plain: this.#createRebinder("plain"), tls: this.#createRebinder("tls") };
    for (const [kind, settingName] of [
      ["plain", "clientPort"],
      ["tls", "secureClientPort"],
    ] as const)
      if (context.config.source.effective.get(settingName)?.serverKey !== undefined)
        this.#dynamicPorts.add(kind);
  }

  /**
   * Applies the addresses of a new `server.N` line. As in ZooKeeper 3.9, a line with no client address
   * changes nothing.
   */
  apply({ clientAddress, secureClientAddress }: ClientAddresses): void {
    if (clientAddress === null && secureClientAddress === undefined) return;
    this.#releasePortIfReassigned("plain", clientAddress, secureClientAddress);
    this.#releasePortIfReassigned("tls", secureClientAddress, clientAddress);
    this.#applyAddress("plain", clientAddress);
    this.#applyAddress("tls", secureClientAddress ?? null);
  }

  stop(): void {
    for (const rebinder of Object.values(this.#rebinders)) rebinder.stop();
  }

  /**
   * Closes the plaintext port if the TLS port is moving to the same port number, and vice versa. Without
   * this, swapping the two port numbers would deadlock.
   */
  #releasePortIfReassigned(
    kind: ClientPortKind,
    newAddress?: ClientAddress | null,
    otherAddress?: ClientAddress | null,
  ): void {
    const port = this.#ports.getRequestedAddress(kind)?.port;
    if (newAddress && otherAddress && otherAddress.port === port && newAddress.port !== port)
      this.#rebinders[kind].moveTo(null);
  }

  #applyAddress(kind: ClientPortKind, address: ClientAddress | null): void {
    if (address !== null) this.#dynamicPorts.add(kind);
    if (this.#dynamicPorts.has(kind))
      this.#rebinders[kind].moveTo(address && { host: toListenHost(address.host), port: address.port });
  }

  #createRebinder(kind: ClientPortKind): PortRebinder {
    const { log } = this.#context;
    const clientLabel = kind === "tls" ? "TLS clients" : "clients";
    return new PortRebinder(this.#ports.getRequestedAddress(kind), {
      rebind: (address) => this.#ports.rebind(kind, address),
      onRebound: () => {
        const currentAddress = this.#formatCurrentAddress(kind);
        if (currentAddress === null) this.#disconnectClients(kind);
        log.info(
          { ...this.#ports.address },
          currentAddress === null
            ? `closed the ${kind === "tls" ? "secure" : "plaintext"} client port because a ` +
                "reconfiguration removed it"
            : `now serving ${clientLabel} on ${currentAddress}`,
        );
      },
      onError: (address, error) =>
        log.error(
          { err: error },
          describeRebindFailure(clientLabel, address, this.#formatCurrentAddress(kind), error),
        ),
    });
  }

  /** Returns the address that a port listens on, or null if the port is closed. */
  #formatCurrentAddress(kind: ClientPortKind): string | null {
    const boundAddress = this.#ports.getBoundAddress(kind);
    return boundAddress === undefined
      ? null
      : formatServerAddress({ host: boundAddress.address, port: boundAddress.port, securePort: -1 });
  }
}

function describeRebindFailure(
  clientLabel: string,
  { host, port }: ListenAddress,
  currentAddress: string | null,
  error: unknown,
): string {
  const consequence =
    currentAddress === null
      ? "clients cannot connect to this port yet"
      : `${clientLabel} are still served on ${currentAddress}`;
  const hint =
    getSystemErrorCode(error) === "EADDRINUSE"
      ? "free that port"
      : `fix the cause (${getErrorMessage(error)})`;
  return (
    `cannot listen on ${host ?? "all addresses"}, port ${port}, after a reconfiguration; ` +
    `${consequence}. The server will retry every minute. Either ${hint} or reconfigure the server with ` +
    "a different address"
  );
}
