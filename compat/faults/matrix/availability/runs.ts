/* Starts row.ts, and defines the data that the two processes exchange. */
import { printSkipped } from "../../../../test/harness/results.ts";
import { describeMissingCommand, getSkipReason, type RowRunner } from "../isolatedRow.ts";
import type { RowSpec } from "../rowTypes.ts";
import { getErrorMessage } from "../timeouts.ts";
import type { DirectoryCheck } from "./dataDirectories.ts";
import { faults } from "./faults.ts";
import type { ClientCommands, Outages } from "./realClients.ts";

/** Long enough for ZooKeeper to replace a silent leader, so that a fault lasts equally long for both. */
export const defaultFaultSeconds = 15;

export interface RunSpec extends RowSpec {
  readonly clientCommands: ClientCommands;
}

export interface Measurement {
  readonly evidence: string;
  /** The names of the clients. */
  readonly lostSessions: readonly string[];
  /** The names of the clients that were disconnected at least once. */
  readonly disconnectedClients: readonly string[];
  readonly outages: Outages;
  readonly operatorSteps: readonly string[];
  readonly electionCount: number;
  /** Empty unless ZooKeeper ran. */
  readonly directories: readonly DirectoryCheck[];
}

/** A run in which the fault had no effect, or after which a member or a client did not recover. */
export interface Failure {
  readonly error: string;
  readonly hasCrashed?: boolean;
  /** Whether ZooKeeper stayed down for the reason in the fault's `apacheFailurePattern`. */
  readonly isKnownIssue?: boolean;
}

export type RunResult = Measurement | Failure;

export function exitIfUnsupported(): void {
  const skipReason = getSkipReason() ?? describeMissingCommand(["java", "javac", "mvn", "python3"]);
  if (skipReason === undefined) return;
  printSkipped(skipReason);
  process.exit(0);
}

/** Prints the reason if this machine cannot run the fault. */
export function canRun(fault: string): boolean {
  const skipReason = describeMissingCommand(faults[fault].requiredCommands ?? []);
  if (skipReason !== undefined) process.stdout.write(`skipped: ${fault}: ${skipReason}\n`);
  return skipReason === undefined;
}

export function runFault(runner: RowRunner, spec: Omit<RunSpec, "size">, dir: string): Promise<RunResult> {
  return runner
    .run<RunResult>("availability/row.ts", { ...spec, size: 3 }, dir)
    .catch((error: unknown) => ({ error: getErrorMessage(error) }));
}
