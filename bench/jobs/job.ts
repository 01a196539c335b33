import type { LoadClient } from "../../src/cli/bench/benchClient.ts";
import { LoadClient as Client } from "../../src/cli/bench/benchClient.ts";
import type { ServerProcess } from "../serverProcess.ts";

/**
 * A workload whose cost grows with the amount of data or the number of clients. It runs while two other
 * clients are measured.
 */
export interface Job {
  /** Unique short name, used on the command line. */
  readonly key: string;
  /** Row title in the results table, which describes the operation and what the amount counts. */
  readonly title: string;
  /** The base amount. The job is also measured at ten times this amount. */
  readonly amount: number;
  /** zoo.cfg settings that the job requires. */
  readonly keys?: Readonly<Record<string, string>>;
  /** Sets up everything that the job needs and returns the function that runs it. */
  readonly prepare: (server: ServerProcess, amount: number) => Promise<() => Promise<void>>;
}

const openedAtOnce = 64;

/** Opens `count` sessions, 64 at a time. */
export async function openSessions({ address }: ServerProcess, count: number): Promise<LoadClient[]> {
  const sessions: LoadClient[] = [];
  while (sessions.length < count) {
    const more = Array.from({ length: Math.min(openedAtOnce, count - sessions.length) }, () =>
      Client.open(address),
    );
    sessions.push(...(await Promise.all(more)));
  }
  return sessions;
}

/** Calls `work` for all sessions concurrently. */
export async function forAll(
  sessions: readonly LoadClient[],
  work: (session: LoadClient, index: number) => Promise<unknown>,
): Promise<void> {
  await Promise.all(sessions.map(work));
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
