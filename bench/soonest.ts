import { pause } from "../compat/ensemble/members.ts";

const retryMs = 1;
const patienceMs = 50;

/**
 * Retries all attempts repeatedly and resolves with the first successful result. ZooKeeper occasionally drops
 * a session request that arrives during startup, so an attempt that does not complete quickly is retried
 * concurrently. Otherwise the benchmark would measure the client's timeout.
 */
export async function soonest<T>(attempts: readonly (() => Promise<T>)[]): Promise<T> {
  return new Promise((resolve) => {
    let isDone = false;
    const done = (value: T): void => {
      isDone = true;
      resolve(value);
    };
    const repeat = async (attempt: () => Promise<T>): Promise<void> => {
      while (!isDone) await Promise.race([attempt().then(done, () => pause(retryMs)), pause(patienceMs)]);
    };
    for (const attempt of attempts) void repeat(attempt);
  });
}
