import type { MultiOp, Request, Step } from "./steps.ts";

/** Reports whether the servers still differ on these steps. */
export type DifferencePredicate = (steps: readonly Step[]) => Promise<boolean>;

/**
 * Minimizes a sequence while preserving the difference. Removes steps, then requests within steps, then
 * operations within multis, in progressively smaller chunks, until nothing more can be removed or
 * `deadlineMs` (wall clock) is reached.
 */
export async function shrink(
  steps: readonly Step[],
  hasDifference: DifferencePredicate,
  deadlineMs: number,
): Promise<readonly Step[]> {
  let shrunkSteps = steps;
  for (let previousSize = -1; previousSize !== computeSize(shrunkSteps) && Date.now() < deadlineMs;) {
    previousSize = computeSize(shrunkSteps);
    shrunkSteps = await shrinkItems(shrunkSteps, hasDifference, deadlineMs);
    for (let i = 0; i < shrunkSteps.length; i++)
      shrunkSteps = await shrinkStep(shrunkSteps, i, hasDifference, deadlineMs);
  }
  return shrunkSteps;
}

function computeSize(steps: readonly Step[]): number {
  return JSON.stringify(steps).length;
}

/**
 * Removes items that are not needed to reproduce the difference, halving the chunk size down to single items.
 */
async function shrinkItems<T>(
  items: readonly T[],
  hasDifference: (items: readonly T[]) => Promise<boolean>,
  deadlineMs: number,
): Promise<readonly T[]> {
  let shrunkItems = items;
  for (
    let chunkSize = Math.ceil(shrunkItems.length / 2);
    chunkSize >= 1;
    chunkSize = chunkSize === 1 ? 0 : Math.ceil(chunkSize / 2)
  ) {
    for (let end = shrunkItems.length; end > 0; end -= chunkSize) {
      if (Date.now() > deadlineMs) return shrunkItems;
      const candidate = shrunkItems.toSpliced(Math.max(0, end - chunkSize), Math.min(chunkSize, end));
      if (await hasDifference(candidate)) shrunkItems = candidate;
    }
  }
  return shrunkItems;
}

async function shrinkStep(
  steps: readonly Step[],
  index: number,
  hasDifference: DifferencePredicate,
  deadlineMs: number,
): Promise<readonly Step[]> {
  const step = steps[index];
  if (step.kind !== "send") return steps;
  const replaceRequests = (requests: readonly Request[]): Step[] => steps.with(index, { ...step, requests });
  let requests: readonly Request[] = step.requests;
  if (requests.length > 1)
    requests = await shrinkItems(
      requests,
      (candidate) => hasDifference(replaceRequests(candidate)),
      deadlineMs,
    );
  for (let i = 0; i < requests.length; i++) {
    const request = requests[i];
    if (request.op !== "multi" && request.op !== "multiRead") continue;
    const replaceOps = (ops: readonly MultiOp[]): Request[] => requests.with(i, { ...request, ops });
    const ops = await shrinkItems(
      request.ops,
      (candidate) => hasDifference(replaceRequests(replaceOps(candidate))),
      deadlineMs,
    );
    requests = replaceOps(ops);
  }
  return replaceRequests(requests);
}
