import type { Socket } from "node:net";
import { errorText } from "../../core/thrown.ts";
import type { OpenPorts } from "./openHttpPorts.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { logStarted } from "../running/zooKeeperLogLines.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/**
 * How long the HTTP ports may wait for the end of the start. Loading their modules takes some 20 ms, which
 * would make each start slower. But a start that takes long must be observable.
 */
const patienceMs = 300;

/** Opens the HTTP ports of a server after its start, or during a long one. */
export class Operations {
  readonly #source: OperationsSource;
  readonly #isWanted: boolean;
  /** Whether the ports open with the start, and not when `opened` is called. */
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

  /** The client port listens. */
  starting(): void {
    if (this.#isAutomatic) this.#timer = setTimeout(() => void this.opened(), patienceMs);
  }

  /** The start is over. */
  started(): void {
    logStarted(this.#source, this.#source.health().clients.address);
    if (this.#isAutomatic) void this.opened();
  }

  /** Resolves when the ports are open, and opens them if need be. Null if there are none. */
  opened(): Promise<OpenPorts | null> {
    clearTimeout(this.#timer ?? undefined);
    if (!this.#isWanted || this.#isOver) return Promise.resolve(null);
    this.#ports ??= this.#open();
    return this.#ports;
  }

  /** Serves a connection as one to the AdminServer's port. Closes it if there is none. */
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
