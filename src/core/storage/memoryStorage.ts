import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import type { SnapshotSource } from "./storageInterfaces.ts";
import type { ServerStorage, StorageEvents } from "./storage.ts";

/** Storage that persists nothing (`--memory`). Flushed transactions are reported as synced immediately. */
export class MemoryStorage implements ServerStorage {
  readonly lastSnapshotZxid = null;
  readonly #events: Pick<StorageEvents, "onSynced">;
  readonly #txn = new JuteWriter(1024);
  #lastZxid = 0n;
  #count = 0;
  #bytes = 0;

  constructor(events: Pick<StorageEvents, "onSynced">) {
    this.#events = events;
  }

  recover(): Promise<null> {
    return Promise.resolve(null);
  }

  begin(): JuteWriter {
    this.#txn.clear();
    return this.#txn;
  }

  end(zxid: bigint): void {
    assert(this.#count === 0 || zxid > this.#lastZxid, "the zxids of a log block do not rise");
    this.#lastZxid = zxid;
    this.#count++;
    this.#bytes += this.#txn.length;
  }

  get hasGathered(): boolean {
    return this.#count > 0;
  }

  flush(): void {
    if (this.#count === 0) return;
    const count = this.#count;
    const bytes = this.#bytes;
    this.#count = 0;
    this.#bytes = 0;
    this.#events.onSynced(this.#lastZxid, count, bytes);
  }

  /** Returns false, because there is no disk to keep busy. */
  flushIfDue(): boolean {
    return false;
  }

  takeSnapshot(source: SnapshotSource): Promise<boolean> {
    source.end();
    return Promise.resolve(true);
  }

  takeNextSnapshot(): Promise<null> {
    return Promise.resolve(null);
  }

  prepareState(source: SnapshotSource): Promise<null> {
    source.end();
    return Promise.resolve(null);
  }

  rest(): Promise<void> {
    this.flush();
    return Promise.resolve();
  }

  dropLogs(): Promise<void> {
    return Promise.resolve();
  }

  purge(): Promise<string[]> {
    return Promise.resolve([]);
  }

  sizes(): { readonly snapshots: number; readonly logs: number } {
    return { snapshots: 0, logs: 0 };
  }

  refreshSizes(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.flush();
    return Promise.resolve();
  }
}
