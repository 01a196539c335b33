/** A broken guarantee, as opposed to an error with which a server may exit. */
export class StorageViolation extends Error {}

export function verify(condition: boolean, message: string): asserts condition {
  if (!condition) throw new StorageViolation(message);
}
