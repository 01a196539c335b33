import type { Socket } from "node:net";
import { errorText } from "../core/thrown.ts";
import type { OpenPorts } from "./openHttpPorts.ts";
import type { OperationsSource } from "./http/operationsSource.ts";
import { logStarted } from "./runtime/zooKeeperLogLines.ts";
import { clearTimeout, setTimeout } from "../node/realTime.ts";

/**
 * Maximum time to defer opening the HTTP ports while the server starts. Loading their modules takes about 20
 * ms, which would slow down every startup, but a slow startup must still be observable.
 */
const patienceMs = 300;

/** Opens the HTTP ports of a server after startup, or during startup if it is slow. */
export class Operations {
  readonly #source: OperationsSource;
  readonly #isWanted: boolean;
  /** Whether the ports open automatically at startup rather than when `opened` is called. */
  readonly #isAutomatic: boolean;
  #timer: NodeJS.Timeout | null = null;
  #ports: Promise<OpenPorts | null> | null = null;
  #isOver = false;

  /** @param isOnDemand Whether the ports stay closed until `opened` is called. */
  constructor(isOnDemand: boolean, source: OperationsSource) {
    this.#source = source;
    this.#isWanted = source.config.admin !== null || source.config.metrics !== null;
    this.#isAutomatic = this.#isWanted && !isOnDemand;
  }

  /** Called once the client port is listening. */
  starting(): void {
    if (this.#isAutomatic) this.#timer = setTimeout(() => void this.opened(), patienceMs);
  }

  /** Called when startup is complete. */
  started(): void {
    logStarted(this.#source, this.#source.health().clients.address);
    if (this.#isAutomatic) void this.opened();
  }

  /**
   * Opens the ports if necessary, and resolves when they are open. Resolves with null if there are no ports.
   */
  opened(): Promise<OpenPorts | null> {
    clearTimeout(this.#timer ?? undefined);
    if (!this.#isWanted || this.#isOver) return Promise.resolve(null);
    this.#ports ??= this.#open();
    return this.#ports;
  }

  /** Hands a connection to the AdminServer, or closes the connection if there is no AdminServer. */
  async admit(socket: Socket): Promise<void> {
    const admin = (await this.opened())?.admin ?? null;
    if (admin === null) socket.destroy();
    else admin.accept(socket);
  }

  async #open(): Promise<OpenPorts | null> {
    try {
      const { openPorts } = await import("./openHttpPorts.ts");
      return await openPorts(this.#source);
    } catch (error) {
      this.#source.log.error({ err: error }, `the HTTP ports could not be opened: ${errorText(error)}`);
      return null;
    }
  }

  async close(): Promise<void> {
    this.#isOver = true;
    clearTimeout(this.#timer ?? undefined);
    const ports = await this.#ports;
    await Promise.all([ports?.admin?.close(), ports?.metrics?.close()]);
  }
}
