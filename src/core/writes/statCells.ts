import { assert } from "../assert.ts";
import { copyStat, StatBlock, statStride } from "../znode/statLayout.ts";

const statsInBlockBits = 10;
const statMask = (1 << statsInBlockBits) - 1;

/** Sentinel for "no slot allocated". */
export const noStatCell = -1;

/**
 * A pool of stat slots. Allocating each stat separately would be many times more expensive. Freed slots are
 * reused.
 */
export class StatCells {
  readonly #blocks: StatBlock[] = [];
  readonly #free: number[] = [];
  #used = 0;

  /** Allocates a slot and copies the given stat into it. */
  takeCopy(from: StatBlock, fromAt: number): number {
    const cell = this.#free.pop() ?? this.#takeNew();
    copyStat(from, fromAt, this.blockOf(cell), this.offsetOf(cell));
    return cell;
  }

  #takeNew(): number {
    if (this.#used >> statsInBlockBits === this.#blocks.length)
      this.#blocks.push(new StatBlock(1 << statsInBlockBits));
    return this.#used++;
  }

  give(cell: number): void {
    assert(this.#free.length < this.#used, "a cell is given back that is free already");
    this.#free.push(cell);
  }

  blockOf(cell: number): StatBlock {
    return this.#blocks[cell >> statsInBlockBits];
  }

  /** Releases the extra memory allocated at peak load. All slots must have been freed. */
  shrink(): void {
    assert(this.#free.length === this.#used, "a cell is in use though nothing is in flight");
    if (this.#blocks.length <= 1) return;
    this.#blocks.length = 1;
    this.#free.length = 0;
    this.#used = 0;
  }

  /** Returns the byte offset of the stat within its block. */
  offsetOf(cell: number): number {
    return (cell & statMask) * statStride;
  }
}
