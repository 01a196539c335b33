import type { History } from "../oracles/history.ts";
import type { ReplyOracle } from "../oracles/replyOracle.ts";
import type { Verdicts } from "../oracles/verdicts.ts";
import type { Settings } from "../settings.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** What clients need from a run. */
export interface ClientHost extends Verdicts {
  readonly time: VirtualTime;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  readonly history: History;
  readonly replies: ReplyOracle;
  /** Since when no fault has been in effect; Infinity while faults may come. */
  readonly quietSinceMs: number;
  /** Whether a server has been short of memory in this run. */
  readonly wasMemoryShort: boolean;
  process(sid: bigint): SimulatedProcess | null;
  /** Whether this server believes that it leads, although a later epoch has a leader. */
  isDeposed(process: SimulatedProcess): boolean;
  /** Returns an excuse if one of these servers has run the last release lately, whose faults are known. */
  lastReleaseExcuse(sids: readonly (bigint | null)[]): string | null;
  trace(sid: bigint, text: string): void;
}
