import type { ClientAddress, ClientAddresses } from "../../core/quorum/quorumServer.ts";
import { errorText } from "../../core/thrown.ts";
import { listenHost, type ListenAddress } from "../config/listenAddress.ts";
import { addressText } from "../runtime/serverAddress.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import { ClientMove } from "./clientMove.ts";
import type { ClientPortKind, ClientPorts } from "./clientPorts.ts";
import { systemCode } from "./listenRefusal.ts";

/** Opens, moves and closes the client ports as this server's `server.N` line changes. */
export class ClientPortChanges {
  readonly #context: ServerContext;
  readonly #ports: ClientPorts;
  readonly #disconnect: (kind: ClientPortKind) => void;
  readonly #moves: Readonly<Record<ClientPortKind, ClientMove>>;
  /**
   * Ports that have been configured by a `server.N` line. A port configured only in zoo.cfg is never closed.
   */
  readonly #dynamic = new Set<ClientPortKind>();

  /** @param disconnect Closes the connections of a port that was closed. */
  constructor(context: ServerContext, ports: ClientPorts, disconnect: (kind: ClientPortKind) => void) {
    this.#context = context;
    this.#ports = ports;
    this.#disconnect = disconnect;
    this.#moves = { plain: this.#createMove("plain"), tls: this.#createMove("tls") };
    for (const [kind, name] of [
      ["plain", "clientPort"],
      ["tls", "secureClientPort"],
    ] as const)
      if (/^server\.-?\d+$/.test(context.config.source.effective.get(name)?.origin ?? ""))
        this.#dynamic.add(kind);
  }

  /**
   * Applies the addresses of a new `server.N` line. As in ZooKeeper 3.9, a line with no client address
   * changes nothing.
   */
  apply({ clientAddress, secureClientAddress }: ClientAddresses): void {
    if (clientAddress === null && secureClientAddress === undefined) return;
    this.#release("plain", clientAddress, secureClientAddress);
    this.#release("tls", secureClientAddress, clientAddress);
    this.#applyTo("plain", clientAddress);
    this.#applyTo("tls", secureClientAddress ?? null);
  }

  stop(): void {
    for (const move of Object.values(this.#moves)) move.stop();
  }

  /**
   * Closes a port whose number the other kind of port is taking over. Otherwise, swapping the two ports would
   * deadlock.
   */
  #release(kind: ClientPortKind, own?: ClientAddress | null, other?: ClientAddress | null): void {
    const port = this.#ports.requestedAddress(kind)?.port;
    if (own && other && other.port === port && own.port !== port) this.#moves[kind].to(null);
  }

  #applyTo(kind: ClientPortKind, address: ClientAddress | null): void {
    if (address !== null) this.#dynamic.add(kind);
    if (this.#dynamic.has(kind))
      this.#moves[kind].to(address && { host: listenHost(address.host), port: address.port });
  }

  #createMove(kind: ClientPortKind): ClientMove {
    const { log } = this.#context;
    const clients = kind === "tls" ? "TLS clients" : "clients";
    return new ClientMove(this.#ports.requestedAddress(kind), {
      move: (address) => this.#ports.move(kind, address),
      moved: () => {
        const current = this.#currentAddressText(kind);
        if (current === null) this.#disconnect(kind);
        log.info(
          { ...this.#ports.address },
          current === null
            ? `the ${kind === "tls" ? "secure" : "plaintext"} client port is closed: a reconfiguration removed it`
            : `${clients} are served on ${current} from now on`,
        );
      },
      failed: (address, error) =>
        log.error({ err: error }, failureText(clients, address, this.#currentAddressText(kind), error)),
    });
  }

  /** Returns the address that a port listens on, or null if the port is closed. */
  #currentAddressText(kind: ClientPortKind): string | null {
    const bound = this.#ports.boundAddress(kind);
    return bound === undefined
      ? null
      : addressText({ host: bound.address, port: bound.port, securePort: -1 });
  }
}

function failureText(
  clients: string,
  { host, port }: ListenAddress,
  current: string | null,
  error: unknown,
): string {
  const consequence =
    current === null
      ? "no client can connect there until then"
      : `${clients} are still served on ${current}, which stays open`;
  const remedy =
    systemCode(error) === "EADDRINUSE" ? "free that port" : `fix the cause (${errorText(error)})`;
  return (
    `cannot listen on ${host ?? "all addresses"}, port ${port}, which a reconfiguration names; ${consequence}. It is ` +
    `tried again each minute: ${remedy}, or name another address in a reconfiguration`
  );
}
