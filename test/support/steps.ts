import type { Steps } from "../../src/core/steps.ts";

/** Collects the elements of an incremental traversal, skipping its pauses. */
export function withoutPauses<T>(steps: Steps<T>): T[] {
  return Array.from(steps).filter((step) => step !== undefined);
}
