import { LoadClient } from "../../src/cli/bench/loadClient.ts";
import type { BenchServer } from "../servers.ts";

/**
 * A workload whose cost grows with the amount of data or the number of clients. Two probe clients measure
 * latency while it runs.
 */
export interface Workload {
  /** Unique short name, used on the command line. */
  readonly key: string;
  /** Row title in the results table. It is printed after `size`, as in "1,000 creates in one multi". */
  readonly title: string;
  /** The base size. The workload is also measured at ten times this size. */
  readonly size: number;
  /** zoo.cfg settings that the workload requires. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Prepares the server and resolves with a function that runs the workload. */
  readonly prepare: (server: BenchServer, size: number) => Promise<() => Promise<void>>;
}

const openBatchSize = 64;

/** Opens `count` sessions, 64 at a time. */
export async function openSessions({ address }: BenchServer, count: number): Promise<LoadClient[]> {
  const sessions: LoadClient[] = [];
  while (sessions.length < count) {
    const batch = Array.from({ length: Math.min(openBatchSize, count - sessions.length) }, () =>
      LoadClient.open(address),
    );
    sessions.push(...(await Promise.all(batch)));
  }
  return sessions;
}

/** Calls `action` for all sessions concurrently. */
export async function forEachSession(
  sessions: readonly LoadClient[],
  action: (session: LoadClient, index: number) => Promise<unknown>,
): Promise<void> {
  await Promise.all(sessions.map(action));
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
