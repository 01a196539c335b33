import { readableBytesMax } from "../readableBytes.ts";
import { readCommittedZxid, writeCommittedZxid } from "../storage/committedZxidFile.ts";
import { addRepair, admitDamage, isDamage } from "../storage/damage.ts";
import { writeEpoch, type EpochKind } from "../storage/epochFiles.ts";
import type { FileSystem } from "../storage/fileSystem.ts";
import { readStreamedSnapshot } from "../storage/snapshotReader.ts";
import { streamSnapshot } from "../storage/snapshotWriter.ts";
import type { PreparedState, Storage } from "../storage/storage.ts";
import { errorText } from "../thrown.ts";
import type { HistoryDone } from "../storage/diskHistories.ts";
import type { PeerData } from "./peerData.ts";

/** The text that follows a snapshot on the wire. */
const signature = "BenWasHere";

export interface PeerDiskOptions {
  /** The folder of snapshots and epoch files. */
  readonly folder: string;
  readonly juteLengthMax: number;
  readonly snapshotSizeFactor: number;
}

/** What a member's disk reports to the member. */
export interface PeerDiskHost {
  /** Runs `run` as an input of the member, because an operation has ended. */
  input(run: () => void): void;
  /** The disk has failed, or the data on it cannot be used. */
  failed(error: unknown): void;
  warn(message: string): void;
  /** Resolves after other work has had its turn. */
  nextSlice(): Promise<void>;
  /** Measures how long a snapshot takes. If absent, nothing is measured. */
  timed?(snapshot: Promise<unknown>): Promise<unknown>;
}

/** A snapshot that a leader sends. */
export interface SnapshotStream {
  /** Resolves to null at the end of the connection. */
  next(): Promise<Uint8Array | null>;
  /** The snapshot is complete. `rest` was read beyond its end: packets follow in it. */
  end(rest: Uint8Array): void;
  /**
   * The snapshot is invalid or ends too early. The tree is incomplete then and must be read from disk again.
   */
  fail(reason: string): void;
}

/** The connection that carries transactions or a snapshot to a learner. */
export interface LearnerStream {
  /** Resolves when there is room for more. */
  write(bytes: Uint8Array): Promise<void>;
  /** The stream is complete, so packets may follow. */
  end(): void;
  fail(error: unknown): void;
}

/** The disk operations of a member besides the log. They run one after another, in the order of the calls. */
export class PeerDisk {
  readonly #options: PeerDiskOptions;
  readonly #data: PeerData;
  readonly #storage: Storage;
  readonly #fileSystem: FileSystem;
  readonly #host: PeerDiskHost;
  /** Resolves when the last operation has ended. */
  #work: Promise<void> = Promise.resolve();

  constructor(
    options: PeerDiskOptions,
    data: PeerData,
    storage: Storage,
    fileSystem: FileSystem,
    host: PeerDiskHost,
  ) {
    this.#options = options;
    this.#data = data;
    this.#storage = storage;
    this.#fileSystem = fileSystem;
    this.#host = host;
  }

  /** Resolves when all operations are done. */
  get done(): Promise<void> {
    return this.#work;
  }

  append(zxid: bigint, data: Uint8Array): void {
    this.#storage.append(zxid, data);
  }

  writeEpoch(which: EpochKind, epoch: number, done: () => void): void {
    this.#ask(async () => {
      // currentEpoch is written once the history of the epoch's leader is on disk.
      if (which === "current") await this.#storage.logDirectory.accept();
      await writeEpoch(this.#fileSystem, this.#options.folder, which, epoch);
      this.#host.input(done);
    });
  }

  /** `done` gets null if no zxid can be read. */
  readCommittedZxid(done: (zxid: bigint | null) => void): void {
    this.#ask(async () => {
      const zxid = await readCommittedZxid(this.#fileSystem, this.#options.folder).catch(() => null);
      this.#host.input(() => done(zxid));
    });
  }

  /** A failure is not fatal: it only prevents read-only mode after the next restart. */
  writeCommittedZxid(zxid: bigint): void {
    this.#ask(() =>
      writeCommittedZxid(this.#fileSystem, this.#options.folder, zxid).catch((error: unknown) =>
        this.#host.warn(`cannot store the last committed zxid for read-only mode: ${errorText(error)}`),
      ),
    );
  }

  readHistory(zxid: bigint, untilZxid: bigint, bytesMax: number, done: HistoryDone): void {
    this.#storage.history(zxid, untilZxid, this.#options.snapshotSizeFactor, bytesMax).then(
      (history) => this.#host.input(() => done(history)),
      (error: unknown) => {
        this.#host.warn(`logs cannot be read for a learner, which gets a snapshot: ${String(error)}`);
        this.#host.input(() => done(null));
      },
    );
  }

  truncate(zxid: bigint, done: (isCut: boolean) => void): void {
    this.#ask(async () => {
      const isCut = (await this.#storage.cutBehind(zxid)) && (await this.#recover()) !== -1n;
      this.#host.input(() => done(isCut));
    });
  }

  saveSnapshot(zxid: bigint, done: () => void): void {
    this.#ask(async () => {
      const { tree, timeouts } = this.#data;
      const snapshot = this.#storage.takeSnapshot(tree.snapshot(zxid, timeouts));
      await (this.#host.timed?.(snapshot) ?? snapshot);
      // Transactions that this server has logged after `zxid` were never committed.
      await this.#storage.cutBehind(zxid);
      this.#host.input(done);
    });
  }

  /** Saves the tree in place of damaged data. `done` gets the folders that keep the old files. */
  repair(zxid: bigint, wallMs: number, done: (kept: readonly string[]) => void): void {
    this.#ask(async () => {
      const { tree, timeouts } = this.#data;
      const kept = await this.#storage.repair(tree.snapshot(zxid, timeouts), wallMs);
      await addRepair(this.#fileSystem, this.#options.folder, wallMs);
      this.#host.input(() => done(kept));
    });
  }

  reload(done: (lastZxid: bigint) => void): void {
    this.#ask(async () => {
      await this.#storage.rest();
      const lastZxid = await this.#recover();
      this.#host.input(() => done(lastZxid));
    });
  }

  whenIdle(done: () => void): void {
    this.#ask(async () => {
      // A snapshot being written would include transactions that the next leader may truncate.
      await this.#storage.rest();
      this.#host.input(done);
    });
  }

  /** Installs a restored state in place of everything that is on disk. */
  install(state: PreparedState, done: () => void): void {
    this.#ask(async () => {
      await state.install();
      this.#host.input(done);
    });
  }

  /** Deletes the logs that a restored state has replaced. */
  dropLogs(zxid: bigint): void {
    this.#ask(async () => {
      await this.#storage
        .dropLogs(zxid)
        .catch((error: unknown) =>
          this.#host.warn(`the logs from before the restore cannot be deleted: ${String(error)}`),
        );
    });
  }

  /** Replaces the tree by the snapshot that a leader sends after SNAP. */
  receiveSnapshot(zxid: bigint, stream: SnapshotStream, done: () => void): void {
    this.#ask(async () => {
      await this.#storage.rest();
      const { loader } = this.#data;
      loader.reset();
      let rest: Uint8Array;
      try {
        rest = await readStreamedSnapshot(
          () => stream.next(),
          readableBytesMax(this.#options.juteLengthMax),
          loader,
          signature,
        );
      } catch (error) {
        return stream.fail(errorText(error));
      }
      loader.snapshotLoaded(zxid);
      this.#host.input(done);
      stream.end(rest);
    });
  }

  /**
   * Sends `pieces`, or a snapshot of the present state if that is null. `taken` is called after each piece.
   */
  stream(
    stream: LearnerStream,
    pieces: Iterable<Uint8Array> | null,
    taken: () => void,
    done: () => void,
  ): void {
    const write = async (bytes: Uint8Array): Promise<void> => {
      await stream.write(bytes);
      this.#host.input(taken);
    };
    this.#send(pieces, write).then(
      () => {
        stream.end();
        this.#host.input(done);
      },
      (error: unknown) => stream.fail(error),
    );
  }

  async #send(
    pieces: Iterable<Uint8Array> | null,
    write: (bytes: Uint8Array) => Promise<void>,
  ): Promise<void> {
    if (pieces !== null) {
      for (const piece of pieces) {
        await write(piece);
        await this.#host.nextSlice();
      }
      return;
    }
    const { tree, timeouts } = this.#data;
    await streamSnapshot(tree.snapshot(0n, timeouts), signature, write, () => this.#host.nextSlice());
  }

  /**
   * Reads the tree from disk. Returns its last zxid, or -1 if the files are damaged and wait for a repair.
   */
  async #recover(): Promise<bigint> {
    const { loader } = this.#data;
    let { damage } = this.#data;
    try {
      if (damage === null) {
        const { lastZxid, hasLostLogs } = await this.#storage.recover(loader, loader);
        if (hasLostLogs) this.#data.loseLogs();
        return lastZxid;
      }
    } catch (error) {
      if (!isDamage(error)) throw error;
      await admitDamage(this.#fileSystem, this.#options.folder, error);
      damage = error;
    }
    this.#data.lose(damage);
    return -1n;
  }

  #ask(run: () => Promise<void>): void {
    this.#work = this.#work.then(run).catch((error: unknown) => this.#host.failed(error));
  }
}
