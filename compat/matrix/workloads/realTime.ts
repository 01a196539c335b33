/**
 * An operation that observed a number, such as a version, at some point between its request and its reply.
 */
export interface Timed {
  readonly sentMs: number;
  readonly answeredMs: number;
  readonly number: number;
}

/**
 * Pairs each operation with the highest number returned by any operation that completed before it was sent,
 * or -1 if there is none.
 */
export function withFloors<T extends Timed>(operations: readonly T[]): [operation: T, floor: number][] {
  const byAnswer = operations.toSorted((one, other) => one.answeredMs - other.answeredMs);
  let floor = -1;
  let next = 0;
  return operations
    .toSorted((one, other) => one.sentMs - other.sentMs)
    .map((operation) => {
      for (; next < byAnswer.length && byAnswer[next].answeredMs < operation.sentMs; next++)
        floor = Math.max(floor, byAnswer[next].number);
      return [operation, floor];
    });
}
