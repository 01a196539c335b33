import type { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import type { SeededRandom } from "../random.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";
import type { SimulatedClient } from "./simulatedClient.ts";
import type { SimulatedNetwork } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";

/** What a run lends to the faults that have a file of their own. */
export interface FaultTools {
  readonly sids: readonly bigint[];
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;
  readonly clients: readonly SimulatedClient[];
  process(sid: bigint): SimulatedProcess | null;
  disk(sid: bigint): SimulatedDisk;
  /** All that are on any disk, committed or proposed. */
  configs(): QuorumConfig[];
  hasClockJumped(): boolean;
  /** Who leads; anybody where nobody does. */
  leaderSid(): bigint;
  /** Whether a server has lost its data and is not back yet. No other may fall then. */
  isCatchingUp(): boolean;
  kill(sid: bigint): void;
  /** Starts the server unless it runs. */
  restart(sid: bigint): void;
  /** Cuts all links between these servers and the others. */
  cutOff(sids: readonly bigint[]): void;
  /** A consequence of a fault. The run does not end before it. */
  later(ms: number, run: () => void): void;
  trace(sid: bigint, text: string): void;
  violated(text: string): void;
  met(what: string): void;
}
