import type { RestoredState } from "../core/server/upkeep/restoredState.ts";
import type { Role } from "../core/server/role.ts";
import type { ServerOptions } from "../core/server/serverOptions.ts";
import type { RecoveredState } from "../core/server/serverState.ts";
import { ZooKeeperServer } from "../core/server/zooKeeperServer.ts";
import type { ServerMode } from "../core/stats/serverView.ts";
import type { PreparedState } from "../core/storage/storage.ts";
import type { ServerDisk } from "./disk/serverDisk.ts";
import type { MemoryGuard } from "./limits/memoryGuard.ts";
import { checkOversizedZnodes } from "./limits/oversizedZnodes.ts";
import type { ClientDoor } from "./net/clientDoor.ts";
import type { Machines, ServerContext } from "./runtime/serverContext.ts";
import type { TestSeams } from "./testSeams.ts";
import type { DueTimer } from "./runtime/dueTimer.ts";
import { logRoleEstablished } from "./runtime/zooKeeperLogLines.ts";
import { OperatorsView } from "./views/operatorsView.ts";

/** The server components that every role uses. */
export interface RoleParts {
  readonly context: ServerContext;
  /** Holds the core of the current role. */
  readonly machines: { -readonly [Name in keyof Machines]: Machines[Name] };
  readonly disk: ServerDisk;
  readonly clients: ClientDoor;
  readonly memory: MemoryGuard;
  readonly timer: DueTimer;
  /** Test hooks. Set only for a test server. */
  readonly seams?: Pick<TestSeams, "core" | "began"> | undefined;
}

/** Serves clients as the server moves from one role to the next. Each role gets a new `ZooKeeperServer`. */
export class ServingRole {
  readonly #parts: RoleParts;
  readonly #options: ServerOptions;
  readonly #startedMs: number;
  #view: OperatorsView | null = null;
  #lastSizeWarning: string | undefined;

  /** @param startedMs When the server was started, on the monotonic clock. */
  constructor(parts: RoleParts, options: ServerOptions, startedMs: number) {
    this.#parts = parts;
    this.#options = options;
    this.#startedMs = startedMs;
  }

  /** The operator-facing view of the current role, or null while this server has no role. */
  get view(): OperatorsView | null {
    return this.#view;
  }

  /** Starts a role and begins accepting clients. */
  openDoor(state: Omit<RecoveredState, "log">, role: Role, mode: ServerMode): ZooKeeperServer {
    const { context, machines, disk, clients, memory, timer, seams } = this.#parts;
    const { config, log, clock } = context;
    const served = { ...state, log: disk.storage };
    const within = seams?.core(this.#options, clock, role) ?? { options: this.#options, clock };
    const core = new ZooKeeperServer(within.options, served, clients, within.clock, Math.random, role);
    machines.core = core;
    seams?.began(core);
    core.memoryIs(memory.state);
    timer.arm();
    const sources = { context, mode, clients, storage: disk.storage, startedMs: this.#startedMs };
    const view = new OperatorsView(core, sources);
    this.#view = view;
    // To clients, a leader with leaderServes=no looks like a server that has no role.
    if (mode === "leader" && config.ensemble?.leaderServes === false)
      log.info("leading without clients of its own (leaderServes=no)");
    else clients.open(core, view);
    logRoleEstablished(context, mode);
    this.#warnOfOversizedZnodes(core);
    return core;
  }

  /** Runs at the start of every role, because the data may also have come from a leader or a restore. */
  #warnOfOversizedZnodes({ tree }: ZooKeeperServer): void {
    const { config, log } = this.#parts.context;
    const warning = checkOversizedZnodes(tree, config.limits.juteMaxBufferBytes)?.text;
    if (warning !== undefined && warning !== this.#lastSizeWarning) log.warn(warning);
    this.#lastSizeWarning = warning;
  }

  /** Ends the current role. Its client connections are already closed. */
  closeDoor(): void {
    this.#parts.machines.core = null;
    this.#view = null;
    this.#parts.clients.shut();
  }

  /**
   * Replaces the data of a standalone server. In-flight writes are completed and answered first. All clients
   * are then disconnected, and new connections are served from the restored state.
   */
  async replaceAlone({ tree, timeouts, zxid }: RestoredState, prepared: PreparedState): Promise<void> {
    const { context, machines, disk } = this.#parts;
    const { clock, life, turn } = context;
    const { core } = machines;
    if (core === null) throw new Error("a standalone server has no role");
    const { storage } = disk;
    core.stop();
    core.writePath.close();
    turn.run();
    try {
      await storage.rest();
      turn.run();
      await prepared.install();
    } catch (error) {
      // The core has already stopped, so the server must shut down. The disk holds either the old state or
      // the new state.
      disk.failed(error);
      throw error;
    }
    if (!life.isServing) throw new Error("the server has ended; its next start has the restored state");
    clock.enter();
    core.endRole();
    this.closeDoor();
    const restored = { tree, timeouts, lastZxid: zxid, metrics: core.metrics };
    this.openDoor(restored, { kind: "alone" }, "standalone");
    turn.request();
    await storage
      .dropLogs(zxid)
      .catch((error: unknown) =>
        disk.warn(`the logs from before the restore cannot be deleted: ${String(error)}`),
      );
  }
}
