/** Returns the rejection reason of `promise`. Throws if the promise resolves. */
export async function rejection(promise: Promise<unknown>): Promise<Error> {
  const value = await promise.then(
    (resolved) => ({ resolved }),
    (error: Error) => error,
  );
  if ("resolved" in value) throw new Error(`resolved with ${String(value.resolved)}`);
  return value;
}
