import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { ServerStorage } from "../../core/storage/storage.ts";
import type { MemoryGuard } from "../limits/memoryGuard.ts";
import type { ReadLatency } from "../time/readLatency.ts";
import { clearImmediate, setImmediate } from "../../node/realTime.ts";

/** The server components that have work to do at the end of an event-loop iteration. */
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

/** Observes when client requests are handled and their replies are sent. */
export interface TurnTap {
  /** Called after a chunk of client input has been handled. */
  handled(): void;
  /** Called after the replies of an event-loop iteration have been sent. */
  sent(): void;
}

/**
 * Batches the output of one event-loop iteration. The poll phase first handles all input. The check phase
 * then writes once to the log and once to each connection. Any code that passes input to the core must
 * request this end-of-iteration flush.
 */
export class TurnEnd {
  /** Writes to the other servers. Null on a standalone server. */
  member: { flush(): void } | null = null;
  /** Null unless metrics are exported. */
  reads: ReadLatency | null = null;
  /** Null unless the console is enabled. */
  tap: TurnTap | null = null;
  readonly #machines: CoreHolder;
  readonly #isAlone: boolean;
  #parts: TurnParts | null = null;
  #immediate: NodeJS.Immediate | null = null;
  /**
   * Number of chunks received from clients since the last log sync. A chunk with deferred requests counts
   * twice.
   */
  #inputs = 0;
  #isFlushing = false;

  /** @param isAlone True for a standalone server that has the process to itself. */
  constructor(machines: CoreHolder, isAlone: boolean) {
    this.#machines = machines;
    this.#isAlone = isAlone;
  }

  /** Called once, before the first flush. */
  use(parts: TurnParts): void {
    this.#parts = parts;
  }

  /** Schedules the end-of-iteration flush. Cheap if it is already scheduled. */
  request(): void {
    this.#immediate ??= setImmediate(() => this.run());
  }

  /**
   * Called after a chunk of client requests has been handled. `isAll` is true if none of it was deferred to a
   * later iteration. Flushes the log if a flush is due, so that neither the local disk nor the learners wait
   * for a long iteration to end.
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

  /** Runs the end-of-iteration flush immediately. */
  run(): void {
    this.#cancel();
    const parts = this.#parts;
    if (parts === null) return;
    // Send proposals before starting the local sync, because a learner's ack takes longer than the local one.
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
   * Returns whether the main thread may block on the sync. Blocking is faster, and harmless when a single
   * client is sending requests and waiting for the replies. In an ensemble the thread never blocks, because
   * other servers expect responses to their pings. A standalone ZooKeeper server also makes reads and pings
   * wait for the disk (SyncRequestProcessor). During an iteration, the disk works in parallel with this
   * thread, so only the end-of-iteration flush may block.
   */
  mayWaitForDisk(): boolean {
    const isQuiet = this.#isFlushing && this.#inputs <= 1;
    this.#inputs = 0;
    return isQuiet && this.#isAlone;
  }

  /** Disables all further flushes. */
  stop(): void {
    this.#cancel();
    this.#parts = null;
  }

  #cancel(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }
}
