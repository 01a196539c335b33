import { setTimeout } from "../../node/realTime.ts";

/** Maximum time that an operation waits for a leader. An election takes less than a second. */
const leaderMsMax = 10_000;

/** Polls `isSo`. Resolves with true once it returns true, or with false after `patienceMs`. */
export function until(isSo: () => boolean, patienceMs = Infinity): Promise<boolean> {
  return new Promise((resolve) => {
    let leftMs = patienceMs;
    const look = (): void => {
      if (isSo()) return resolve(true);
      if (leftMs-- <= 0) return resolve(false);
      setTimeout(look, 1);
    };
    look();
  });
}

/**
 * Waits for a leader and resolves with it. Resolves with undefined if the wait times out or `isOver` returns
 * true first.
 */
export async function untilLed<Member extends { readonly isLeader: boolean }>(
  members: readonly Member[],
  isOver = (): boolean => false,
): Promise<Member | undefined> {
  const find = (): Member | undefined => members.find(({ isLeader }) => isLeader);
  await until(() => isOver() || find() !== undefined, leaderMsMax);
  return find();
}
