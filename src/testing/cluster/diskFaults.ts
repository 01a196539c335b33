import { monotonicMs } from "../../node/realTime.ts";
import { DelayQueue } from "./delayQueue.ts";
import type { FaultRegistry, InjectedFault } from "./faults.ts";
import { createDiskError, type DiskFaultHooks } from "./memoryDisk.ts";

/**
 * Injects disk faults for all servers in a test cluster. The faults target the transaction log, so they
 * affect every write request.
 */
export class DiskFaults {
  readonly #getFaultRegistry: () => FaultRegistry;
  readonly #syncQueues = new Map<number, DelayQueue>();
  /** When the current stall of each slow-disk fault ends, on the monotonic clock. */
  readonly #stallEndMsByFault = new Map<InjectedFault, number>();
  /** The servers that each full-disk fault has shut down. */
  readonly #stoppedServersByFault = new Map<InjectedFault, Set<number>>();

  constructor(getFaultRegistry: () => FaultRegistry) {
    this.#getFaultRegistry = getFaultRegistry;
  }

  createHooks(server: number): DiskFaultHooks {
    const queue = new DelayQueue();
    this.#syncQueues.set(server, queue);
    return {
      getWriteError: () => this.#getWriteError(server),
      sync: (done) => this.#sync(server, queue, done),
    };
  }

  #getWriteError(server: number): Error | null {
    const fault = this.#getFaultRegistry().trigger({ server }, (candidate) => candidate.do === "full-disk");
    if (fault === null) return null;
    const stoppedServers = this.#stoppedServersByFault.get(fault) ?? new Set();
    this.#stoppedServersByFault.set(fault, stoppedServers.add(server));
    return createDiskError("ENOSPC", "no space left on device");
  }

  /**
   * Runs a log sync. A slow-disk fault stalls all matching servers at once, because otherwise the unaffected
   * servers could form a quorum and hide the delay.
   */
  #sync(server: number, queue: DelayQueue, done: () => void): void {
    const nowMs = monotonicMs();
    for (const [fault, stallEndMs] of this.#stallEndMsByFault)
      if (stallEndMs > nowMs && fault.matches({ server }))
        return queue.add(done, 0, stallEndMs - nowMs, fault);
    const fault = this.#getFaultRegistry().trigger({ server }, (candidate) => candidate.do === "slow-disk");
    if (fault === null) return queue.add(done);
    this.#stallEndMsByFault.set(fault, nowMs + fault.ms);
    queue.add(done, 0, fault.ms, fault);
  }

  /** Clears the effects of a fault. Returns the servers that the fault shut down. */
  onFaultCleared(fault: InjectedFault): readonly number[] {
    this.#stallEndMsByFault.delete(fault);
    for (const queue of this.#syncQueues.values()) queue.release(fault);
    const stoppedServers = this.#stoppedServersByFault.get(fault);
    this.#stoppedServersByFault.delete(fault);
    return [...(stoppedServers ?? [])];
  }
}
