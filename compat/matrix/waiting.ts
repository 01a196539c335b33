import { pause } from "../ensemble/members.ts";

/** How long anything may take that has to happen. A busy machine needs a small part of it. */
export const patienceMs = 60_000;

/** Asks until the answer is neither false nor undefined, and returns it. `what` names the awaited event. */
export async function until<T>(
  what: string,
  ask: () => T | false | undefined | Promise<T | false | undefined>,
): Promise<T> {
  const endMs = performance.now() + patienceMs;
  for (;;) {
    const answer = await ask();
    if (answer !== false && answer !== undefined) return answer;
    if (performance.now() > endMs) throw new Error(`not within ${patienceMs / 1000} s: ${what}`);
    await pause(25);
  }
}

/** Returns the result of the work, or `late` if the work takes longer than `ms`. */
export async function orElse<T, Late>(work: Promise<T>, ms: number, late: Late): Promise<T | Late> {
  let timer: NodeJS.Timeout | undefined;
  const end = new Promise<Late>((resolve) => (timer = setTimeout(() => resolve(late), ms)));
  try {
    return await Promise.race([work, end]);
  } finally {
    clearTimeout(timer);
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
