import { mkdirSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor, type Probe } from "../../../test/harness/poll.ts";

/*
 * Helpers shared by all checks in this directory: the `Check` type, temporary directories, polling and
 * cleanup.
 */

/** A named test case. Command-line arguments select checks by name. */
export interface Check {
  readonly name: string;
  readonly isInSlice?: boolean;
  /** A program that this check requires, in addition to those that all checks require. */
  readonly requiredCommand?: string;
  run(): Promise<void>;
}

let runDir: string | null = null;
let dirCount = 0;
const cleanups: (() => unknown)[] = [];

/** Returns the directory that holds all files written by this run. */
export function getRunDir(): string {
  return (runDir ??= mkdtempSync(join(tmpdir(), "zabra-observe-")));
}

export function createTempDir(name: string): string {
  const dir = join(getRunDir(), `${++dirCount}-${name}`);
  mkdirSync(dir);
  return dir;
}

/**
 * Registers a cleanup function to run when the current check ends, whether it passes or fails. Cleanups run
 * in reverse order.
 */
export function addCleanup(cleanup: () => unknown): void {
  cleanups.push(cleanup);
}

export async function runCleanups(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
}

export function assertTrue(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(message);
}

export function assertEqual(actual: unknown, expected: unknown, label: string): void {
  const [actualJson, expectedJson] = [actual, expected].map((value) =>
    JSON.stringify(value, (_, field: unknown) =>
      typeof field === "bigint" ? `0x${field.toString(16)}` : field,
    ),
  );
  assertTrue(actualJson === expectedJson, `${label}: expected ${expectedJson}, got ${actualJson}`);
}

/**
 * Polls until the result is neither false nor undefined. The default timeout allows for a heavily loaded
 * machine.
 */
export function waitUntil<T>(description: string, probe: Probe<T>, timeoutSeconds = 90): Promise<T> {
  return waitFor(description, probe, { timeoutMs: timeoutSeconds * 1000, intervalMs: 50 });
}

/** Prints a measurement or note under the check's name. */
export function printNote(line: string): void {
  process.stdout.write(`   ${line}\n`);
}
