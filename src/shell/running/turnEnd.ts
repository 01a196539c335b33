import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { ServerStorage } from "../../core/storage/storage.ts";
import type { MemoryGuard } from "../limits/memoryGuard.ts";
import type { ReadLatency } from "../time/readLatency.ts";
import { clearImmediate, setImmediate } from "../../node/realTime.ts";

/** The parts of a server that have something to do at the end of a turn. */
export interface TurnParts {
  readonly storage: Pick<ServerStorage, "flush" | "flushIfDue" | "hasGathered">;
  readonly clients: { writeOut(): void };
  readonly memory: Pick<MemoryGuard, "received" | "stir">;
  readonly timer: { keepUp(): void };
}

interface CoreHolder {
  /** Null while this server has no role. */
  readonly core: Pick<ZooKeeperServer, "metrics"> | null;
}

/** Hears when clients are answered. */
export interface TurnTap {
  /** A chunk of a client's input was handled. */
  handled(): void;
  /** The replies of the turn are sent. */
  sent(): void;
}

/**
 * Collects the work of one turn of the event loop. First all input of the poll phase is handled. Then the
 * check phase writes once to the log and once to each connection. Whoever passes input to the core requests
 * the end of the turn.
 */
export class TurnEnd {
  /** Writes to the other servers. Null on a standalone server. */
  member: { flush(): void } | null = null;
  /** Null unless metrics are exported. */
  reads: ReadLatency | null = null;
  /** Null unless a console is open. */
  tap: TurnTap | null = null;
  readonly #machines: CoreHolder;
  readonly #isAlone: boolean;
  #parts: TurnParts | null = null;
  #immediate: NodeJS.Immediate | null = null;
  /** Chunks received from clients since the last sync of the log. One with requests left counts twice. */
  #inputs = 0;
  #isFlushing = false;

  /** @param isAlone True if the process runs nothing but this server, which has no other members. */
  constructor(machines: CoreHolder, isAlone: boolean) {
    this.#machines = machines;
    this.#isAlone = isAlone;
  }

  /** Called once, before the first turn ends. */
  use(parts: TurnParts): void {
    this.#parts = parts;
  }

  /** Schedules the end of this turn. Cheap if it is already scheduled. */
  request(): void {
    this.#immediate ??= setImmediate(() => this.run());
  }

  /**
   * Called when a chunk of a client's requests has been handled. `isAll` is true if none of it is left for a
   * later turn. Flushes the log if it is due, so that neither the local disk nor the learners wait for the
   * end of a long turn.
   */
  handedOver(isAll: boolean): void {
    this.#inputs += isAll ? 1 : 2;
    this.request();
    const parts = this.#parts;
    if (parts === null) return;
    const { core } = this.#machines;
    if (core !== null) parts.memory.received(core.metrics.counters.bytesReceivedCount.value);
    this.reads?.handled();
    this.tap?.handled();
    if (parts.storage.flushIfDue()) this.member?.flush();
  }

  /** Ends the turn at once. */
  run(): void {
    this.#cancel();
    const parts = this.#parts;
    if (parts === null) return;
    // Proposals are sent before the local sync begins, because a learner's ack takes longer than this
    // server's own.
    if (parts.storage.hasGathered) {
      this.member?.flush();
      parts.memory.stir();
    }
    this.#isFlushing = true;
    parts.storage.flush();
    this.#isFlushing = false;
    parts.clients.writeOut();
    this.reads?.sent();
    this.tap?.sent();
    this.member?.flush();
    parts.timer.keepUp();
  }

  /**
   * Whether the main thread may wait for the sync itself. This is faster, and harmless while only one client
   * sends requests and waits for replies. In an ensemble the thread stays free, because other servers expect
   * answers to their pings. On a standalone server, Apache also lets reads and pings wait for the disk
   * (SyncRequestProcessor). During a turn the disk works in parallel with this thread, so only the end of a
   * turn may wait.
   */
  mayWaitForDisk(): boolean {
    const isQuiet = this.#isFlushing && this.#inputs <= 1;
    this.#inputs = 0;
    return isQuiet && this.#isAlone;
  }

  /** From now on, no turn writes anything. */
  stop(): void {
    this.#cancel();
    this.#parts = null;
  }

  #cancel(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }
}
