/** What all clients write and watch. */
export const sharedPath = "/shared";

/** One client's watch on the shared node. It reports each change once, before the client sees the new data. */
export class SharedWatch {
  readonly #violated: (text: string) => void;
  /** The node's last change when the watch was left on it; null: there is no watch. */
  #mzxid: bigint | null = null;

  constructor(violated: (text: string) => void) {
    this.#violated = violated;
  }

  get isSet(): boolean {
    return this.#mzxid !== null;
  }

  /** Its session has ended. */
  forget(): void {
    this.#mzxid = null;
  }

  told(): void {
    if (this.#mzxid === null) this.#violated("is told of a change that it did not watch");
    this.#mzxid = null;
  }

  looked(mzxid: bigint): void {
    if (this.#mzxid !== null && mzxid > this.#mzxid)
      this.#violated(`sees ${sharedPath} at ${mzxid.toString(16)} before it is told of the change`);
    this.#mzxid = mzxid;
  }

  /** To be asked at the end, with the node's last change. */
  check(mzxid: bigint): void {
    if (this.#mzxid !== null && mzxid > this.#mzxid)
      this.#violated(`was never told of a change of ${sharedPath} that it watches`);
  }
}
