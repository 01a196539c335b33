/**
 * An operation that observed a number, such as a version, at some point between its request and its reply.
 */
export interface TimedOperation {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly ordinal: number;
}

/**
 * Pairs each operation with a lower bound: the highest `ordinal` of all operations that completed before it
 * was sent, or -1 if there is none.
 */
export function computeLowerBounds<T extends TimedOperation>(
  operations: readonly T[],
): [operation: T, lowerBound: number][] {
  const sortedByCompletion = operations.toSorted((a, b) => a.receivedMs - b.receivedMs);
  let lowerBound = -1;
  let nextIndex = 0;
  return operations
    .toSorted((a, b) => a.sentMs - b.sentMs)
    .map((operation) => {
      for (
        ;
        nextIndex < sortedByCompletion.length && sortedByCompletion[nextIndex].receivedMs < operation.sentMs;
        nextIndex++
      )
        lowerBound = Math.max(lowerBound, sortedByCompletion[nextIndex].ordinal);
      return [operation, lowerBound];
    });
}
