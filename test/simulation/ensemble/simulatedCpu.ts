import { OpCode } from "../../../protocol/opcodes.ts";
import { LoggedTxn } from "../../../protocol/records/txnCodec.ts";
import type { Endpoint } from "./simulatedNetwork.ts";
import type { Timer, VirtualTime } from "./virtualTime.ts";

/** The CPU time of one machine, in ms. */
export interface CpuCosts {
  readonly inputMs: number;
  /** The cost of each byte of a write request. */
  readonly byteMs: number;
  /** The cost of preparing or applying one operation, or the deletion of one ephemeral znode. */
  readonly operationMs: number;
}

/** Smaller costs add up before they block the process, because each block adds events to the simulation. */
const minBlockMs = 10;

/**
 * Makes the work of one process take time. As in the real server, the clock is read once per input, output
 * that the core flushes explicitly leaves after the work so far, and all other output leaves after the input.
 */
export class SimulatedCpu {
  /** Null while work takes no time. */
  costs: CpuCosts | null = null;
  readonly #process: Endpoint & { pausedUntilMs: number };
  readonly #time: VirtualTime;
  #busyUntilMs = 0;
  #unchargedMs = 0;
  /** The cost of a transaction that the leader has reported as committed, and applies next. */
  #nextApplyMs = 0;
  #flushTimer: Timer | null = null;

  constructor(process: Endpoint & { pausedUntilMs: number }, time: VirtualTime) {
    this.#process = process;
    this.#time = time;
  }

  /** The time until the work so far is done. */
  get remainingMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#time.nowMs);
  }

  onPrepared(requestBytes: number, txn: Uint8Array): void {
    if (this.costs === null) return;
    const { byteMs, operationMs } = this.costs;
    this.#charge(requestBytes * byteMs + countOperations(txn) * operationMs);
  }

  /** A leader reports a transaction before it announces the long task and changes its tree. */
  onApplied(txn: Uint8Array, isLeader: boolean): void {
    if (this.costs === null) return;
    const costMs = countOperations(txn) * this.costs.operationMs;
    this.#charge(isLeader ? 0 : costMs);
    if (isLeader) this.#nextApplyMs = costMs;
  }

  /** Calls `flush` when the work for the current input is done. */
  onInputHandled(flush: () => void): void {
    this.#charge(this.costs?.inputMs ?? 0);
    // Schedule the flush again, so that it precedes every input that arrives during the work.
    this.#flushTimer?.cancel();
    const flushIfIdle = (): void => {
      if (this.remainingMs > 0) this.#flushTimer = this.#time.schedule(this.remainingMs, flushIfIdle);
      else if (this.#process.isAlive) flush();
    };
    flushIfIdle();
  }

  /** Resolves after `event`, once the process is neither busy nor paused. */
  async waitFor(event: Promise<void> | void): Promise<void> {
    await event;
    const process = this.#process;
    while (process.pausedUntilMs > this.#time.nowMs && process.isAlive)
      await this.#time.sleep(process.pausedUntilMs - this.#time.nowMs);
  }

  #charge(costMs: number): void {
    this.#unchargedMs += this.#nextApplyMs + costMs;
    this.#nextApplyMs = 0;
    if (this.#unchargedMs < minBlockMs) return;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#time.nowMs) + this.#unchargedMs;
    this.#unchargedMs = 0;
    this.#process.pausedUntilMs = Math.max(this.#process.pausedUntilMs, this.#busyUntilMs);
  }
}

function countOperations(txn: Uint8Array): number {
  const { op } = LoggedTxn.decode(txn);
  if (op.type === OpCode.multi) return op.record.filter(({ type }) => type !== OpCode.error).length;
  return 1 + (op.type === OpCode.closeSession ? (op.record?.paths2Delete?.length ?? 0) : 0);
}
