import { steadyMs } from "../../node/realTime.ts";
import type { FaultList, LiveFault } from "./faultList.ts";
import { HeldLine } from "./heldLine.ts";
import { diskError, type DiskTrouble } from "./memoryDisk.ts";

/**
 * Injects disk faults for all servers in a test cluster. The faults affect the transaction logs, which every
 * write waits for.
 */
export class DiskFaults {
  readonly #faults: () => FaultList;
  readonly #lines = new Map<number, HeldLine>();
  /** When the current stall of each slow-disk fault ends, on the monotonic clock. */
  readonly #untilMs = new Map<LiveFault, number>();
  /** The servers that each full-disk fault has shut down. */
  readonly #ended = new Map<LiveFault, Set<number>>();

  constructor(faults: () => FaultList) {
    this.#faults = faults;
  }

  of(server: number): DiskTrouble {
    const line = new HeldLine();
    this.#lines.set(server, line);
    return {
      write: () => this.#write(server),
      sync: (done) => this.#sync(server, line, done),
    };
  }

  #write(server: number): Error | null {
    const fault = this.#faults().strike({ server }, (each) => each.do === "full-disk");
    if (fault === null) return null;
    const ended = this.#ended.get(fault) ?? new Set();
    this.#ended.set(fault, ended.add(server));
    return diskError("ENOSPC", "no space left on device");
  }

  /** A slow-disk stall blocks all matching servers, so that a quorum of other servers cannot mask it. */
  #sync(server: number, line: HeldLine, done: () => void): void {
    const now = steadyMs();
    for (const [fault, untilMs] of this.#untilMs)
      if (untilMs > now && fault.fits({ server })) return line.add(done, 0, untilMs - now, fault);
    const fault = this.#faults().strike({ server }, (each) => each.do === "slow-disk");
    if (fault === null) return line.add(done);
    this.#untilMs.set(fault, now + fault.ms);
    line.add(done, 0, fault.ms, fault);
  }

  /** Clears the effects of a fault. Returns the servers that it shut down. */
  lifted(fault: LiveFault): readonly number[] {
    this.#untilMs.delete(fault);
    for (const line of this.#lines.values()) line.release(fault);
    const ended = this.#ended.get(fault);
    this.#ended.delete(fault);
    return [...(ended ?? [])];
  }
}
