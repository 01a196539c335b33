import type { History } from "../oracles/history.ts";
import type { ReplyOracle } from "../oracles/replyOracle.ts";
import type { Verdicts } from "../oracles/verdicts.ts";
import type { Settings } from "../settings.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** The parts of a simulation run that clients depend on. */
export interface ClientHost extends Verdicts {
  readonly time: VirtualTime;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  readonly history: History;
  readonly replies: ReplyOracle;
  /** The time since which no fault has been active, or Infinity while faults may still be injected. */
  readonly quietSinceMs: number;
  /** Whether any server has run low on memory during this run. */
  readonly wasMemoryShort: boolean;
  process(sid: bigint): SimulatedProcess | null;
  /** Whether this server still considers itself the leader even though a later epoch has a leader. */
  isDeposed(process: SimulatedProcess): boolean;
  /**
   * Returns a reason to tolerate a violation if any of these servers recently ran the previous release, which
   * has known bugs.
   */
  lastReleaseExcuse(sids: readonly (bigint | null)[]): string | null;
  trace(sid: bigint, text: string): void;
}
