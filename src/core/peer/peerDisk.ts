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

/** The signature that follows a snapshot on the wire. */
const signature = "BenWasHere";

export interface PeerDiskOptions {
  /** The directory that contains the snapshots and epoch files. */
  readonly folder: string;
  readonly juteLengthMax: number;
  readonly snapshotSizeFactor: number;
}

/** Callbacks from the disk layer to its peer. */
export interface PeerDiskHost {
  /** Runs `run` as an input to the peer. Used to deliver the completion of a disk operation. */
  input(run: () => void): void;
  /** Called when the disk fails or its data is unusable. */
  failed(error: unknown): void;
  warn(message: string): void;
  /** Yields to other pending work, then resolves. */
  nextSlice(): Promise<void>;
  /** Measures how long a snapshot takes. If omitted, snapshots are not timed. */
  timed?(snapshot: Promise<unknown>): Promise<unknown>;
}

/** A snapshot being received from the leader. */
export interface SnapshotStream {
  /** Returns the next chunk, or null when the connection has ended. */
  next(): Promise<Uint8Array | null>;
  /**
   * Called when the snapshot is complete. `rest` holds the bytes read past its end, which belong to
   * subsequent packets.
   */
  end(rest: Uint8Array): void;
  /**
   * Called when the snapshot is invalid or truncated. The tree is then incomplete and must be reloaded from
   * disk.
   */
  fail(reason: string): void;
}

/** The connection that carries transactions or a snapshot to a learner. */
export interface LearnerStream {
  /** Resolves when the connection can accept more data. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends the stream, so that regular packets can be sent again. */
  end(): void;
  fail(error: unknown): void;
}

/** A peer's disk operations other than log writes. Operations run sequentially, in call order. */
export class PeerDisk {
  readonly #options: PeerDiskOptions;
  readonly #data: PeerData;
  readonly #storage: Storage;
  readonly #fileSystem: FileSystem;
  readonly #host: PeerDiskHost;
  /** Resolves when the last queued operation has completed. */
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
      // currentEpoch is written only after the history from that epoch's leader is on disk.
      if (which === "current") await this.#storage.logDirectory.accept();
      await writeEpoch(this.#fileSystem, this.#options.folder, which, epoch);
      this.#host.input(done);
    });
  }

  /** Calls `done` with the stored zxid, or with null if it cannot be read. */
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
      // Any transactions that this server logged after `zxid` were never committed.
      await this.#storage.cutBehind(zxid);
      this.#host.input(done);
    });
  }

  /**
   * Replaces the corrupt files with a snapshot of the tree. Calls `done` with the directories in which the
   * old files are preserved.
   */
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
      // A snapshot that is still being written would include transactions that the next leader may truncate.
      await this.#storage.rest();
      this.#host.input(done);
    });
  }

  /** Installs a restored state, replacing all data on disk. */
  install(state: PreparedState, done: () => void): void {
    this.#ask(async () => {
      await state.install();
      this.#host.input(done);
    });
  }

  /** Deletes the logs that were superseded by a restored state. */
  dropLogs(zxid: bigint): void {
    this.#ask(async () => {
      await this.#storage
        .dropLogs(zxid)
        .catch((error: unknown) =>
          this.#host.warn(`the logs from before the restore cannot be deleted: ${String(error)}`),
        );
    });
  }

  /** Replaces the tree with the snapshot that the leader sends after a SNAP packet. */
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
   * Sends the chunks in `pieces`, or a snapshot of the current state if `pieces` is null. Calls `taken` after
   * each chunk.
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

  /** Loads the tree from disk. Returns its last zxid, or -1 if the files are corrupt and awaiting repair. */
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
