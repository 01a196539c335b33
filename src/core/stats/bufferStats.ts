/**
 * Tracks the last, minimum and maximum buffer size in bytes (BufferStats). All are -1 until a size is added.
 */
export class BufferStats {
  last = -1;
  min = -1;
  max = -1;

  add(bytes: number): void {
    this.last = bytes;
    if (this.min === -1 || bytes < this.min) this.min = bytes;
    if (bytes > this.max) this.max = bytes;
  }

  reset(): void {
    this.last = -1;
    this.min = -1;
    this.max = -1;
  }

  /** Returns `last/min/max`, the format that srvr uses for a leader's proposal sizes. */
  text(): string {
    return `${this.last}/${this.min}/${this.max}`;
  }
}
