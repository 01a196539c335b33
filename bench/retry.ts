import { setTimeout as sleep } from "node:timers/promises";

const retryDelayMs = 1;
const attemptTimeoutMs = 50;

/**
 * Retries all functions concurrently and resolves with the first successful result. ZooKeeper occasionally
 * drops a session request during startup, so a slow attempt is retried without waiting for it to fail.
 * Otherwise the benchmark would measure the client's timeout.
 */
export async function raceWithRetries<T>(attempts: readonly (() => Promise<T>)[]): Promise<T> {
  return new Promise((resolve) => {
    let isDone = false;
    const onSuccess = (value: T): void => {
      isDone = true;
      resolve(value);
    };
    const retry = async (attempt: () => Promise<T>): Promise<void> => {
      while (!isDone)
        await Promise.race([attempt().then(onSuccess, () => sleep(retryDelayMs)), sleep(attemptTimeoutMs)]);
    };
    for (const attempt of attempts) void retry(attempt);
  });
}
