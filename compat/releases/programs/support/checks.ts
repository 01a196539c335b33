/* Runs the checks of a program, and provides their assertions. */
import { spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { inspect } from "node:util";
import { getLoadFactor } from "../../../../test/harness/loadFactor.ts";
import { waitFor, type Probe } from "../../../../test/harness/poll.ts";
import { fail, pass } from "../../../../test/harness/results.ts";

/** Parsed output of the server. The assertions verify its shape at run time. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Json = any;

const checkTimeoutMs = 180_000;

/** Extends a timeout on a busy machine. */
export function scaleTimeout(timeoutMs: number): number {
  return Math.round(timeoutMs * getLoadFactor());
}

/** Runs a check. A failure does not stop the program. */
export async function check(title: string, body: () => unknown): Promise<void> {
  await checkOrAbort(title, body).catch(() => undefined);
}

/** Like `check`, for a step that later checks depend on: returns its result, or rethrows its error. */
export async function checkOrAbort<T>(title: string, body: () => T | Promise<T>): Promise<T> {
  const label = `${process.argv.slice(2).join(" ")}: ${title}`;
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error("timed out")), scaleTimeout(checkTimeoutMs));
  });
  try {
    const result = await Promise.race([body(), timeout]);
    pass(label);
    return result;
  } catch (error) {
    fail(String(error).replace(/\s+/g, " "), `${label}: `);
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Asserts that `actual` has every property and value of `expected`. Objects may have gained properties, so
 * `{}` matches any object. Arrays must have the same length, so `[]` matches only an empty array.
 */
export function assertMatches(actual: unknown, expected: unknown, label = "value"): void {
  if (isObject(actual) && isObject(expected) && getArrayLength(actual) === getArrayLength(expected)) {
    for (const [key, value] of Object.entries(expected)) assertMatches(actual[key], value, `${label}.${key}`);
  } else if (actual !== expected) {
    throw new Error(`${label}: expected ${inspect(expected)}, got ${inspect(actual)}`);
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function getArrayLength(value: object): number | undefined {
  return Array.isArray(value) ? value.length : undefined;
}

export function requireValue<T>(value: T | null | undefined): T {
  if (value === null || value === undefined) throw new Error(`expected a value, got ${String(value)}`);
  return value;
}

/** Resolves with the reason for a rejection, or with null if the promise is fulfilled. */
export function getRejection(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => null,
    (error: unknown) => error,
  );
}

/** Polls until `probe` returns a truthy value. Errors are retried, since a server may still be starting. */
export function waitUntil<T>(description: string, probe: Probe<T>, timeoutMs = 30_000): Promise<T> {
  let lastError = "";
  async function attempt(): Promise<T | undefined> {
    try {
      return (await probe()) || undefined;
    } catch (error) {
      lastError = ` (last error: ${String(error)})`;
      return undefined;
    }
  }

  return waitFor(() => description + lastError, attempt, {
    timeoutMs: scaleTimeout(timeoutMs),
    intervalMs: 50,
  });
}

/** Returns `isAvailable`, and prints a `skipped:` line if it is false. */
export function reportUnlessAvailable(isAvailable: boolean, requirement: string): boolean {
  if (!isAvailable) process.stdout.write(`skipped: checks in ${process.argv[2]} need ${requirement}\n`);
  return isAvailable;
}

/** Returns whether a tool is installed, and prints a `skipped:` line if it is not. */
export function hasTool(command: string, versionArgument = "version"): boolean {
  return reportUnlessAvailable(spawnSync(command, [versionArgument]).status === 0, command);
}

/** Returns whether ::1 is configured, and prints a `skipped:` line if it is not. */
export function hasIpv6Loopback(): boolean {
  const addresses = Object.values(networkInterfaces()).flat();
  return reportUnlessAvailable(
    addresses.some((entry) => entry?.address === "::1"),
    "IPv6",
  );
}
