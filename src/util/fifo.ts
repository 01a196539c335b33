const minCapacity = 8;
/** When the queue becomes empty, a backing array longer than this is released. */
const maxRetainedCapacity = 16_384;

/**
 * A FIFO queue backed by a ring buffer that doubles when full. A slot is cleared as soon as its item is
 * removed. Otherwise the garbage collector would promote removed items to the old generation, which costs
 * more than all queue operations combined.
 */
export class Fifo<T extends object> {
  /** The ring buffer. Its length is 0 or a power of two. */
  #items: (T | null)[] = [];
  #head = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Returns the item at this index, counting from the oldest, or null if the index is past the end. */
  at(index: number): T | null {
    return index < this.#length ? this.#items[(this.#head + index) & (this.#items.length - 1)] : null;
  }

  /** Returns the oldest item, or null if the queue is empty. */
  first(): T | null {
    return this.#length === 0 ? null : this.#items[this.#head];
  }

  /** Returns the newest item, or null if the queue is empty. */
  last(): T | null {
    return this.#length === 0 ? null : this.at(this.#length - 1);
  }

  push(item: T): void {
    if (this.#length === this.#items.length) this.#grow();
    this.#items[(this.#head + this.#length) & (this.#items.length - 1)] = item;
    this.#length++;
  }

  /** Removes and returns the oldest item, or null if the queue is empty. */
  shift(): T | null {
    const item = this.first();
    if (item === null) return null;
    this.#items[this.#head] = null;
    this.#head = (this.#head + 1) & (this.#items.length - 1);
    this.#length--;
    if (this.#length === 0 && this.#items.length > maxRetainedCapacity) this.clear();
    return item;
  }

  /** Removes and returns the newest item, or null if the queue is empty. */
  pop(): T | null {
    const item = this.last();
    if (item === null) return null;
    this.#length--;
    this.#items[(this.#head + this.#length) & (this.#items.length - 1)] = null;
    return item;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
    this.#length = 0;
  }

  /** Iterates from the oldest item to the newest. */
  *[Symbol.iterator](): IterableIterator<T> {
    for (let i = 0; i < this.#length; i++) {
      const item = this.at(i);
      if (item !== null) yield item;
    }
  }

  #grow(): void {
    const items = createNulls<T>(Math.max(minCapacity, this.#items.length * 2));
    for (let i = 0; i < this.#length; i++) items[i] = this.at(i);
    this.#items = items;
    this.#head = 0;
  }
}

/** `Array.from` takes over ten times as long, which would add 10% to the cost of a large multi. */
function createNulls<T>(length: number): (T | null)[] {
  const items: (T | null)[] = [];
  items.length = length;
  return items.fill(null);
}
